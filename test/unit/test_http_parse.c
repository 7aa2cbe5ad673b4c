/*-------------------------------------------------------------------------
 *
 * test_http_parse.c
 *	  What the HTTP service makes of parameters, headers and bodies.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_http_parse.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/http.h"

#include "tap.h"

static PgraftHttpRequest request;
static PgraftHttpBody body;

static void
begin(const char *path)
{
	memset(&request, 0, sizeof(request));
	strlcpy(request.path, path, sizeof(request.path));
}

static void
add(const char *name, const char *value)
{
	pgraft_http_parse_parameter(name, strlen(name), value, strlen(value), &request);
}

/* Returns the prefix and that many zeros, in a static buffer. */
static const char *
padded(const char *prefix, int zeros)
{
	static char text[2048];

	snprintf(text, sizeof(text), "%s%0*d", prefix, zeros, 0);
	return text;
}

static bool
has_fault(void)
{
	return request.query_fault[0] != '\0';
}

static void
test_parameters(void)
{
	begin("/replica");
	add("Mode", " WRITE ");
	add("lag", "10MB");
	add("TAG_zone", " a b ");
	add("tag_on", "");
	add("replication_state", "in archive recovery");
	add("x", "y");
	ok(request.lag_given && !has_fault(), "a limit is found, and an unknown parameter is ignored");
	is_u64(request.lag, 10 * 1024 * 1024, "a lag of 10MB is converted to bytes");
	ok(request.n_tags == 2 && strcmp(request.tags[0].name, "zone") == 0 &&
	   strcmp(request.tags[0].value, "a b") == 0, "a tag loses the blanks around its value");
	ok(strcmp(request.tags[1].name, "on") == 0 && request.tags[1].value[0] == '\0',
	   "a tag can be without a value");
	ok(strcmp(request.replication_state, "in archive recovery") == 0, "the state is found");
	ok(request.write_mode, "the mode can have blanks and capitals");
	ok(strcmp(request.parameter, "Mode") == 0, "the first parameter is known by name");
	begin("/replica");
	add("mode", "ro");
	ok(!has_fault(), "checks other than /readiness ignore the mode");
}

static void
test_refused_parameters(void)
{
	begin("/replica");
	for (int i = 0; i <= PGRAFT_HTTP_MAX_TAGS; i++)
		add("tag_a", "");
	ok(request.n_tags == PGRAFT_HTTP_MAX_TAGS && has_fault(), "there can be too many tags");
	begin("/readiness");
	add("mode", "wrote");
	ok(strstr(request.query_fault, "\"mode\"") != NULL, "an unknown mode is no silent default");
	begin("/replica");
	add("replication_state", "stream");
	ok(strstr(request.query_fault, "\"replication_state\"") != NULL, "an unknown state is named");
	begin("/replica");
	add("tag_a", padded("", PGRAFT_HTTP_VALUE_SIZE));
	ok(request.n_tags == 0 && strstr(request.query_fault, "too long") != NULL, "a long value is not truncated");
	begin("/replica");
	add(padded("tag_", 1000), "a");
	ok(request.n_tags == 0 && strstr(request.query_fault, "too long") != NULL, "a long name is not truncated");
	begin("/replica");
	pgraft_http_parse_parameter("lag", 3, "1\0kB", 4, &request);
	ok(!request.lag_given && strstr(request.query_fault, "%00") != NULL, "a value with a NUL is refused");
	begin("/switchover");
	pgraft_http_parse_parameter("\0a", 2, "", 0, &request);
	ok(has_fault() && request.parameter[0] != '\0', "a name with a NUL is refused, and counts as a parameter");
}

