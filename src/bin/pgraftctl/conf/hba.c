/*-------------------------------------------------------------------------
 *
 * hba.c
 *	  Edits the text of pg_hba.conf for init, join, adopt, leave and "pgraftctl hba".
 *
 * Texts only: no files, no server.  src/common/hba_text.c has the syntax, which the server needs, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>

#include "pgraft/hba_text.h"

#include "conf/conf.h"

#define SUPERUSER_RULE "local all postgres peer\n"

/* What pg_createcluster writes */
static const char debian_rules[] = SUPERUSER_RULE
"local all all peer\n"
"host all all 127.0.0.1/32 scram-sha-256\n"
"host all all ::1/128 scram-sha-256\n"
"local replication all peer\n"
"host replication all 127.0.0.1/32 scram-sha-256\n"
"host replication all ::1/128 scram-sha-256\n";

static bool find_line(const char *text, int number, PgraftHbaLine *line);
static void append_line(PQExpBuffer text, const char *prefix, const PgraftHbaLine *line);
static bool comes_later(const PgraftHbaLine *line, const char *text);

char *
ctl_quote_name(const char *name)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferChar(text, '"');
	for (; *name != '\0'; name++)
		appendPQExpBuffer(text, *name == '"' ? "%c\"" : "%c", *name);
	appendPQExpBufferChar(text, '"');
	return text->data;
}

bool
ctl_hba_is_network(const char *text)
{
	const char *slash = strchr(text, '/');
	unsigned char address[16];
	char	   *end;
	long		bits;

	if (slash == NULL)
		return strcmp(text, "all") == 0 || strcmp(text, "samenet") == 0;
	bits = strtol(slash + 1, &end, 10);
	text = pnstrdup(text, slash - text);
	return slash[1] >= '0' && slash[1] <= '9' && *end == '\0' &&
		((inet_pton(AF_INET, text, address) == 1 && bits <= 32) ||
		 (inet_pton(AF_INET6, text, address) == 1 && bits <= 128));
}

int
ctl_hba_find(const char *text, const char *rule)
{
	PgraftHbaLine line = {0};
	const char *wanted = pgraft_hba_next_line(rule, &line) ? pgraft_hba_split(line.joined).text : "";

	memset(&line, 0, sizeof(line));
	while (wanted[0] != '\0' && pgraft_hba_next_line(text, &line))
		if (strcmp(pgraft_hba_split(line.joined).text, wanted) == 0)
			return line.number;
	return 0;
}

bool
ctl_hba_has_rule_at(const char *text, int number)
{
	PgraftHbaLine line;

	return find_line(text, number, &line) && pgraft_hba_split(line.joined).type[0] != '\0';
}

/* If there is no such line, returns false with the last one in *line. */
static bool
find_line(const char *text, int number, PgraftHbaLine *line)
{
	memset(line, 0, sizeof(*line));
	while (pgraft_hba_next_line(text, line))
		if (line->number == number)
			return true;
	return false;
}

char *
ctl_hba_insert(const char *text, const char *rule, int number)
{
	const char *end = rule[strlen(rule) - 1] == '\n' ? "" : "\n";
	PgraftHbaLine line;

	if (find_line(text, number, &line))
		return psprintf("%.*s%s%s%s", (int) (line.start - text), text, rule, end, line.start);
	return psprintf("%s%s%s%s%s", text, line.end != NULL && line.end[-1] != '\n' ? "\n" : "",
					line.is_open ? "\n" : "", rule, end);
}

char *
ctl_hba_append(const char *text, const char *rule)
{
	return ctl_hba_find(text, rule) != 0 ? pg_strdup(text) : ctl_hba_insert(text, rule, 0);
}

char *
ctl_hba_remove(const char *text, int number)
{
	PgraftHbaLine line;

	if (!find_line(text, number, &line))
		return pg_strdup(text);
	return psprintf("%.*s%s", (int) (line.start - text), text, line.end);
}

char *
ctl_hba_with_tls(const char *text)
{
	PQExpBuffer result = createPQExpBuffer();
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		const char *type = line.start + strspn(line.start, " \t");

		if (strcmp(pgraft_hba_split(line.joined).type, "host") == 0 && strncmp(type, "host", strlen("host")) == 0)
		{
			appendPQExpBuffer(result, "%.*shostssl", (int) (type - line.start), line.start);
			line.start = type + strlen(strncmp(type, "host    ", strlen("hostssl ")) == 0 ? "hostssl" : "host");
		}
		append_line(result, "", &line);
	}
	return result->data;
}

