/*-------------------------------------------------------------------------
 *
 * fuzz_http.c
 *	  Fuzz target: what the HTTP service itself parses of a request.
 *
 * The first byte of an input chooses what the rest is: the lines of a query, a login, an Accept
 * header, or a body.  libmicrohttpd has decoded the first two.  Whatever comes in, strings end and
 * counts are within their bounds, and parsing the same again gives the same.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/http.h"

#include "input.h"

#define MAX_INPUT_BYTES 65536

static void parse(int kind, const char *text, size_t length, PgraftHttpRequest *request);
static void parse_query(const char *text, size_t length, PgraftHttpRequest *request);
static void check(const PgraftHttpRequest *request);
static void check_body(const char *text, size_t length);

#define ENDS(string) demand(memchr((string), '\0', sizeof(string)) != NULL, "a string ends")

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static PgraftHttpRequest request;
	static PgraftHttpRequest again;
	char	   *text;

	if (size < 1 || size > MAX_INPUT_BYTES)
		return 0;

	/* a block of exactly this size: reading on is seen by the sanitizer */
	text = malloc(size);
	if (text == NULL)
		return 0;
	memcpy(text, data + 1, size - 1);
	text[size - 1] = '\0';
	parse(data[0] % 4, text, size - 1, &request);
	check(&request);
	parse(data[0] % 4, text, size - 1, &again);
	demand(memcmp(&request, &again, sizeof(request)) == 0, "the same bytes mean the same");
	free(text);
	return 0;
}

static void
parse(int kind, const char *text, size_t length, PgraftHttpRequest *request)
{
	memset(request, 0, sizeof(*request));
	switch (kind)
	{
		case 0:
			parse_query(text, length, request);
			break;
		case 1:
			pgraft_http_set_login(text, strchr(text, ':'), request);
			break;
		case 2:
			request->wants_page = pgraft_http_prefers_page(text);
			break;
		default:
			if (length <= PGRAFT_HTTP_MAX_BODY)
				check_body(text, length);
			break;
	}
}

/* Takes each line for "name=value". */
static void
parse_query(const char *text, size_t length, PgraftHttpRequest *request)
{
	char	   *copy = palloc(length + 1);
	char	   *end;

	memcpy(copy, text, length);
	copy[length] = '\n';
	strlcpy(request->path, "/readiness", sizeof(request->path));
	for (char *name = copy; name < copy + length; name = end + 1)
	{
		char	   *equals;

		end = memchr(name, '\n', (size_t) (copy + length + 1 - name));
		equals = memchr(name, '=', (size_t) (end - name));
		*end = '\0';
		if (equals == NULL)
			pgraft_http_parse_parameter(name, (size_t) (end - name), "", 0, request);
		else
		{
			*equals = '\0';
			pgraft_http_parse_parameter(name, (size_t) (equals - name), equals + 1,
										(size_t) (end - equals - 1), request);
		}
	}
	pfree(copy);
}

static void
check(const PgraftHttpRequest *request)
{
	int			i;

	ENDS(request->path);
	ENDS(request->replication_state);
	ENDS(request->user);
	ENDS(request->password);
	ENDS(request->parameter);
	ENDS(request->query_fault);
	demand(request->n_tags >= 0 && request->n_tags <= PGRAFT_HTTP_MAX_TAGS, "tags have places");
	for (i = 0; i < request->n_tags; i++)
	{
		ENDS(request->tags[i].name);
		ENDS(request->tags[i].value);
	}
}

static void
check_body(const char *text, size_t length)
{
	PgraftHttpBody body;
	int			group;

	for (group = PGRAFT_HTTP_NO_KEYS; group <= PGRAFT_HTTP_REINITIALIZE_KEYS; group++)
	{
		pgraft_http_parse_body(text, length, group, &body);
		ENDS(body.fault);
		ENDS(body.role);
		ENDS(body.leader);
		ENDS(body.candidate);
		ENDS(body.scheduled_at);
		demand((body.error != 0) == (body.fault[0] != '\0'), "a refusal has a reason");
		demand(group != PGRAFT_HTTP_NO_KEYS || !body.has_keys, "no unknown key is accepted");
		demand(group == PGRAFT_HTTP_SWITCHOVER_KEYS || body.leader[0] == '\0', "a key has its route");
	}
}

void
fuzz_write_seeds(const char *directory)
{
	static const char *const seeds[][2] = {
		{"query", "0lag=10MB\ntag_zone=a b\nmode=write\nreplication_state=streaming"},
		{"large", "0lag=99999999999TB\ntag_="},
		{"fraction", "0LAG= 1.5e1 gb\nmode=Apply\ntag_on"},
		{"escapes", "3\xEF\xBB\xBF{\r\n\"le\\u0061der\": \"\\ud83d\\ude00\\/\", \"member\": 2.0}"},
		{"login", "1user:pass:word"},
		{"accept", "2text/html,application/xhtml+xml;q=0.9,application/json;q=0.95"},
		{"body", "3{\"leader\": \"a\", \"member\": \"n\\\"2\", \"x\": {\"y\": [1, \"]\"]}, \"pause\": null}"}
	};
	size_t		i;

	/* '0' is divisible by the number of kinds */
	for (i = 0; i < lengthof(seeds); i++)
		seed_write(directory, seeds[i][0], seeds[i][1], strlen(seeds[i][1]));
}
