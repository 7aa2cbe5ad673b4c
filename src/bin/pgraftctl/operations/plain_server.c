/*-------------------------------------------------------------------------
 *
 * plain_server.c
 *	  Takes everything of a member away from a server, which is an ordinary PostgreSQL then.
 *
 * "pgraftctl leave" does this, and "pgraftctl adopt" if it has to give up.  After a kill at
 * any point the server starts as the member that it was, or as an ordinary server:
 *
 *		the claim, standby.signal	a member makes them anew when it starts
 *		postgresql.conf				from here on the server is an ordinary one
 *		all other files				nothing reads them any more
 *
 * The server must not run if it has been a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/plain_server.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "common/file_utils.h"

#include "pgraft/claim.h"
#include "pgraft/cluster_settings.h"

#include "conf/edits.h"
#include "conf/hba.h"
#include "datadir/adopt_record.h"
#include "datadir/hba_file.h"
#include "datadir/identity.h"
#include "datadir/member_settings.h"
#include "datadir/paths.h"
#include "datadir/wal_notes.h"
#include "operations/clone.h"
#include "operations/plain_server.h"
#include "util/trees.h"

static bool is_claimed(const char *data_directory);
static bool open_data(const char *data_directory, bool follows);
static bool restore_main_file(const char *data_directory, const CtlRecord *record);
static bool restore_others(const char *data_directory, const CtlRecord *record,
						   const char *hba_file);
static bool change_file(const char *path, const char *from, const char *to);
static bool remove_file(const char *path);
static char *read_if_there(const char *path);

bool
ctl_was_member(const char *data_directory)
{
	return is_claimed(data_directory) ||
		access(psprintf("%s/standby.signal", data_directory), F_OK) == 0 ||
		access(ctl_consensus_directory(data_directory), F_OK) == 0;
}

static bool
is_claimed(const char *data_directory)
{
	char	   *text = read_if_there(psprintf("%s/" PGRAFT_CLAIM_FILE, data_directory));

	return text != NULL && strncmp(text, PGRAFT_CLAIM_WORDS, strlen(PGRAFT_CLAIM_WORDS)) == 0;
}

bool
ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows)
{
	char	   *hba_file = ctl_hba_file(data_directory);
	CtlPast		past;

	/*
	 * first, because the settings that go may say where the consensus
	 * directory is
	 */
	if (!ctl_read_past(data_directory, &past) ||
		!open_data(data_directory, follows) || !restore_main_file(data_directory, record) ||
		!restore_others(data_directory, record, hba_file) ||
		!remove_file(psprintf("%s/" PGRAFT_MEMBER_FILE, data_directory)) ||
		!remove_file(psprintf("%s/" PGRAFT_AUTO_CONF, data_directory)) ||
		!remove_file(psprintf("%s/" PGRAFT_CLUSTER_CONF, data_directory)) ||
		!remove_file(ctl_passfile(data_directory)) ||
		!remove_file(pgraft_own_path(data_directory, "join")))
		return false;

	/*
	 * a cluster that never had work to do has left nothing that anybody wants
	 * to read
	 */
	if (record->exists && !record->finished)
		return ctl_remove_tree(past.directory);
	return past.node_id == 0 || ctl_set_aside(&past);
}

/* So that PostgreSQL starts here without pgraft.  A true backup label stays. */
static bool
open_data(const char *data_directory, bool follows)
{
	if (is_claimed(data_directory) &&
		!remove_file(psprintf("%s/" PGRAFT_CLAIM_FILE, data_directory)))
		return false;
	return follows || remove_file(psprintf("%s/standby.signal", data_directory));
}

static bool
restore_main_file(const char *data_directory, const CtlRecord *record)
{
	char	   *path = ctl_main_file(data_directory);
	char	   *settings = read_if_there(ctl_member_file(data_directory));
	char	   *text;
	char	   *plain;
	char	   *kept;
	char	   *common;

	if (!ctl_read_file(path, &text))
		return false;
	if (!ctl_has_includes(path))
		return true;			/* done before */
	plain = ctl_without_includes(text, data_directory);
	kept = settings != NULL ?
		ctl_settings_to_keep(settings, ctl_recorded_file(record, "pgraft.conf")) : pg_strdup("");
	common = read_if_there(psprintf("%s/" PGRAFT_CLUSTER_CONF, data_directory));
	if (common != NULL)
		kept = psprintf("%s%s", kept, ctl_settings_to_keep(common, NULL));
	if (kept[0] != '\0')
		plain = psprintf("%s\n%s", plain, kept);
	return change_file(path, text, plain);
}

static bool
restore_others(const char *data_directory, const CtlRecord *record, const char *hba_file)
{
	char	   *member_file = ctl_member_file(data_directory);
	char	   *auto_file = psprintf("%s/postgresql.auto.conf", data_directory);
	char	   *written = ctl_recorded_file(record, "pgraft.conf");
	char	   *original = ctl_recorded_file(record, "postgresql.auto.conf");
	char	   *automatic;
	char	   *hba;

	if (!ctl_read_file(hba_file, &hba) ||
		!change_file(hba_file, hba, ctl_hba_without_cluster(hba)))
		return false;
	if (written != NULL && original != NULL &&
		(!ctl_read_file(auto_file, &automatic) ||
		 !change_file(auto_file, automatic, ctl_with_settings_back(automatic, original, written))))
		return false;
	return remove_file(member_file);
}

static bool
change_file(const char *path, const char *from, const char *to)
{
	return strcmp(from, to) == 0 || ctl_replace_file(path, to);
}

static bool
remove_file(const char *path)
{
	if (unlink(path) == 0)
		return fsync_parent_path(path) == 0;
	if (errno == ENOENT)
		return true;
	pg_log_error("could not remove file \"%s\": %m", path);
	return false;
}

/* NULL when it is not */
static char *
read_if_there(const char *path)
{
	char	   *text;

	return access(path, F_OK) == 0 && ctl_read_file(path, &text) ? text : NULL;
}
