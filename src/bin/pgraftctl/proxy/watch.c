/*-------------------------------------------------------------------------
 *
 * watch.c
 *	  The sessions in which a proxy watches all members at once.
 *
 * A session first checks which cluster its server belongs to, and reads the roles and the filter for clients,
 * so that the server gets no client before that.  Then it repeats a query that waits in the server until its
 * service changes, for at most half a second.  So a new primary is known at once, and a silent one soon.  The
 * members with their lag, and the roles again, are read only if the wait reports a change.
 * Nothing here waits for one server, except for the lookup of a host name.
 *
 * A proxy runs for years, so a turn must leave no memory behind.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "pgraft/lookups.h"

#include "cluster/cluster.h"
#include "cluster/release.h"
#include "internal.h"
#include "queries.h"
#include "virtual_ip.h"

#define WAIT_MS 500
#define SILENT_MS 1500			/* then a server gets no new work */
#define ABANDON_MS 5000			/* then its session is opened again */
#define EAGER_RETRY_MS 50		/* within ABANDON_MS of its last answer */
#define RETRY_MS 1000

typedef enum Step
{
	STEP_NONE = 0,
	STEP_LOGIN,
	STEP_SETTLE,
	STEP_IDENTITY,
	STEP_WAIT,
	STEP_MEMBERS,
	STEP_LOGINS,
	STEP_CLIENTS
} Step;

static CtlServerState *state_of(const CtlWatch *watch);
static CtlWatch *find_or_add(const char *host, int port);
static bool is_calm(const CtlWatch *watch, int64 now);
static bool was_heard_lately(const CtlWatch *watch, int64 now);
static void tend(CtlWatch *watch, bool needs_seeds, int64 now);
static void begin_login(CtlWatch *watch, int64 now);
static void continue_login(CtlWatch *watch, int64 now);
static void ask(CtlWatch *watch, Step step, int64 now);
static void hear(CtlWatch *watch, int64 now);
static void take_answer(CtlWatch *watch, const PGresult *answer, int64 now);
static bool check_release(CtlWatch *watch, const char *library, int64 now);
static bool verify(CtlWatch *watch, const char *uid, int64 now);
static CtlClusterContact find_contact(const CtlWatch *except);
static void take_service(CtlWatch *watch, const char *row, int64 now);
static bool has_current_members(const CtlWatch *watch);
static void take_members(CtlWatch *source, const PGresult *rows, int sessions, int64 now);
static void ask_for_logins(CtlWatch *watch, int64 now);
static void take_view(CtlWatch *source, const PGresult *rows, int64 now);
static void take_lag(CtlWatch *watch, const PGresult *rows, int row, int64 now);
static void drop_member(CtlWatch *watch);
static void lose(CtlWatch *watch, const char *reason, int64 now);
static void disconnect(CtlWatch *watch);

CtlServerState ctl_servers[CTL_PROXY_SLOTS];
CtlClusterIdentity ctl_cluster_identity;
char		ctl_cluster_name[NAMEDATALEN];

static const char *const service_names[] = {"none", "primary", "standby", "leaving"};
static CtlProxy *proxy;
static const char *login;
static bool may_be_remote;
static bool members_changed = false;
static bool has_logged_in = false;
static bool primary_has_left = false;	/* in good order, and no other has
										 * followed */

void
ctl_begin_watching(CtlProxy *own_proxy, bool remote)
{
	proxy = own_proxy;
	may_be_remote = remote;
}

void
ctl_set_watch_login(const char *own_login)
{
	login = own_login;
	for (CtlWatch *watch = ctl_watches; watch < ctl_watches + CTL_PROXY_SLOTS; watch++)
	{
		pg_free(watch->conninfo);
		watch->conninfo = NULL;
	}
}

const char *
ctl_watch_conninfo(CtlWatch *watch)
{
	if (watch->conninfo == NULL)
		watch->conninfo = ctl_complete_conninfo(psprintf("%s %s", login, ctl_endpoint(watch->host, psprintf("%d", watch->port))));
	return watch->conninfo;
}

