/*-------------------------------------------------------------------------
 *
 * body.c
 *	  The body of a request that changes something: a flat JSON object with known keys.
 *
 * PostgreSQL's JSON parser reads it in the worker, after the client was authenticated.
 * A key that is unknown or repeated is refused: with a misspelled "scheduled_at", a
 * switchover would begin at once.
 *
 * The file is also compiled with -DFRONTEND, for the unit tests and the fuzzer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/body.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "common/jsonapi.h"
#include "mb/pg_wchar.h"

#include "pgraft/compat.h"
#include "pgraft/http.h"
#include "pgraft/text.h"

#define BAD_REQUEST 400
#define NOT_IMPLEMENTED 501

typedef enum ValueType
{
	FLAG,
	TEXT,
	REASON,						/* a longer text, in any group */
	MEMBER,						/* a name or an id */
	UNSUPPORTED					/* Patroni knows the key; only null is
								 * accepted */
} ValueType;

typedef struct Key
{
	const char *name;
	PgraftHttpKeys group;
	ValueType	type;
	size_t		offset;			/* in PgraftHttpBody */
} Key;

static const Key keys[] = {
	{"reason", PGRAFT_HTTP_NO_KEYS, REASON, offsetof(PgraftHttpBody, reason)},
	{"leader", PGRAFT_HTTP_SWITCHOVER_KEYS, MEMBER, offsetof(PgraftHttpBody, leader)},
	{"candidate", PGRAFT_HTTP_SWITCHOVER_KEYS, MEMBER, offsetof(PgraftHttpBody, candidate)},
	{"member", PGRAFT_HTTP_SWITCHOVER_KEYS, MEMBER, offsetof(PgraftHttpBody, candidate)},
	{"scheduled_at", PGRAFT_HTTP_SWITCHOVER_KEYS, TEXT, offsetof(PgraftHttpBody, scheduled_at)},
	{"allow_unfit", PGRAFT_HTTP_SWITCHOVER_KEYS, FLAG, offsetof(PgraftHttpBody, force)},
	{"pause", PGRAFT_HTTP_CONFIG_KEYS, FLAG, offsetof(PgraftHttpBody, pause)},
	{"role", PGRAFT_HTTP_RESTART_KEYS, TEXT, offsetof(PgraftHttpBody, role)},
	{"restart_pending", PGRAFT_HTTP_RESTART_KEYS, FLAG, offsetof(PgraftHttpBody, restart_pending)},
	{"force", PGRAFT_HTTP_RESTART_KEYS, FLAG, offsetof(PgraftHttpBody, force)},
	{"schedule", PGRAFT_HTTP_RESTART_KEYS, UNSUPPORTED, 0},
	{"timeout", PGRAFT_HTTP_RESTART_KEYS, UNSUPPORTED, 0},
	{"postgres_version", PGRAFT_HTTP_RESTART_KEYS, UNSUPPORTED, 0},
	{"force", PGRAFT_HTTP_REINITIALIZE_KEYS, FLAG, offsetof(PgraftHttpBody, force)},
	{"from_leader", PGRAFT_HTTP_REINITIALIZE_KEYS, FLAG, offsetof(PgraftHttpBody, from_leader)},
	{"from-leader", PGRAFT_HTTP_REINITIALIZE_KEYS, FLAG, offsetof(PgraftHttpBody, from_leader)}
};

/* For each group of keys: the status for any other key, and what to use instead. */
static const struct
{
	int			status;
	const char *advice;
}			others[] = {
	[PGRAFT_HTTP_NO_KEYS] = {BAD_REQUEST, "this request has no keys"},
	[PGRAFT_HTTP_SWITCHOVER_KEYS] = {BAD_REQUEST, "use \"leader\", \"candidate\", \"scheduled_at\", \"allow_unfit\" and \"reason\""},
	[PGRAFT_HTTP_CONFIG_KEYS] = {NOT_IMPLEMENTED, PGRAFT_HTTP_ONLY_PAUSE},
	[PGRAFT_HTTP_RESTART_KEYS] = {NOT_IMPLEMENTED,
	"a restart accepts only \"role\", \"restart_pending\", \"force\" and \"reason\", and begins at once"},
	[PGRAFT_HTTP_REINITIALIZE_KEYS] = {BAD_REQUEST, "use \"force\", \"from_leader\" and \"reason\""}
};

typedef struct Reader
{
	PgraftHttpKeys group;
	PgraftHttpBody *body;
	const Key  *key;			/* whose value comes next; NULL = the object
								 * has not begun */
	bool		seen[lengthof(keys)];
} Reader;

static PgraftJsonResult begin_object(void *state);
static PgraftJsonResult begin_array(void *state);
static PgraftJsonResult take_key(void *state, char *name, bool is_null);
static PgraftJsonResult take_scalar(void *state, char *token, JsonTokenType type);
static void store_value(Reader *reader, const char *token, JsonTokenType type);
static void refuse_type(Reader *reader);
static void refuse_key(Reader *reader, const char *name);
static void refuse(PgraftHttpBody *body, int status, const char *format,...)
			__attribute__((format(printf, 3, 4)));

