/*-------------------------------------------------------------------------
 *
 * cluster_hba.c
 *	  Checks whether this server could load its pg_hba.conf with other shared rules.
 *
 * PostgreSQL's own parser decides.  It reads the text from memory under the name of the real file,
 * so it finds the same @files.  It needs no database, and runs in backends and in "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/cluster_hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "libpq/hba.h"
#include "storage/fd.h"

#include "pgraft/compat.h"
#include "pgraft/hba_meaning.h"
#include "pgraft/hba_text.h"

static char *find_write_error(void);
static void parse_line(PgraftHbaPlan *plan, TokenizedAuthLine *line);
static char *catch_error(TokenizedAuthLine *line);

char *
pgraft_read_hba(void)
{
	return pgraft_read_auth_file(HbaFileName);
}

char *
pgraft_read_auth_file(const char *path)
{
	FILE	   *file = AllocateFile(path, "r");
	StringInfoData text;
	char		part[4096];
	size_t		length;
	int			error;

	if (file == NULL)
		return NULL;
	initStringInfo(&text);
	while ((length = fread(part, 1, sizeof(part), file)) > 0)
		appendBinaryStringInfo(&text, part, (int) length);

	/* what follows a zero byte would be lost when the file is written */
	error = ferror(file) ? errno : strlen(text.data) != (size_t) text.len ? EILSEQ : 0;
	FreeFile(file);
	errno = error;
	return error == 0 ? text.data : NULL;
}

PgraftHbaPlan *
pgraft_plan_hba(const char *rules, bool is_witness)
{
	PgraftHbaPlan *plan = palloc0(sizeof(PgraftHbaPlan));
	ListCell   *cell;
	const char *p;

	plan->present = pgraft_read_hba();
	if (plan->present == NULL)
	{
		plan->error = psprintf("could not read file \"%s\": %m", HbaFileName);
		return plan;
	}
	plan->wanted = rules == NULL ? plan->present :
		pgraft_hba_with_shared(plan->present, rules, is_witness, &plan->first_line);
	if (plan->wanted == NULL)
	{
		plan->error = psprintf("the lines \"# BEGIN pgraft\" and \"# END pgraft\" in \"%s\" do not form one pair",
							   HbaFileName);
		return plan;
	}
	for (p = rules; p != NULL && *p != '\0'; p++)
		plan->n_lines += *p == '\n';
	foreach(cell, pgraft_tokenize_auth_text(HbaFileName, plan->wanted))
		if (plan->error == NULL)
		parse_line(plan, lfirst(cell));
	if (plan->error == NULL && plan->rules == NIL)
		plan->error = psprintf("\"%s\" would contain no rule", HbaFileName);
	if (plan->error == NULL && strcmp(plan->wanted, plan->present) != 0)
		plan->error = find_write_error();
	return plan;
}

/* The file is replaced by a rename in its directory.  Returns NULL if that is allowed. */
static char *
find_write_error(void)
{
	char		path[PATH_MAX];

	if (realpath(HbaFileName, path) == NULL || access(path, W_OK) != 0)
		return psprintf("could not write file \"%s\": %m", HbaFileName);
	get_parent_directory(path);
	return access(path, W_OK) == 0 ? NULL : psprintf("could not write to directory \"%s\": %m", path);
}

List *
pgraft_tokenize_auth_text(const char *path, const char *text)
{
	FILE	   *file;
	List	   *lines;

	if (text[0] == '\0')
		return NIL;
	file = fmemopen(unconstify(char *, text), strlen(text), "r");
	if (file == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("could not read the rules for \"%s\": %m", path)));
	pgraft_tokenize_auth_file(path, file, &lines);
	fclose(file);
	return lines;
}

/* PostgreSQL loads a rule that cannot match, such as "hostssl" without TLS, but has a message. */
static void
parse_line(PgraftHbaPlan *plan, TokenizedAuthLine *line)
{
	HbaLine    *rule = line->err_msg == NULL ? parse_hba_line(line, DEBUG3) : NULL;
	const char *file = pgraft_file_of_tokens(line);

	if (rule == NULL)
	{
		plan->error = psprintf("%s: %s", pgraft_name_hba_line(plan, file, line->line_num),
							   line->err_msg != NULL ? line->err_msg : catch_error(line));
		return;
	}
	if (line->err_msg != NULL && plan->useless == NULL && pgraft_hba_is_shared(plan, file, line->line_num))
		plan->useless = psprintf("%s: %s", pgraft_name_hba_line(plan, file, line->line_num), line->err_msg);
	plan->rules = lappend(plan->rules, rule);
}

/* For some invalid options the parser returns no message, and only reports one. */
static char *
catch_error(TokenizedAuthLine *line)
{
	MemoryContext context = CurrentMemoryContext;
	char	   *volatile message = "invalid rule";

	PG_TRY();
	{
		(void) parse_hba_line(line, ERROR);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		message = CopyErrorData()->message;
		FlushErrorState();
	}
	PG_END_TRY();
	return message;
}

List *
pgraft_parse_hba(const char *text)
{
	List	   *rules = NIL;
	ListCell   *cell;

	foreach(cell, pgraft_tokenize_auth_text(HbaFileName, text))
	{
		TokenizedAuthLine *line = lfirst(cell);
		HbaLine    *rule = line->err_msg == NULL ? parse_hba_line(line, DEBUG3) : NULL;

		if (rule != NULL)
			rules = lappend(rules, rule);
	}
	return rules;
}

bool
pgraft_hba_is_shared(const PgraftHbaPlan *plan, const char *file, int line)
{
	return strcmp(file, HbaFileName) == 0 && line >= plan->first_line &&
		line < plan->first_line + plan->n_lines;
}

/* A line of the member's own gets the number that it has in the present file. */
char *
pgraft_name_hba_line(const PgraftHbaPlan *plan, const char *file, int line)
{
	const char *p;

	if (pgraft_hba_is_shared(plan, file, line))
		return psprintf("line %d of the shared rules", line - plan->first_line + 1);
	if (strcmp(file, HbaFileName) == 0 && line >= plan->first_line - 1)
	{
		for (p = plan->wanted; *p != '\0'; p++)
			line -= *p == '\n';
		for (p = plan->present; *p != '\0'; p++)
			line += *p == '\n';
	}
	return psprintf("line %d of \"%s\"", line, file);
}
