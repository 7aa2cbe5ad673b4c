/*-------------------------------------------------------------------------
 *
 * net.h
 *	  The contract of the network layer (src/net): listener, peers, mutual TLS,
 *	  all non-blocking behind one epoll descriptor.
 *
 * One thread only: the worker's loop.  It waits on pgraft_net_fd() (readable =
 * something to do) with pgraft_net_next_deadline() as time limit, then calls
 * pgraft_net_poll(), which never blocks and reports through the callbacks.
 * Callbacks may call pgraft_net_send() and pgraft_net_set_peers(), nothing
 * else of this header.
 *
 * Connections are one-directional for data: each member dials every peer and
 * sends on the connection it dialed; what it receives comes on connections the
 * peers dialed.  HELLO_REPLY and PONG are the only frames that go back.  Raft
 * snapshot chunks use a second, "bulk" connection per peer, dialed on demand,
 * so that they never delay a heartbeat.
 *
 * Peers are untrusted until TLS (when configured) has verified their chain and
 * their certificate names the member, and HELLO names the same member, this
 * cluster and this member.  Without certificates the listener binds loopback
 * addresses only and speaks only to sockets of its own user.
 *
 * malloc/free only; time is the caller's monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_NET_H
#define PGRAFT_NET_H

#include "pgraft/error.h"
#include "pgraft/raft.h"
#include "pgraft/wire.h"

#define PGRAFT_NUMERIC_ADDRESS_SIZE 64	/* as text, without a port */
#define PGRAFT_HINTS_BYTES 4096

typedef struct PgraftNet PgraftNet;

typedef enum PgraftNetLogLevel
{
	PGRAFT_NET_DEBUG = 0,
	PGRAFT_NET_LOG,
	PGRAFT_NET_WARNING
} PgraftNetLogLevel;

/* The network's view of this member; changes when it is adopted. */
typedef struct PgraftNetSelf
{
	raft_id		node_id;
	raft_u64	incarnation;	/* 0 = blank */
	raft_u64	cluster_uid;	/* 0 = blank */
	raft_u64	process;		/* random, the same as long as the process
								 * lives */
	bool		has_taken_over; /* a takeover has created its cluster */
	bool		never_yields;	/* to a cluster that its own has replaced */
	char		cluster_id[64];
	char		name[RAFT_NAME_SIZE];
	char		address[RAFT_ADDRESS_SIZE]; /* advertised */
	unsigned int port;			/* advertised */
} PgraftNetSelf;

typedef struct PgraftNetOptions
{
	PgraftNetSelf self;
	char		listen_address[RAFT_ADDRESS_SIZE];	/* host names/addresses,
													 * comma separated; "*" =
													 * all; "" = self.address */
	unsigned int listen_port;
	char		ssl_cert_file[1024];	/* all three, or none */
	char		ssl_key_file[1024];
	char		ssl_ca_file[1024];
	char		ssl_crl_file[1024]; /* "" = none */
	char		known_as[RAFT_NAME_SIZE];	/* the cluster's name for this
											 * member; "" = not known */
	bool		binds_logins;	/* standbys bind SCRAM logins to the
								 * certificate */
	size_t		max_frame_bytes;	/* larger frames end the connection */
	size_t		max_queue_bytes;	/* per connection; beyond it sends are
									 * dropped (Raft repeats them) and counted */
	int			max_pending;	/* connections not yet past HELLO; 32 */
	raft_time	handshake_timeout_ms;	/* from accept/connect to HELLO done */
	raft_time	least_silence_ms;	/* a shorter silence ends no connection */
	raft_time	reconnect_max_ms;	/* back-off cap, jittered; 1000 */
	raft_time	ping_interval_ms;	/* for RTT and dead peers; 1000 */
	unsigned int tcp_user_timeout_ms;	/* 0 = system default */
	raft_u64	seed;			/* jitter */
} PgraftNetOptions;

