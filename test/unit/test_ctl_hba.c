/*-------------------------------------------------------------------------
 *
 * test_ctl_hba.c
 *	  Tests the text of pg_hba.conf: lines and fields, the block of shared rules, and the edits of
 *	  pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/hba_text.h"

#include "conf/conf.h"
#include "tap.h"

#define MEMBERS "host replication +pgraft_replication all scram-sha-256\nhost all +pgraft_replication all scram-sha-256\n"
#define FIRST_MEMBERS "host replication +pgraft_replication all scram-sha-256\n" \
	"host postgres +pgraft_replication all scram-sha-256\n"
#define BEGIN "# BEGIN pgraft shared rules: changes here are overwritten.  Use \"pgraftctl hba\".\n"
#define END "# END pgraft shared rules\n"
#define ADMIN "local all postgres peer\n"
#define SOCKET "local all shop scram-sha-256\n"
#define LOOPBACK "host all all ::1/128 md5\n"
#define COPY "local replication all peer\n"
#define OWN "local all all peer\n"
#define RULE "host shop shop 10.0.0.0/8 md5\n"

#define is_text(got, wanted, name) \
	do { \
		const char *got_ = (got); \
		if (!ok(got_ != NULL && strcmp(got_, wanted) == 0, "%s", name)) \
			printf("#   got \"%s\"\n", got_ != NULL ? got_ : "NULL"); \
	} while (0)

static char *
fields(const char *text)
{
	PgraftHbaLine line = {0};
	PgraftHbaRule rule = pgraft_hba_split(pgraft_hba_next_line(text, &line) ? line.joined : "");

	return psprintf("%s|%s|%s|%s|%s|%s", rule.type, rule.database, rule.user, rule.address, rule.method,
					rule.options);
}

static char *
with_shared(const char *file, const char *rules)
{
	int			first;

	return pgraft_hba_with_shared(file, rules, false, &first);
}

static void
test_fields(void)
{
	static const char *const cases[][2] = {
		{"local all all peer map=a", "local|all|all||peer|map=a"},
		{" \thost  a, b ,c 10.0.0.0/8\tmd5 # why\r\n", "host|a,b|c|10.0.0.0/8|md5|"},
		{"host \"a #b\" \"c\"\", d\" db.example.com md5", "host|\"a #b\"|\"c\"\", d\"|db.example.com|md5|"},
		{"host all all 10.0.0.0 255.0.0.0 md5", "host|all|all|10.0.0.0 255.0.0.0|md5|"},
		{"host all all ::1 ffff:: md5#x", "host|all|all|::1 ffff::|md5|"},
		{"host all \\\r\n al\\\nl all ldap a=\"b  c\"   d=e\n", "host|all|all|all|ldap|a=\"b  c\" d=e"},
		{"# comment \\\nhost all all all trust\n", "|||||"},
		{"host \"open", "host|\"open||||"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
		is_text(fields(cases[i][0]), cases[i][1], psprintf("the fields are %s", cases[i][1]));
}

static void
test_clean(void)
{
	is_text(pgraft_hba_clean("# a\r\n\r\n  b \\\r\r\n c"), "# a\n\n  b \\\n c\n",
			"line ends are cleaned, and the lines keep their numbers");
	is_text(pgraft_hba_clean("# a\rb\r"), "# a\nb\n", "a comment does not hide the lines after a CR");
	is_text(pgraft_hba_clean(" \r\n\n"), "", "white space is no rule");
	is_text(pgraft_hba_clean("a \\"), "a \\\n\n", "the last line cannot continue");
	is_text(pgraft_hba_clean(" " END), "#  " END, "a line cannot end the block");
}

static void
test_block(void)
{
	int			first;

	is_text(pgraft_hba_with_shared(MEMBERS OWN, RULE, false, &first), MEMBERS BEGIN RULE END OWN,
			"the shared rules follow the members' and precede the server's own");
	is_u64(first, 4, "the number of their first line is known");
	is_text(with_shared(OWN, RULE), BEGIN RULE END OWN, "without rules for members they come first");
	is_text(with_shared(MEMBERS OWN MEMBERS, RULE), MEMBERS BEGIN RULE END OWN MEMBERS,
			"later rules for members do not move them");
	is_text(with_shared(OWN FIRST_MEMBERS, RULE), OWN FIRST_MEMBERS BEGIN RULE END,
			"shared rules follow both rules for members that the first release wrote");
	is_text(pgraft_hba_with_shared(MEMBERS "a \\", RULE, true, &first), MEMBERS "a \\\n\n" BEGIN RULE END,
			"on request they come last, and continue no line");
	is_text(with_shared(OWN BEGIN "old\n" END "x\r\ny", RULE), OWN BEGIN RULE END "x\r\ny", "a block keeps its place");
	is_text(with_shared(MEMBERS BEGIN RULE END OWN, ""), MEMBERS OWN, "no rules leave no block");
	is_text(pgraft_hba_shared_rules("  # BEGIN pgraft shared rules\r\na\r\n\t# END pgraft shared rules"), "a\n",
			"a block is found after an editor has changed the line ends");
	ok(with_shared(BEGIN OWN, RULE) == NULL && with_shared(OWN END, RULE) == NULL &&
	   with_shared(END BEGIN, RULE) == NULL && with_shared(BEGIN END BEGIN END, RULE) == NULL,
	   "a damaged block is not touched");
}

/* Tries each text of up to four of these pieces. */
static void
test_no_way_out(void)
{
	static const char *const pieces[] = {
		"", "\\", "\n", "\r", "\"", " ", "\xEF\xBB\xBF", "# END pgraft shared rules", "# BEGIN pgraft shared rules"
	};
	const int	n = lengthof(pieces);
	int			wrong = 0;

	for (int number = 0; number < n * n * n * n; number++)
	{
		char		text[256] = "";
		char	   *rules;
		char	   *file;
		char	   *back;

		for (int rest = number; rest > 0; rest /= n)
			strlcat(text, pieces[rest % n], sizeof(text));
		rules = pgraft_hba_clean(text);
		file = with_shared(MEMBERS " own\r\nlast", rules);
		back = pgraft_hba_shared_rules(file);
		wrong += back == NULL || strcmp(back, rules) != 0 ||
			strcmp(with_shared(file, ""), MEMBERS " own\r\nlast") != 0;
	}
	is_u64(wrong, 0, "each text is read back from the block, and leaves the other lines as they are");
}

