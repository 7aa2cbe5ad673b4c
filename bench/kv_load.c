/*-------------------------------------------------------------------------
 *
 * kv_load.c
 *	  The load generator of bench/kv, for pgraft and for etcd.
 *
 *		kv_load pgraft|etcd PORT WORK CLIENTS KEYS MILLISECONDS
 *
 * One thread serves all clients.  Each has a TCP connection to 127.0.0.1, and begins an operation
 * when its last one is complete.  Keys are drawn at random, and each client has a lock of its own.
 * The clients warm up for a fifth of the time more.  With 0 milliseconds they use each key once
 * instead, which fills the store.
 *
 * For the work "wait", one more client puts the key that the others wait for.  An operation lasts
 * until the last waiter has read the change.
 *
 * Prints one line: operations per second, and latencies in microseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <limits.h>
#include <sys/epoll.h>
#include <time.h>

#include "common/logging.h"
#include "common/pg_prng.h"
#include "common/string.h"

#include "lib/load.h"

#define MAX_CLIENTS 1000
#define PATIENCE_MS 60000
#define QUIET_MS 10				/* before a put, so that all waiters sleep */

static void parse_arguments(int argc, char **argv);
static int	parse_number(const char *argument, int min, int max);
static void usage(void);
static void open_client(Client *client, Work its_work);
static void run_operations(void);
static bool begin_operation(Client *client);
static void run_waiters(void);
static int	take_completed(Client **completed, int timeout_ms);
static void count_operation(long started_us);
static long now_us(void);
static void report(void);
static int	compare_longs(const void *a, const void *b);

/* by Work */
static const char *const work_names[] = {"put", "get", "write", "lock", "lock-by-txn", "lease", "select", "wait"};

static const Store *store;
static int	port;
static Work work;
static int	n_clients;
static int	n_keys;
static int	milliseconds;

static Client clients[MAX_CLIENTS + 1];
static int	epoll;
static long from_us;			/* operations that end in this time count */
static long until_us;
static long *latencies;
static size_t n_latencies;

int
main(int argc, char **argv)
{
	int			i;

	pg_logging_init(argv[0]);
	parse_arguments(argc, argv);
	pg_prng_seed(&pg_global_prng_state, (uint64) now_us());
	epoll = epoll_create1(EPOLL_CLOEXEC);
	if (epoll < 0)
		pg_fatal("could not create epoll instance: %m");
	for (i = 0; i < n_clients; i++)
		open_client(&clients[i], work);
	if (work == WORK_WAIT)
		open_client(&clients[n_clients], WORK_PUT);

	from_us = now_us() + milliseconds * 1000L / 5;
	until_us = milliseconds > 0 ? from_us + milliseconds * 1000L : LONG_MAX;
	if (work == WORK_WAIT)
		run_waiters();
	else
		run_operations();
	report();
	return 0;
}

static void
parse_arguments(int argc, char **argv)
{
	if (argc != 7 || (strcmp(argv[1], "pgraft") != 0 && strcmp(argv[1], "etcd") != 0))
		usage();
	store = strcmp(argv[1], "etcd") == 0 ? &load_etcd : &load_pgraft;
	port = parse_number(argv[2], 1, 65535);
	for (work = 0; strcmp(argv[3], work_names[work]) != 0; work++)
		if (work == lengthof(work_names) - 1)
			usage();
	n_clients = parse_number(argv[4], 1, MAX_CLIENTS);
	n_keys = parse_number(argv[5], LOAD_WRITE_KEYS, INT_MAX);
	milliseconds = parse_number(argv[6], work == WORK_WAIT ? 1 : 0, INT_MAX);
}

static int
parse_number(const char *argument, int min, int max)
{
	char	   *end;
	int			number;

	errno = 0;
	number = strtoint(argument, &end, 10);
	if (errno != 0 || end == argument || *end != '\0' || number < min || number > max)
		pg_fatal("\"%s\" is not a number from %d to %d", argument, min, max);
	return number;
}

static void
usage(void)
{
	fprintf(stderr, "usage: kv_load pgraft|etcd PORT put|get|write|lock|lock-by-txn|lease|select|wait"
			" CLIENTS KEYS MILLISECONDS\n");
	exit(2);
}

static void
open_client(Client *client, Work its_work)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};

	client->work = its_work;
	if (work == WORK_WAIT)
		strlcpy(client->keys[0], "flag", LOAD_KEY_BYTES);
	else
		snprintf(client->keys[0], LOAD_KEY_BYTES, "lock-%d", (int) (client - clients));
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, store->open(client, port), &event) < 0)
		pg_fatal("could not watch socket: %m");
}