typedef struct PgraftNetCallbacks
{
	void	   *context;

	/*
	 * A HELLO with valid syntax and, under TLS, a certificate that names
	 * hello->name.  Decides what to answer.  When this member is blank and
	 * the sender invites it, the callback may adopt the cluster (make the
	 * storage, call pgraft_net_set_self()) and answer PGRAFT_HELLO_OK.  text:
	 * a reason for the log when refusing.
	 */
	PgraftHelloStatus (*hello) (void *context, const PgraftFrameHeader *header,
								const PgraftHello *hello, const char *remote,
								char *text, size_t text_size);

	/*
	 * The name that the member's certificate must bear, into name; 0 = no
	 * such member.
	 */
	int			(*expected_name) (void *context, raft_id id, char *name);

	/*
	 * RAFT, REQUEST or REPLY frame from an authenticated peer.  payload is
	 * valid during the call.  Nonzero = protocol violation: the connection
	 * ends.
	 */
	int			(*frame) (void *context, const PgraftFrameHeader *header,
						  const unsigned char *payload);

	/* The outgoing connection to a peer is usable (HELLO_REPLY OK came). */
	void		(*peer_up) (void *context, raft_id peer);

	/*
	 * The outgoing connection broke (refused = 0); peer_up follows when it is
	 * there again.  refused = 1: nobody listens at its address
	 * (ECONNREFUSED), whether found by the redial after a break, at once, by
	 * dialing for the first time, or by a probe after the peer's incoming
	 * connection broke: its process is gone.  Reported once until it is back.
	 */
	void		(*peer_down) (void *context, raft_id peer, int refused);

	/*
	 * HELLO_REPLY was not OK.  cluster_uid is the peer's, or 0 if it hides
	 * it.
	 */
	void		(*peer_refused) (void *context, raft_id peer, PgraftHelloStatus status, raft_u64 cluster_uid);

	/*
	 * Optional.  A claimant is an authenticated caller from another cluster
	 * of this name, which expects one of its members here.  Nonzero = accept
	 * it for a few seconds, and pass its frames to claimant_frame().  It is
	 * sent only the answers to its handshake and its pings.
	 */
	int			(*hears_claimant) (void *context);
	void		(*claimant_frame) (void *context, const PgraftFrameHeader *header,
								   const unsigned char *payload, const char *host);

	/*
	 * Optional.  A peer's wall clock has shown `date`, in milliseconds since
	 * the Unix epoch, at some moment from the poll at `since` until now.
	 */
	void		(*peer_date) (void *context, raft_id peer, raft_time date, raft_time since);

	void		(*log) (void *context, PgraftNetLogLevel level, const char *message);
} PgraftNetCallbacks;

typedef struct PgraftNetPeer
{
	raft_id		id;
	raft_u64	incarnation;
	char		name[RAFT_NAME_SIZE];	/* what its certificate must name */
	char		address[RAFT_ADDRESS_SIZE];
	unsigned int port;

	/* dialed in turn with the other, as long as neither answers; "" = none */
	char		other_address[RAFT_ADDRESS_SIZE];
	unsigned int other_port;
	int			invite;			/* see PgraftHello */

	/* for admission.c: on whose word a newcomer is believed */
	raft_id		sponsor;
	raft_u64	sponsor_incarnation;	/* 0 = not from the configuration */
	int			has_sent_handshake; /* 0 = known only from its sponsor */
} PgraftNetPeer;

/*
 * Opens the listener.  PGRAFT_ERR_IN_USE when the port is taken,
 * PGRAFT_ERR_CONFIG for a bad address, certificate, key or key permissions
 * (owner only, or root with at most 0640), for a non-loopback listen address
 * without certificates, and for a key that does not match.
 */
extern PgraftErrorCode pgraft_net_create(PgraftNet **net, const PgraftNetOptions *options,
										 const PgraftNetCallbacks *callbacks,
										 raft_time now, PgraftError *error);

/* Closes all connections and listeners, and frees everything.  Accepts NULL. */
extern void pgraft_net_destroy(PgraftNet *net);

/* Returns the port of the listener, which the kernel chose if options.listen_port was 0. */
extern unsigned int pgraft_net_listen_port(PgraftNet *net);

/* Returns the epoll descriptor.  Call pgraft_net_poll() when it is readable. */
extern int	pgraft_net_fd(PgraftNet *net);

/* Returns the latest time for the next call of pgraft_net_poll(). */
extern raft_time pgraft_net_next_deadline(PgraftNet *net);

/* Handles ready sockets and expired timers, and runs the callbacks.  Never blocks. */
extern void pgraft_net_poll(PgraftNet *net, raft_time now);

/* Sets this member's identity.  If it has changed, connections of the old identity are closed. */
extern void pgraft_net_set_self(PgraftNet *net, const PgraftNetSelf *self);

/*
 * Checks, for the hello callback, whether a member's handshake comes from a duplicate.  Returns
 * PGRAFT_HELLO_DUPLICATE if another process is that member, and otherwise PGRAFT_HELLO_OK, even while
 * that is still being determined.  Returns PGRAFT_HELLO_BUSY if that process was found only by a hint.
 */
extern PgraftHelloStatus pgraft_net_find_duplicate(PgraftNet *net, const PgraftFrameHeader *header,
												   const PgraftHello *hello);

/*
 * Replaces the list of peers to dial; connections of unchanged ones stay.  An accepted
 * connection ends unless the list has its id, with a name that its certificate bears.
 */
extern PgraftErrorCode pgraft_net_set_peers(PgraftNet *net, const PgraftNetPeer *peers,
											int n_peers, PgraftError *error);

/*
 * Reloads the TLS files for new handshakes, and closes connections whose certificate is no longer
 * accepted.  On error the old files stay in use (tls.h).
 */