void
ctl_watch_server(const char *host, int port, bool is_seed, int64 due)
{
	CtlWatch   *watch = find_or_add(host, port);

	if (watch == NULL)
		return;
	watch->is_seed = watch->is_seed || is_seed;
	state_of(watch)->is_member = state_of(watch)->is_member || !is_seed;
	if (!watch->is_seed)
		watch->due = due;
}

static CtlServerState *
state_of(const CtlWatch *watch)
{
	return &ctl_servers[watch - ctl_watches];
}

static CtlWatch *
find_or_add(const char *host, int port)
{
	CtlWatch   *vacant = NULL;

	for (CtlWatch *watch = ctl_watches; watch < ctl_watches + CTL_PROXY_SLOTS; watch++)
	{
		if (watch->host != NULL && watch->port == port && strcmp(watch->host, host) == 0)
			return watch;
		if (watch->host == NULL && vacant == NULL)
			vacant = watch;
	}
	if (vacant == NULL)
		return NULL;
	vacant->host = pg_strdup(host);
	vacant->port = port;
	state_of(vacant)->free_connections = CTL_MAX_POOL_SIZE;
	return vacant;
}

bool
ctl_is_logged_in(void)
{
	int64		now = ctl_now_ms();

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (ctl_servers[i].is_member && was_heard_lately(&ctl_watches[i], now))
			return true;
	return false;
}

bool
ctl_members_have_changed(void)
{
	bool		changed = members_changed;

	members_changed = false;
	return changed;
}

/* Silence is checked after reading, because it may be this process that was held up. */
void
ctl_await_news(int ms, const struct pollfd *others, int n_others)
{
	struct pollfd sockets[CTL_PROXY_SLOTS + CTL_MAX_OTHER_SOCKETS];
	int64		now = ctl_now_ms();
	bool		needs_seeds = !ctl_is_logged_in();

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		CtlWatch   *watch = &ctl_watches[i];

		if (watch->host != NULL)
			tend(watch, needs_seeds, now);
		if (watch->host != NULL && (ctl_servers[i].is_member || needs_seeds) && !is_calm(watch, now))
			ms = Min(ms, CTL_BUSY_TURN_MS);
		sockets[i].fd = watch->connection != NULL ? PQsocket(watch->connection) : -1;
		sockets[i].events = watch->events;
		sockets[i].revents = 0;
	}
	memcpy(&sockets[CTL_PROXY_SLOTS], others, sizeof(*others) * n_others);
	if (poll(sockets, CTL_PROXY_SLOTS + n_others, Min(ms, WAIT_MS)) < 0)
		return;
	now = ctl_now_ms();
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		CtlWatch   *watch = &ctl_watches[i];

		if (watch->connection == NULL)
			continue;
		if (sockets[i].revents != 0)
			hear(watch, now);
		else if (watch->step != STEP_NONE && now - watch->queried_at >= ABANDON_MS)
			lose(watch, "it does not answer", now);
		else if (watch->step != STEP_NONE && now - watch->queried_at >= SILENT_MS)
			state_of(watch)->service = CTL_SERVES_NOBODY;
	}
}

/* Returns whether no timer of this session can expire within WAIT_MS. */
static bool
is_calm(const CtlWatch *watch, int64 now)
{
	return watch->step == STEP_WAIT && now - watch->queried_at < SILENT_MS - WAIT_MS;
}

static bool
was_heard_lately(const CtlWatch *watch, int64 now)
{
	return state_of(watch)->heard_at != 0 && now - state_of(watch)->heard_at < ABANDON_MS;
}