/* Each operation runs to its end, so no lock stays taken. */
static void
run_operations(void)
{
	Client	   *completed[MAX_CLIENTS + 1];
	int			busy = 0;
	int			i;

	for (i = 0; i < n_clients; i++)
		busy += begin_operation(&clients[i]);
	while (busy > 0)
	{
		int			n = take_completed(completed, PATIENCE_MS);

		for (i = 0; i < n; i++)
		{
			count_operation(completed[i]->started_us);
			busy -= !begin_operation(completed[i]);
		}
	}
}

/* Returns false at the end of the run. */
static bool
begin_operation(Client *client)
{
	static int	next = 0;
	int			n = work == WORK_WRITE ? LOAD_WRITE_KEYS : 1;
	int			share = n_keys / n; /* so the keys of a write differ */
	int			i;

	client->started_us = now_us();
	if (client->started_us >= until_us || (milliseconds == 0 && next == share))
		return false;
	for (i = 0; i < n && work != WORK_LOCK && work != WORK_LOCK_BY_TXN; i++)
	{
		int			drawn = (int) pg_prng_uint64_range(&pg_global_prng_state, 0, share - 1);

		snprintf(client->keys[i], LOAD_KEY_BYTES, "%s-%d", work == WORK_LEASE ? "leased" : "key",
				 i * share + (milliseconds == 0 ? next : drawn));
	}
	next++;
	client->step = 0;
	store->begin(client);
	return true;
}

/* A waiter that has read the change waits again at once, while others still read. */
static void
run_waiters(void)
{
	Client	   *completed[MAX_CLIENTS + 1];
	Client	   *writer = &clients[n_clients];
	int			i;

	for (i = 0; i < n_clients; i++)
		store->begin(&clients[i]);
	while (now_us() < until_us || n_latencies == 0)
	{
		int			waiting = n_clients;
		bool		written = false;

		pg_usleep(QUIET_MS * 1000L);
		if (take_completed(completed, 0) > 0)
			pg_fatal("a waiter got a change without a put");
		writer->step = 0;
		writer->started_us = now_us();
		store->begin(writer);
		while (waiting > 0 || !written)
		{
			int			n = take_completed(completed, PATIENCE_MS);

			for (i = 0; i < n; i++)
			{
				written = written || completed[i] == writer;
				if (completed[i] == writer)
					continue;
				if (--waiting == 0)
					count_operation(writer->started_us);
				completed[i]->step = 0;
				store->begin(completed[i]);
			}
		}
	}
}

static int
take_completed(Client **completed, int timeout_ms)
{
	struct epoll_event events[MAX_CLIENTS + 1];
	int			n_events = epoll_wait(epoll, events, lengthof(events), timeout_ms);
	int			n = 0;
	int			i;

	if (n_events < 0 && errno != EINTR)
		pg_fatal("could not wait for answers: %m");
	if (n_events == 0 && timeout_ms > 0)
		pg_fatal("no answer within %d ms", timeout_ms);
	for (i = 0; i < n_events; i++)
		if (store->receive(events[i].data.ptr))
			completed[n++] = events[i].data.ptr;
	return n;
}

/* On a very slow machine, the first operation counts even if it ends too late. */
static void
count_operation(long started_us)
{
	static size_t room = 0;
	long		now = now_us();

	if (now < from_us || (now > until_us && n_latencies > 0))
		return;
	if (n_latencies == room)
	{
		room = Max(65536, 2 * room);
		latencies = pg_realloc(latencies, room * sizeof(long));
	}
	latencies[n_latencies++] = now - started_us;
}

static long
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000L + now.tv_nsec / 1000;
}

static void
report(void)
{
	long		took_us = Min(now_us(), until_us) - from_us;
	size_t		n = n_latencies;

	if (n == 0)
		pg_fatal("no operation was completed");
	qsort(latencies, n, sizeof(long), compare_longs);
	printf("operations=%zu rate=%.1f p50=%ld p99=%ld\n",
		   n, (double) n * 1e6 / (double) took_us, latencies[n / 2], latencies[n - 1 - n / 100]);
}

static int
compare_longs(const void *a, const void *b)
{
	long		left = *(const long *) a;
	long		right = *(const long *) b;

	return (left > right) - (left < right);
}
