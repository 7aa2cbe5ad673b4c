/*-------------------------------------------------------------------------
 *
 * startup_checks.c
 *	  Finds the startup settings that PgBouncer has skipped, and its SET statements before version 1.20.
 *
 * Runs in the sessions of a pool in session mode.  PgBouncer skips a long value without a word.  So the
 * session reports a token for each setting that can be long, and PgBouncer then has to set them all: to the
 * client's value, or to the token of another session.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/startup_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "parser/parser.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/pools.h"
#include "pgraft/proxies.h"
#include "pgraft/session_mode.h"
#include "pgraft/setting_entries.h"
#include "pgraft/shmem.h"
#include "pgraft/version.h"

#define TOKEN_PREFIX PGRAFT_NOT_REPORTED "~"
#define TOKEN_DIGITS 6
#define LABEL "application_name"

/* Where the session is in the sequence of its queries. */
typedef enum Stage
{
	STAGE_SERVING,				/* or the proxy has asked for no checks */
	STAGE_CONNECTING,			/* in connect_query */
	STAGE_RESETTING,			/* in PGRAFT_RESET_QUERY */
	STAGE_WAITING,				/* for a client, or in its first query */
	STAGE_SETTING,				/* in PgBouncer's SET statements */
	STAGE_GREETING				/* in the client's query after those */
} Stage;

static void watch_setting(const char *name);
static void report_tokens(void);
static void greet_client(void);
static bool is_builtin_statement(const char *text);
static bool has_setting(List *statements, const char *name);

static Stage stage = STAGE_SERVING;
static bool is_enabled = false;
static bool has_marker = false; /* PGRAFT_STARTUP_MARKER is tracked */
static bool has_tokens = false;
static bool has_custom_setting = false;
static List *watched = NIL;		/* names, without LABEL */

/* Whether no client can have this session's token, so that a missing SET means a skipped value. */
static bool is_token_unique = false;
static bool lacks_label = false;

/* An older server would take a token for a value, so there is none while a client could move to one. */
void
pgraft_start_startup_checks(void)
{
	List	   *names = pgraft_further_startup_settings();
	ListCell   *cell;

	if (is_enabled)
		return;
	is_enabled = true;
	stage = STAGE_CONNECTING;
	has_marker = names != NIL;
	has_tokens = pgraft_cluster_format_version() >= PGRAFT_SINCE_STARTUP_CHECKS;
	foreach(cell, names)
		watch_setting(lfirst(cell));
}

/* Adds a tracked setting to the watched ones if its value can be any text. */
static void
watch_setting(const char *name)
{
	const PgraftSettingEntry *entry = pgraft_lookup_setting(name);
	bool		is_custom = entry == NULL || (pgraft_read_entry(entry).flags & GUC_CUSTOM_PLACEHOLDER) != 0;
	MemoryContext caller;

	if (is_custom ? !pgraft_is_added_startup_setting(name) : !pgraft_read_entry(entry).is_string)
		return;
	has_custom_setting |= is_custom;
	caller = MemoryContextSwitchTo(TopMemoryContext);
	watched = lappend(watched, pstrdup(name));
	MemoryContextSwitchTo(caller);
}

void
pgraft_restart_startup_checks(void)
{
	if (is_enabled)
		stage = STAGE_RESETTING;
}