static void
test_members(void)
{
	const char *saved = "\thost  replication +pgraft_replication all scram-sha-256 # a\r\n"
		"host all +pgraft_replication \\\r\n all scram-sha-256\r\nlocal all all peer\r\n";

	is_text(ctl_hba_with_members(OWN, "host"), MEMBERS OWN, "the members' rules come first");
	is_text(ctl_hba_with_members(saved, "host"), saved,
			"the members' rules are recognized in another layout");
	is_text(ctl_hba_with_members("# a \\\n" MEMBERS, "host"), MEMBERS "# a \\\n" MEMBERS,
			"the members' rules are not recognized in a comment");
	is_text(ctl_hba_without_cluster(saved), "local all all peer\r\n",
			"the members' rules are removed in another layout");
	is_text(ctl_hba_without_cluster(ctl_hba_with_members("a\r\nb", "hostssl")), "a\r\nb", "the way back is exact");
	is_text(ctl_hba_without_cluster(MEMBERS BEGIN RULE END OWN), RULE OWN, "a server that leaves keeps the shared rules");
	is_text(ctl_hba_without_duplicates(BEGIN ADMIN SOCKET OWN RULE LOOPBACK END "# a\n" ADMIN SOCKET OWN RULE LOOPBACK "host a b all md5\n"),
			BEGIN ADMIN SOCKET OWN RULE LOOPBACK END "# a\n" ADMIN OWN "host a b all md5\n",
			"a shared rule replaces the member's own, unless each Debian cluster has it");
	is_text(ctl_hba_without_duplicates(BEGIN SOCKET COPY OWN END SOCKET COPY OWN),
			BEGIN SOCKET COPY OWN END ADMIN COPY,
			"the superuser keeps its socket, and Debian's rules have Debian's order");
	is_text(ctl_hba_follow_member(ADMIN OWN RULE COPY, BEGIN OWN END COPY), ADMIN RULE COPY,
			"a new machine loses only those of Debian's rules that are not the other member's own");
	is_text(ctl_hba_with_tls("host    a\r\n\thost\tb\nhostnossl c\n#host    d\nx \\\nhost e"),
			"hostssl a\r\n\thostssl\tb\nhostnossl c\n#host    d\nx \\\nhost e", "each host rule requires TLS");
}

