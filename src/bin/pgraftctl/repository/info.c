/*-------------------------------------------------------------------------
 *
 * info.c
 *	  Parses the output of "pgbackrest info".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/info.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repository/repository.h"
#include "util/json_lexer.h"

/* The status codes of a repository */
#define INFO_OK 0
#define INFO_NO_STANZA 1
#define INFO_NO_BACKUP 2
#define INFO_NO_STANZA_DATA 3

/* pgBackRest sorts the keys of each object, so an id, a key or a code precedes what it applies to. */
typedef struct Scan
{
	CtlStanza	stanza;
	char		path[MAXPGPATH];	/* of the current value, as "/db/id" */
	int			repository;
	int			database;
	int			status;			/* -1 = none so far */
	int			newest_backed_up;	/* a database id */
} Scan;

static bool scan_json(Scan *scan, char *json);
static void take_value(Scan *scan, const char *value);
static void take_status(Scan *scan, const char *message);
static bool is_at(const Scan *scan, const char *suffix);

CtlStanza
ctl_parse_stanza(const char *output)
{
	Scan		scan = {.stanza = {.system_id = "", .system_ids = "", .archive_end = "", .owner = ""}, .status = -1};
	const char *json = output[0] == '[' ? output : strstr(output, "\n[");

	if (json == NULL || !scan_json(&scan, pg_strdup(json)) || scan.status < 0)
		scan.stanza.error = ctl_trim(output, strlen(output));
	else if (json != output)
		scan.stanza.warning = ctl_trim(output, json - output);
	return scan.stanza;
}

/* Passes each string and number to take_value().  Returns false if the text is damaged or incomplete. */
static bool
scan_json(Scan *scan, char *json)
{
	JsonLexContext *lex = ctl_create_lexer(json, strlen(json));
	bool		is_valid;

	while ((is_valid = json_lex(lex) == JSON_SUCCESS) && lex->token_type != JSON_TOKEN_END)
	{
		char	   *last = strrchr(scan->path, '/');

		if (lex->token_type == JSON_TOKEN_OBJECT_START)
			strlcat(scan->path, "/", sizeof(scan->path));
		else if (last == NULL)
			continue;
		else if (lex->token_type == JSON_TOKEN_OBJECT_END)
			*last = '\0';
		else if (lex->token_type == JSON_TOKEN_STRING && *lex->token_terminator == ':')
		{
			/* the key of an annotation can have a slash */
			last[1] = '\0';
			strlcat(scan->path, strchr(lex->strval->data, '/') == NULL ? lex->strval->data : "", sizeof(scan->path));
		}
		else if (lex->token_type == JSON_TOKEN_STRING)
			take_value(scan, lex->strval->data);
		else if (lex->token_type == JSON_TOKEN_NUMBER)
			take_value(scan, pnstrdup(lex->token_start, lex->token_terminator - lex->token_start));
	}
	ctl_free_lexer(lex);
	return is_valid && scan->path[0] == '\0';
}

/* Records a value.  Of further repositories, only the status counts. */
static void
take_value(Scan *scan, const char *value)
{
	CtlStanza  *stanza = &scan->stanza;

	if (is_at(scan, "/database/id") || is_at(scan, "/db/id"))
		scan->database = ctl_number_of(value);
	else if (is_at(scan, "/repo-key") || is_at(scan, "/repo/key"))
		scan->repository = ctl_number_of(value);
	else if (is_at(scan, "/repo/status/code"))
		scan->status = ctl_number_of(value);
	else if (is_at(scan, "/repo/status/message"))
		take_status(scan, value);
	else if (scan->repository != 1)
		return;
	else if (is_at(scan, "/archive/max"))
		stanza->archive_end = psprintf("%04d-%s", scan->database, value);
	else if (is_at(scan, "/backup/label"))
		scan->newest_backed_up = Max(scan->newest_backed_up, scan->database);
	else if (is_at(scan, "/db/version"))
		stanza->version = ctl_number_of(value);
	else if (is_at(scan, "/db/system-id"))
	{
		stanza->system_id = pg_strdup(value);
		stanza->system_ids = psprintf("%s%s\n", stanza->system_ids, value);
		stanza->has_current_backup = scan->newest_backed_up == scan->database;
	}
}

static void
take_status(Scan *scan, const char *message)
{
	CtlStanza  *stanza = &scan->stanza;

	if (scan->status == INFO_OK || scan->status == INFO_NO_BACKUP)
		stanza->exists |= scan->repository == 1;
	else if (scan->status == INFO_NO_STANZA || scan->status == INFO_NO_STANZA_DATA)
		stanza->is_incomplete |= scan->repository != 1;
	else
		stanza->error = pg_strdup(message);
	stanza->has_backup |= scan->status == INFO_OK;
}

static bool
is_at(const Scan *scan, const char *suffix)
{
	size_t		length = strlen(scan->path);

	return length >= strlen(suffix) && strcmp(scan->path + length - strlen(suffix), suffix) == 0;
}