static void
test_sizes(void)
{
	static const struct
	{
		const char *value;
		bool		good;
		unsigned long long bytes;
	}			cases[] = {
		{"0", true, 0}, {"1024", true, 1024}, {"1kB", true, 1024},
		{"1kb", true, 1024}, {"2 GB", true, 2ULL << 30}, {"1TB", true, 1ULL << 40},
		{"", false, 0}, {"-1", false, 0}, {"1,5MB", false, 0}, {"1PB", false, 0},
		{"1.5MB", true, 3 << 19}, {".5 gb", true, 1 << 29}, {" 1.5kB ", true, 1536},
		{"+1e3", true, 1000}, {"0x10", true, 16}, {"7.6 bytes", true, 8},
		{"nan", false, 0}, {"inf", false, 0}, {"MB", false, 0}, {"1M", false, 0},
		{"99999999999999999999", false, 0}, {"99999999999TB", false, 0}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		begin("/");
		add("LAG", cases[i].value);
		ok(request.lag_given == cases[i].good && has_fault() == !cases[i].good &&
		   (!cases[i].good || request.lag == cases[i].bytes), "size \"%s\"", cases[i].value);
	}
}

static bool
is_stored(const char *user, const char *password)
{
	memset(&request, 'x', sizeof(request));
	pgraft_http_set_login(user, password, &request);
	return request.user[0] != '\0' || request.password[0] != '\0';
}

static void
test_headers(void)
{
	ok(is_stored("user", "pass:word") && strcmp(request.user, "user") == 0 &&
	   strcmp(request.password, "pass:word") == 0, "a login is stored");
	ok(!is_stored(NULL, NULL), "a request without the header has no login");
	ok(!is_stored(padded("", PGRAFT_HTTP_NAME_SIZE), "a"), "a long user name is not truncated");
	ok(!is_stored("a", padded("", PGRAFT_HTTP_VALUE_SIZE)), "a long password is not truncated");

	ok(pgraft_http_prefers_page("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"),
	   "a browser wants a page");
	ok(!pgraft_http_prefers_page("*/*"), "whoever takes anything does not");
	ok(!pgraft_http_prefers_page(NULL), "a client without an Accept header does not prefer the page");
	ok(!pgraft_http_prefers_page("application/json, text/html;q=0.5"), "a program prefers JSON");
	ok(!pgraft_http_prefers_page("text/html5, text/*"), "another type is another type");
}

static bool
accepts(PgraftHttpKeys group, const char *text)
{
	pgraft_http_parse_body(text, strlen(text), group, &body);
	return body.error == 0;
}

static void
test_bodies(void)
{
	static const char *const same[] = {
		"{\"leader\":\"a/1\",\"candidate\":\"\xF0\x9F\x98\x80\"}",
		" {\"leader\" : \"a\\/1\", \"member\": \"\\ud83d\\uDE00\", \"scheduled_at\": null}\n",
		"\xEF\xBB\xBF{\r\n\t\"le\\u0061der\": \"\\u0061/1\",\r\n\t\"candidate\": \"\\ud83d\\ude00\",\r\n\t\"member\": null\r\n}\r\n"
	};
	static const char *const absent[] = {"", " \r\n", "\xEF\xBB\xBF", "null"};
	size_t		i;

	for (i = 0; i < lengthof(same); i++)
		ok(accepts(PGRAFT_HTTP_SWITCHOVER_KEYS, same[i]) && strcmp(body.leader, "a/1") == 0 &&
		   strcmp(body.candidate, "\xF0\x9F\x98\x80") == 0 && body.scheduled_at[0] == '\0',
		   "form %zu of one object", i);
	for (i = 0; i < lengthof(absent); i++)
		ok(accepts(PGRAFT_HTTP_NO_KEYS, absent[i]) && !body.present, "form %zu of no body", i);
	ok(accepts(PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"leader\": 1}") && strcmp(body.leader, "1") == 0,
	   "the leader of a switchover can be a numeric id");
	ok(accepts(PGRAFT_HTTP_NO_KEYS, "{}") && body.present && !body.has_keys,
	   "an empty object is accepted as a body without keys");
	ok(accepts(PGRAFT_HTTP_CONFIG_KEYS, "{\"pause\": true}") && body.pause,
	   "a body with pause = true begins maintenance");
	ok(accepts(PGRAFT_HTTP_CONFIG_KEYS, "{\"pause\": null}") && body.has_keys && !body.pause,
	   "a body with pause = null ends maintenance");
	ok(accepts(PGRAFT_HTTP_RESTART_KEYS,
			   "{\"role\": \"replica\", \"restart_pending\": true, \"force\": false, \"schedule\": null}") &&
	   strcmp(body.role, "replica") == 0 && body.restart_pending && !body.force, "conditions of a restart");
	ok(accepts(PGRAFT_HTTP_REINITIALIZE_KEYS, "{\"force\": false, \"from_leader\": true}") && body.from_leader,
	   "what \"patronictl reinit\" sends");
	ok(accepts(PGRAFT_HTTP_REINITIALIZE_KEYS, "{\"from-leader\": true}") && body.from_leader,
	   "the spelling of Patroni's manual");
}

