/*-------------------------------------------------------------------------
 *
 * test_ctl_journal.c
 *	  pgraftctl's journals: the files of the releases, any value, editors, and damage.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_journal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "datadir/journal.h"

#include "messages.h"
#include "tap.h"

/* The texts are those that the releases write.  2d40b9f has only DIR.join and an empty DIR.joining. */
#define OPTIONS_2D40B9F \
	" --pgdata '/srv/it'\"'\"'s data' --node-id 2 --name node2 --address 127.0.0.1 --port 7002 --pg-port 5433" \
	" --cluster-id pgraft"
#define OPTIONS_37AEA99 \
	" --pgdata /srv/data --node-id 3 --name third --address ::1 --port 7003 --pg-address db3 --pg-port 5434" \
	" --socket-directory '' --cluster-id shop --certificates '/etc/my certs' --role witness"
#define LOGIN "user=postgres passfile='/srv/it\\'s data.superuser.pgpass'"
#define ABOUT(finished) \
	"main_file /etc/my pg/postgresql.conf\nhba_file /etc/a=b/pg_hba.conf\nunit \nhad_extension yes\nfinished " finished "\n"
#define UPGRADE(state) \
	"state " state "\nfollows no\npaused yes\nnew_directory /srv/data-17\nbindir /pg/17/bin\nold_bindir /pg/15/bin\n" \
	"old_major 15\nmajor 17\nmode link\nuser postgres\nold_unit postgresql@15-main.service\nunit \n" \
	"configuration \nnew_configuration \nconsensus /srv/data.pgraft\nnew_consensus /srv/data-17.pgraft\n"
#define STATE(cluster) \
	"state = 'begun'\nsystem_id = '7301234567890123456'\ncluster_uid = '" cluster "'\nbundle = '0a1b'\n" \
	"had_password = 'off'\nhad_pgbouncer = 'on'\nhad_keepalived = 'off'\n"

#define APPLY "state"
#define JOIN "data.join"
#define ADOPT "data.adopt/about"
#define NOTE "data.upgrade"
#define LEAVE "data.leave"

static void
put(const char *path, const char *text, size_t length)
{
	FILE	   *file = fopen(path, "w");

	if (file == NULL || fwrite(text, 1, length, file) != length || fclose(file) != 0)
		pg_fatal("could not write \"%s\": %m", path);
}

static char *
replace(const char *text, const char *from, const char *to)
{
	const char *found = strstr(text, from);

	return found == NULL ? pg_strdup(text) :
		psprintf("%.*s%s%s", (int) (found - text), text, to, replace(found + strlen(from), from, to));
}

/*
 * Reads the journal, and writes it again from what was read.  Returns the new text, or NULL if it
 * was refused.
 */
static char *
rewritten(const char *path)
{
	CtlJoinJournal note;
	CtlRecord	record;
	CtlUpgrade	upgrade;
	CtlLeaving	leaving;
	CtlApplyJournal applied;
	char	   *text = NULL;
	bool		done;

	if (strcmp(path, JOIN) == 0)
		done = ctl_read_join_journal("data", &note, NULL) && (!note.exists || ctl_write_join_journal("data", &note));
	else if (strcmp(path, ADOPT) == 0)
		done = ctl_read_record("data", &record, NULL) && (!record.exists || ctl_finish_record(&record));
	else if (strcmp(path, APPLY) == 0)
		done = ctl_read_apply_journal(path, NULL, &applied) &&
			(!applied.exists || ctl_write_apply_journal(path, &applied));
	else if (strcmp(path, LEAVE) == 0)
		done = ctl_read_leaving("data", &leaving, NULL) &&
			(leaving == CTL_LEAVING_NONE || ctl_record_leaving("data", leaving));
	else
		done = ctl_read_upgrade("data", &upgrade, NULL) && (!upgrade.exists || ctl_record_upgrade(&upgrade, upgrade.state));
	return done && ctl_read_file(path, &text) ? text : NULL;
}