/* Begins the next step if it is due.  A server that is leaving hears of its release at once. */
static void
tend(CtlWatch *watch, bool needs_seeds, int64 now)
{
	if (!state_of(watch)->is_member && !needs_seeds)
		disconnect(watch);
	else if (watch->step != STEP_NONE || (now < watch->due && !watch->is_released))
		return;
	else if (watch->connection == NULL)
		begin_login(watch, now);
	else if (!watch->is_verified || watch->session_name != ctl_proxy_session_name(now))
		ask(watch, STEP_IDENTITY, now);
	else
		ask(watch, ctl_take_list_request(watch) ? STEP_CLIENTS : STEP_WAIT, now);
}

static void
begin_login(CtlWatch *watch, int64 now)
{
	const char *address;

	watch->connection = ctl_begin_connection(ctl_watch_conninfo(watch));
	watch->step = STEP_LOGIN;
	watch->events = POLLOUT;
	watch->queried_at = now;
	address = PQhostaddr(watch->connection);
	if (PQstatus(watch->connection) == CONNECTION_BAD)
		lose(watch, PQerrorMessage(watch->connection), now);
	else if (address[0] == '\0' && state_of(watch)->is_member)
		lose(watch, "a proxy cannot use a Unix socket; set \"pgraft.postgres_address\" there", now);
	else if (address[0] != '\0' && !may_be_remote && !ctl_is_loopback(address))
		lose(watch, "a server on another machine needs --certificates, or an sslmode in --from", now);
}

static void
continue_login(CtlWatch *watch, int64 now)
{
	PostgresPollingStatusType status = PQconnectPoll(watch->connection);
	const char *is_superuser = PQparameterStatus(watch->connection, "is_superuser");

	watch->events = status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
	if (status == PGRES_POLLING_FAILED)
		lose(watch, PQerrorMessage(watch->connection), now);
	if (status != PGRES_POLLING_OK)
		return;
	if (is_superuser != NULL && strcmp(is_superuser, "on") == 0)
	{
		pg_log_error("a proxy must not log in as a superuser");
		pg_log_error_hint("Run \"ALTER ROLE pgraft_proxy LOGIN\" and \"\\password pgraft_proxy\" in psql, and use that role.");
		exit(CTL_FAILED);
	}
	ask(watch, STEP_SETTLE, now);
}

/* Until a server that is leaving is released, the call only shows that this proxy is alive. */
static void
ask(CtlWatch *watch, Step step, int64 now)
{
	bool		is_busy = state_of(watch)->service == CTL_IS_LEAVING && !watch->is_released;
	const char *parameters[] = {
		proxy->name, service_names[state_of(watch)->service], watch->is_released ? "t" : "f",
		is_busy ? "0" : CppAsString2(WAIT_MS)
	};
	char		timeout[16];
	char	   *clients = step == STEP_CLIENTS ? ctl_list_clients() : NULL;
	const char *arguments[] = {
		step == STEP_IDENTITY ? timeout : step == STEP_CLIENTS ? clients :
		watch->logins_hash[0] != '\0' ? watch->logins_hash : "0",
		ctl_proxy_session_name(now)
	};
	char	   *sql = ctl_full_names(watch->connection,
									 step == STEP_WAIT ? WATCH :
									 step == STEP_MEMBERS ? MEMBERS :
									 step == STEP_LOGINS ? LOGINS :
									 step == STEP_CLIENTS ? CLIENTS : IDENTITY);
	bool		is_sent;

	snprintf(timeout, sizeof(timeout), "%d", proxy->wait_seconds);
	is_sent = step == STEP_SETTLE ? ctl_begin_settling(watch->connection) :
		PQsendQueryParams(watch->connection, sql,
						  step == STEP_WAIT ? (int) lengthof(parameters) :
						  step == STEP_IDENTITY ? 2 : step != STEP_MEMBERS, NULL,
						  step == STEP_WAIT ? parameters : arguments, NULL, NULL, 0) != 0;
	pg_free(sql);
	pg_free(clients);
	if (step == STEP_IDENTITY)
		watch->session_name = arguments[1];
	watch->step = step;
	watch->queried_at = now;
	if (!is_sent)
		lose(watch, PQerrorMessage(watch->connection), now);
}

