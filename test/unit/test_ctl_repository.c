/*-------------------------------------------------------------------------
 *
 * test_ctl_repository.c
 *	  What the setup and the check make of each state of a backup repository.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_repository.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repository/repository.h"
#include "tap.h"

#define is_text(got, wanted, name) ok(strcmp(got, wanted) == 0, "%s: %s", name, got)

#define DB(id, system, version) "{\"id\":" #id ",\"repo-key\":1,\"system-id\":" #system ",\"version\":\"" #version "\"}"
#define OF(id) "\"database\":{\"id\":" #id ",\"repo-key\":1}"
#define BACKUP(id) "{\"annotation\":{\"a/b\":\"c\"}," OF(id) ",\"label\":\"F\"}"
#define INFO(backups, databases, code) \
	"[{\"archive\":[{" OF(1) ",\"id\":\"15-1\",\"max\":\"0A\"}],\"backup\":[" backups "],\"db\":[" databases "]," \
	"\"repo\":[{\"key\":1,\"status\":{\"code\":" #code ",\"message\":\"why\"}}],\"status\":{\"code\":4}}]\n"
#define IN_USE INFO(BACKUP(1), DB(1, 77, 17), 0)
#define OLDER INFO(BACKUP(1), DB(1, 55, 15), 0)
#define UNRELATED INFO(BACKUP(1), DB(1, 55, 17), 0)
#define OWNER(name, addresses, owners, presumed) \
	"id = 'i'\ncluster = " name "\naddresses = '" addresses "'\nowners = '" owners "'\npresumed = " presumed "\n"

static const CtlRepositoryUser shop = {"shop", "aa", "h1,h2", "77", 17, PGRAFT_USE_NEW, "/b", "i", "o", false};

static void
test_info(void)
{
	const char *text = INFO(BACKUP(1), DB(1, 55, 15) "," DB(2, 77, 17), 0);
	CtlStanza	stanza = ctl_parse_stanza(text);
	bool		all_fail = true;

	ok(stanza.error == NULL && stanza.has_backup && !stanza.has_current_backup &&
	   ctl_stanza_is_current(&stanza, &shop),
	   "a backup from before an upgrade is not current");
	is_text(stanza.archive_end, "0001-0A", "the end of the archive includes its database");
	ok(ctl_parse_stanza(IN_USE).has_current_backup, "a backup of the newest database is current");
	is_text(ctl_parse_stanza("WARN: option\n" IN_USE).warning, "WARN: option", "a warning is kept apart");
	for (size_t length = 0; length < strlen(text) - strlen("]\n"); length++)
		all_fail &= ctl_parse_stanza(pnstrdup(text, length)).error != NULL;
	ok(all_fail, "truncated output is an error");
}

/* Returns the state after a setup, with "+" if that creates the stanza, and "^" if it upgrades it. */
static char *
set_up(const char *info, const char *owner, PgraftRepositoryUse use)
{
	CtlRepositoryCheck check = {.user = shop, .stanza = ctl_parse_stanza(info)};
	CtlStanzaPlan plan;

	check.user.use = use;
	check.stanza.owner = owner;
	plan = ctl_plan_stanza(&check.stanza, &check.user, false);
	check.stanza.exists |= plan.creates;
	check.stanza.owner = plan.writes_owner ? plan.owner : owner;
	return psprintf("%s%s", pgraft_repository_states[ctl_judge_repository(&check)], plan.creates ? "+" : plan.upgrades ? "^" : "");
}

