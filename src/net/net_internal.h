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
#define REMOTE_TEXT_SIZE PGRAFT_NUMERIC_ADDRESS_SIZE
#define REASON_SIZE 256
#define MAX_ADDRESSES 8			/* kept of one host name */
#define MAX_LISTENERS 16
#define PING_BYTES 8

/* A ping may be this early, so that it shares the wakeup of a heartbeat. */
#define PING_SLACK(net) ((net)->options.ping_interval_ms / 8)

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
	END_FOREIGN_USER,			/* another local user without TLS */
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

typedef struct PgraftResolution
{
	raft_u64	ticket;
	int			error;			/* EAI_* */
	int			n_addresses;
	PgraftAddress addresses[MAX_ADDRESSES];
} PgraftResolution;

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
	char		claimant[RAFT_ADDRESS_SIZE];	/* accepted: the host of a
												 * caller from another
												 * cluster, or "" */
	PgraftHelloStatus refusal;	/* dialed: the HELLO_REPLY that was not OK */
	raft_u64	refusing_cluster;	/* in the header of that reply */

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
	raft_time	dated_ping_at;	/* accepted: when its last ping arrived, if
								 * that had a date; else 0 */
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

	/* hint.c: another address for the name in config.address */
	PgraftAddress hint;
	int			hint_rounds;	/* until it is dropped; 0 = there is none */
	bool		at_hint;		/* this round dials it, and no other address */
	bool		hint_stood;		/* the last connection was made that way */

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
	bool		has_closed;		/* it has closed a connection, without a reset */
	bool		fell_silent;	/* before the main connection ended */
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
	uid_t		user;			/* of this process */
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
	PgraftResolution own;		/* of self.address, if that is a name */
	PgraftReport *report;

	int			n_pending;		/* accepted and not yet open */
	unsigned long accepted;
	unsigned long rejected;
};

/* frame.c */

/* Ensures `space` free bytes at the end of the buffer.  Returns false if out of memory. */
extern bool pgraft_buffer_reserve(PgraftBuffer *buffer, size_t space);

/* Moves all data of `from` to the end of `to`.  Returns false if out of memory. */
extern bool pgraft_buffer_append(PgraftBuffer *to, PgraftBuffer *from);

/* Drops `length` bytes from the start of the buffer. */
extern void pgraft_buffer_consume(PgraftBuffer *buffer, size_t length);

/* Frees the buffer's memory, and leaves it empty. */
extern void pgraft_buffer_free(PgraftBuffer *buffer);

/* Returns the number of bytes in the buffer. */
extern size_t pgraft_buffer_length(const PgraftBuffer *buffer);

/* Reads once from the connection into its input buffer.  Invalidates the payload of the last frame. */
extern PgraftIo pgraft_conn_fill(PgraftConn *conn, size_t *n_read);

/*
 * Writes as much output as the socket accepts, within the budget of one poll.  Returns PGRAFT_IO_DONE
 * if nothing is left.
 */
extern PgraftIo pgraft_conn_drain(PgraftConn *conn);

typedef enum PgraftFrameState
{
	FRAME_COMPLETE,
	FRAME_PARTIAL,
	FRAME_BROKEN
} PgraftFrameState;

/*
 * Extracts the next frame from the input buffer.  *payload is valid until the next pgraft_conn_fill().
 * For a broken frame it sets *why and conn->reason.
 */
extern PgraftFrameState pgraft_conn_next_frame(PgraftConn *conn, size_t max_length,
											   PgraftFrameHeader *header,
											   const unsigned char **payload,
											   PgraftEnd *why);

/*
 * Reserves a frame at the end of the buffer.  Returns where to write its payload, or NULL if out of
 * memory.
 */
extern unsigned char *pgraft_frame_begin(PgraftBuffer *buffer, size_t length);

/* Writes the header of that frame, and adds the frame to the buffer. */
extern void pgraft_frame_finish(PgraftConn *conn, PgraftBuffer *buffer,
								const PgraftFrameHeader *header);

/* conn.c */

/* Creates a connection for a socket.  Returns NULL on failure, and owns the descriptor in either case. */
extern PgraftConn *pgraft_conn_new(PgraftNet *net, int fd, PgraftConnKind kind, PgraftPeer *peer,
								   uint32 interest);

