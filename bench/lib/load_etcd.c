/*-------------------------------------------------------------------------
 *
 * load_etcd.c
 *	  The operations of kv_load on etcd, through its gRPC API.
 *
 * A client that locks gets one lease when it connects, and uses it for all its locks, as etcd's own
 * sessions do.  So no grant, renewal or revocation is measured.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include "common/logging.h"

#include "grpc.h"
#include "load.h"

#define LEASE_SECONDS 3600

/* Numbers of fields and constants in etcd's API, by message */
#define KEY 1					/* of all requests that have a key or name */
#define PUT_VALUE 2
#define PUT_LEASE 3
#define RANGE_PAIRS 2
#define PAIR_VALUE 5
#define TXN_COMPARE 1
#define TXN_SUCCESS 2
#define TXN_SUCCEEDED 2
#define OP_PUT 2
#define OP_DELETE 3
#define COMPARE_TARGET 2
#define COMPARE_KEY 3
#define COMPARE_CREATE_REVISION 5
#define TARGET_CREATE 1
#define ANSWER_HEADER 1
#define HEADER_REVISION 3
#define GRANT_TTL 1
#define GRANT_ID 2
#define LOCK_LEASE 2
#define LOCK_OWNED_KEY 2
#define WATCH_CREATE 1
#define WATCH_CREATED 3
#define WATCH_EVENTS 11
#define EVENT_PAIR 2

typedef struct Session
{
	Grpc	   *grpc;
	uint64		lease;
} Session;

static int	open_session(Client *client, int port);
static uint64 ask_number(Session *session, const char *method, const Message *request, bool streaming,
						 int field);
static void begin_operation(Client *client);
static void add_put(Message *txn, const char *key, const char *value, uint64 lease);
static void add_condition(Message *txn, const char *key, uint64 create_revision);
static bool receive_answer(Client *client);
static void release_lock(Client *client, const Message *granted);
static bool is_right(const Client *client, const Message *answer);

const Store load_etcd = {open_session, begin_operation, receive_answer};

static int
open_session(Client *client, int port)
{
	Session    *session = client->connection = pg_malloc0(sizeof(Session));
	Message		request = {0};
	Message		create = {0};

	session->grpc = grpc_connect(port);
	if (client->work == WORK_LOCK || client->work == WORK_LOCK_BY_TXN)
	{
		message_add_number(&request, GRANT_TTL, LEASE_SECONDS);
		session->lease = ask_number(session, "/etcdserverpb.Lease/LeaseGrant", &request, false, GRANT_ID);
	}
	else if (client->work == WORK_WAIT)
	{
		message_add_text(&create, KEY, client->keys[0]);
		message_add_message(&request, WATCH_CREATE, &create);
		(void) ask_number(session, "/etcdserverpb.Watch/Watch", &request, true, WATCH_CREATED);
	}
	return grpc_socket(session->grpc);
}

/* Waits for the answer, and returns a field that must not be 0. */
static uint64
ask_number(Session *session, const char *method, const Message *request, bool streaming, int field)
{
	const Message *answer = NULL;

	grpc_call(session->grpc, method, request, streaming);
	while (answer == NULL)
		answer = grpc_receive(session->grpc);
	if (message_number(answer, field) == 0)
		pg_fatal("wrong answer to %s", method);
	return message_number(answer, field);
}