static void
test_setup(void)
{
	/* the results are for a cluster that is new, moved, legacy, and an owner */
	static const char *const rows[][4] = {
		{"an error", INFO("", "", 99), "", "unavailable unavailable unavailable unavailable"},
		{"no stanza", INFO("", "", 1), "", "ok+ ok+ missing missing"},
		{"an interrupted setup", INFO("", DB(1, 77, 17), 2), "", "ok ok ok differs"},
		{"no owner", IN_USE, "", "unclaimed unclaimed ok differs"},
		{"no owner, and an older version", OLDER, "", "unclaimed unclaimed ok^ differs"},
		{"no owner, and another database", UNRELATED, "", "foreign foreign foreign foreign"},
		{"our stanza", IN_USE, OWNER("shop", "h9", "aa", "off"), "ok ok ok ok"},
		{"our stanza of an older version", OLDER, OWNER("shop", "h1", "aa", "off"), "ok^ ok^ ok^ ok^"},
		{"an earlier stanza of ours", IN_USE, OWNER("shop", "h1", "aa", "off") "id = j\n", "ok ok ok differs"},
		{"a shared stanza", OLDER, OWNER("shop", "h1", "bb,aa", "on"), "unclaimed unclaimed unclaimed unclaimed"},
		{"a presumed owner", IN_USE, OWNER("test", "h9", "bb", "on"), "foreign foreign unclaimed foreign"},
		{"a predecessor", IN_USE, OWNER("shop", "h3,h2,h1", "bb", "off"), "ok foreign foreign foreign"},
		{"a reservation", IN_USE, OWNER("shop", "h1,h2", "", "off"), "ok foreign foreign foreign"},
		{"another name", IN_USE, OWNER("test", "h1,h2", "bb", "off"), "foreign foreign foreign foreign"},
		{"another address", IN_USE, OWNER("shop", "h1,h22", "bb", "off"), "foreign foreign foreign foreign"},
		{"another database", OLDER, OWNER("shop", "h1,h2", "bb", "off"), "foreign foreign foreign foreign"},
		{"other addresses and our secrets", IN_USE, OWNER("shop", "h9", "bb", "off") "origin = o\n", "unclaimed foreign foreign foreign"},
		{"owners of unknown names", IN_USE, "owners = 'unknown,bb'\npresumed = on\n", "unclaimed foreign unclaimed foreign"},
		{"a damaged owner file", IN_USE, "own", "foreign foreign foreign foreign"}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		const char *results = "";

		for (int use = 0; use < PGRAFT_N_USES; use++)
			results = psprintf("%s %s", results, set_up(rows[i][1], rows[i][2], use));
		is_text(results + 1, rows[i][3], psprintf("the setup finds %s", rows[i][0]));
	}
}

static void
test_succession(void)
{
	CtlStanza	stanza = ctl_parse_stanza(IN_USE);
	CtlRepositoryUser user = shop;

	stanza.owner = OWNER("shop", "h1,h2,h3", "bb", "off");
	user.sees_owner = true;
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "an owner that answers has no successor");
	user = shop;
	user.origin = "";
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "a cluster without bundles is no successor");
	stanza.owner = OWNER("shop", "h1", "bb", "off");
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "a release does not inherit from an owner at its address");
	stanza.owner = OWNER("shop", "h9", "", "off");
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "a release does not take what another restore has reserved");
	stanza.owner = OWNER("shop", "h1", "", "off");
	ok(ctl_plan_stanza(&stanza, &user, false).writes_owner, "a release takes what its own restore has reserved");
	stanza.owner = OWNER("shop", "h1,h2,h3", "bb", "off");
	user = shop;
	user.use = PGRAFT_USE_OWNER;
	ctl_locate_repository(&user, "", false);
	ctl_locate_repository(&user, "/b", false);
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "turning backups off and on makes no successor");
}