/* Closes the socket without reporting it.  See also pgraft_conn_end(). */
extern void pgraft_conn_close(PgraftConn *conn);

/* Frees the connections that were closed. */
extern void pgraft_conn_reap(PgraftNet *net);

/* Writes pending output.  Returns false if the connection is broken, which the next poll handles. */
extern bool pgraft_conn_write(PgraftConn *conn);

/* Queues a frame.  Returns false if out of memory. */
extern bool pgraft_conn_send(PgraftConn *conn, PgraftFrameType type,
							 const unsigned char *payload, size_t length);

/* Queues a handshake or its answer.  Returns false if out of memory. */
extern bool pgraft_conn_send_hello(PgraftConn *conn, PgraftFrameType type, bool invite,
								   PgraftHelloStatus status);

/* Fills in the header of a frame for this connection. */
extern void pgraft_conn_fill_header(const PgraftConn *conn, PgraftFrameType type, size_t length,
									PgraftFrameHeader *header);

/* Marks the connection as open after its handshake.  Its identity fields must be filled in. */
extern void pgraft_conn_open(PgraftConn *conn);

/* Sends a ping with the date, and records when.  The last one must have been answered. */
extern void pgraft_conn_send_ping(PgraftConn *conn);

/* Passes the date in a ping to the host.  Call it before the ping is answered. */
extern void pgraft_conn_hear_date(PgraftConn *conn, const unsigned char *ping);

/* Makes the next poll handle the connection at once, for work that epoll would not report. */
extern void pgraft_conn_mark_ready(PgraftConn *conn);

/* Makes epoll report the events that the connection waits for. */
extern void pgraft_conn_update_interest(PgraftConn *conn);

/* Writes the rest of a refusal, discards received data, and closes the connection after that. */
extern void pgraft_conn_continue_closing(PgraftConn *conn);

/* dial.c */

/* Starts the peer's connection of this kind.  Returns false and sets *error if that fails at once. */
extern bool pgraft_dial(PgraftPeer *peer, const PgraftAddress *address, PgraftConnKind kind, int *error);

/* end.c */