/* A server without tokens has given its clients PGRAFT_NOT_REPORTED instead. */
bool
pgraft_sets_startup_token(VariableSetStmt *statement)
{
	const A_Const *argument = linitial(statement->args);
	const char *value;

	if ((stage != STAGE_WAITING && stage != STAGE_SETTING) || !IsA(argument, A_Const) ||
		!IsA(&argument->val, String))
		return false;

	/* ExtractSetVariableArgs() would quote it for a list of names */
	value = argument->val.sval.sval;
	return strcmp(value, PGRAFT_NOT_REPORTED) == 0 ||
		(strncmp(value, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0 &&
		 strlen(value) == strlen(TOKEN_PREFIX) + TOKEN_DIGITS);
}

bool
pgraft_is_unmarked_startup_query(const char *query)
{
	ListCell   *cell;

	if (has_marker || stage != STAGE_WAITING || query[strlen(query) - 1] != ';')
		return false;
	foreach(cell, raw_parser(query, RAW_PARSE_DEFAULT))
		if (!is_builtin_statement(query + lfirst_node(RawStmt, cell)->stmt_location))
		return false;
	return true;
}

/* Returns whether a text begins as PgBouncer spells the SET of one of its five built-in settings. */
static bool
is_builtin_statement(const char *text)
{
	static const char *const beginnings[] = {
		"SET client_encoding=", "SET DateStyle=", "SET TimeZone=", "SET standard_conforming_strings=",
		"SET " LABEL "="
	};

	for (int i = 0; i < (int) lengthof(beginnings); i++)
		if (strncmp(text, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	return false;
}

void
pgraft_check_startup_settings(List *statements)
{
	ListCell   *cell;

	if (stage != STAGE_WAITING)
		return;
	foreach(cell, statements)
		is_token_unique |= has_tokens && pgraft_sets_startup_token(lfirst(cell));
	stage = STAGE_SETTING;
	lacks_label = !has_setting(statements, LABEL);
	foreach(cell, watched)
		if (is_token_unique && !has_setting(statements, lfirst(cell)))
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("the startup value of \"%s\" is too long for PgBouncer", (char *) lfirst(cell)),
				 errhint("Pass 1 to 125 bytes, or run SET after connecting.")));
}

/* Returns whether one of the SET statements is for this setting. */
static bool
has_setting(List *statements, const char *name)
{
	ListCell   *cell;

	foreach(cell, statements)
		if (pg_strcasecmp(lfirst_node(VariableSetStmt, cell)->name, name) == 0)
		return true;
	return false;
}

bool
pgraft_advance_startup_checks(void)
{
	Stage		ending = stage;

	switch (ending)
	{
		case STAGE_SERVING:
			break;
		case STAGE_CONNECTING:
		case STAGE_RESETTING:
			is_token_unique = has_tokens && ending == STAGE_RESETTING;
			lacks_label = true;
			report_tokens();
			stage = STAGE_WAITING;
			break;
		case STAGE_WAITING:
			/* without the marker, PgBouncer has had nothing to set */
			if (!has_marker)
				greet_client();
			break;
		case STAGE_SETTING:
			stage = STAGE_GREETING;
			break;
		case STAGE_GREETING:
			greet_client();
			break;
	}
	return ending == STAGE_CONNECTING && has_tokens && has_custom_setting;
}

/*
 * Reports a new token as the value of each watched setting.  LABEL never has its real value, which is
 * usually empty: PgBouncer 1.18 would skip that for all clients that get it as their default.
 */
static void
report_tokens(void)
{
	char		token[sizeof(TOKEN_PREFIX) + TOKEN_DIGITS] = PGRAFT_NOT_REPORTED;

	if (has_tokens)
		snprintf(token, sizeof(token), TOKEN_PREFIX "%0*x", TOKEN_DIGITS,
				 pg_prng_uint32(&pg_global_prng_state) >> (32 - 4 * TOKEN_DIGITS));
	pgraft_report_values(watched, token);
	pgraft_send_parameter_status(LABEL, token);
}

/*
 * Sends the client its real application_name, and a warning if its own is lost.  Many drivers choose that
 * name themselves, and it changes no result, so the client is not refused.
 */
static void
greet_client(void)
{
	stage = STAGE_SERVING;
	pgraft_send_parameter_status(LABEL, application_name);
	if (is_token_unique && lacks_label)
		ereport(WARNING,
				(errcode(ERRCODE_NAME_TOO_LONG),
				 errmsg("PgBouncer has not passed on the startup value of \"%s\"", LABEL),
				 errhint("Pass 1 to 63 bytes, which is what the server keeps.")));
}
