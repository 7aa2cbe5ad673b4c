/*-------------------------------------------------------------------------
 *
 * archive_gate.c
 *	  Keeps timelines that the cluster never chose out of the archive.
 *
 * A promotion skips the numbers that are known to be taken (timeline_skip.c).  Still two
 * timelines can get one number: that of the next promotion, and that of a server that
 * somebody promoted manually, or whose promotion nobody heard of.  If the archive had the
 * wrong one, it would refuse the files of the true one, and standbys would read the wrong
 * history.
 *
 * So each file passes this gate (archive_module.c), which is closed at each start.  It
 * opens when this server is the cluster's primary, and enough standbys are on its timeline
 * for the next primary to know of it.  What a server archives when it is shut down as the
 * primary is part of the cluster's history.
 *
 * With archive_mode = always standbys archive, too.  The gate of a standby opens when it
 * streams from the primary, because all its WAL is the cluster's then.  A request to
 * promote the standby closes the gate before PostgreSQL writes any file of the promotion.
 *
 * A member with a managed backup repository also verifies that its cluster still owns that
 * (src/bin/pgraftctl/repository/README.md), before it archives and before pgBackRest takes a backup.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/wait.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/pgarch.h"
#include "utils/guc.h"

#include "pgraft/archive_files.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define POLLS 100				/* of a closed gate; a promotion opens it soon */
#define POLL_US 10000
#define VERIFIED_MS 1000		/* so that a backlog is archived at full speed */
#define BACKUP_SESSION "pgBackRest [backup]"	/* its application_name */

static bool is_open(void);
static int	verify_repository(void);

void
pgraft_ha_open_own_archive(PgraftHaArchives what)
{
	if (XLogArchivingActive() && pg_atomic_exchange_u32(&pgraft_ha_shared->archives, what) != what)
		PgArchWakeup();
}

bool
pgraft_ha_pass_archive_gate(const char *file)
{
	int			polls;

	for (polls = 0; !is_open(); polls++)
	{
		if (polls == POLLS)
		{
			ereport(LOG,
					(errmsg("pgraft does not archive \"%s\" yet", file),
					 errdetail("It is not known that the timeline of this server is the cluster's.")));
			return false;
		}
		pg_usleep(POLL_US);
	}
	return true;
}

/* Returns whether files may be archived now. */
static bool
is_open(void)
{
	uint32		what = pg_atomic_read_u32(&pgraft_ha_shared->archives);

	return what == PGRAFT_HA_ARCHIVES_ALL ||
		(what == PGRAFT_HA_ARCHIVES_RECEIVED && RecoveryInProgress() && !PromoteIsTriggered());
}

bool
pgraft_ha_may_use_repository(const char *file)
{
	static raft_time verified_until = 0;

	if (pgraft_monotonic_ms() < verified_until)
		return true;
	if (verify_repository() != 0)
	{
		ereport(LOG,
				(errmsg("pgraft does not archive \"%s\", because \"pgraftctl repository verify\" has failed", file)));
		return false;
	}
	verified_until = pgraft_monotonic_ms() + VERIFIED_MS;
	return true;
}

/*
 * Withholding the WAL is not enough.  pgBackRest checks only the names of a backup's segments, and the owner
 * can have archived its own under those names.  An outage refuses nothing, because the backup
 * may go elsewhere.
 */
void
pgraft_ha_check_backup_start(void)
{
	if (strcmp(application_name, BACKUP_SESSION) == 0 && verify_repository() == PGRAFT_EXIT_FOREIGN)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("cannot take a backup, because the repository belongs to another cluster"),
				 errhint("Run \"pgraftctl repository check\" on this member to see its owner.")));
}

/* Runs "pgraftctl repository verify" if the repository is managed, and returns its exit status, or -1. */
static int
verify_repository(void)
{
	pid_t		child;
	pid_t		exited;
	int			status;

	if (!pgraft_member_file_exists(pgraft_storage_directory(), PGRAFT_FILE_REPOSITORY))
		return 0;
	if ((child = pgraft_ha_spawn_repository_verify(NULL, false)) == 0)
		return -1;
	while ((exited = waitpid(child, &status, WNOHANG)) == 0)
	{
		/* a session must not hold up a demotion */
		CHECK_FOR_INTERRUPTS();
		pg_usleep(POLL_US);
	}
	return exited == child && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}