static void
hear(CtlWatch *watch, int64 now)
{
	if (watch->step == STEP_LOGIN)
	{
		continue_login(watch, now);
		return;
	}
	if (!PQconsumeInput(watch->connection))
	{
		lose(watch, "the connection has ended", now);
		return;
	}
	while (watch->step != STEP_NONE && !PQisBusy(watch->connection))
	{
		PGresult   *next = PQgetResult(watch->connection);
		PGresult   *last = watch->answer;

		watch->answer = next;
		if (next == NULL)
			take_answer(watch, last, now);
		PQclear(last);
		if (next == NULL)
			break;
	}
}

static void
take_answer(CtlWatch *watch, const PGresult *answer, int64 now)
{
	Step		step = (Step) watch->step;

	watch->step = STEP_NONE;
	if (step == STEP_LOGINS)
		ctl_take_logins(watch, answer);
	else if (step == STEP_CLIENTS)
	{
		if (PQresultStatus(answer) != PGRES_TUPLES_OK)
			pg_log_warning("could not list the clients for server %s:%d: %s", watch->host, watch->port, PQresultErrorMessage(answer));
	}
	else if (PQresultStatus(answer) != PGRES_TUPLES_OK)
		lose(watch, PQresultErrorMessage(answer), now);
	else if (step == STEP_MEMBERS)
	{
		if (PQntuples(answer) == 0)
			watch->members_hash = 0;
		if (PQntuples(answer) == 0 || !verify(watch, PQgetvalue(answer, 0, MEMBER_CLUSTER), now))
			return;
		PQclear(watch->members);
		if ((watch->members = PQcopyResult(answer, PG_COPYRES_TUPLES)) == NULL)
			pg_fatal("out of memory");
		take_members(watch, answer, ctl_number_of(PQgetvalue(answer, 0, MEMBER_SESSIONS)), now);
		ask_for_logins(watch, now);
	}
	else if (PQntuples(answer) != 1)
		lose(watch, "the database lacks the extension; name another one with --dbname", now);
	else if (step == STEP_WAIT)
		take_service(watch, PQgetvalue(answer, 0, 0), now);
	else if (step == STEP_IDENTITY)
	{
		bool		is_new = !watch->is_verified;

		watch->identity.system_identifier = strtou64(PQgetvalue(answer, 0, 1), NULL, 10);
		if (check_release(watch, PQgetvalue(answer, 0, 2), now) &&
			verify(watch, PQgetvalue(answer, 0, 0), now) && is_new)
			ask(watch, STEP_LOGINS, now);
	}
	else
		ctl_store_schema(watch->connection, answer);
}

/* Ends the session, and returns false, if the server's library or its SQL objects are too old. */
static bool
check_release(CtlWatch *watch, const char *library, int64 now)
{
	const char *objects = ctl_objects_version(watch->connection);
	char		reason[256];

	if (ctl_is_too_old(library))
		snprintf(reason, sizeof(reason), "it runs pgraft %s, but this proxy needs " PGRAFT_MIN_RELEASE " or later", library);
	else if (ctl_is_too_old(objects))
		snprintf(reason, sizeof(reason), "the extension has version %s; run \"ALTER EXTENSION pgraft UPDATE\" "
				 "on the primary, in database \"%s\"", objects, PQdb(watch->connection));
	else
		return true;
	lose(watch, reason, now);
	return false;
}

/*
 * Returns whether the server belongs to the proxy's cluster.  Only then its address can be given to
 * PgBouncer.
 */
