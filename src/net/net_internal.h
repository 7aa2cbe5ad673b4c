/*-------------------------------------------------------------------------
 *
 * net_internal.h
 *	  Internal declarations that the files of src/net share.
 *
 * README.md says what each file does.
 *
 * Everything belongs to the thread of the event loop, except for resolve.c's thread,
 * which uses only its own queue.
 *
 * Nothing is freed while pgraft_net_poll() runs.  Ended connections and peers stay in
 * their lists (CONN_DEAD, removed) until the end of the poll, because epoll events,
 * callers and payload pointers may still refer to them.  Callbacks are called only from
 * pgraft_net_poll().
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_NET_INTERNAL_H
#define PGRAFT_NET_INTERNAL_H

#include <netinet/in.h>
#include <sys/socket.h>

#include <openssl/ssl.h>

#include "pgraft/admission.h"
#include "pgraft/tls.h"

#define NEVER (~(raft_time) 0)
#define REMOTE_TEXT_SIZE 64		/* numeric address without port */
#define REASON_SIZE 256
#define MAX_ADDRESSES 8			/* kept of one host name */
#define MAX_LISTENERS 16
#define PING_BYTES 8

/* Work done for one connection in one poll, so that none starves the others. */
#define READ_BUDGET_BYTES (256 * 1024)
#define FRAME_BUDGET 256
#define WRITE_BUDGET_BYTES (1024 * 1024)
#define ACCEPT_BUDGET 16

#define WRITE_EARLY_BYTES (64 * 1024)	/* send writes before flush beyond
										 * this */
#define KEEP_BUFFER_BYTES (256 * 1024)	/* larger empty buffers are given back */
#define INBOUND_QUEUE_BYTES (64 * 1024) /* replies to a peer that does not
										 * read */
#define MAX_AUTHENTICATED (4 * RAFT_MAX_MEMBERS)	/* accepted connections */

#define MIN_DEAD_MS 3000		/* no pong for so long at least: dead */
#define IDLE_INBOUND_MS 30000	/* nothing from a peer for so long: dead */
#define IDLE_BULK_MS 30000
#define BULK_RETRY_MS 100
#define REFUSED_RETRY_MS 1000	/* after a HELLO_REPLY that was not OK */
#define UNPROVEN_RETRY_MS 100	/* after one that queries others about us */
#define CLOSING_MS 1000			/* to deliver a refusal */
#define ACCEPT_PAUSE_MS 100		/* when descriptors ran out */

/* ----------------------------------------------------------------
 * Buffers (frame.c)
 * ----------------------------------------------------------------
 */
typedef struct PgraftBuffer
{
	unsigned char *data;
	size_t		capacity;
	size_t		start;			/* first byte not yet consumed */
	size_t		end;
} PgraftBuffer;

/* ----------------------------------------------------------------
 * Why a connection ended; also the class of a throttled log line
 * ----------------------------------------------------------------
 */
typedef enum PgraftEnd
{
	END_CLOSED = 0,				/* by the other side, or reset */
	END_REFUSED,				/* ECONNREFUSED */
	END_NETWORK,				/* other failures of the network */
	END_TIMEOUT,				/* handshake or handshake too slow */
	END_SILENT,					/* no pong */
	END_PLAINTEXT,				/* plaintext on a TLS port */
	END_NOT_TLS,				/* neither */
	END_UNEXPECTED_TLS,			/* TLS on a plaintext port */
	END_GARBAGE,				/* not a frame */
	END_TLS,					/* handshake failed, verification included */
	END_NAME,					/* certificate names somebody else */
	END_HANDSHAKE,				/* HELLO was refused */
	END_PROTOCOL,				/* violation after that */
	END_LIMIT,					/* too many connections */
	END_NOT_LOOPBACK,			/* remote without TLS */
	END_ACCEPT,					/* accept() failed */
	END_MEMORY,
	END_QUIET					/* our own decision, nothing to report */
} PgraftEnd;