static void
begin_operation(Client *client)
{
	Session    *session = client->connection;
	const char *method = "/etcdserverpb.KV/Txn";
	Message		request;
	int			i;

	request.length = 0;
	switch (client->work)
	{
		case WORK_PUT:
			method = "/etcdserverpb.KV/Put";
			message_add_text(&request, KEY, client->keys[0]);
			message_add_text(&request, PUT_VALUE, LOAD_VALUE);
			break;
		case WORK_GET:
			method = "/etcdserverpb.KV/Range";
			message_add_text(&request, KEY, client->keys[0]);
			break;
		case WORK_WRITE:
			for (i = 0; i < LOAD_WRITE_KEYS; i++)
				add_put(&request, client->keys[i], LOAD_VALUE, 0);
			break;
		case WORK_LOCK:
			method = "/v3lockpb.Lock/Lock";
			message_add_text(&request, KEY, client->keys[0]);
			message_add_number(&request, LOCK_LEASE, session->lease);
			break;
		case WORK_LOCK_BY_TXN:
			add_condition(&request, client->keys[0], 0);
			add_put(&request, client->keys[0], client->keys[0], session->lease);
			break;
		case WORK_LEASE:
		case WORK_SELECT:
			pg_fatal("this work is only for pgraft");
		case WORK_WAIT:
			return;				/* the watch goes on */
	}
	grpc_call(session->grpc, method, &request, false);
}

static void
add_put(Message *txn, const char *key, const char *value, uint64 lease)
{
	Message		put;
	Message		op;

	put.length = op.length = 0;
	message_add_text(&put, KEY, key);
	message_add_text(&put, PUT_VALUE, value);
	if (lease != 0)
		message_add_number(&put, PUT_LEASE, lease);
	message_add_message(&op, OP_PUT, &put);
	message_add_message(txn, TXN_SUCCESS, &op);
}

/* A key that is absent has revision 0. */
static void
add_condition(Message *txn, const char *key, uint64 create_revision)
{
	Message		compare;

	compare.length = 0;
	message_add_number(&compare, COMPARE_TARGET, TARGET_CREATE);
	message_add_text(&compare, COMPARE_KEY, key);
	message_add_number(&compare, COMPARE_CREATE_REVISION, create_revision);
	message_add_message(txn, TXN_COMPARE, &compare);
}

static bool
receive_answer(Client *client)
{
	const Message *answer = grpc_receive(((Session *) client->connection)->grpc);

	if (answer == NULL)
		return false;
	if (!is_right(client, answer))
		pg_fatal("wrong answer for key \"%s\"", client->keys[0]);
	if ((client->work != WORK_LOCK && client->work != WORK_LOCK_BY_TXN) || client->step++ == 1)
		return true;
	release_lock(client, answer);
	return false;
}

/* Without the condition, a holder whose lease has ended would delete the next holder's key. */
static void
release_lock(Client *client, const Message *granted)
{
	Session    *session = client->connection;
	Message		request;
	Message		part;
	Message		op;

	request.length = op.length = 0;
	if (client->work == WORK_LOCK)
	{
		message_inner(granted, LOCK_OWNED_KEY, &part);
		message_add_message(&request, KEY, &part);
		grpc_call(session->grpc, "/v3lockpb.Lock/Unlock", &request, false);
		return;
	}
	message_inner(granted, ANSWER_HEADER, &part);
	add_condition(&request, client->keys[0], message_number(&part, HEADER_REVISION));
	part.length = 0;
	message_add_text(&part, KEY, client->keys[0]);
	message_add_message(&op, OP_DELETE, &part);
	message_add_message(&request, TXN_SUCCESS, &op);
	grpc_call(session->grpc, "/etcdserverpb.KV/Txn", &request, false);
}

/* The answers to a put and to the lock service have nothing to check: a failure ends the call. */
static bool
is_right(const Client *client, const Message *answer)
{
	Message		pair;
	Message		part;

	switch (client->work)
	{
		case WORK_WRITE:
		case WORK_LOCK_BY_TXN:
			return message_number(answer, TXN_SUCCEEDED) != 0;
		case WORK_GET:
			message_inner(answer, RANGE_PAIRS, &pair);
			break;
		case WORK_WAIT:
			message_inner(answer, WATCH_EVENTS, &part);
			message_inner(&part, EVENT_PAIR, &pair);
			break;
		default:
			return true;
	}
	message_inner(&pair, PAIR_VALUE, &part);
	return part.length == strlen(LOAD_VALUE) && memcmp(part.data, LOAD_VALUE, part.length) == 0;
}
