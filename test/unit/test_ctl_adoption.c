/*-------------------------------------------------------------------------
 *
 * test_ctl_adoption.c
 *	  Tests which paths a setting uses, and the user maps and limits that a cluster file plans.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "adoption/adoption.h"
#include "tap.h"

#define FILE_HEAD "cluster = shop\nmembers = 'db1=10.0.0.1, db2=10.0.0.2'\nbackup = none\n"

#define is_text(got, wanted, name) ok(strcmp(got, wanted) == 0, "%s", name)

static const char *
root_of(const char *name, const void *arg)
{
	(void) name;
	return arg;
}

static void
test_paths(void)
{
	/* a setting, its value, and the paths that it uses */
	static const char *const rows[][3] = {
		{"archive_command", "{r}/bin/push %p", "{r}/bin/push|"},
		{"archive_command", "push %p && push {r}/wal/%f.gz", "{r}/bin/push|{r}/wal|"},
		{"archive_command", "true;push<%p>{r}/wal/%f 2>/dev/null", "{r}/bin/push|{r}/wal|"},
		{"archive_command", "A={r}/key timeout 9 push --config={r}/my\\ file", "{r}/key|{r}/bin/push|{r}/my file|"},
		{"archive_command", "envdir {r}/wal push \"{r}/my file\"", "{r}/wal|{r}/bin/push|{r}/my file|"},
		{"restore_command", "sh -c 'push {r}/key'", "{r}/bin/push|{r}/key|"},
		{"archive_command", "echo push host:{r}/wal {r}/absent /%f", ""},
		{"log_directory", "{r}/wal/", "{r}/wal|"},
		{"log_directory", "log", ""},
		{"some.key", "{r}/my file", "{r}/my file|"},
		{"krb_server_keyfile", "FILE:{r}/key", "{r}/key|"},
		{"dynamic_library_path", "{r}/bin:$libdir:{r}/wal", "{r}/bin|{r}/wal|"},
		{"application_name", "push", ""}
	};
	char	   *root = ctl_temporary_template("paths");

	ok(mkdtemp(root) != NULL && ctl_make_directory(psprintf("%s/bin", root), 0700) &&
	   ctl_make_directory(psprintf("%s/wal", root), 0700) && ctl_write_file(psprintf("%s/bin/push", root), "", 0700) &&
	   ctl_write_file(psprintf("%s/key", root), "", 0600) && ctl_write_file(psprintf("%s/my file", root), "", 0600),
	   "the files are created");
	for (size_t i = 0; i < lengthof(rows); i++)
	{
		CtlList		paths = ctl_paths_of_setting(rows[i][0], ctl_fill_in(rows[i][1], root_of, root), psprintf("%s/bin", root));
		const char *found = "";

		for (const CtlListCell *path = paths.head; path != NULL; path = path->next)
			found = psprintf("%s%s|", found, path->text);
		is_text(found, ctl_fill_in(rows[i][2], root_of, root), psprintf("the paths of %s = %s", rows[i][0], rows[i][1]));
	}
	(void) ctl_remove_tree(root);
	is_text(ctl_program_of_command(" '/my bin/a' %p"), "/my bin/a", "a command's program loses its quotes");
	ok(ctl_program_of_command("cp %p /wal") == NULL && ctl_program_of_command("") == NULL, "only an absolute program counts");
}

static void
test_maps(void)
{
	const CtlSpec *two = ctl_parse_spec(FILE_HEAD "ident = 'ops root postgres'\nident = 'ops /^(.{1,8})$ \\\\1'\n");
	const CtlSpec *none = ctl_parse_spec(FILE_HEAD);
	const char *planned = ctl_plan_maps(two, "# mine\nops   root\tpostgres\nother a b\n");

	ok(two->n_mistakes == 0, "a cluster file can have several user maps");
	is_text(planned, CTL_BLOCK_BEGIN "ops root postgres\nops /^(.{1,8})$ \\1\n" CTL_BLOCK_END "# mine\nother a b\n",
			"the file's maps replace the lines that repeat them");
	is_text(ctl_plan_maps(two, planned), planned, "a second run changes nothing");
	is_text(ctl_plan_maps(none, planned), CTL_BLOCK_BEGIN CTL_BLOCK_END "# mine\nother a b\n", "a removed map goes");
	is_text(ctl_plan_maps(none, "a b c\n"), "a b c\n", "a file without maps leaves pg_ident.conf alone");
	ok(ctl_parse_spec(FILE_HEAD "ident = 'include maps.conf'\nident = 'ops root @names'\nident = 'ops root'\n")->n_mistakes == 3,
	   "a map needs three fields, and cannot read a file");
}

static void
test_limits(void)
{
	is_text(ctl_adopted_limits(ctl_parse_spec(FILE_HEAD "settings.max_wal_senders = 12\nsettings.work_mem = 5MB\n")),
			"wal_log_hints = 'on'\nmax_wal_senders = '12'\n", "the adopted server starts with the file's limits");
}

int
main(int argc, char **argv)
{
	(void) argc;
	pg_logging_init(argv[0]);
	test_paths();
	test_maps();
	test_limits();
	return tap_done();
}