static bool
verify(CtlWatch *watch, const char *uid, int64 now)
{
	static uint32 last_serial = 0;
	const char *address = PQhostaddr(watch->connection);
	char		reason[256];
	CtlIdentityResult match;

	watch->identity.uid = strtou64(uid, NULL, 16);
	match = ctl_check_identity(ctl_cluster_identity, watch->identity, watch->is_seed, find_contact(watch));
	if (match == CTL_IDENTITY_UNKNOWN || match == CTL_IDENTITY_FOREIGN)
	{
		snprintf(reason, sizeof(reason), "it belongs to another cluster; to use that one, change --from, "
				 "or remove the file \"%s/members\" and restart the proxy", proxy->directory);
		lose(watch, match == CTL_IDENTITY_FOREIGN ? reason : "it does not belong to a cluster yet", now);
		return false;
	}
	if (match == CTL_IDENTITY_SUCCESSOR)
	{
		pg_log_info("following cluster %s, which server %s:%d belongs to", uid, watch->host, watch->port);
		for (CtlWatch *other = ctl_watches; other < ctl_watches + CTL_PROXY_SLOTS; other++)
			if (other != watch && other->is_verified)
				disconnect(other);
		ctl_cluster_identity = watch->identity;
		members_changed = true;
	}

	/* "upgrade" gives the cluster another system identifier */
	if (state_of(watch)->service == CTL_SERVES_WRITERS &&
		ctl_cluster_identity.system_identifier != watch->identity.system_identifier)
	{
		ctl_cluster_identity.system_identifier = watch->identity.system_identifier;
		members_changed = true;
	}
	if (strcmp(watch->address, address) != 0)
		state_of(watch)->address_serial = ++last_serial;
	strlcpy(watch->address, address, sizeof(watch->address));
	watch->is_verified = true;
	return true;
}

/* Returns what the other sessions show of the proxy's cluster. */
static CtlClusterContact
find_contact(const CtlWatch *except)
{
	CtlClusterContact contact = CTL_HAS_NO_CONTACT;

	for (const CtlWatch *watch = ctl_watches; watch < ctl_watches + CTL_PROXY_SLOTS; watch++)
		if (watch != except && watch->is_verified)
			contact = Max(contact, state_of(watch)->service == CTL_SERVES_WRITERS ? CTL_HAS_PRIMARY :
						  CTL_HAS_NO_PRIMARY);
	return contact;
}

/*
 * Takes the row of pgraft_proxy_watch(), whose last three fields may be null.  Only a call that is the whole
 * statement waits without a snapshot.
 */
static void
take_service(CtlWatch *watch, const char *row, int64 now)
{
	CtlService	before = state_of(watch)->service;
	char		name[16] = "";
	long long	epoch = 0;
	long long	members_hash = 0;
	long long	logins_hash = 0;
	int			sessions = 0;
	int			n_fields = sscanf(row, "(%15[a-z],%lld,%lld,%lld,%d)", name, &epoch, &members_hash, &logins_hash, &sessions);

	state_of(watch)->service = CTL_SERVES_NOBODY;
	for (int i = 0; i < (int) lengthof(service_names) && n_fields >= 2; i++)
		if (strcmp(name, service_names[i]) == 0)
			state_of(watch)->service = (CtlService) i;
	watch->has_current_logins = n_fields > 2 && logins_hash == strtoi64(watch->logins_hash, NULL, 10);
	if (state_of(watch)->service == CTL_SERVES_WRITERS || before == CTL_SERVES_WRITERS)
		primary_has_left = state_of(watch)->service == CTL_IS_LEAVING;
	state_of(watch)->epoch = epoch;
	state_of(watch)->heard_at = now;
	has_logged_in = true;
	if (watch->complaint != NULL)
		pg_log_info("server %s:%d answers again", watch->host, watch->port);
	pg_free(watch->complaint);
	watch->complaint = NULL;
	watch->due = state_of(watch)->service == CTL_IS_LEAVING ? now + WAIT_MS : now;
	if (state_of(watch)->service == CTL_IS_LEAVING)
		return;
	watch->is_released = false;
	if (members_hash != 0 && members_hash == watch->members_hash && has_current_members(watch))
	{
		take_members(watch, watch->members, sessions, now);
		ask_for_logins(watch, now);
		return;
	}

	/* after a change, the next one may follow at once */
	if (state_of(watch)->service != before && watch->loaded_at[0] != '\0')
	{
		watch->members_hash = 0;
		return;
	}
	watch->members_hash = members_hash;
	ask(watch, STEP_MEMBERS, now);
}

