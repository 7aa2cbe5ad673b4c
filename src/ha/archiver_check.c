/*-------------------------------------------------------------------------
 *
 * archiver_check.c
 *	  Finds out in the fitness probe whether this server's archiver could work, without archiving a file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/archiver_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <sys/wait.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "pgraft/backup_keys.h"
#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/repository_policy.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"

#define VERIFY_MS 2000			/* a switchover waits for two probes */
#define POLL_US 10000

static bool refuses_repository(void);
static bool was_unavailable(void);

void
pgraft_check_archiver(PgraftDefects *defects)
{
	const char *library = pstrdup(GetConfigOption("archive_library", false, false));
	const char *command = pstrdup(GetConfigOption("archive_command", false, false));
	char		subject[PGRAFT_ARCHIVE_WORD_SIZE];
	PgraftArchiverFault fault;

	if (!pgraft_ha_is_set_to_archive())
		return;
	strlcpy(subject, library, sizeof(subject));
	if (library[0] == '\0')
		fault = pgraft_check_archive_command(command, subject);
	else if (PGRAFT_ARCHIVE_SETTINGS_EXCLUDE && command[0] != '\0')
		fault = PGRAFT_ARCHIVER_SET_TWICE;
	else
		fault = pgraft_library_exists(library, Dynamic_library_path) ? PGRAFT_ARCHIVER_WORKS :
			PGRAFT_ARCHIVER_NO_LIBRARY;
	if (fault != PGRAFT_ARCHIVER_WORKS)
		pgraft_add_defect(defects, pgraft_archiver_defect(fault), psprintf("its archiver cannot use \"%s\"", subject),
						  NULL);
	else if (refuses_repository())
		pgraft_add_defect(defects, pgraft_archiver_defect(PGRAFT_ARCHIVER_NO_REPOSITORY),
						  "\"pgraftctl repository verify\" fails",
						  "Run \"pgraftctl repository check\" on that member's machine.  It names the cause.");
}

/*
 * Returns whether the check before each file would fail (src/hooks/archive_gate.c).  If the repository is
 * slow to answer, the last scheduled check decides, which waits much longer.
 */
static bool
refuses_repository(void)
{
	raft_time	until = pgraft_monotonic_ms() + VERIFY_MS;
	pid_t		child;
	pid_t		exited;
	int			status;

	if (!pgraft_member_file_exists(pgraft_storage_directory(), PGRAFT_FILE_REPOSITORY))
		return false;
	if ((child = pgraft_ha_spawn_repository_verify(NULL, true)) == 0)
		return true;
	while ((exited = waitpid(child, &status, WNOHANG)) == 0 && pgraft_monotonic_ms() < until &&
		   !ProcDiePending)
		pg_usleep(POLL_US);
	if (exited == child && WIFEXITED(status))
		return WEXITSTATUS(status) != 0;
	if (exited == 0 && kill(child, SIGKILL) == 0)
		(void) waitpid(child, &status, 0);
	CHECK_FOR_INTERRUPTS();
	return was_unavailable();
}

/* Returns whether this member's last "pgraftctl repository check" could not read the repository. */
static bool
was_unavailable(void)
{
	const char *key = psprintf(PGRAFT_REPOSITORY_REPORT_PREFIX "%d", pgraft_node_id);
	PgraftKvEntry entry;
	char		state[16];

	return pgraft_kv_lookup(key, (uint32) strlen(key), &entry) && sscanf(entry.value, "%*s %15s", state) == 1 &&
		strcmp(state, pgraft_repository_states[PGRAFT_REPOSITORY_UNAVAILABLE]) == 0;
}
