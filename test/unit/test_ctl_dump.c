/*-------------------------------------------------------------------------
 *
 * test_ctl_dump.c
 *	  Which dumped settings and rules a new cluster inherits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "dump/dump.h"
#include "tap.h"

#define OF_FILE(rules) CTL_BLOCK_BEGIN rules CTL_BLOCK_END
#define OF_CHART(rules) "# BEGIN Helm values\n" rules "# END Helm values\n"

static void
check_setting(const char *name, bool in_replacement, bool in_copy)
{
	ok((ctl_why_not_inherited(name, false) == NULL) == in_replacement, "a replacement %s %s",
	   in_replacement ? "inherits" : "omits", name);
	ok((ctl_why_not_inherited(name, true) == NULL) == in_copy, "a copy %s %s", in_copy ? "inherits" : "omits", name);
}

static void
check_rules(const char *present, const char *dumped, const char *wanted, const char *name)
{
	ok(strcmp(ctl_inherit_rules(present, dumped), wanted) == 0, "%s", name);
	ok(strcmp(ctl_inherit_rules(wanted, dumped), wanted) == 0, "%s, also in a second load", name);
}

int
main(void)
{
	check_setting("work_mem", true, true);
	check_setting("pgraft.synchronous_mode", true, true);
	check_setting("pgraft.poolers", true, false);
	check_setting("pgraft.on_role_change", true, false);
	check_setting("archive_cleanup_command", true, false);
	check_setting("recovery_end_command", true, false);
	check_setting("archive_timeout", true, false);
	check_setting("Archive_Command", false, false);
	check_setting("archive_library", false, false);
	check_setting("restore_command", false, false);
	check_setting("pgraft.ssl_ca_file", false, false);

	check_rules("a\n", "", "a\n", "a dump without rules changes none");
	check_rules("a\n", "b\n", "a\nb\n", "the new cluster's rules come first");
	check_rules("#b\n", "b\n", "#b\nb\n", "a comment does not count as the rule");
	check_rules("", "a\n" OF_FILE("old\n") "b\n", "a\n" OF_FILE("") "b\n", "the old file's rules leave only their position");
	check_rules(OF_FILE("new\n"), "a\n" OF_FILE("old\n"), "a\n" OF_FILE("new\n"), "the new file's rules take that position");
	check_rules(OF_CHART("new\n"), OF_CHART("old\n") "a\n", OF_CHART("new\n") "a\n", "the new values win");
	check_rules("", OF_CHART("old\n"), OF_CHART(""), "the old values' rules are not inherited");
	return tap_done();
}