/*
 * Returns whether the last answer to MEMBERS stays true while its hash does.  That hash has neither the
 * standbys' progress, nor the members' states, which matter only without a primary.
 */
static bool
has_current_members(const CtlWatch *watch)
{
	int			primary = ctl_choose_primary(ctl_servers);

	if (primary == CTL_NO_SERVER || watch->members == NULL)
		return false;
	for (int row = 0; row < PQntuples(watch->members) && watch == &ctl_watches[primary]; row++)
		if (PQgetvalue(watch->members, row, MEMBER_IS_PRIMARY)[0] != 't' &&
			PQgetvalue(watch->members, row, MEMBER_SHUNS_READERS)[0] != 't' &&
			strcmp(PQgetvalue(watch->members, row, MEMBER_LAG), "0") != 0)
			return false;
	return true;
}

/* Reads the roles and databases, unless they are known, or the session has ended. */
static void
ask_for_logins(CtlWatch *watch, int64 now)
{
	if (watch->connection != NULL && !watch->has_current_logins)
		ask(watch, STEP_LOGINS, now);
}

/* Any server can add a member.  Only the primary removes one, and knows the lag of all. */
static void
take_members(CtlWatch *source, const PGresult *rows, int sessions, int64 now)
{
	static bool had_site = true;
	int			primary = ctl_choose_primary(ctl_servers);
	bool		is_listed[CTL_PROXY_SLOTS] = {false};
	bool		has_site = false;
	int			proxies = ctl_number_of(PQgetvalue(rows, 0, MEMBER_PROXIES));
	int			usable = ctl_number_of(PQgetvalue(rows, 0, MEMBER_USABLE_CONNECTIONS));

	state_of(source)->free_connections = Max(usable - sessions, 0);
	source->max_connections = ctl_number_of(PQgetvalue(rows, 0, MEMBER_MAX_CONNECTIONS));
	state_of(source)->session_reserve = PGRAFT_SESSION_RESERVE(source->max_connections, proxies);
	state_of(source)->pooler_timeout = ctl_number_of(PQgetvalue(rows, 0, MEMBER_POOLER_TIMEOUT));
	if (source->loaded_at[0] != '\0' && strcmp(source->loaded_at, PQgetvalue(rows, 0, MEMBER_LOADED_AT)) != 0)
		source->has_reloaded = true;
	strlcpy(source->loaded_at, PQgetvalue(rows, 0, MEMBER_LOADED_AT), sizeof(source->loaded_at));

	if (primary_has_left && PQgetvalue(rows, 0, MEMBER_IS_PAUSED)[0] == 't')
		ctl_keep_readers(state_of(source), now);

	/* at the start, the server that the user has named is not a member yet */
	if (primary < 0 && state_of(source)->service == CTL_SERVES_WRITERS)
		primary = (int) (source - ctl_watches);
	if (primary >= 0 && source != &ctl_watches[primary])
		return;
	take_view(source, rows, now);
	for (int row = 0; row < PQntuples(rows); row++)
	{
		CtlWatch   *watch = find_or_add(PQgetvalue(rows, row, MEMBER_HOST),
										ctl_number_of(PQgetvalue(rows, row, MEMBER_PORT)));

		if (watch == NULL)
			continue;
		members_changed = members_changed || !state_of(watch)->is_member;
		state_of(watch)->is_member = is_listed[watch - ctl_watches] = true;
		state_of(watch)->is_remote = proxy->site != NULL &&
			strcmp(PQgetvalue(rows, row, MEMBER_SITE), proxy->site) != 0;
		has_site = has_site || !state_of(watch)->is_remote;
		if (PQgetvalue(rows, row, MEMBER_IS_PRIMARY)[0] == 't')
			source->view.primary = (int) (watch - ctl_watches);
		if (primary >= 0)
			take_lag(watch, rows, row, now);
	}
	if (primary >= 0)
		ctl_take_maintenance(proxy, rows);
	if (had_site && !has_site && proxy->site != NULL)
	{
		pg_log_warning("no member is at site \"%s\", so readers use all sites", proxy->site);
		pg_log_warning_hint("\"pgraftctl status\" shows the site of each member.");
	}
	had_site = has_site;
	for (int i = 0; i < CTL_PROXY_SLOTS && primary >= 0; i++)
		if (ctl_servers[i].is_member && !is_listed[i])
			drop_member(&ctl_watches[i]);
}

