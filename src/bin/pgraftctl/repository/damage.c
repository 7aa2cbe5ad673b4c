/*-------------------------------------------------------------------------
 *
 * damage.c
 *	  Finds out whether a backup is damaged, and remembers that in the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/damage.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/backup_keys.h"

#include "cluster/cluster.h"
#include "repository/repository.h"
#include "util/spawn.h"

/* Replaces the line of repository $1 by $2. */
#define RECORD_VERIFICATION \
	"SELECT pgraft_kv_put(key, regexp_replace(coalesce(pgraft_kv_get(key), ''), '(?n)^' || $1 || ' .*\\n', '') || $2)" \
	" FROM (VALUES ('" PGRAFT_BACKUP_INVALID_KEY "')) v (key)"

static int	count_invalid_before(const char *output, const char *archive, const char *segment);

bool
ctl_is_damaged(const CtlBackup *backup, const CtlPrimaryWal *wal)
{
	return backup != NULL &&
		(backup->is_damaged || ctl_has_line(wal->invalid, psprintf("%d %s", backup->repository, backup->label)));
}

const CtlBackup *
ctl_find_damaged_backup(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal)
{
	const CtlBackup *newest = ctl_last_backup(stanza, repository, false);
	const CtlBackup *full = ctl_last_backup(stanza, repository, true);

	return ctl_is_damaged(newest, wal) ? newest : ctl_is_damaged(full, wal) ? full : NULL;
}

void
ctl_explain_damage(enum pg_log_level level, const CtlBackup *backup)
{
	pg_log_generic(level, PG_LOG_PRIMARY, "backup %s in repository %d is damaged: %s", backup->label, backup->repository,
				   backup->is_damaged ? "the database has pages with wrong checksums" :
				   "its files or the WAL since fail \"pgbackrest verify\"");
	if (backup->is_damaged)
		pg_log_generic(level, PG_LOG_HINT, "\"pgbackrest info --stanza=%s --repo=%d --set=%s\" lists the files.  "
					   "Rebuild the member that was copied, after a switchover if it is the primary.  Then run \"%s backup\".",
					   ctl_stanza_name(NULL), backup->repository, backup->label, ctl_program());
	else
		pg_log_generic(level, PG_LOG_HINT, "Check the repository's storage, and run \"%s backup\".", ctl_program());
}

CtlRecoverability
ctl_parse_verification(const char *output, const CtlBackup *backup, const CtlStanzaDatabase *database)
{
	const char *archive = psprintf("%d-%d", database->version, database->id);
	const char *wal = strstr(output, psprintf("archiveId: %s, total", archive));
	const char *files = strstr(output, psprintf("backup: %s, status: ", backup->label));
	char		status[16];
	int			n_checked;
	int			n_valid;

	if (wal == NULL || sscanf(wal, "archiveId: %*s total WAL checked: %9d, total valid WAL: %9d", &n_checked, &n_valid) != 2 ||
		files == NULL || sscanf(files, "backup: %*s status: %15[^,]", status) != 1)
		return CTL_RECOVERABILITY_UNKNOWN;

	/* a backup is "valid" whatever its WAL is like */
	return strcmp(status, "valid") == 0 &&
		n_checked - n_valid <= count_invalid_before(output, archive, backup->first_segment) ?
		CTL_RECOVERABLE : CTL_UNRECOVERABLE;
}

/* The exit code of "verify" does not tell, and older backups may be damaged. */
CtlRecoverability
ctl_verify_backup(PGconn *primary, const CtlStanza *stanza, const CtlBackup *backup)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT};
	const char *parameters[] = {psprintf("%d", backup->repository), ""};
	CtlRecoverability answer;

	ctl_progress("Verifying backup %s, to expire older ones ...\n", backup->label);
	(void) ctl_run_watched(&child, ctl_pgbackrest(backup->repository,
												  CTL_WORDS("verify", "--output=text", "--verbose", "--log-level-console=info",
															"--log-level-stderr=off")), CTL_PATIENT);
	answer = ctl_parse_verification(child.text.data, backup, ctl_database_of(stanza, backup));
	if (answer == CTL_UNRECOVERABLE)
		parameters[1] = psprintf("%d %s\n", backup->repository, backup->label);
	if (answer == CTL_RECOVERABILITY_UNKNOWN)
		pg_log_warning("\"pgbackrest verify\" has no result: %s", ctl_trim(child.text.data, child.text.len));
	else
		PQclear(ctl_read(primary, RECORD_VERIFICATION, 2, parameters, CTL_OR_EXIT));
	return answer;
}

/* Returns how many files before a segment the log of "verify" names.  It names only invalid ones. */
static int
count_invalid_before(const char *output, const char *archive, const char *segment)
{
	const char *prefix = psprintf("%s/", archive);
	const char *seen = "";
	int			n = 0;

	for (const char *at = strstr(output, prefix); at != NULL; at = strstr(at + 1, prefix))
	{
		char		name[CTL_SEGMENT_LENGTH + 1];

		if (sscanf(at + strlen(prefix), "%*16[0-9A-F]/%24[0-9A-F]", name) != 1 || strlen(name) != CTL_SEGMENT_LENGTH ||
			strcmp(name, segment) >= 0 || ctl_has_line(seen, name))
			continue;
		seen = psprintf("%s%s\n", seen, name);
		n++;
	}
	return n;
}
