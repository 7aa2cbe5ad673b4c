/*-------------------------------------------------------------------------
 *
 * test_http_parse.c
 *	  What the HTTP service makes of targets, headers and bodies.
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
parse(const char *target)
{
	memset(&request, 0, sizeof(request));
	pgraft_http_parse_target(target, &request);
}

static bool
has_fault(void)
{
	return request.query_fault[0] != '\0';
}

static void
test_target(void)
{
	char		long_path[200];

	parse("/replica?lag=10MB&tag_zone=a%20b&tag_on&replication_state=in+archive+recovery&mode=write&x=y#end");
	ok(strcmp(request.path, "/replica") == 0, "a path ends before the query");
	ok(request.lag_given && !has_fault(), "a limit is found");
	is_u64(request.lag, 10 * 1024 * 1024, "a lag of 10MB is converted to bytes");
	ok(request.n_tags == 2 && strcmp(request.tags[0].name, "zone") == 0 &&
	   strcmp(request.tags[0].value, "a b") == 0, "a tag is decoded");
	ok(strcmp(request.tags[1].name, "on") == 0 && request.tags[1].value[0] == '\0',
	   "a tag can be without a value");
	ok(strcmp(request.replication_state, "in archive recovery") == 0, "a plus sign is a blank");
	ok(request.write_mode, "the mode is found");
	parse("/%70rimary");
	ok(strcmp(request.path, "/primary") == 0, "a path is decoded");

	memset(long_path, 'x', sizeof(long_path) - 1);
	long_path[0] = '/';
	long_path[sizeof(long_path) - 1] = '\0';
	parse(long_path);
	ok(request.path[0] == '\0', "a path that is too long is not cut short");
	parse("/primary%00/x?lag=1");
	ok(request.path[0] == '\0' && request.lag_given, "a path with a NUL is none of ours");
	parse("/replica?tag_a=%4");
	ok(has_fault(), "half an encoding is a fault");
	parse("/r?tag_1&tag_2&tag_3&tag_4&tag_5&tag_6&tag_7&tag_8&tag_9");
	ok(request.n_tags == PGRAFT_HTTP_MAX_TAGS && has_fault(), "there can be too many tags");
	parse("/r?Mode=+WRITE+&TAG_zone=+a+&replication_state=Streaming");
	ok(request.write_mode && strcmp(request.tags[0].value, "a") == 0 && !has_fault(),
	   "a query can have blanks and capitals");
	ok(strcmp(request.parameter, "Mode") == 0, "the first parameter is known by name");
	parse("/readiness?mode=wrote");
	ok(strstr(request.query_fault, "\"mode\"") != NULL, "an unknown mode is no silent default");
	parse("/replica?mode=ro");
	ok(!has_fault(), "other checks have no mode, and ignore that parameter");
	parse("/r?replication_state=stream");
	ok(strstr(request.query_fault, "\"replication_state\"") != NULL, "an unknown state is named");
}

static void
test_sizes(void)
{
	static const struct
	{
		const char *target;
		bool		good;
		unsigned long long bytes;
	}			cases[] = {
		{"/?lag=0", true, 0}, {"/?lag=1024", true, 1024}, {"/?lag=1kB", true, 1024},
		{"/?lag=1kb", true, 1024}, {"/?lag=2%20GB", true, 2ULL << 30}, {"/?lag=1TB", true, 1ULL << 40},
		{"/?lag=", false, 0}, {"/?lag=-1", false, 0}, {"/?lag=1,5MB", false, 0}, {"/?lag=1PB", false, 0},
		{"/?lag=1.5MB", true, 3 << 19}, {"/?lag=.5+gb", true, 1 << 29}, {"/?lag=+1%2E5kB%20", true, 1536},
		{"/?lag=%2B1e3", true, 1000}, {"/?lag=0x10", true, 16}, {"/?LAG=7.6+bytes", true, 8},
		{"/?lag=nan", false, 0}, {"/?lag=inf", false, 0}, {"/?lag=MB", false, 0}, {"/?lag=1M", false, 0},
		{"/?lag=99999999999999999999", false, 0}, {"/?lag=99999999999TB", false, 0}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		parse(cases[i].target);
		ok(request.lag_given == cases[i].good && has_fault() == !cases[i].good &&
		   (!cases[i].good || request.lag == cases[i].bytes), "size in \"%s\"", cases[i].target);
	}
}

static bool
has_login(const char *value, const char *user, const char *password)
{
	memset(&request, 'x', sizeof(request));
	pgraft_http_parse_authorization(value, &request);
	return strcmp(request.user, user) == 0 && strcmp(request.password, password) == 0;
}

static void
test_headers(void)
{
	char		huge[1000] = "Basic ";

	ok(has_login("Basic dXNlcjpwYXNzOndvcmQ=", "user", "pass:word"), "a password can have a colon");
	ok(has_login("basic dXNlcjo=", "user", ""), "a password can be empty");
	ok(has_login(NULL, "", ""), "no header, no login");
	ok(has_login("Bearer dXNlcjpwYXNz", "", ""), "another kind of login is none");
	ok(has_login("Basic dXNlcg==", "", ""), "a user alone is none");
	ok(has_login("Basic dXNl*jpwYXNz", "", ""), "what is no base64 is none");
	ok(has_login("Basic dXNlcjpwYQBzcw==", "", ""), "one with a NUL is none");
	memset(huge + 6, 'Q', sizeof(huge) - 7);
	ok(has_login(huge, "", ""), "one that is too long is none");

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
}

int
main(void)
{
	test_target();
	test_sizes();
	test_headers();
	test_bodies();
	test_refused_bodies();
	return tap_done();
}