static void
test_replaced(void)
{
	CtlStanza	stanza = ctl_parse_stanza(IN_USE);
	CtlRepositoryUser user = shop;
	const char *predecessor = OWNER("shop", "h1,h2", "bb", "off") "replaced = 'cc:5'\n";
	int64		date;

	stanza.owner = ctl_format_reservation(&shop, predecessor);
	date = ctl_replaced_at(stanza.owner, "bb");
	ok(date > 5 && ctl_replaced_at(stanza.owner, "cc") == 5, "a reservation adds the owner to the replaced clusters");
	is_text(ctl_repository_field(ctl_format_reservation(&shop, stanza.owner), "replaced"),
			ctl_repository_field(stanza.owner, "replaced"), "a repeated restore keeps them");
	stanza.owner = ctl_plan_stanza(&stanza, &user, false).owner;
	ok(ctl_replaced_at(stanza.owner, "bb") == date && ctl_replaced_at(stanza.owner, "aa") == 0, "the successor keeps them");
	ok(!ctl_plan_stanza(&stanza, &user, false).writes_owner, "its next setup changes nothing");
	user.family = "bb";
	stanza.owner = ctl_plan_stanza(&stanza, &user, true).owner;
	is_text(ctl_repository_field(stanza.owner, "replaced"), "cc:5", "a claim clears its cluster, and replaces no other");
	stanza.owner = predecessor;
	ok(ctl_replaced_at(ctl_plan_stanza(&stanza, &shop, false).owner, "bb") > 5, "the successor from a manual restore replaces the owner");
	ok(ctl_replaced_at(ctl_format_reservation(&shop, OWNER("shop", "h1", "bb,cc", "on")), "bb") == 0,
	   "of two owners, none counts as replaced");
}

static void
test_options(void)
{
	const char *config = ctl_memory_file("[other]\nrepo1-path=/other\nrepo2-path=/other\n[main2:backup]\nexpire-auto=n\n"
										 "[global]\nrepo1-path=/all\nrepo1-retention-full=2\n"
										 "[global:archive-push]\narchive-push-queue-max=1GB\n[main:expire]\nrepo1-retention-full=3\n");

	is_text(ctl_backup_option(config, "repo1-path", ""), "/all", "another stanza does not override a global option");
	is_text(ctl_backup_option(config, "repo2-path", "none"), "none", "another stanza's repository is not ours");
	is_text(ctl_backup_option(config, "expire-auto", "y"), "y", "neither is the option of its command");
	is_text(ctl_backup_option(config, "archive-push-queue-max", ""), "1GB", "a command's global option counts");
	is_text(ctl_backup_option(config, "repo1-retention-full", ""), "3", "our stanza's command overrides a global option");
}

/* Returns what "verify" says of a backup that begins in the second of three segments. */
static CtlRecoverability
verdict_of(const char *log, int n_valid, const char *status)
{
	CtlBackup	backup = {.label = "F", .first_segment = "000000010000000000000002"};
	CtlStanzaDatabase database = {.id = 1, .version = 17};

	return ctl_parse_verification(psprintf("%s\n  archiveId: 17-1, total WAL checked: 3, total valid WAL: %d\n"
										   "  backup: E, status: invalid, total\n  backup: F, status: %s, total", log, n_valid, status),
								  &backup, &database);
}

static void
test_verification(void)
{
	const char *before = "invalid checksum '17-1/0000000100000000/000000010000000000000001-ab.zst'";
	const char *within = "invalid checksum '17-1/0000000100000000/000000010000000000000002-ab.zst'";

	ok(verdict_of("", 3, "valid") == CTL_RECOVERABLE, "damage to another backup does not count");
	ok(verdict_of("", 3, "manifest missing") == CTL_UNRECOVERABLE, "a backup needs its files");
	ok(verdict_of(before, 2, "valid") == CTL_RECOVERABLE, "damage to earlier WAL does not count");
	ok(verdict_of(within, 2, "valid") == CTL_UNRECOVERABLE, "a backup needs its WAL");
	ok(verdict_of(psprintf("%s\n%s", before, before), 1, "valid") == CTL_UNRECOVERABLE,
	   "an invalid segment that the log does not name may be the backup's");
	ok(verdict_of("", 3, "") == CTL_RECOVERABILITY_UNKNOWN, "without a status, the result is unknown");
}

int
main(int argc, char **argv)
{
	(void) argc;
	pg_logging_init(argv[0]);
	test_info();
	test_options();
	test_verification();
	test_setup();
	test_replaced();
	test_succession();
	return tap_done();
}