static void
append_line(PQExpBuffer text, const char *prefix, const PgraftHbaLine *line)
{
	appendPQExpBuffer(text, "%s%.*s", prefix, (int) (line->end - line->start), line->start);
}

/*
 * The first rule that matches decides, and an administrator's rule for all roles may want LDAP or
 * a certificate, or reject them.  So these rules come first.  They concern no other role.
 */
char *
ctl_hba_with_members(const char *text, const char *type)
{
	char	   *lines = pgraft_hba_member_lines(type);

	if (ctl_hba_find(text, lines) != 0 && ctl_hba_find(text, strchr(lines, '\n') + 1) != 0)
		return pg_strdup(text);
	return psprintf("%s%s", lines, text);
}

char *
ctl_hba_without_shared_rules(const char *text)
{
	PQExpBuffer result = createPQExpBuffer();
	PgraftHbaLine line = {0};
	bool		is_shared = false;

	while (pgraft_hba_next_line(text, &line))
		if (pgraft_hba_is_marker(&line))
			is_shared = !is_shared;
		else if (!is_shared)
			append_line(result, "", &line);
	return result->data;
}

char *
ctl_hba_without_cluster(const char *text)
{
	PQExpBuffer result = createPQExpBuffer();
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);

		if (!pgraft_hba_admits_members(&rule) && !pgraft_hba_is_marker(&line))
			append_line(result, "", &line);
	}
	return result->data;
}

char *
ctl_hba_without_duplicates(const char *text)
{
	const char *shared = pgraft_hba_shared_rules(text);
	PQExpBuffer result = createPQExpBuffer();
	PgraftHbaLine line = {0};
	int			n_markers = 0;
	int			last = 0;

	while (pgraft_hba_next_line(text, &line))
	{
		const char *rule = pgraft_hba_split(line.joined).text;
		int			position = ctl_hba_find(debian_rules, rule);

		n_markers += pgraft_hba_is_marker(&line);
		if (shared == NULL || n_markers < 2 || rule[0] == '\0')
		{
			append_line(result, "", &line);
			continue;
		}
		if (last == 0 && position != 1)
		{
			appendPQExpBufferStr(result, SUPERUSER_RULE);
			last = 1;
		}

		/* a rule in another order than Debian's would differ, too */
		if (position > last || ctl_hba_find(shared, rule) == 0)
			append_line(result, "", &line);
		last = Max(last, position);
	}
	return result->data;
}

const char *
ctl_hba_follow_member(const char *text, const char *other)
{
	const char *own = ctl_hba_without_shared_rules(other);
	const char *optional = debian_rules + strlen(SUPERUSER_RULE);
	PgraftHbaLine line = {0};
	int			number;

	while (pgraft_hba_next_line(optional, &line))
		if (ctl_hba_find(own, line.joined) == 0 && (number = ctl_hba_find(text, line.joined)) != 0)
			text = ctl_hba_remove(text, number);
	return text;
}

bool
ctl_hba_is_loopback(const char *address)
{
	return strncmp(address, "127.", strlen("127.")) == 0 ||
		ctl_has_line("::1\nlocalhost\nsamehost\n", pnstrdup(address, strcspn(address, "/ \t")));
}

/* The result is correct, but not always the shortest one. */
char *
ctl_hba_diff(const char *before, const char *after)
{
	PQExpBuffer result = createPQExpBuffer();

	while (*before != '\0' || *after != '\0')
	{
		PgraftHbaLine old = {0};
		PgraftHbaLine new = {0};
		bool		has_old = pgraft_hba_next_line(before, &old);
		bool		has_new = pgraft_hba_next_line(after, &new);

		if (has_old && has_new && strcmp(old.joined, new.joined) == 0)
		{
			before = old.end;
			after = new.end;
		}
		else if (has_old && (!has_new || !comes_later(&old, after) ||
							 (old.joined[0] == '\0' && comes_later(&new, before))))
		{
			append_line(result, "-", &old);
			before = old.end;
		}
		else
		{
			append_line(result, "+", &new);
			after = new.end;
		}
	}
	return result->data;
}

static bool
comes_later(const PgraftHbaLine *line, const char *text)
{
	char	   *wanted = psprintf("\n%.*s", (int) (line->end - line->start), line->start);

	return strstr(text, wanted) != NULL;
}