/* Outcome of reading, writing, handshaking. */
typedef enum PgraftIo
{
	IO_DONE = 0,				/* progress, and more may be possible */
	IO_WAIT,					/* the socket would block */
	IO_CLOSED,					/* end of stream or reset */
	IO_FAILED					/* conn->reason says why */
} PgraftIo;

/* ----------------------------------------------------------------
 * Connections (conn.c)
 * ----------------------------------------------------------------
 */
typedef enum PgraftSource
{
	SOURCE_LISTENER,
	SOURCE_CONN,
	SOURCE_RESOLVER
} PgraftSource;

typedef enum PgraftConnKind
{
	CONN_MAIN,					/* dialed */
	CONN_BULK,					/* dialed */
	CONN_PROBE,					/* dialed, closed once it is established */
	CONN_ACCEPTED
} PgraftConnKind;

typedef enum PgraftConnState
{
	CONN_CONNECTING,			/* dialed: TCP */
	CONN_SNIFFING,				/* accepted, TLS wanted: waiting for a first
								 * byte */
	CONN_TLS_HANDSHAKE,			/* TLS */
	CONN_HELLO,					/* waiting for HELLO or HELLO_REPLY */
	CONN_OPEN,
	CONN_CLOSING,				/* a refusal is being written */
	CONN_DEAD					/* closed, freed at the end of the poll */
} PgraftConnState;

typedef struct PgraftAddress
{
	struct sockaddr_storage addr;
	socklen_t	length;
} PgraftAddress;

typedef struct PgraftPeer PgraftPeer;
typedef struct PgraftResolver PgraftResolver;
typedef struct PgraftReport PgraftReport;

typedef struct PgraftConn
{
	PgraftSource source;		/* first field: epoll hands us its address */
	PgraftNet  *net;
	struct PgraftConn *next;
	PgraftConnKind kind;
	PgraftConnState state;
	int			fd;
	uint32		interest;		/* epoll events requested */
	PgraftPeer *peer;			/* dialed: never NULL; accepted: NULL */
	PgraftAddress address;		/* dialed: which one */
	char		remote[REMOTE_TEXT_SIZE];
	char		reason[REASON_SIZE];	/* of IO_FAILED */

	/* identity the other side claimed in HELLO, or that we dialed */
	raft_id		id;
	raft_u64	incarnation;
	raft_u64	cluster_uid;	/* that it uses */
	raft_u64	process;
	raft_id		to;
	raft_u64	to_incarnation;
	bool		bulk;
	bool		is_stranger;	/* accepted: not proven to be a member, and
								 * sent no information */
	PgraftHelloStatus refusal;	/* dialed: the HELLO_REPLY that was not OK */

	SSL		   *ssl;
	bool		tls_established;
	bool		write_blocked;	/* wait for EPOLLOUT (or IN, see below) */
	bool		write_wants_read;	/* TLS: the blocked write waits for input */
	bool		read_wants_write;	/* TLS: the blocked read waits for output */
	bool		ready;			/* has work that epoll does not know of */
	bool		broken;			/* writing failed: ended in the next poll */
	bool		pending;		/* counted in net->n_pending */
	size_t		frame_bytes;	/* of the frame that is arriving; 0 = unknown */
	size_t		discarded;		/* CLOSING: bytes thrown away */

	PgraftBuffer in;
	PgraftBuffer out;
	PgraftBuffer held;			/* bulk: frames that wait for HELLO_REPLY */

	raft_time	deadline;		/* for the phase until CONN_OPEN; CLOSING */
	raft_time	opened_at;		/* accepted or dialed, then CONN_OPEN */
	raft_time	received_at;	/* last bytes */
	raft_time	used_at;		/* bulk: last frame queued */
	raft_time	ping_at;		/* next ping */
	raft_time	ping_sent_at;
	bool		ping_outstanding;	/* sent and not answered */
	raft_u64	ping_sent_us;
	raft_u64	answered_us;	/* when the last ping that was answered had
								 * left */
	raft_u64	ping_token;
} PgraftConn;