/* Ends a connection of any kind, and reports the reason. */
extern void pgraft_conn_end(PgraftConn *conn, PgraftEnd why, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* event.c */

/* Handles the epoll events of a connection.  `events` is 0 if it was only marked ready. */
extern void pgraft_conn_handle(PgraftConn *conn, uint32 events);

/* Handles the connection's timeouts and pings.  Call it after the events of a poll. */
extern void pgraft_conn_run_deadlines(PgraftConn *conn);

/* tls.c */

/* Sets up TLS on a connection, as server or client.  Returns false if out of memory. */
extern bool pgraft_tls_start(PgraftConn *conn, bool is_server);

/* Continues the TLS handshake.  Returns PGRAFT_IO_DONE when it is complete. */
extern PgraftIo pgraft_tls_handshake(PgraftConn *conn);

/* Reads up to `size` decrypted bytes without blocking. */
extern PgraftIo pgraft_tls_read(PgraftConn *conn, unsigned char *data, size_t size, size_t *n_read);

/* Writes up to `length` bytes without blocking. */
extern PgraftIo pgraft_tls_write(PgraftConn *conn, const unsigned char *data, size_t length,
								 size_t *n_written);

/*
 * Returns whether the peer's certificate would still be accepted, ignoring expiry.  If not, `reason`
 * says why.
 */
extern bool pgraft_tls_is_still_valid(PgraftTls *tls, PgraftConn *conn, char *reason,
									  size_t reason_size);

/*
 * Returns whether the peer's certificate contains `name`.  `found` receives its first name, safe for
 * logging.
 */
extern bool pgraft_tls_peer_is(PgraftConn *conn, const char *name, char *found, size_t found_size);

/* peer.c */

/* Adds a peer, and schedules its first dial.  Returns NULL if out of memory. */
extern PgraftPeer *pgraft_peer_add(PgraftNet *net, const PgraftNetPeer *config);

/* Applies a peer's new configuration.  Its connections stay unless the change affects them. */
extern void pgraft_peer_update(PgraftPeer *peer, const PgraftNetPeer *config);

/* Closes the connections dialed to a peer.  The host is notified in the next poll. */
extern void pgraft_peer_drop(PgraftPeer *peer);

/* Drops a peer's connections, and marks it for pgraft_peer_reap(). */
extern void pgraft_peer_remove(PgraftPeer *peer);

/* Frees the peers that were removed. */
extern void pgraft_peer_reap(PgraftNet *net);

/* Schedules a dial for the next poll, unless a connection exists or is being made. */
extern void pgraft_peer_redial(PgraftPeer *peer);

/* Reports a pending loss of the peer to the host, and dials if that is due. */
extern void pgraft_peer_run_deadlines(PgraftPeer *peer);

/* Verifies the peer's name and sends the handshake, once TCP and any TLS are established. */
extern void pgraft_peer_secured(PgraftConn *conn);

/* Handles the answer to this member's handshake. */
extern void pgraft_peer_hello_reply(PgraftConn *conn, const PgraftFrameHeader *header,
									const unsigned char *payload);

/* Reacts to an accepted connection from the peer, which shows that it is up, by pinging or dialing it. */
extern void pgraft_peer_handshake_done(PgraftPeer *peer);

/* Checks whether the peer's process still exists, after its connection to this member has ended. */
extern void pgraft_peer_inbound_broke(PgraftPeer *peer);

/* Takes the resolver's answers, and continues dialing the peers that waited for them. */
extern void pgraft_peer_resolved(PgraftNet *net);

/*
 * Returns the connection for snapshot chunks, and dials it if needed.  Returns NULL if that is not
 * possible now.
 */
extern PgraftConn *pgraft_peer_bulk(PgraftPeer *peer);

/* Closes a dialed connection, and lets its peer react: report, dial again, or notify the host. */
extern void pgraft_peer_end_conn(PgraftConn *conn, PgraftEnd why, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* revocation.c */

/* Records the certificate chain that a peer has presented, and checks whether it is revoked. */
extern void pgraft_revocation_record(PgraftPeer *peer, PgraftConn *conn);

/* Forgets the peer's chain. */
extern void pgraft_revocation_forget(PgraftPeer *peer);

/* Checks the recorded chains of all peers against the current revocation lists. */
extern void pgraft_revocation_check_all(PgraftNet *net);

/* duplicate.c */

/*
 * Closes accepted connections that claim to be this peer but come from another process than the one at
 * its address.
 */
extern void pgraft_duplicate_end(PgraftPeer *peer);

/* Handles the answer to a ping from the peer's address, which may prove that a suspect is a duplicate. */
extern void pgraft_duplicate_answered(PgraftPeer *peer, const PgraftConn *conn);

/* listener.c */

/* Opens a listening socket for each configured address. */
extern PgraftErrorCode pgraft_listener_open(PgraftNet *net, PgraftError *error);

/* Closes all listening sockets. */
extern void pgraft_listener_close(PgraftNet *net);

/* Accepts a bounded number of pending connections. */
extern void pgraft_listener_accept(PgraftNet *net, PgraftListener *listener);

/* Resumes accepting after a pause for lack of resources. */
extern void pgraft_listener_run_deadlines(PgraftNet *net);

/* Peeks at the first bytes on a TLS port, and starts TLS or refuses the connection. */
extern void pgraft_listener_sniff(PgraftConn *conn);

/* Checks the handshake of an accepted connection, and admits or refuses the sender. */
extern void pgraft_listener_hello(PgraftConn *conn, const PgraftFrameHeader *header,
								  const unsigned char *payload);

/* support.c */

/* Ensures that the next poll is due no later than `when`. */
extern void pgraft_net_due(PgraftNet *net, raft_time when);

/* Returns a pseudo-random number, for jitter only. */
extern raft_u64 pgraft_net_random(PgraftNet *net);

/* Returns the monotonic clock in microseconds.  Timers use the host's time instead. */
extern raft_u64 pgraft_net_clock_us(void);

/* Returns the peer with this id, or NULL. */
extern PgraftPeer *pgraft_peer_find(PgraftNet *net, raft_id id);

/* Returns whether this is an IPv4 or IPv6 loopback address. */
extern bool pgraft_is_loopback(const struct sockaddr *addr);

/* Ends a plaintext connection and returns false, unless its other end belongs to this user or to root. */
extern bool pgraft_conn_check_owner(PgraftConn *conn, const PgraftAddress *remote);

/* Returns whether two addresses are equal, including their ports. */
extern bool pgraft_address_equal(const PgraftAddress *one, const PgraftAddress *other);

/* Formats an address numerically, without its port. */
extern void pgraft_address_text(const struct sockaddr *addr, socklen_t length,
								char *text, size_t size);

/* Sets TCP_NODELAY, keepalives and the user timeout.  Failures are ignored. */
extern void pgraft_set_socket_options(PgraftNet *net, int fd);

/* resolve.c */

/* Creates a resolver, whose thread starts with the first query.  Returns NULL on failure. */
extern PgraftResolver *pgraft_resolver_create(void);

/* Returns a descriptor that is readable when there are answers. */
extern int	pgraft_resolver_fd(PgraftResolver *resolver);

/* Queues a host name for resolution.  Returns the ticket that its answer will have, or 0 on failure. */
extern raft_u64 pgraft_resolver_query(PgraftResolver *resolver, const char *host, unsigned int port);

/* Takes the next answer.  Returns false if there is none. */
extern bool pgraft_resolver_take(PgraftResolver *resolver, PgraftResolution *resolution);

/* Stops and frees the resolver, without waiting for a lookup in progress.  Accepts NULL. */
extern void pgraft_resolver_destroy(PgraftResolver *resolver);

/* Resolves a host, and returns 0 or an EAI_* code.  Blocks unless flags has AI_NUMERICHOST. */
extern int	pgraft_resolve_now(const char *host, unsigned int port, int flags,
							   PgraftAddress *addresses, int max, int *n_addresses);

/* report.c */

/* Allocates the state for throttling log messages.  Returns NULL if out of memory. */
extern PgraftReport *pgraft_report_create(void);

/* Frees that state. */
extern void pgraft_report_destroy(PgraftReport *report);

/* Logs that a connection was refused, unless the message is throttled. */
extern void pgraft_report_refusal(PgraftNet *net, const char *remote, PgraftEnd why,
								  const char *reason);

/* Logs another problem that a remote side has caused.  Messages with the same key are throttled. */
extern void pgraft_report_problem(PgraftNet *net, const char *key, PgraftEnd why,
								  const char *sentence);

/* Formats a message, and passes it to the host's log callback. */
extern void pgraft_net_log(PgraftNet *net, PgraftNetLogLevel level, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* Returns the text for the status of a handshake. */
extern const char *pgraft_hello_status_text(PgraftHelloStatus status);

/* endpoint.c */
/* Returns the host of the endpoint in use, and sets *port. */
extern const char *pgraft_endpoint_host(const PgraftPeer *peer, unsigned int *port);

/* Forgets the addresses, and finds out whether the host is a name that must be resolved. */
extern void pgraft_endpoint_reset(PgraftPeer *peer);

/* Makes each round begin with this address, as long as the host name has it. */
extern void pgraft_endpoint_prefer(PgraftPeer *peer, const PgraftAddress *address);

/* Starts a lookup of the host name, unless one is in progress. */
extern void pgraft_endpoint_resolve(PgraftPeer *peer);

/* Starts a lookup of any host name.  Returns its ticket, or 0 on failure. */
extern raft_u64 pgraft_endpoint_query(PgraftNet *net, const char *host, unsigned int port);

/* Chooses what the round after a failed one dials: the hint, the other endpoint, or the same again. */
extern void pgraft_endpoint_advance(PgraftPeer *peer);

/* Returns whether the peer was last connected where this round dials, or has no other endpoint. */
extern bool pgraft_endpoint_is_proven(const PgraftPeer *peer);

/* hint.c */

/* Replaces the peer's hint. */
extern void pgraft_hint_set(PgraftPeer *peer, const PgraftAddress *address);

/* Takes the hint for this peer's name from a list of hints.  Returns whether there is one that is news. */
extern bool pgraft_hint_take(PgraftPeer *peer, const char *hints, size_t length);

/* Returns whether the peer has a hint with an address that the resolver does not give. */
extern bool pgraft_hint_is_news(const PgraftPeer *peer);

/* Returns whether the peer is connected at an address that the resolver does not give. */
extern bool pgraft_hint_is_in_use(const PgraftPeer *peer);

/* Returns the numeric address at which the peer is connected under its configured host name, or NULL. */
extern const char *pgraft_hint_address(const PgraftPeer *peer);

#endif							/* PGRAFT_NET_INTERNAL_H */
