/*-------------------------------------------------------------------------
 *
 * refused_clients.c
 *	  The SQL functions that find the connected clients whom other shared rules would refuse.
 *
 * Only a proxy knows its clients.  The session that watches this server passes the request on, and leaves the
 * answer in a segment of dynamic shared memory until the next one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/refused_clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include "commands/dbcommands.h"
#include "common/ip.h"
#include "libpq/hba.h"
#include "miscadmin.h"
#include "storage/dsm.h"
#include "storage/latch.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "pgraft/client_filter.h"
#include "pgraft/compat.h"
#include "pgraft/hba_index.h"
#include "pgraft/hba_text.h"
#include "pgraft/proxies.h"

#include "support.h"

#define POLL_MS 20

/* The fields of a client in a proxy's list.  Each ends with a zero byte. */
enum
{
	FIELD_ADDRESS,
	FIELD_DATABASE,
	FIELD_ROLE,
	FIELD_TLS,					/* empty without TLS */
	N_FIELDS
};

/* The rules before and after the change. */
typedef struct Change
{
	const PgraftRuleIndex *before;
	const PgraftRuleIndex *after;
} Change;

PG_FUNCTION_INFO_V1(pgraft_sql_proxy_list_clients);
PG_FUNCTION_INFO_V1(pgraft_sql_refused_clients);

static bytea *await_list(int pid, uint32 request, raft_time deadline);
static void check_proxy(FunctionCallInfo fcinfo, const Change *change, const char *name,
						const PgraftLogin *proxy, const bytea *list);
static bool read_client(const char **position, const char *end, PgraftLogin *client);
static List *filter_for(const List *rules, const PgraftLogin *proxy);
static bool admits(const PgraftRuleIndex *index, const PgraftLogin *login);
static void store_client(FunctionCallInfo fcinfo, const char *proxy, const PgraftLogin *client);

Datum
pgraft_sql_proxy_list_clients(PG_FUNCTION_ARGS)
{
	static dsm_segment *kept = NULL;
	dsm_segment *segment;
	bytea	   *list;

	pgraft_require_role(fcinfo, "pgraft_proxy");
	pgraft_argument_required(fcinfo, 0, "clients");
	list = PG_GETARG_BYTEA_P(0);
	segment = dsm_create(VARSIZE(list), 0);
	memcpy(dsm_segment_address(segment), list, VARSIZE(list));
	dsm_pin_mapping(segment);
	pgraft_publish_client_list(dsm_segment_handle(segment));
	if (kept != NULL)
		dsm_detach(kept);
	kept = segment;
	PG_RETURN_VOID();
}

Datum
pgraft_sql_refused_clients(PG_FUNCTION_ARGS)
{
	PgraftHbaPlan *plan = pgraft_plan_given_rules(fcinfo, NULL);
	List	   *present = pgraft_parse_hba(plan->present);
	Change		change = {pgraft_index_rules(present), pgraft_index_rules(plan->rules)};
	raft_time	deadline = pgraft_monotonic_ms() + PGRAFT_PROXY_SILENT_MS;
	uint32		request = pgraft_request_client_lists();

	InitMaterializedSRF(fcinfo, 0);
	for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
	{
		const PgBackendStatus *session = &pgraft_local_beentry(i)->backendStatus;
		PgraftLogin login;
		PgraftProxy proxy;

		/* a logical walsender logs in to a database, as any other client does */
		if ((session->st_backendType != B_BACKEND && session->st_backendType != B_WAL_SENDER) ||
			!OidIsValid(session->st_userid) || !OidIsValid(session->st_databaseid))
			continue;
		login = pgraft_login_of_session(session);
		login.database = get_database_name(session->st_databaseid);
		if (login.role != NULL && login.database != NULL && admits(change.before, &login) &&
			!admits(change.after, &login))
			store_client(fcinfo, NULL, &login);
		for (int position = 0; pgraft_next_proxy(&position, &proxy);)
			if (proxy.pid == session->st_procpid)
				check_proxy(fcinfo, &change, proxy.name, &login, await_list(proxy.pid, request, deadline));
	}
	return (Datum) 0;
}