/* ----------------------------------------------------------------
 * Peers (peer.c)
 * ----------------------------------------------------------------
 */
struct PgraftPeer
{
	PgraftPeer *next;
	PgraftNet  *net;
	PgraftNetPeer config;
	bool		removed;		/* freed at the end of the poll */
	bool		keep;			/* scratch of pgraft_net_set_peers() */
	bool		down_pending;	/* peer_down is to be called in the next poll */

	PgraftConn *main;
	PgraftConn *bulk;
	PgraftConn *probe;

	/* where to dial: one of the two endpoints of config, and its addresses */
	bool		at_other;
	bool		stood;			/* it was connected there since that is its
								 * endpoint */
	PgraftAddress addresses[MAX_ADDRESSES];
	int			n_addresses;
	int			first_address;	/* the one that worked last */
	bool		is_name;		/* the host has to be resolved */
	raft_u64	ticket;			/* question to the resolver; 0 = none */

	/* one round = each address once */
	int			tried;
	int			n_refused;
	int			n_failed;

	int			failures;		/* rounds since the last success */
	int			quick_breaks;	/* connections in a row that did not last */
	raft_time	dial_at;		/* NEVER = a round runs, or it is connected */
	raft_time	bulk_at;		/* no bulk dialing before */
	bool		wait_resolver;	/* the round begins when the name is known */
	bool		reported_refused;	/* peer_down(refused) was called */
	char		logged[REASON_SIZE];	/* last failure that was logged */

	/*
	 * duplicate.c: another process that connected as this member, and when it
	 * did so first
	 */
	raft_u64	suspect;
	raft_u64	suspected_us;

	/*
	 * revocation.c: the certificates that it has last shown, in PEM; NULL =
	 * none
	 */
	char	   *chain;
	bool		chain_is_new;	/* the host has not taken it */
	bool		is_revoked;

	PgraftNetPeerStats stats;
};

/* ----------------------------------------------------------------
 * The whole
 * ----------------------------------------------------------------
 */
typedef struct PgraftListener
{
	PgraftSource source;
	int			fd;
} PgraftListener;

struct PgraftNet
{
	PgraftNetOptions options;
	PgraftNetSelf self;
	PgraftNetCallbacks callbacks;
	int			epoll_fd;
	raft_time	now;			/* of the last poll */
	raft_time	next_deadline;	/* nothing is due before; may be too early */
	bool		any_ready;		/* a connection has ready or broken set */
	raft_u64	random;

	PgraftListener listeners[MAX_LISTENERS];
	int			n_listeners;
	raft_time	accept_again_at;	/* NEVER = listening */
	bool		accept_paused;

	PgraftTls  *tls;			/* NULL = plaintext */
	PgraftTlsReport tls_in_use;
	PgraftTlsReport tls_refused;
	PgraftConn *conns;
	PgraftPeer *peers;
	PgraftSource resolver_source;
	PgraftResolver *resolver;	/* made when the first name comes */
	PgraftReport *report;

	int			n_pending;		/* accepted and not yet open */
	unsigned long accepted;
	unsigned long rejected;
};

/* frame.c */
/* Reserves `space` bytes after the last one; false = out of memory. */
extern bool pgraft_buffer_reserve(PgraftBuffer *buffer, size_t space);

/* Moves all bytes of `from` to the end of `to`.  Returns false if out of memory. */
extern bool pgraft_buffer_append(PgraftBuffer *to, PgraftBuffer *from);

extern void pgraft_buffer_consume(PgraftBuffer *buffer, size_t length);
extern void pgraft_buffer_free(PgraftBuffer *buffer);
extern size_t pgraft_buffer_length(const PgraftBuffer *buffer);

/* Reads once.  Invalidates the payload of the last frame. */
extern PgraftIo pgraft_conn_fill(PgraftConn *conn, size_t *n_read);

/* Writes as much as the socket takes, within the budget of one poll.  IO_DONE: everything is written. */
extern PgraftIo pgraft_conn_drain(PgraftConn *conn);

