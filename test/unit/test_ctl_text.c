/*-------------------------------------------------------------------------
 *
 * test_ctl_text.c
 *	  pgraftctl's connection strings, lists and shell words.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "tap.h"

static bool
same(const char *got, const char *wanted)
{
	return got != NULL && strcmp(got, wanted) == 0;
}

int
main(void)
{
	static const char *const values[] = {"plain", "two words", "it's", "back\\slash", "a=b", "tab\there"};
	const char *uri = "postgresql://ann:secret@a:1,b:2/shop?sslmode=require&target_session_attrs=primary";

	for (size_t i = 0; i < lengthof(values); i++)
		ok(same(ctl_option_of(ctl_with_option("user=ann port=1", "user", values[i]), "user"), values[i]),
		   "libpq reads back the value \"%s\"", values[i]);
	ok(same(ctl_endpoint("/run/my sockets", ""), "host='/run/my sockets'"), "an empty port is left out");
	ok(same(ctl_option_of(uri, "port"), "1,2"), "a URI is read");
	ok(ctl_option_of("user=ann", "host") == NULL, "an option that is not set has no value");
	ok(ctl_option_of("shop", "dbname") == NULL, "an invalid string has no options");
	ok(same(ctl_login(PQconninfoParse(uri, NULL), false), "user=ann dbname=shop sslmode=require"),
	   "a login chooses no server");
	ok(same(ctl_option_of(ctl_login(PQconninfoParse(uri, NULL), true), "password"), "secret"),
	   "a login has the password on request");

	is_u64(ctl_count_items("a,,c"), 3, "an empty item counts");
	ok(same(ctl_item_of("a,,c", 1), "") && same(ctl_item_of("a,,c", 2), "c"), "items are found by position");
	ok(same(ctl_item_of("5432", 2), "5432"), "a single item stands for all positions");
	ok(same(ctl_shell_word("$(it's)"), "'$(it'\"'\"'s)'"), "the shell expands nothing in a word");
	return tap_done();
}