static void
test_edits(void)
{
	is_u64(ctl_hba_find("a \\\nb\n  host shop shop 10.0.0.0/8  md5 # c\n", RULE), 3, "a rule is found by its fields");
	is_u64(ctl_hba_find("\n# a\n", "# a"), 0, "a comment is no rule");
	is_text(ctl_hba_append("a", "b"), "a\nb\n", "a rule is appended in a line of its own");
	is_text(ctl_hba_append("a \\\n", "b"), "a \\\n\nb\n",
			"an appended rule does not continue the previous line");
	is_text(ctl_hba_append(" b\r\n", "b"), " b\r\n", "a rule that is present is not appended again");
	is_text(ctl_hba_insert("a\nb\n", "c", 2), "a\nc\nb\n", "a rule is inserted before a line");
	is_text(ctl_hba_remove("a\nb \\\nc\nd\n", 2), "a\nd\n", "a rule is removed with its continuation");
	ok(!ctl_hba_has_rule_at("# a\nb \\\nc\n", 1) && ctl_hba_has_rule_at("# a\nb \\\nc\n", 2) &&
	   !ctl_hba_has_rule_at("# a\nb \\\nc\n", 3), "only the first line of a rule names it");
	is_text(ctl_hba_diff("a\nb\nc\n", "a\nx\nc\nd\n"), "-b\n+x\n+d\n", "a difference has the changed lines");
	is_text(ctl_hba_diff("a\nb\n", "b\na\n"), "+b\n-b\n", "another order is a difference");
	ok(ctl_hba_is_network("fd00::/8") && ctl_hba_is_network("samenet") && !ctl_hba_is_network("10.0.0.0/33") &&
	   !ctl_hba_is_network("10.0.0.1"), "networks are recognized");
	is_text(fields(psprintf("local all %s peer", ctl_quote_name("a \"b\" #c"))), "local|all|\"a \"\"b\"\" #c\"||peer|",
			"a quoted name is one field");
}

/* The role "ann" is a member of "staff", and logs in to the database "shop". */
static void
test_matches(void)
{
	static const struct
	{
		const char *rules;
		const char *address;
		const char *method;
	}			rows[] = {
		{"local all all peer\nhostnossl all all all trust\nhostssl shop ann 10.0.0.0/8 md5", "10.1.2.3", "md5"},
		{"host all all 10.1.2.0/31 trust\nhost all all 10.1.2.2 255.255.255.254 ldap", "10.1.2.3", "ldap"},
		{"host all all ::/0 trust\nhost all all localhost trust", "10.1.2.3", "none"},
		{"host all all 0.0.0.0/0 trust\nhost all all fd00::/8 md5", "fd00::1", "md5"},
		{"host crm,shop bob,+staff samenet reject", "10.1.2.3", "reject"},
		{"host \"all\" all all trust\nhost all \"+staff\" all trust\nhost sameuser,samerole,replication all all trust", "10.1.2.3", "none"},
		{"hostssl all all all scram-sha-256 clientcert=verify-full", "10.1.2.3", "cert"},
		{"host all all .example.com md5", "10.1.2.3", CTL_UNKNOWN_METHOD},
		{"host all /^a all md5", "10.1.2.3", CTL_UNKNOWN_METHOD},
		{"host crm @file all md5\nhost all @file,ann all trust", "10.1.2.3", "trust"},
		{"include other.conf\nhost all all all md5", "10.1.2.3", CTL_UNKNOWN_METHOD},
		{"host all all 127.0.0.1/32 md5\nhost all all ::1/128 md5\nhost all all all reject", NULL, "none"},
		{"host all all 10.9.0.0/16 reject\nhostnossl shop ann 10.0.0.0/8 password", NULL, "password"}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		CtlLogin	login = {"shop", "ann", "ann\nstaff\n", rows[i].address};
		const char *method = ctl_hba_method(rows[i].rules, &login);

		is_text(method != NULL ? method : "none", rows[i].method, psprintf("the method of row %zu", i + 1));
	}
}

int
main(void)
{
	test_fields();
	test_clean();
	test_block();
	test_no_way_out();
	test_members();
	test_edits();
	test_matches();
	return tap_done();
}