extern PgraftErrorCode pgraft_net_reload_tls(PgraftNet *net, const PgraftNetOptions *options,
											 PgraftError *error);

/*
 * Queues one frame (payload is copied) and tries to write at once.  Returns 1
 * when queued, 0 when there is no usable connection or the queue is full: the
 * caller needs no other handling for Raft messages.
 */
extern int	pgraft_net_send_message(PgraftNet *net, const struct raft_message *message);

/* Queues a frame of any type for a peer.  Returns 1 if it was queued, and 0 if not. */
extern int	pgraft_net_send_frame(PgraftNet *net, raft_id peer, PgraftFrameType type,
								  const unsigned char *payload, size_t length);

/* Writes the frames that are still queued.  Call it at the end of each turn of the event loop. */
extern void pgraft_net_flush(PgraftNet *net);

typedef struct PgraftNetPeerStats
{
	raft_id		id;
	int			connected;		/* boolean: outgoing usable */
	int			inbound;		/* boolean: peer's connection to us is up */
	bool		has_stopped;	/* its process has ended: see peer.c */
	unsigned long bytes_sent;
	unsigned long bytes_received;
	unsigned long messages_sent;
	unsigned long messages_received;
	unsigned long connects;		/* successful */
	unsigned long connect_failures;
	unsigned long errors;		/* protocol, TLS, authentication */
	unsigned long dropped;		/* queue full */
	unsigned long queued_bytes;
	long		rtt_us;			/* smoothed; -1 = not measured yet */
	raft_time	unanswered_ms;	/* age of a ping without an answer; 0 = none */
	char		tls_version[16];	/* "" = no TLS */
	char		tls_cipher[64];
	char		last_error[128];

	/* where a peer with a host name is connected; "" = it is not */
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];
	bool		is_hinted;		/* the resolver does not give that address */
} PgraftNetPeerStats;

/* Copies the statistics of up to `max` peers, and returns their number. */
extern int	pgraft_net_peer_stats(PgraftNet *net, PgraftNetPeerStats *stats, int max);

typedef struct PgraftNetStats
{
	unsigned long accepted;
	unsigned long rejected;		/* garbage, TLS, name, cluster, limits */
	unsigned long pending;		/* now */
} PgraftNetStats;

/* Copies the listener's counters. */
extern void pgraft_net_stats(PgraftNet *net, PgraftNetStats *stats);

/* ---- hint.c ---- */

/*
 * Writes the address hints for a connected peer, and returns their length, at most PGRAFT_HINTS_BYTES.
 * Each hint is a host name and a numeric address, both ended by NUL.
 */
extern size_t pgraft_net_write_hints(PgraftNet *net, raft_id to, char *buffer);

/* Takes the hints that a peer has sent, and ignores malformed ones.  Callbacks may call it. */
extern void pgraft_net_take_hints(PgraftNet *net, raft_id from, const char *hints, size_t length);

/*
 * Returns the numeric address at which a peer with this host name is connected, if the resolver does not
 * give that address.  Otherwise returns NULL.  The result is valid until the next poll.
 */
extern const char *pgraft_net_hinted_address(PgraftNet *net, raft_id id, const char *host);

/* ---- revocation.c ---- */

/* Returns whether a revocation list names the certificate that this peer last presented, or its CA. */
extern bool pgraft_net_is_revoked(PgraftNet *net, raft_id id);

/* Returns a peer's chain in PEM once after each change, else NULL.  It is valid until the next poll. */
extern const char *pgraft_net_take_new_chain(PgraftNet *net, raft_id id);

/* Restores a peer's chain after a restart.  It does not replace one that the peer has presented since. */
extern void pgraft_net_restore_chain(PgraftNet *net, raft_id id, const char *chain);

/* ---- probe.c ---- */
typedef enum PgraftProbe
{
	PGRAFT_PROBE_LISTENS,		/* a process listens there */
	PGRAFT_PROBE_REFUSES,		/* the machine answers, and no process listens
								 * at any address of the host */
	PGRAFT_PROBE_SILENT			/* neither: it may be there */
} PgraftProbe;

/*
 * Probes a PostgreSQL server, and returns the result.  Blocks for at most timeout_ms at each address
 * of the host, and while its name is resolved. host: an address, a name, or the directory of a Unix
 * socket.
 */
extern PgraftProbe pgraft_probe_postgres(const char *host, unsigned int port, int timeout_ms);

/*
 * Probes all addresses of a host name at once, and stores the first that accepts a connection.  Returns false
 * if none does within half a second, and at once unless the name has several.
 */
extern bool pgraft_find_address(const char *host, unsigned int port,
								char address[PGRAFT_NUMERIC_ADDRESS_SIZE]);

#endif							/* PGRAFT_NET_H */