static bool
reads_as(const char *path, const char *text, const char *wanted)
{
	const char *got;

	put(path, text, strlen(text));
	got = rewritten(path);
	return got != NULL && strcmp(got, wanted) == 0;
}

static void
opens_whole(const char *what, const char *path, const char *text, const char *wanted)
{
	ok(reads_as(path, text, wanted), "%s", what);
}

static void
test_releases(void)
{
	CtlJoinJournal note;
	CtlRecord	record;
	CtlUpgrade	upgrade;

	opens_whole("a member of 2d40b9f", JOIN, OPTIONS_2D40B9F "\n" LOGIN "\n", OPTIONS_2D40B9F "\n" LOGIN "\n");
	ok(ctl_read_join_journal("data", &note, NULL) && strcmp(note.spec.data_directory, "/srv/it's data") == 0 &&
	   note.spec.node_id == 2 && note.spec.consensus_port == 7002 &&
	   note.spec.postgres_port == 5433 &&
	   note.spec.certificates == NULL && !note.unfinished,
	   "the options of a member's state file have their values");
	put("data.joining", "", 0);
	ok(ctl_read_join_journal("data", &note, NULL) && note.unfinished && !note.keeps_data, "a half copy of 2d40b9f is unfinished");
	put("data/postmaster.opts", "", 0);
	ok(ctl_read_join_journal("data", &note, NULL) && !note.unfinished, "a server that was started is no half copy");
	ok(ctl_write_join_journal("data", &note) && access("data.joining", F_OK) != 0, "a finished join removes the old marker");

	opens_whole("a member without a login", JOIN, OPTIONS_37AEA99 "\n\n", OPTIONS_37AEA99 "\n\n");
	opens_whole("an unfinished join of 37aea99", JOIN, OPTIONS_37AEA99 "\n\nunfinished\n\n", OPTIONS_37AEA99 "\n\nunfinished\n");
	opens_whole("an unfinished init that found data", JOIN, OPTIONS_37AEA99 "\n" LOGIN "\nunfinished\nkeeps the data\n\n",
				OPTIONS_37AEA99 "\n" LOGIN "\nunfinished\nkeeps the data\n");
	ok(reads_as(JOIN, replace(OPTIONS_37AEA99 "\n\n", "/srv/data", "/srv/new data"),
				replace(OPTIONS_37AEA99 "\n\n", "/srv/data", "'/srv/new data'")), "a path that 37aea99's upgrade did not quote");

	opens_whole("an unfinished adopt", ADOPT, ABOUT("no"), ABOUT("yes"));
	put(ADOPT, ABOUT("no"), strlen(ABOUT("no")));
	ok(ctl_read_record("data", &record, NULL) && !record.finished && record.had_extension && record.unit[0] == '\0' &&
	   strcmp(record.main_file, "/etc/my pg/postgresql.conf") == 0,
	   "the fields of an adoption's record have their values");

	opens_whole("an upgrade that can be undone", NOTE, UPGRADE("1"), UPGRADE("1"));
	ok(ctl_read_upgrade("data", &upgrade, NULL) && upgrade.state == CTL_UPGRADE_BEGUN && upgrade.paused && !upgrade.follows &&
	   strcmp(upgrade.work, "/srv/data-17.upgrade-work") == 0,
	   "the fields of an upgrade's record have their values");
	opens_whole("a finished upgrade", NOTE, UPGRADE("3"), UPGRADE("3"));

	opens_whole("a standby that leaves", LEAVE, "standby\n", "standby\n");
	opens_whole("the last member that leaves", LEAVE, "primary\n", "primary\n");
}

