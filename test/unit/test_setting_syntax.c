/*-------------------------------------------------------------------------
 *
 * test_setting_syntax.c
 *	  Lists, hosts, tags and members in settings, as people type them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_setting_syntax.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/setting_syntax.h"

#include "tap.h"

static char *
copy_of(const char *text)
{
	static char copy[256];

	strlcpy(copy, text, sizeof(copy));
	return copy;
}

static bool
has_fault(const char *fault, const char *words)
{
	return fault != NULL && strstr(fault, words) != NULL;
}

static void
test_lists(void)
{
	static const char *const cases[][2] = {
		{"", ""}, {" , ,", ""}, {"a,b", "a|b|"}, {"\t a ,\r\n b ,, ", "a|b|"}, {"\"a\", 'b'", "a|b|"},
		{"\"a, b\"", "a|b|"}, {"o='x,y' p=1,q", "o='x,y' p=1|q|"}, {"n=o'neil,m=o'hara", "n=o'neil|m=o'hara|"},
		{"'a,b", "'a|b|"}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		char		items[256] = "";
		char	   *rest = copy_of(cases[i][0]);
		char	   *item;

		while ((item = pgraft_next_item(&rest)) != NULL)
		{
			strlcat(items, item, sizeof(items));
			strlcat(items, "|", sizeof(items));
		}
		ok(strcmp(items, cases[i][1]) == 0, "list %zu has the items %s", i, cases[i][1]);
	}
}

static void
test_hosts(void)
{
	static const char *const good[][2] = {
		{" db1 ", "db1"}, {"\"10.0.0.1\"", "10.0.0.1"}, {"[::1]", "::1"}, {"fe80::1%eth0", "fe80::1%eth0"}, {"*", "*"}
	};
	static const char *const bad[][2] = {
		{"http://db1", "URL"}, {"0.0.0.0:7001", "port"}, {"[::1]:7001", "port"}, {"a,b", "single"}, {"10.0.0.1/24", "single"}
	};
	char	   *host;
	size_t		i;

	for (i = 0; i < lengthof(good); i++)
	{
		host = copy_of(good[i][0]);
		ok(pgraft_parse_host(&host) == NULL && strcmp(host, good[i][1]) == 0, "host %s is parsed", good[i][0]);
	}
	for (i = 0; i < lengthof(bad); i++)
	{
		host = copy_of(bad[i][0]);
		ok(has_fault(pgraft_parse_host(&host), bad[i][1]), "%s is no host", bad[i][0]);
	}
}

static void
test_tags(void)
{
	/* text, name, value, fault */
	static const char *const cases[][4] = {
		{"zone=a", "zone", "a"}, {"zone = a", "zone", "a"}, {"zone\t=\t'a'", "zone", "a"},
		{"zone=us east", "zone", "us east"}, {"backup", "backup", "true"}, {"key=\"a=b\"", "key", "a=b"},
		{"noloadbalance zone=a", "noloadbalance", "true", "space"}, {"zone=a rack=1", "zone", "a", "quotes"},
		{"zone:a", "zone:a", "true", "\":\""}, {"=a", "", "a", "no name"}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		char	   *name;
		char	   *value;
		const char *fault = pgraft_parse_tag(copy_of(cases[i][0]), &name, &value);

		ok(strcmp(name, cases[i][1]) == 0 && strcmp(value, cases[i][2]) == 0 &&
		   (cases[i][3] != NULL ? has_fault(fault, cases[i][3]) : fault == NULL), "tag %s is parsed", cases[i][0]);
	}
}

static void
test_members(void)
{
	static const char *const lists[] = {
		"a=x:1,b=::1:7002", " a = x:1 , b = [::1]:7002 ,", "a=http://x:1,,b=HTTPS://[::1]:7002/",
		"\"a=x:1\", b='[::1]:7002'", "broken,b=[::1]:7002"
	};
	static const char *const bad[][2] = {
		{"x:1", "name"}, {"my node=x:1", "space"}, {"a=x", "no port"}, {"a=http://x", "no port"},
		{"a=[::1]", "no port"}, {"a=x:0", "number"}, {"a=x:65536", "number"}, {"a=tcp://x:1", "URLs"},
		{"a=http://x:1/raft", "after its port"}, {"a=:1", "empty"}, {"a=x:1 b=y:2", "host"}, {"a=http://u@x:1", "single"}
	};
	PgraftListedMember member;
	size_t		i;

	for (i = 0; i < lengthof(lists); i++)
		ok(pgraft_find_listed_member(copy_of(lists[i]), "b", &member) == 2 &&
		   strcmp(member.host, "::1") == 0 && member.port == 7002, "the second member of %s", lists[i]);
	ok(pgraft_find_listed_member(copy_of(lists[0]), "c", &member) == 0, "a member that is not listed");
	for (i = 0; i < lengthof(bad); i++)
		ok(has_fault(pgraft_parse_member(copy_of(bad[i][0]), &member), bad[i][1]), "%s is no member", bad[i][0]);
}

int
main(void)
{
	test_lists();
	test_hosts();
	test_tags();
	test_members();
	return tap_done();
}
