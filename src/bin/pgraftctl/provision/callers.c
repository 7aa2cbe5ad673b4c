/*-------------------------------------------------------------------------
 *
 * callers.c
 *	  Finds out whether a running cluster has a member at the address of a new one.
 *
 * A cluster dials a lost member about once a second.  If the script that once set up that machine runs again,
 * "init" would create a second cluster, with an empty database, where clients expect the first one.
 *
 * Only a leader proves that the old cluster works; what is left of a lost cluster dials, too.  A leader shows
 * itself by its first message.  So the handshake is accepted in the member's name, and nothing is answered.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/callers.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "pgraft/admission.h"

#include "provision/provision.h"

#define LISTEN_MS 1500			/* more than the longest pause between two
								 * dials */
#define NAP_MS 50

typedef struct Callers
{
	PgraftNet  *net;
	PgraftNetSelf self;			/* as the callers expect it */
	const char *cluster_id;
	char	   *host;			/* of the last caller; NULL = nobody has
								 * called */
	bool		has_leader;
} Callers;

static PgraftHelloStatus on_hello(void *context, const PgraftFrameHeader *header, const PgraftHello *hello,
								  const char *remote, char *text, size_t text_size);
static int	on_expected_name(void *context, raft_id id, char *name);
static int	on_frame(void *context, const PgraftFrameHeader *header, const unsigned char *payload);
static void on_log(void *context, PgraftNetLogLevel level, const char *message);
static bool report(const CtlOptions *options, const Callers *callers);

bool
ctl_check_callers(const CtlOptions *options, const PgraftNetOptions *wanted)
{
	Callers		callers = {.self = wanted->self, .cluster_id = options->cluster_id};
	PgraftNetCallbacks callbacks = {
		.context = &callers, .hello = on_hello, .expected_name = on_expected_name,
		.frame = on_frame, .log = on_log
	};
	int64		end = ctl_now_ms() + LISTEN_MS;
	PgraftError error = {0};
	sighandler_t before;

	if (pgraft_net_create(&callers.net, wanted, &callbacks, ctl_now_ms(), &error) != PGRAFT_OK)
		return ctl_fail("%s", error.message);
	before = signal(SIGPIPE, SIG_IGN);	/* TLS writes to closed connections */
	while (!callers.has_leader && ctl_now_ms() < end && !ctl_end_requested)
	{
		struct pollfd ready = {.fd = pgraft_net_fd(callers.net), .events = POLLIN};

		(void) poll(&ready, 1, NAP_MS);
		pgraft_net_poll(callers.net, ctl_now_ms());
		pgraft_net_flush(callers.net);
	}
	pgraft_net_destroy(callers.net);
	(void) signal(SIGPIPE, before);
	return callers.host == NULL || report(options, &callers);
}

static PgraftHelloStatus
on_hello(void *context, const PgraftFrameHeader *header, const PgraftHello *hello, const char *remote,
		 char *text, size_t text_size)
{
	Callers    *callers = context;

	(void) remote;
	(void) text;
	(void) text_size;
	if (strcmp(hello->cluster_id, callers->cluster_id) != 0 || header->cluster_uid == 0)
		return PGRAFT_HELLO_BUSY;
	callers->host = pg_strdup(hello->address);
	callers->self.node_id = header->to;
	callers->self.incarnation = header->to_incarnation;
	callers->self.cluster_uid = header->cluster_uid;
	strlcpy(callers->self.cluster_id, hello->cluster_id, sizeof(callers->self.cluster_id));
	pgraft_net_set_self(callers->net, &callers->self);
	return PGRAFT_HELLO_OK;
}

/* No member is known, so a caller's certificate must have the name that it gives. */
static int
on_expected_name(void *context, raft_id id, char *name)
{
	(void) context;
	(void) id;
	(void) name;
	return 0;
}

static int
on_frame(void *context, const PgraftFrameHeader *header, const unsigned char *payload)
{
	Callers    *callers = context;

	callers->has_leader |= pgraft_admission_proves_leader(header, payload);
	return 0;
}

static void
on_log(void *context, PgraftNetLogLevel level, const char *message)
{
	(void) context;
	(void) level;
	pg_log_debug("%s", message);
}

/* Reports the cluster that has called.  Returns false if it has a leader. */
static bool
report(const CtlOptions *options, const Callers *callers)
{
	if (!callers->has_leader)
	{
		pg_log_warning("a cluster \"%s\" without a leader has member %u at this address", options->cluster_id,
					   callers->self.node_id);
		pg_log_warning_hint("Stop its remaining members, such as the one at %s.", callers->host);
		return true;
	}
	pg_log_error("a running cluster \"%s\" has member %u at this address", options->cluster_id, callers->self.node_id);
	pg_log_error_detail("A new cluster would take the writes of its clients.");
	pg_log_error_hint("To replace that member, use \"%s join\" with the options --node-id %u --from %s.",
					  ctl_program(), callers->self.node_id, ctl_shell_word(callers->host));
	pg_log_error_hint("To create a new cluster, first stop the members of the old one, or remove member %u from it.",
					  callers->self.node_id);
	return false;
}
