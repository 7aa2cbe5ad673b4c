/*-------------------------------------------------------------------------
 *
 * archive_gate.c
 *	  No timeline that the cluster never chose reaches the archive.
 *
 * PostgreSQL asks the archive which timelines there are before it gives a new one its
 * number.  pgraft cannot wait for an archive there (replay.c).  So two timelines can get one
 * number: that of the next promotion, and that of a server that somebody promoted by hand,
 * or whose promotion nobody heard of.  If the archive had the wrong one, no file of the true
 * one could be archived, and standbys would read the wrong history.
 *
 * So each file passes this gate (archive_module.c), which is closed at each start.  It opens
 * when the cluster has this server for its primary, and enough standbys are on its timeline for
 * the next primary to know of it.  What a server archives when it is shut down as the primary is
 * part of the cluster's history.
 *
 * With archive_mode = always standbys archive, too.  The gate of a standby opens when it follows
 * the primary, because all its WAL is the cluster's then.  A request to promote the standby
 * closes the gate before PostgreSQL writes any file of the promotion.
 *
 * The gate also knows which files the archive may have already (archive_doubts.c).  It
 * forgets one that the archive accepts, and lets one that is refused pass for archived.  A
 * command that a signal ended, or that is not there, refuses nothing: it ends the archiver.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "postmaster/pgarch.h"

#include "pgraft/hooks.h"

#define LOOKS 100				/* at a closed gate; a promotion opens it soon */
#define LOOK_US 10000

static bool is_open(void);
static bool offer_doubt(const char *file, const char *path,
						bool (*archive) (const char *file, const char *path));
static void hide_refusal(ErrorData *report);

static emit_log_hook_type next_emit_log = NULL;

/* In "pgraft ha", each turn. */
void
pgraft_ha_open_own_archive(PgraftHaArchives what)
{
	if (XLogArchivingActive() && pg_atomic_exchange_u32(&pgraft_ha_shared->archives, what) != what)
		PgArchWakeup();
}

bool
pgraft_ha_pass_archive_gate(const char *file, const char *path,
							bool (*archive) (const char *file, const char *path))
{
	char		doubt[MAXPGPATH];
	int			looks;

	for (looks = 0; !is_open(); looks++)
	{
		if (looks == LOOKS)
		{
			ereport(LOG,
					(errmsg("pgraft does not archive \"%s\" yet", file),
					 errdetail("It is not known that the timeline of this server is the cluster's.")));
			return false;
		}
		pg_usleep(LOOK_US);
	}
	snprintf(doubt, sizeof(doubt), "%s/%s", PGRAFT_DOUBTS, file);
	if (access(doubt, F_OK) != 0)
		return archive(file, path);
	if (offer_doubt(file, path, archive) && unlink(doubt) != 0 && errno != ENOENT)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", doubt)));
	return true;
}

static bool
is_open(void)
{
	uint32		what = pg_atomic_read_u32(&pgraft_ha_shared->archives);

	return what == PGRAFT_HA_ARCHIVES_ALL ||
		(what == PGRAFT_HA_ARCHIVES_RECEIVED && RecoveryInProgress() && !PromoteIsTriggered());
}

/*
 * Whether the archive accepts the file.  From PostgreSQL 17 on, a library refuses with an error.
 * PostgreSQL must clean up after that, so its next attempt gets the answer.
 */
static bool
offer_doubt(const char *file, const char *path,
			bool (*archive) (const char *file, const char *path))
{
	static char unanswered[MAX_XFN_CHARS + 1] = "";
	volatile bool accepted = false;

	if (strcmp(unanswered, file) != 0)
	{
		strlcpy(unanswered, file, sizeof(unanswered));
		next_emit_log = emit_log_hook;
		emit_log_hook = hide_refusal;
		PG_TRY();
		{
			accepted = archive(file, path);
		}
		PG_FINALLY();
		{
			emit_log_hook = next_emit_log;
		}
		PG_END_TRY();
	}
	unanswered[0] = '\0';
	return accepted;
}

/* This refusal is expected.  "archive command failed" in the log would alarm somebody. */
static void
hide_refusal(ErrorData *report)
{
	if (report->elevel == LOG)
		report->output_to_server = false;
	else if (next_emit_log != NULL)
		next_emit_log(report);
}