typedef enum PgraftFrameState
{
	FRAME_COMPLETE,
	FRAME_PARTIAL,
	FRAME_BROKEN
} PgraftFrameState;

/*
 * Cuts the next frame out of what has arrived.  *payload is valid until the next
 * pgraft_conn_fill().  FRAME_BROKEN: *why and conn->reason are set.
 */
extern PgraftFrameState pgraft_conn_next_frame(PgraftConn *conn, size_t max_length,
											   PgraftFrameHeader *header,
											   const unsigned char **payload,
											   PgraftEnd *why);

/*
 * Returns where the payload of a new frame at the end of the buffer is to be written, NULL when
 * there is no memory.  pgraft_frame_finish() follows.
 */
extern unsigned char *pgraft_frame_begin(PgraftBuffer *buffer, size_t length);

extern void pgraft_frame_finish(PgraftConn *conn, PgraftBuffer *buffer,
								const PgraftFrameHeader *header);

/* conn.c */
/* Creates a connection that owns the descriptor.  On failure it closes that, and returns NULL. */
extern PgraftConn *pgraft_conn_new(PgraftNet *net, int fd, PgraftConnKind kind, PgraftPeer *peer,
								   uint32 interest);

/* Closes the socket without reporting it.  pgraft_conn_end() also reports. */
extern void pgraft_conn_close(PgraftConn *conn);

/* Frees the connections that are closed. */
extern void pgraft_conn_reap(PgraftNet *net);

/* Writes what is queued.  Returns false if the connection is broken; the next poll ends it. */
extern bool pgraft_conn_write(PgraftConn *conn);

/* Queues a frame.  Returns false if out of memory. */
extern bool pgraft_conn_send(PgraftConn *conn, PgraftFrameType type,
							 const unsigned char *payload, size_t length);

/* Queues HELLO or HELLO_REPLY.  Returns false if out of memory. */
extern bool pgraft_conn_send_hello(PgraftConn *conn, PgraftFrameType type, bool invite,
								   PgraftHelloStatus status);

/* Fills the header of a frame for this connection. */
extern void pgraft_conn_fill_header(const PgraftConn *conn, PgraftFrameType type, size_t length,
									PgraftFrameHeader *header);

/* Marks the handshake as complete.  The identity fields must be filled. */
extern void pgraft_conn_open(PgraftConn *conn);

/* Sends a ping, and remembers its token and time. */
extern void pgraft_conn_send_ping(PgraftConn *conn);

/* Makes the next poll come at once, for work that epoll will not report. */
extern void pgraft_conn_mark_ready(PgraftConn *conn);

/* Makes epoll report the events that the connection waits for. */
extern void pgraft_conn_update_interest(PgraftConn *conn);

/* Writes the rest of a refusal, discards received data, and closes the connection after that. */
extern void pgraft_conn_continue_closing(PgraftConn *conn);

/* end.c */
/*
 * Ends a connection of any kind, and reports the reason.  The other side of a refused connection
 * is given a moment to read why, because closing a socket with unread data discards what was sent
 * last.
 */