static void
test_any_value(void)
{
	char		all[256];
	char	   *values[] = {all, "", " ", "a\nfinished yes", "\nunfinished\n", "end\r", "end ", " start", "$'x'", "=", "# x", "--name", "\\n"};

	for (int i = 0; i < 256; i++)
		all[i] = (char) ((i + 1) % 256);
	for (size_t i = 0; i < lengthof(values); i++)
	{
		char	   *value = values[i];
		CtlMemberSpec spec = {.data_directory = "data", .node_id = 1, .name = value, .address = value, .certificates = value, .role = "learner"};
		const char *login = ctl_with_option("user=a", "passfile", value);
		CtlUpgrade	upgrade = {.directory = "data", .new_directory = value, .new_consensus = value};
		CtlJoinJournal note;

		ok(ctl_record_progress(&spec, login, true) && ctl_read_join_journal("data", &note, NULL) && !note.unfinished &&
		   strcmp(note.spec.name, value) == 0 && strcmp(note.spec.certificates, value) == 0 &&
		   strcmp(note.login, login) == 0 && note.spec.role == NULL, "an option keeps value %zu", i);
		ok(ctl_record_upgrade(&upgrade, CTL_UPGRADE_STARTED) && ctl_read_upgrade("data", &upgrade, NULL) &&
		   strcmp(upgrade.new_directory, value) == 0 && strcmp(upgrade.new_consensus, value) == 0, "a field keeps value %zu", i);
	}
	{
		CtlUpgrade	upgrade = {.directory = "nowhere/data", .state = CTL_UPGRADE_BEGUN};

		ok(!ctl_record_upgrade(&upgrade, CTL_UPGRADE_STARTED) && upgrade.state == CTL_UPGRADE_BEGUN,
		   "an upgrade whose next state cannot be written is still undone");
	}
}

static void
is_refused(const char *path, const char *cause)
{
	bool		refused;
	const char *said;

	catch_messages();
	refused = rewritten(path) == NULL;
	said = caught_messages();
	if (!ok(refused && strstr(said, cause) != NULL && strstr(said, path) != NULL, "%s is refused: %s", path, cause))
		printf("# %s\n", said);
}