/* Records what a member says of its cluster.  The caller adds the primary. */
static void
take_view(CtlWatch *source, const PGresult *rows, int64 now)
{
	source->view.at = now;
	source->view.has_majority = PQgetvalue(rows, 0, MEMBER_IS_CONFIRMED)[0] == 't';
	source->view.is_paused = PQgetvalue(rows, 0, MEMBER_IS_PAUSED)[0] == 't';
	source->view.primary = CTL_NO_SERVER;
	strlcpy(ctl_cluster_name, PQgetvalue(rows, 0, MEMBER_CLUSTER_NAME), sizeof(ctl_cluster_name));
}

/* A standby returns at half the limit.  Each change makes the readers' pool connect again. */
static void
take_lag(CtlWatch *watch, const PGresult *rows, int row, int64 now)
{
	int64		limit = (int64) proxy->max_lag_mb * 1024 * 1024;

	state_of(watch)->shuns_readers = PQgetvalue(rows, row, MEMBER_SHUNS_READERS)[0] == 't';
	if (state_of(watch)->shuns_readers)
		state_of(watch)->current_at = 0;
	else if (!PQgetisnull(rows, row, MEMBER_LAG))
		state_of(watch)->current_at = strtoll(PQgetvalue(rows, row, MEMBER_LAG), NULL, 10) <=
			(state_of(watch)->current_at != 0 ? limit : limit / 2) ? now : 0;
}

static void
drop_member(CtlWatch *watch)
{
	pg_log_info("server %s:%d is no longer a member", watch->host, watch->port);
	members_changed = true;
	disconnect(watch);
	state_of(watch)->is_member = false;
	state_of(watch)->heard_at = state_of(watch)->current_at = 0;
	if (watch->is_seed)
		return;
	pg_free(watch->host);
	pg_free(watch->conninfo);
	pg_free(watch->complaint);
	pg_free(watch->filter);
	pg_free(watch->new_logins.objects);
	memset(watch, 0, sizeof(*watch));
}

/* Says each reason once.  The reason may belong to the connection. */
static void
lose(CtlWatch *watch, const char *reason, int64 now)
{
	char	   *line = pnstrdup(reason, strcspn(reason, "\n"));

	if (watch->complaint == NULL || strcmp(watch->complaint, line) != 0)
	{
		pg_log_warning("cannot use server %s:%d: %s", watch->host, watch->port, line);
		if (!has_logged_in && (PQconnectionUsedPassword(watch->connection) ||
							   PQconnectionNeedsPassword(watch->connection)))
			pg_log_warning_hint("Role \"%s\" needs LOGIN, a password and the privileges of pgraft_proxy.  Give the password with --password-file.",
								proxy->user);
	}
	pg_free(watch->complaint);
	watch->complaint = line;
	disconnect(watch);
	watch->due = now + (was_heard_lately(watch, now) ? EAGER_RETRY_MS : RETRY_MS);
}

static void
disconnect(CtlWatch *watch)
{
	PQclear(watch->answer);
	PQclear(watch->members);
	PQfinish(watch->connection);
	watch->answer = watch->members = NULL;
	watch->connection = NULL;
	watch->step = STEP_NONE;
	watch->list_request = 0;
	state_of(watch)->service = CTL_SERVES_NOBODY;
	watch->is_released = watch->is_verified = false;
}