void
pgraft_http_parse_body(const char *data, size_t length, PgraftHttpKeys group, PgraftHttpBody *body)
{
	Reader		reader = {.group = group, .body = body};
	JsonSemAction actions = {0};
	PgraftError error;
	const char *text = pgraft_accept_text(data, length, PG_UTF8, "the body", 1, &error);
	int			line;

	memset(body, 0, sizeof(*body));
	if (text == NULL)
		refuse(body, BAD_REQUEST, "%s", error.message);
	else if (text[strspn(text, " \t\r\n")] == '\0')
		return;
	else if (!pgraft_parse_json(text, strlen(text), &actions, &line))
		refuse(body, BAD_REQUEST, "the body is not valid JSON: syntax error on line %d", line);
	else
	{
		actions.semstate = &reader;
		actions.object_start = begin_object;
		actions.array_start = begin_array;
		actions.object_field_start = take_key;
		actions.scalar = take_scalar;
		(void) pgraft_parse_json(text, strlen(text), &actions, &line);
	}
}

static PgraftJsonResult
begin_object(void *state)
{
	Reader	   *reader = state;

	if (reader->body->present)
		refuse_type(reader);
	reader->body->present = true;
	return PGRAFT_JSON_CONTINUE;
}

static PgraftJsonResult
begin_array(void *state)
{
	refuse_type(state);
	return PGRAFT_JSON_CONTINUE;
}

static PgraftJsonResult
take_key(void *state, char *name, bool is_null)
{
	Reader	   *reader = state;
	size_t		i = 0;

	(void) is_null;
	while (i < lengthof(keys) && ((keys[i].group != reader->group && keys[i].type != REASON) ||
								  strcmp(keys[i].name, name) != 0))
		i++;
	if (i == lengthof(keys))
		refuse_key(reader, name);
	else if (reader->seen[i])
		refuse(reader->body, BAD_REQUEST, "key \"%s\" is given twice", name);
	else
	{
		reader->key = &keys[i];
		reader->seen[i] = true;
		reader->body->has_keys |= keys[i].type != REASON;
	}
	pfree(name);
	return PGRAFT_JSON_CONTINUE;
}

/* A null stands for a value that is absent, and also for an absent body. */
static PgraftJsonResult
take_scalar(void *state, char *token, JsonTokenType type)
{
	Reader	   *reader = state;

	if (type != JSON_TOKEN_NULL && reader->key == NULL)
		refuse_type(reader);
	else if (type != JSON_TOKEN_NULL && reader->body->error == 0)
		store_value(reader, token, type);
	pfree(token);
	return PGRAFT_JSON_CONTINUE;
}

static void
store_value(Reader *reader, const char *token, JsonTokenType type)
{
	const Key  *key = reader->key;
	char	   *field = (char *) reader->body + key->offset;
	size_t		size = key->type == REASON ? PGRAFT_HTTP_REASON_SIZE : PGRAFT_HTTP_VALUE_SIZE;
	bool		is_text = (type == JSON_TOKEN_STRING && key->type != FLAG && key->type != UNSUPPORTED) ||
		(type == JSON_TOKEN_NUMBER && key->type == MEMBER);

	if (key->type == FLAG && (type == JSON_TOKEN_TRUE || type == JSON_TOKEN_FALSE))
		*(bool *) field = type == JSON_TOKEN_TRUE;
	else if (!is_text)
		refuse_type(reader);
	else if (strlen(token) >= size)
		refuse(reader->body, BAD_REQUEST, "the value of key \"%s\" is too long: at most %zu bytes are allowed", key->name, size - 1);
	else if (field[0] == '\0')
		strlcpy(field, token, size);
	else if (token[0] != '\0' && strcmp(field, token) != 0)
		refuse(reader->body, BAD_REQUEST, "keys \"candidate\" and \"member\" differ: give only one of them");
}

static void
refuse_type(Reader *reader)
{
	const Key  *key = reader->key;

	if (key == NULL)
		refuse(reader->body, BAD_REQUEST, "the body is not a JSON object");
	else if (key->type == UNSUPPORTED)
		refuse_key(reader, key->name);
	else
		refuse(reader->body, BAD_REQUEST, "the value of key \"%s\" must be %s", key->name,
			   key->type == FLAG ? "true or false" :
			   key->type == MEMBER ? "the name or the id of a member" : "a string");
}

static void
refuse_key(Reader *reader, const char *name)
{
	refuse(reader->body, others[reader->group].status, "key \"%.80s\" is not supported: %s", name,
		   others[reader->group].advice);
}

/* Records a fault, unless there is an earlier one. */
static void
refuse(PgraftHttpBody *body, int status, const char *format,...)
{
	va_list		arguments;

	if (body->error != 0)
		return;
	body->error = status;
	va_start(arguments, format);
	vsnprintf(body->fault, sizeof(body->fault), format, arguments);
	va_end(arguments);
}