static void
test_refused_bodies(void)
{
	static const char *const invalid[] = {
		"{", "{}}", "{\"leader\"}", "{\"leader\": }", "{\"leader\": \"a\",}", "{\"leader\": \"a\" \"b\"}",
		"{leader: \"a\"}", "{\"leader\": \"a\nb\"}", "{\"x\": [1}", "{\"x\": \"}", "{\"leader\": \"\\ud83d\"}",
		"{\"leader\": \"a\\u0000\"}", "leader=a"
	};
	static const struct
	{
		PgraftHttpKeys group;
		const char *text;
		int			status;
		const char *fault;
	}			cases[] = {
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "[{\"leader\": \"a\"}]", 400, "not a JSON object"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "\"{}\"", 400, "not a JSON object"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\n\"leader\": \"a\",\n}", 400, "line 3"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"leader\": \"a\", \"scheduled\": \"x\"}", 400, "\"scheduled\""},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"a\": {\"leader\": \"x\"}, \"leader\": \"y\"}", 400, "\"a\""},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"\": 1}", 400, "key \"\""},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"pause\": true}", 400, "\"pause\""},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"leader\": null, \"le\\u0061der\": \"b\"}", 400, "\"leader\" is given twice"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"candidate\": \"a\", \"member\": \"b\"}", 400, "differ"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"candidate\": [\"a\"]}", 400, "\"candidate\" must be"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"candidate\": {}}", 400, "\"candidate\" must be"},
		{PGRAFT_HTTP_SWITCHOVER_KEYS, "{\"scheduled_at\": 1893456000}", 400, "must be a string"},
		{PGRAFT_HTTP_CONFIG_KEYS, "{\"pause\": 1}", 400, "true or false"},
		{PGRAFT_HTTP_CONFIG_KEYS, "{\"pause\": true, \"leader\": \"a\"}", 501, "\"leader\""},
		{PGRAFT_HTTP_RESTART_KEYS, "{\"force\": \"true\"}", 400, "true or false"},
		{PGRAFT_HTTP_RESTART_KEYS, "{\"timeout\": 30}", 501, "\"timeout\""},
		{PGRAFT_HTTP_RESTART_KEYS, "{\"member\": \"b\"}", 501, "\"member\""},
		{PGRAFT_HTTP_REINITIALIZE_KEYS, "{\"member\": \"b\"}", 400, "\"member\""},
		{PGRAFT_HTTP_NO_KEYS, "{\"force\": true}", 400, "\"force\""}
	};
	size_t		i;

	for (i = 0; i < lengthof(invalid); i++)
		ok(!accepts(PGRAFT_HTTP_SWITCHOVER_KEYS, invalid[i]) && strstr(body.fault, "not valid JSON") != NULL,
		   "invalid JSON %zu is refused", i);
	for (i = 0; i < lengthof(cases); i++)
		ok(!accepts(cases[i].group, cases[i].text) && body.error == cases[i].status &&
		   strstr(body.fault, cases[i].fault) != NULL, "refused with: %s", cases[i].fault);
	pgraft_http_parse_body("\xFF\xFE{\0}\0", 6, PGRAFT_HTTP_NO_KEYS, &body);
	ok(strstr(body.fault, "UTF-8") != NULL, "UTF-16 is refused by its cause");
	ok(!accepts(PGRAFT_HTTP_SWITCHOVER_KEYS, "{\n\"leader\": \"caf\xE9\"}") &&
	   strcmp(body.fault, "line 2 of the body is not text in UTF-8: it contains byte 0xe9") == 0,
	   "a body in another encoding is refused with its line");
}

int
main(void)
{
	test_parameters();
	test_refused_parameters();
	test_sizes();
	test_headers();
	test_bodies();
	test_refused_bodies();
	return tap_done();
}