extern void pgraft_conn_end(PgraftConn *conn, PgraftEnd why, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* event.c */
/* Does what the connection's state and the epoll events allow.  `events` is 0 if it was marked ready. */
extern void pgraft_conn_handle(PgraftConn *conn, uint32 events);

/*
 * Ends a connection that has timed out, or sends a ping that is due.  It runs after the events of
 * a poll, so data that arrived while this process was stopped counts first.
 */
extern void pgraft_conn_run_deadlines(PgraftConn *conn);

/* tls.c */
/* Prepares TLS on the connection.  Returns false if out of memory. */
extern bool pgraft_tls_start(PgraftConn *conn, bool is_server);

extern PgraftIo pgraft_tls_handshake(PgraftConn *conn);
extern PgraftIo pgraft_tls_read(PgraftConn *conn, unsigned char *data, size_t size, size_t *n_read);
extern PgraftIo pgraft_tls_write(PgraftConn *conn, const unsigned char *data, size_t length,
								 size_t *n_written);

/* Whether the other side's certificate would be accepted today; reason: why not. */
extern bool pgraft_tls_is_still_valid(PgraftTls *tls, PgraftConn *conn, char *reason,
									  size_t reason_size);

/*
 * Returns whether a DNS name in the subjectAltName of the other side's certificate, or its common
 * name, is exactly `name`.  `found` gets the certificate's first name, fit to be logged.
 */
extern bool pgraft_tls_peer_is(PgraftConn *conn, const char *name, char *found, size_t found_size);

/* peer.c */
/* Adds a peer, which the next poll dials.  Returns NULL if out of memory. */
extern PgraftPeer *pgraft_peer_add(PgraftNet *net, const PgraftNetPeer *config);

/* Applies a peer's new configuration.  Its connections stay unless its endpoint or identity changed. */
extern void pgraft_peer_update(PgraftPeer *peer, const PgraftNetPeer *config);

/* Closes the connections that we dialed.  The host is notified in the next poll. */
extern void pgraft_peer_drop(PgraftPeer *peer);

/* The same, and marks the peer to be freed. */
extern void pgraft_peer_remove(PgraftPeer *peer);

/* Frees the peers that were removed. */
extern void pgraft_peer_reap(PgraftNet *net);

/* Dials in the next poll, unless a connection is there or being made. */
extern void pgraft_peer_redial(PgraftPeer *peer);

/* Reports a dropped connection to the host, and starts a round of dialing if one is due. */
extern void pgraft_peer_run_deadlines(PgraftPeer *peer);

/* Checks the peer's name, and sends HELLO.  Called when TCP and any TLS are established. */
extern void pgraft_peer_secured(PgraftConn *conn);

/* Handles HELLO_REPLY: opens the connection, or ends it. */
extern void pgraft_peer_hello_reply(PgraftConn *conn, const PgraftFrameHeader *header,
									const unsigned char *payload);

/* Pings or dials a peer whose own connection to us was just accepted. */
extern void pgraft_peer_handshake_done(PgraftPeer *peer);

/* Finds out whether a peer's process is alive, after its connection to us has ended. */
extern void pgraft_peer_inbound_broke(PgraftPeer *peer);

/* Takes the resolver's answers, and starts the rounds that waited for them. */
extern void pgraft_peer_resolved(PgraftNet *net);

/* Returns the connection for snapshot chunks, which it dials if needed, or NULL if it cannot now. */
extern PgraftConn *pgraft_peer_bulk(PgraftPeer *peer);

/* Closes a dialed connection, and lets its peer react: report, dial again, or notify the host. */
extern void pgraft_peer_end_conn(PgraftConn *conn, PgraftEnd why, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* revocation.c */
/* Keeps the chain that the peer has shown on this connection, and checks it if it is new. */
extern void pgraft_revocation_record(PgraftPeer *peer, PgraftConn *conn);

extern void pgraft_revocation_forget(PgraftPeer *peer);

/* Checks the kept chains of all peers against the revocation lists in use. */
extern void pgraft_revocation_check_all(PgraftNet *net);

/* duplicate.c */
/* Closes the accepted connections of other processes than the one at the member's address. */
extern void pgraft_duplicate_end(PgraftPeer *peer);

/* Does that if the answer to a ping proves that a suspected process is a duplicate. */
extern void pgraft_duplicate_answered(PgraftPeer *peer, const PgraftConn *conn);

/* listener.c */
extern PgraftErrorCode pgraft_listener_open(PgraftNet *net, PgraftError *error);
extern void pgraft_listener_close(PgraftNet *net);

/* Accepts waiting connections, up to the budget of one poll. */
extern void pgraft_listener_accept(PgraftNet *net, PgraftListener *listener);

/* Resumes accepting after a pause for lack of descriptors or memory. */
extern void pgraft_listener_run_deadlines(PgraftNet *net);

/* Peeks at the first byte of a connection to a TLS port.  Starts TLS, or refuses the connection. */
extern void pgraft_listener_sniff(PgraftConn *conn);

/* Handles HELLO: checks the sender, answers, and opens or refuses the connection. */
extern void pgraft_listener_hello(PgraftConn *conn, const PgraftFrameHeader *header,
								  const unsigned char *payload);

/* support.c */
/* Makes the next poll come at that time at the latest. */
extern void pgraft_net_due(PgraftNet *net, raft_time when);

/* Returns a pseudorandom number, good only for jitter and the tokens of pings. */
extern raft_u64 pgraft_net_random(PgraftNet *net);

/* Returns monotonic microseconds, for timing pings.  Everything else uses the host's time. */
extern raft_u64 pgraft_net_clock_us(void);

/* Returns the peer with that id, or NULL. */
extern PgraftPeer *pgraft_peer_find(PgraftNet *net, raft_id id);

extern bool pgraft_is_loopback(const struct sockaddr *addr);

/* Writes an address in numeric form, without the port. */
extern void pgraft_address_text(const struct sockaddr *addr, socklen_t length,
								char *text, size_t size);

/* Sets the TCP options.  Failures are ignored, because the connection works without them. */
extern void pgraft_set_socket_options(PgraftNet *net, int fd);

/* resolve.c */
typedef struct PgraftResolution
{
	raft_u64	ticket;
	int			error;			/* EAI_* */
	int			n_addresses;
	PgraftAddress addresses[MAX_ADDRESSES];
} PgraftResolution;

extern PgraftResolver *pgraft_resolver_create(void);
extern int	pgraft_resolver_fd(PgraftResolver *resolver);

/* Returns a ticket that the answer will bear, 0 when that is impossible now. */
extern raft_u64 pgraft_resolver_query(PgraftResolver *resolver, const char *host, unsigned int port);

/* Takes the next answer.  Returns false if there is none now. */
extern bool pgraft_resolver_take(PgraftResolver *resolver, PgraftResolution *resolution);

extern void pgraft_resolver_destroy(PgraftResolver *resolver);

/*
 * Resolves a host in the calling thread.  Returns 0 or an EAI_* code.  It blocks unless `flags`
 * has AI_NUMERICHOST.  A NULL host with AI_PASSIVE means all addresses of this machine.
 */
extern int	pgraft_resolve_now(const char *host, unsigned int port, int flags,
							   PgraftAddress *addresses, int max, int *n_addresses);

/* report.c */
extern PgraftReport *pgraft_report_create(void);
extern void pgraft_report_destroy(PgraftReport *report);

/* Logs that a connection was refused, with a rate limit. */
extern void pgraft_report_refusal(PgraftNet *net, const char *remote, PgraftEnd why,
								  const char *reason);

/* Logs another problem that others can cause.  Lines with the same `key` count as repetitions. */
extern void pgraft_report_problem(PgraftNet *net, const char *key, PgraftEnd why,
								  const char *sentence);

extern void pgraft_net_log(PgraftNet *net, PgraftNetLogLevel level, const char *format,...)
			__attribute__((format(printf, 3, 4)));
extern const char *pgraft_hello_status_text(PgraftHelloStatus status);

/* endpoint.c */
/* Returns the host of the endpoint in use, and sets *port. */
extern const char *pgraft_endpoint_host(const PgraftPeer *peer, unsigned int *port);
extern bool pgraft_endpoint_has_other(const PgraftPeer *peer);
extern void pgraft_endpoint_switch(PgraftPeer *peer);

/* Forgets the addresses, and finds out whether the host is a name that must be resolved. */
extern void pgraft_endpoint_reset(PgraftPeer *peer);

/* Makes each round begin with this address, as long as the host name has it. */
extern void pgraft_endpoint_prefer(PgraftPeer *peer, const PgraftAddress *address);

/* Starts a lookup of the host name, unless one is under way. */
extern void pgraft_endpoint_resolve(PgraftPeer *peer);

#endif							/* PGRAFT_NET_INTERNAL_H */