/* Returns a copy of the list with which a proxy answers this request or a later one, or NULL. */
static bytea *
await_list(int pid, uint32 request, raft_time deadline)
{
	for (;;)
	{
		PgraftProxy proxy;
		dsm_segment *segment;

		for (int position = 0; pgraft_next_proxy(&position, &proxy);)
			if (proxy.pid == pid && proxy.list_request >= request &&
				(segment = dsm_attach(proxy.list_handle)) != NULL)
			{
				bytea	   *list = DatumGetByteaPCopy(PointerGetDatum(dsm_segment_address(segment)));

				dsm_detach(segment);
				return list;
			}
		if (pgraft_monotonic_ms() >= deadline)
			return NULL;
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * Stores the clients of a proxy that only the change refuses, by its filter or on the server.  Without a
 * list, it stores a row without a client if the proxy would get another filter.
 */
static void
check_proxy(FunctionCallInfo fcinfo, const Change *change, const char *name, const PgraftLogin *proxy,
			const bytea *list)
{
	List	   *before = filter_for(change->before->rules, proxy);
	List	   *after = filter_for(change->after->rules, proxy);
	PgraftLogin client;

	if (list == NULL)
	{
		if (after != NIL && strcmp(pgraft_filter_text(before), pgraft_filter_text(after)) != 0)
			store_client(fcinfo, name, NULL);
		return;
	}
	for (const char *next = VARDATA(list); read_client(&next, (char *) list + VARSIZE(list), &client);)
	{
		PgraftLogin pooled = {
			.role = client.role, .database = client.database, .address = proxy->address, .ssl = proxy->ssl
		};

		/* a client that is logging in can name anything */
		if (client.address.ss_family != AF_UNSPEC && OidIsValid(get_role_oid(client.role, true)) &&
			OidIsValid(get_database_oid(client.database, true)) &&
			pgraft_filter_admits(before, &client) && admits(change->before, &pooled) &&
			!(pgraft_filter_admits(after, &client) && admits(change->after, &pooled)))
			store_client(fcinfo, name, &client);
	}
}

/* Reads the next client of a list.  Returns false at its end.  Anything but an IP address gets AF_UNSPEC. */
static bool
read_client(const char **position, const char *end, PgraftLogin *client)
{
	struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_family = AF_UNSPEC};
	struct addrinfo *found = NULL;
	const char *fields[N_FIELDS];

	for (int i = 0; i < N_FIELDS; i++)
	{
		if (memchr(*position, '\0', end - *position) == NULL)
			return false;
		fields[i] = *position;
		*position += strlen(fields[i]) + 1;
	}
	*client = (PgraftLogin) {.role = fields[FIELD_ROLE], .database = fields[FIELD_DATABASE]};
	client->ssl = fields[FIELD_TLS][0] != '\0';
	if (fields[FIELD_ADDRESS][0] != '\0' &&
		pg_getaddrinfo_all(fields[FIELD_ADDRESS], NULL, &hints, &found) == 0)
	{
		memcpy(&client->address, found->ai_addr, found->ai_addrlen);
		pg_freeaddrinfo_all(hints.ai_family, found);
	}
	return true;
}

/* Returns the filter that a proxy gets from these rules. */
static List *
filter_for(const List *rules, const PgraftLogin *proxy)
{
	PgraftResolvedRules resolved = pgraft_resolve_rules(rules, proxy);

	return pgraft_make_filter(&resolved);
}

/* Returns whether the server would let this login try its credentials. */
static bool
admits(const PgraftRuleIndex *index, const PgraftLogin *login)
{
	Bitmapset  *candidates = pgraft_add_rules_of_role(NULL, index, login->role);
	const HbaLine *rule = pgraft_find_rule_among(index, candidates, login);

	bms_free(candidates);
	return rule != NULL && rule->auth_method != uaReject;
}

/* Stores a row.  A direct client has no proxy, and a proxy that has not answered has no client. */
static void
store_client(FunctionCallInfo fcinfo, const char *proxy, const PgraftLogin *client)
{
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_string(&row, proxy);
	pgraft_row_string(&row, client != NULL ? pgraft_login_address(client, NI_NUMERICHOST) : NULL);
	pgraft_row_string(&row, client != NULL ? client->database : NULL);
	pgraft_row_string(&row, client != NULL ? client->role : NULL);
	pgraft_row_store(&row, fcinfo);
}