static void
test_damage(void)
{
	static const char *const paths[] = {JOIN, ADOPT, NOTE, LEAVE};
	static const struct
	{
		const char *path;
		const char *text;
		const char *cause;
	}			cases[] = {
		{JOIN, " --pgdata /srv/data --node-id 3", "\"name\" is missing"},
		{JOIN, " --pgdata /srv/data --node-id", "line 1: expected an option and its value"},
		{JOIN, " --pgdata '/srv/da", "line 1: a quote is not closed"},
		{JOIN, OPTIONS_37AEA99 " --port 70x\n\n", "\"port\" has the invalid value \"70x\""},
		{JOIN, OPTIONS_37AEA99 "\n\nunfini", "line 3: expected"},
		{JOIN, OPTIONS_37AEA99 "\n\nunfinished\nkeeps the", "line 4: expected"},
		{ADOPT, ABOUT("ye"), "line 5: \"finished\" has the invalid value"},
		{ADOPT, ABOUT("no") "finished yes\n", "line 6: \"finished\" appears twice"},
		{NOTE, UPGRADE("6"), "line 1: \"state\" has the invalid value"},
		{NOTE, UPGRADE(""), "line 1: \"state\" has the invalid value"},
		{NOTE, "state 1\nfollows no\n", "\"paused\" is missing"},
		{NOTE, UPGRADE("1") "colour red\n", "line 17: \"colour\" is unknown"},
		{NOTE, "new_directory /srv/data-17\r\n", "line 1: it contains null bytes or ends with a carriage return"},
		{LEAVE, "stand", "line 1: expected"},
		{LEAVE, "standby\nprimary\n", "line 2: expected"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		put(cases[i].path, cases[i].text, strlen(cases[i].text));
		is_refused(cases[i].path, cases[i].cause);
	}
	for (size_t i = 0; i < lengthof(paths); i++)
	{
		put(paths[i], "", 0);
		is_refused(paths[i], "is missing");
		put(paths[i], "\0\0\0\0", 4);
		is_refused(paths[i], "null bytes");
		if (unlink(paths[i]) != 0 || symlink("nowhere", paths[i]) != 0)
			pg_fatal("could not create a link: %m");
		is_refused(paths[i], "could not open");
		if (unlink(paths[i]) != 0 || mkdir(paths[i], 0700) != 0)
			pg_fatal("could not create a directory: %m");
		is_refused(paths[i], "could not read");
		(void) rmdir(paths[i]);
	}
}

static void
test_progress(void)
{
	CtlMemberSpec spec = {.data_directory = "data", .node_id = 1, .name = "a", .address = "a"};
	CtlJoinJournal note;
	CtlRecord	record;
	CtlUpgrade	upgrade;

	ok(ctl_read_join_journal("data", &note, NULL) && !note.exists && ctl_read_record("data", &record, NULL) && !record.exists &&
	   ctl_read_upgrade("data", &upgrade, NULL) && !upgrade.exists, "an absent journal is no error");
	(void) ctl_record_progress(&spec, "", false);
	(void) mkdir("data/global", 0700);
	put("data/global/pg_control", "", 0);
	ok(ctl_record_progress(&spec, "", false) && ctl_read_join_journal("data", &note, NULL) && note.unfinished &&
	   !note.keeps_data, "a database that an unfinished call created may be replaced");
	(void) ctl_record_progress(&spec, "", true);
	(void) ctl_record_progress(&spec, "", false);
	ok(ctl_record_progress(&spec, "", false) && ctl_read_join_journal("data", &note, NULL) && note.keeps_data,
	   "a database that the first call found is kept");
	ok(ctl_record_leaving("data", CTL_LEAVING_STANDBY) && ctl_record_progress(&spec, "", true) &&
	   access(LEAVE, F_OK) != 0, "a new membership ends an interrupted leave");
	put(NOTE, UPGRADE("3"), strlen(UPGRADE("3")));
	ok(ctl_read_upgrade("data", &upgrade, NULL) && !upgrade.exists && upgrade.state == CTL_UPGRADE_NONE && access(NOTE, F_OK) != 0,
	   "a finished upgrade is forgotten when its directory has a database again");
}

static void
test_apply(void)
{
	CtlApplyJournal journal;

	ok(ctl_read_apply_journal(APPLY, NULL, &journal) && !journal.exists, "an absent journal of apply is no error");
	opens_whole("an adoption of release 1.6", APPLY, STATE("00000000000000ab"), STATE("00000000000000ab"));
	opens_whole("an adoption of release 1.6, before its restart", APPLY, STATE(""), STATE(""));
	ok(ctl_read_apply_journal("db1:state", STATE(""), &journal) && journal.exists && journal.had_pgbouncer &&
	   !journal.had_password && strcmp(journal.system_id, "7301234567890123456") == 0, "the journal of another machine is read");
	ok(!ctl_read_apply_journal("db1:state", "", &journal), "an empty journal of another machine is refused");
	ok(!ctl_read_apply_journal("db1:state", replace(STATE(""), "'on'", "'1'"), &journal), "an invalid flag is refused");
	put(APPLY, STATE(""), strlen("state = 'begun'\n"));
	ok(!ctl_read_apply_journal(APPLY, NULL, &journal), "a journal of apply without a system identifier is refused");
	ok(unlink(APPLY) == 0 && symlink("unmounted/state", APPLY) == 0 && !ctl_read_apply_journal(APPLY, NULL, &journal),
	   "a journal of apply behind a broken link is not absent");
}

int
main(int argc, char **argv)
{
	char		directory[] = "/tmp/pgraft-journal.XXXXXX";

	(void) argc;
	pg_logging_init(argv[0]);
	if (mkdtemp(directory) == NULL || chdir(directory) != 0 || mkdir("data", 0700) != 0 || mkdir("data.adopt", 0700) != 0)
		pg_fatal("could not create a directory: %m");
	test_releases();
	test_any_value();
	test_damage();
	test_progress();
	test_apply();
	(void) ctl_remove_tree(directory);
	return tap_done();
}
