/*-------------------------------------------------------------------------
 *
 * test_conf.c
 *	  The reader and the editors of configuration text (src/bin/pgraftctl/conf).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_conf.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#include "tap.h"


/* Frees `got`. */
static void
is_text(const char *got, const char *wanted, const char *name)
{
	if (!ok(got != NULL && wanted != NULL ? strcmp(got, wanted) == 0 : got == wanted, "%s", name))
		printf("#   got [%s]\n", got != NULL ? got : "NULL");
	pg_free(unconstify(char *, got));
}

static void
test_values(void)
{
	static const char *const cases[][3] = {
		{"a = 1\n", "1", "a plain entry"},
		{" \tA\t5MB", "5MB", "indentation, capitals, no equals sign and no final newline"},
		{"a='x'\r\n", "x", "CRLF"},
		{"a = on # off\n", "on", "a comment"},
		{"a = 'it''s # \\'so\\''", "it's # 'so'", "quotes within quotes"},
		{"a = '\\t\\\\\\101\\1011\\q'", "\t\\AA1q", "backslash escapes"},
		{"a = ''", "", "an empty value"},
		{"a = 1\nab = 2\nA = 3\n#a = 4\n", "3", "the last entry wins"},
		{"a = -1.5e3", "-1.5e3", "a real number"},
		{"a = Europe/Berlin", "Europe/Berlin", "a word with a slash"},
		{"a.b = 1\nba = 2\n", NULL, "other names do not match"}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
		is_text(ctl_conf_get(cases[i][0], "a"), cases[i][1], cases[i][2]);
}

static void
test_errors(void)
{
	static const char *const cases[][3] = {
		{"a", "value is missing", NULL},
		{"a = # none", "value is missing", NULL},
		{"a = 'x\\'", "closing quote is missing", NULL},
		{"a = 'x';", "follows the closing quote", NULL},
		{"a = 5 MB", "needs single quotes", NULL},
		{"a = \"x\"", "needs single quotes", NULL},
		{"a = 1.5min", "needs single quotes", "1.5min"},
		{"a = server.crt", "needs single quotes", "server.crt"},
		{"a: 1", "name of a setting", NULL},
		{"[section]", "name of a setting", NULL}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		char	   *text = psprintf("# comment\r\n\n%s\n", cases[i][0]);
		CtlConfLine line = {0};

		while (ctl_conf_next(text, &line) && line.error == NULL)
			continue;
		ok(line.number == 3 && line.error != NULL && strstr(line.error, cases[i][1]) != NULL,
		   "error %zu has its line and its cause: %s", i, cases[i][1]);
		is_text(ctl_conf_get(text, "a"), cases[i][2], "only a value of one word is still read");
		pg_free(text);
	}
}

static void
test_editors(void)
{
	static const char *const names[] = {"a", "p_*", NULL};
	static const char *const texts[] = {"", "a = 1", "a = 1\n", "a = 1\r\n", "a = 1\r\nb = 2", "\n\n"};
	size_t		i;

	is_text(ctl_conf_entry("a", "it's\\\n"), "a = 'it''s\\\\\\n'\n", "an entry is quoted");
	is_text(ctl_conf_replace("  A 1 # why\r\nb = 2\r\na='3'", "a", "x"), "  A 'x' # why\r\nb = 2\r\na='x'",
			"only the values are replaced");
	is_text(ctl_conf_remove(" A = 1\r\n#a = 2\r\nab = 3\r\nP_x 4", names), "#a = 2\r\nab = 3\r\n",
			"only the entries are removed");
	is_text(ctl_conf_comment_out("a = 1\r\n b = 2\r\n", 2, " old:"), "a = 1\r\n# old: b = 2\r\n", "a line becomes a comment");
	is_text(ctl_conf_append("a = 1\r\n", "b = 2\nc = 3"), "a = 1\r\n\r\nb = 2\r\nc = 3\r\n", "new lines end as the others do");
	for (i = 0; i < lengthof(texts); i++)
	{
		char	   *longer = ctl_conf_append(texts[i], "z = 1\n");
		CtlConfLine line = {0};

		while (ctl_conf_next(longer, &line) && !ctl_conf_is(&line, "z"))
			continue;
		is_text(ctl_conf_take_back(longer, &line), texts[i], "an appended line is taken back to the byte");
		pg_free(longer);
	}
}

static void
test_directories(void)
{
	const char *list = " /a b ,\"/c, \"\"d\"\" \" , @e,\"/open";

	is_text(ctl_conf_next_directory(&list), "/a b", "blanks around a directory are dropped");
	is_text(ctl_conf_next_directory(&list), "/c, \"d\" ", "quotes protect commas, blanks and doubled quotes");
	is_text(ctl_conf_next_directory(&list), "@e", "the item after a quoted one is found");
	is_text(ctl_conf_next_directory(&list), "/open", "an unclosed quote ends with the list");
	is_text(ctl_conf_next_directory(&list), "", "the end of the list is an empty item");
}

static void
test_libraries(void)
{
	is_text(ctl_without_pgraft("a, pgraft, b"), "a, b", "pgraft leaves the middle of a list");
	is_text(ctl_without_pgraft("\"$libdir/pgraft" DLSUFFIX "\", b"), "b", "pgraft is found with a path and quotes");
	is_text(ctl_without_pgraft("pgraft_tools,pgraft"), "pgraft_tools", "a longer name is another library");
	is_text(ctl_with_pgraft("my_pgraft"), "my_pgraft, pgraft", "pgraft is added beside a similar name");
	is_text(ctl_with_pgraft(" "), "pgraft", "pgraft is added to an empty list");
}

static void
test_member(void)
{
	const char *settings = "shared_preload_libraries = 'a, pgraft'\nwal_level = 'replica'\n";
	const char *original = "  Shared_Preload_Libraries a # mine\r\nwork_mem = 1MB\r\n\tprimary_slot_name = s";

	is_text(ctl_with_settings(original, settings),
			"  Shared_Preload_Libraries 'a, pgraft' # mine\r\nwork_mem = 1MB\r\n\tprimary_slot_name = s",
			"the file of ALTER SYSTEM gets the member's values");
	is_text(ctl_without_settings(original, settings), "work_mem = 1MB\r\n",
			"the member's entries can be removed from the file of ALTER SYSTEM");
	is_text(ctl_with_settings_back("work_mem = 1MB\r\n", original, settings), original,
			"removed entries are restored to the byte");
	is_text(ctl_with_settings_back("PRIMARY_SLOT_NAME = t", original, settings),
			"PRIMARY_SLOT_NAME = t\n  Shared_Preload_Libraries a # mine\n",
			"restoring removed entries keeps later changes");
	is_text(ctl_settings_to_keep(" WAL_LEVEL logical\r\n wal_level replica\r\n  PGRAFT.mode = ha\r\n work_mem 2MB\r\n"
								 "\tshared_preload_libraries='pgraft,b'", settings),
			" work_mem 2MB\nshared_preload_libraries = 'b'\n", "a server that leaves keeps only what was added");
	is_text(ctl_plan_settings(&(CtlSettingsRequest) {.wanted = "port = 1\n", .origin = CTL_FROM_MEMBER},
							  &(CtlMemberFiles) {" PORT 2\r\n  ssl_key_file = k\r\n# mine\r\nportal.x = 1\r\nwal_log_hints = on\r\n", ""}).member,
			"port = 1\n# mine\nportal.x = 1\n", "a copy of pgraft.conf loses the places of its source");
	ok(ctl_has_settings(" WAL_LEVEL replica\r\nshared_preload_libraries='a, pgraft'", settings) &&
	   !ctl_has_settings("wal_level = replica\nwal_level = logical\n", "wal_level = replica\n"),
	   "settings are compared by their values");
	is_text(ctl_passfile_line("a:b", "c\\:"), "*:*:*:a\\:b:c\\\\\\:\n", "a password line is escaped");
}

static void
test_arguments(void)
{
	static const char *const cases[][2] = {
		{"a=x # y ", "x # y "}, {"a=", ""}, {"a=c:\\t", "c:\\t"}, {"a=1\r", "1"}, {" a = 5 MB", "5 MB"},
		{"a = 5MB # why", "5MB"}, {"a='it''s\\t' # why\r", "it's\t"}, {"a='/my cp' %p '/to'", "'/my cp' %p '/to'"},
		{"search_path=\"$user\"", "\"$user\""}, {"a='\"x\"'", "\"x\""},
		{"a=\"x\"", NULL}, {"a='x", NULL}, {"=1", NULL}, {"a b=1", NULL},
		{"search_path='a','b'", NULL}, {"search_path='a,b'", "a,b"}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		CtlSettings settings = {0};
		const char *error = ctl_read_assignment(cases[i][0], &settings);

		is_text(error == NULL ? pg_strdup(settings.values[0]) : NULL, cases[i][1],
				cases[i][1] != NULL ? "an argument gives its value" : "a doubtful argument is refused");
		ctl_free_settings(&settings);
	}
}

static void
test_edited_files(void)
{
	static const char *const faults[][2] = {
		{"\ninclude 'x'", "cannot include"}, {"\n# old Mac\ra = 1\r", "carriage return"},
		{"\na = 5 MB", "single quotes"}
	};
	CtlSettings settings = {0};
	int			number = 0;
	size_t		i;

	ok(ctl_read_edited("a = 1\r\n b 1.5min\r\n\r\nA = '\\t'", &settings, &number) == NULL && settings.n == 2 &&
	   strcmp(settings.values[0], "\t") == 0 && strcmp(settings.values[1], "1.5min") == 0,
	   "an edited file is read as Windows saves it");
	for (i = 0; i < lengthof(faults); i++)
	{
		const char *error = ctl_read_edited(faults[i][0], &settings, &number);

		ok(error != NULL && strstr(error, faults[i][1]) != NULL && number == 2, "line 2 is refused: %s", faults[i][1]);
	}
	ctl_free_settings(&settings);
}

/* Crosses the origins with one setting of each class, in both files. */
static void
test_ownership(void)
{
	static const struct
	{
		const char *line;
		const char *kept_from;	/* itself, a standby, a member, a foreign
								 * server */
	}			rows[] = {
		{"work_mem = 1MB\n", "yyyy"}, {"# port = 1\n", "yyyy"}, {"pgraft.node_id = 2\n", "yynn"},
		{" Cluster_Name 'a'\r\n", "yynn"}, {"primary_conninfo = 'x'\n", "ynnn"},
		{"synchronous_standby_names = 'a'\n", "ynnn"}, {"port = 1\n", "yynn"}, {"ssl = on\n", "yynn"},
		{"ssl_key_file = 'k'\n", "yynn"}, {"ssl_min_protocol_version = 'TLSv1.3'\n", "yyyn"},
		{"unix_socket_group = 'g'\n", "yyyn"}, {"archive_command = 'cp'\n", "yyyn"}
	};
	const char *tls = "ssl = on\nssl_cert_file = 'c'\nssl_key_file = 'k'\n";
	CtlSettingsRequest request = {.wanted = "shared_preload_libraries = 'pgraft'\nssl_cert_file = 'own'\n"};
	CtlMemberFiles old = {"", "pgraft.site = 'a'\nssl_cert_file = 'c'\nssl_ca_file = 'ca'\n"};

	for (size_t i = 0; i < lengthof(rows); i++)
		for (CtlOrigin origin = CTL_FROM_ITSELF; origin <= CTL_FROM_FOREIGN; origin++)
		{
			CtlSettingsRequest first = {.wanted = "shared_preload_libraries = 'pgraft'\n", .origin = origin};
			CtlSettingsRequest again = {.wanted = first.wanted};
			const char *kept = ctl_conf_inherit(rows[i].line, origin, false);
			CtlMemberFiles plan = ctl_plan_settings(&first, &(CtlMemberFiles) {rows[i].line, kept});
			CtlMemberFiles second = ctl_plan_settings(&again, &plan);
			bool		keeps = rows[i].kept_from[origin] == 'y';

			ok(strcmp(plan.automatic, keeps ? rows[i].line : "") == 0 &&
			   (strcmp(plan.member, first.wanted) != 0) == keeps &&
			   ctl_has_settings(plan.member, first.wanted) &&
			   strcmp(second.member, plan.member) == 0 && strcmp(second.automatic, plan.automatic) == 0,
			   "row %d from origin %d is %s, and a second run changes nothing", (int) i, origin, keeps ? "kept" : "dropped");
		}
	is_text(ctl_conf_inherit(tls, CTL_FROM_MEMBER, true), tls, "a copy keeps TLS together with its files");
	is_text(ctl_plan_settings(&request, &old).automatic, old.automatic, "nothing of ALTER SYSTEM changes unasked");
	request.sets_site = request.replaces_certificate = true;
	is_text(ctl_plan_settings(&request, &old).automatic, "ssl_ca_file = 'ca'\n", "it does not override what was asked for");
}

int
main(void)
{
	test_ownership();
	test_values();
	test_errors();
	test_editors();
	test_directories();
	test_libraries();
	test_member();
	test_arguments();
	test_edited_files();
	return tap_done();
}
