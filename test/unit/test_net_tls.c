/*-------------------------------------------------------------------------
 *
 * test_net_tls.c
 *	  Mutual TLS between members: who is let in, who is not and what is said
 *	  about it, new certificates while connections stand, bad files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "test_net_fixture.h"

#include <sys/stat.h>

#include "pgraft/takeover.h"

#include "../../src/net/tls_internal.h"
#include "test_net_certificates.h"

static TestCa right;
static TestCa wrong;
static long serial_of_two;

static void
use_files(raft_id id, const char *stem, const TestCa *trusted)
{
	PgraftNetOptions *options = &members[id].options;

	in_directory(options->ssl_cert_file, stem, ".crt");
	in_directory(options->ssl_key_file, stem, ".key");
	strlcpy(options->ssl_ca_file, trusted->file, sizeof(options->ssl_ca_file));
}

static void
start_with(raft_id id, const char *stem, const TestCa *trusted, const char *crl)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	member_defaults(id);
	use_files(id, stem, trusted);
	if (crl != NULL)
		in_directory(members[id].options.ssl_crl_file, crl, ".crl");
	if (member_start(id, &error) != PGRAFT_OK)
		printf("# member %u: %s\n", id, error.message);
}

static void
make_files(void)
{
	char		file[PATH_SIZE];
	long		serial_of_three;

	strlcpy(certificate_directory, "/tmp/pgraft_test_tls_XXXXXX", sizeof(certificate_directory));
	if (mkdtemp(certificate_directory) == NULL)
		exit(1);
	make_ca(&right, "authority");
	make_ca(&wrong, "stranger");
	(void) make_certificate(&right, "node1", "node1", "DNS:node1", -1, 5);
	serial_of_two = make_certificate(&right, "node2", "node2", "DNS:node2", -1, 5);
	serial_of_three = make_certificate(&right, "node3", "some host", "DNS:a.example,DNS:node3", -1, 5);
	(void) make_certificate(&right, "cn2", "node2", NULL, -1, 5);
	(void) make_certificate(&right, "other", "node9", "DNS:node9,DNS:*", -1, 5);
	(void) make_certificate(&right, "renamed", "new2", "DNS:new2,DNS:node2", -1, 5);
	(void) make_certificate(&right, "expired", "node2", "DNS:node2", -5, -1);
	(void) make_certificate(&right, "future", "node2", "DNS:node2", 1, 5);
	(void) make_certificate(&wrong, "foreign", "node2", "DNS:node2", -1, 5);
	in_directory(file, "revoked", ".crl");
	make_revocation_list(&right, file, serial_of_two, -60);
	in_directory(file, "empty", ".crl");
	make_revocation_list(&right, file, 0, -60);
	in_directory(file, "outdated", ".crl");
	make_revocation_list(&right, file, serial_of_three, -2 * DAY_SECONDS);
}

static void
remove_files(void)
{
	static const char *const stems[] = {
		"authority.crt", "stranger.crt", "revoked.crl", "empty.crl", "outdated.crl", "locked.key",
		"node1.crt", "node1.key", "node2.crt", "node2.key", "node3.crt", "node3.key",
		"cn2.crt", "cn2.key", "other.crt", "other.key", "expired.crt", "expired.key",
		"future.crt", "future.key", "foreign.crt", "foreign.key"
	};
	char		file[PATH_SIZE];
	size_t		i;

	for (i = 0; i < lengthof(stems); i++)
	{
		in_directory(file, stems[i], "");
		(void) unlink(file);
	}
	(void) rmdir(certificate_directory);
	free_ca(&right);
	free_ca(&wrong);
}

/* ----------------------------------------------------------------
 * Those who belong
 * ----------------------------------------------------------------
 */
static void
test_traffic(void)
{
	static unsigned char data[300 * 1000];
	struct raft_message message;
	PgraftNetPeerStats stats;
	size_t		i;
	int			n_sent = 0;

	for (i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char) (i * 31 + i / 251);
	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	start_with(3, "node3", &right, "empty");
	dial_peers(1, (const raft_id[]) {2, 3, 0});
	dial_peers(2, (const raft_id[]) {1, 3, 0});
	dial_peers(3, (const raft_id[]) {1, 2, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1) && is_connected(1, 3) &&
			 is_connected(3, 1) && is_connected(2, 3) && is_connected(3, 2)),
	   "three members connect over TLS; one has its name second in the certificate");
	stats = stats_of(1, 2);
	ok(strcmp(stats.tls_version, "TLSv1.3") == 0 && stats.tls_cipher[0] != '\0',
	   "the status shows protocol and cipher: %s %s", stats.tls_version, stats.tls_cipher);
	heartbeat(1, 2, 4, &message);
	ok(pgraft_net_send_message(members[1].net, &message) == 1 &&
	   UNTIL(members[2].n_frames == 1) && members[2].message.context == 4,
	   "a heartbeat arrives over TLS");

	/*
	 * much more than the sockets hold: partial writes, and reads in many
	 * records
	 */
	members[2].frozen = true;
	while (pgraft_net_send_frame(members[1].net, 2, PGRAFT_FRAME_REQUEST, data, sizeof(data)))
	{
		n_sent++;
		turn(0);
	}
	members[2].frozen = false;
	ok(n_sent > 10 && UNTIL(members[2].n_frames == 1 + n_sent), "megabytes arrive over TLS");
	ok(members[2].frame_header.length == sizeof(data) &&
	   memcmp(members[2].frame_payload, data, sizeof(data)) == 0,
	   "megabytes arrive over TLS with their contents");
	ok(pgraft_net_send_frame(members[2].net, 1, PGRAFT_FRAME_REPLY, data, sizeof(data)) &&
	   UNTIL(members[1].n_frames == 1), "a large frame arrives in the other direction, too");
	ok(UNTIL(stats_of(1, 2).rtt_us >= 0), "the round trip over TLS is measured");

	heartbeat(1, 2, 0, &message);
	message.type = RAFT_MSG_SNAPSHOT_REPLY;
	ok(pgraft_net_send_message(members[1].net, &message) == 1 &&
	   UNTIL(members[2].message.type == RAFT_MSG_SNAPSHOT_REPLY),
	   "a reply to a chunk goes over the main connection");
	is_u64(net_stats(1).rejected + net_stats(2).rejected + net_stats(3).rejected, 0,
		   "no connection between members with certificates was rejected");

	member_stop(2);
	ok(UNTIL(members[1].n_refused[2] == 1 && members[3].n_refused[2] == 1),
	   "the end of a process is noticed by all members");
	stop_all();
}

static void
test_names(void)
{
	start_with(1, "node1", &right, NULL);
	start_with(2, "cn2", &right, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "a common name counts where a certificate has no other names");
	stop_all();
}

/* Whoever has not heard of the new name yet knows a renamed member by the old one. */
static void
test_renamed(void)
{
	start_with(1, "node1", &right, NULL);
	start_with(2, "renamed", &right, NULL);
	strlcpy(members[2].options.self.name, "new2", sizeof(members[2].options.self.name));
	pgraft_net_set_self(members[2].net, &members[2].options.self);
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "a renamed member is let in whose certificate bears both names");
	stop_all();

	start_with(1, "node1", &right, NULL);
	start_with(2, "renamed", &right, NULL);
	strlcpy(members[2].options.self.name, "node3", sizeof(members[2].options.self.name));
	pgraft_net_set_self(members[2].net, &members[2].options.self);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], "member 2 is \"node2\" but calls itself \"node3\"") == 1),
	   "a member that calls itself by a third name is refused");
	stop_all();
}

/* Member 2 is connected when its id goes to a member with another name. */
static void
test_reused_id(void)
{
	PgraftNetPeer peer;

	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)) && members[2].n_down[1] == 0,
	   "the first owner of an id is connected");
	describe_peer(2, &peer);
	strlcpy(peer.name, "node3", sizeof(peer.name));
	(void) pgraft_net_set_peers(members[1].net, &peer, 1, NULL);
	ok(UNTIL(members[2].n_down[1] > 0), "a connection ends when its id gets another owner");
	stop_all();
}

/* TLS 1.2 works, what is older does not. */
static void
test_versions(void)
{
	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	{
		/* the client's context of member 1, which tls.c keeps second */
		SSL_CTX   **contexts = (SSL_CTX **) members[1].net->tls;

		(void) SSL_CTX_set_max_proto_version(contexts[1], TLS1_2_VERSION);
	}
	dial_peers(1, (const raft_id[]) {2, 0});
	ok(UNTIL(is_connected(1, 2)) && strcmp(stats_of(1, 2).tls_version, "TLSv1.2") == 0,
	   "TLS 1.2 is spoken when the peer knows nothing newer");
	stop_all();

	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	{
		SSL_CTX   **contexts = (SSL_CTX **) members[1].net->tls;

		(void) SSL_CTX_set_min_proto_version(contexts[1], TLS1_1_VERSION);
		(void) SSL_CTX_set_max_proto_version(contexts[1], TLS1_1_VERSION);
		SSL_CTX_set_security_level(contexts[1], 0);
		(void) SSL_CTX_set_cipher_list(contexts[1], "ALL:@SECLEVEL=0");
	}
	dial_peers(1, (const raft_id[]) {2, 0});
	ok(UNTIL(net_stats(2).rejected > 0) && !is_connected(1, 2), "TLS 1.1 is refused");
	stop_all();
}

/* ----------------------------------------------------------------
 * Those who do not
 * ----------------------------------------------------------------
 */

/*
 * Member 2 comes with files of its own and dials member 1, which says why it
 * does not let it in.
 */
static void
inbound_refused(const char *stem, const TestCa *trusted, const char *crl_of_one,
				const char *text)
{
	start_with(1, "node1", &right, crl_of_one);
	start_with(2, stem, trusted, NULL);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], text) == 1), "refused on accept: %s", text);
	ok(logged(&members[1], "connection from 127.0.0.1 refused") >= 1,
	   "a refusal on accept is logged with the address: %s", text);
	ok(UNTIL(stats_of(2, 1).connect_failures >= 3), "a member that is refused tries again");
	ok(members[2].n_up[1] == 0 && members[1].n_hello == 0 && !stats_of(1, 2).inbound,
	   "a member that is refused on accept never gets to the host");
	is_u64(logged(&members[1], text), 1, "a refusal on accept is logged once");
	ok(net_stats(1).rejected >= 3, "each refusal on accept is counted");
	printf("# the client says: %s\n", stats_of(2, 1).last_error);
	ok(stats_of(2, 1).last_error[0] != '\0', "a member that is refused on accept knows a reason");
	stop_all();
}

/* Member 1 dials a member 2 that is not what it should be. */
static void
dial_refused(const char *stem, const TestCa *trusted, const char *crl_of_one,
			 const char *text)
{
	start_with(1, "node1", &right, crl_of_one);
	start_with(2, stem, trusted, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
	ok(UNTIL(stats_of(1, 2).connect_failures >= 2), "dialing fails: %s", text);
	ok(strstr(stats_of(1, 2).last_error, text) != NULL, "the status shows why dialing fails: %s",
	   stats_of(1, 2).last_error);
	ok(members[1].n_up[2] == 0 && stats_of(1, 2).errors >= 2 && members[2].n_hello == 0,
	   "a handshake is never sent to a peer with a wrong certificate");
	is_u64(logged(&members[1], text), 1,
		   "the reason for refusing a peer's certificate is logged once");
	is_u64(members[1].n_refused[2], 0,
		   "a peer with a wrong certificate is not taken for one that has ended");
	stop_all();
}

static void
test_refusals(void)
{
	inbound_refused("foreign", &right, NULL, "certificate verify failed: ");
	inbound_refused("expired", &right, NULL, "certificate verify failed: certificate has expired");
	inbound_refused("future", &right, NULL,
					"certificate verify failed: certificate is not yet valid");
	inbound_refused("node2", &right, "revoked",
					"certificate verify failed: certificate revoked");
	inbound_refused("other", &right, NULL,
					"certificate name \"node9\" does not match member name \"node2\"");

	dial_refused("foreign", &right, NULL, "certificate verify failed: ");
	dial_refused("expired", &right, NULL, "certificate verify failed: certificate has expired");
	dial_refused("node2", &right, "revoked", "certificate verify failed: certificate revoked");
	dial_refused("other", &right, NULL,
				 "certificate name \"node9\" does not match member name \"node2\"");
	dial_refused("node3", &right, NULL, "does not match member name \"node2\"");
}

/* A valid certificate of one member does not make somebody another one. */
static void
test_impostors(void)
{
	start_with(1, "node1", &right, NULL);
	start_with(2, "node3", &right, NULL);
	strlcpy(members[2].options.self.name, "node3", sizeof(members[2].options.self.name));
	pgraft_net_set_self(members[2].net, &members[2].options.self);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], "does not match member name \"node2\"") == 1),
	   "member 3 is refused when it introduces itself as member 2 under its own name");
	is_u64(members[1].n_hello, 0, "the host is not asked about member 3 that introduces itself as member 2");
	stop_all();

	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	strlcpy(members[2].options.self.name, "node3", sizeof(members[2].options.self.name));
	pgraft_net_set_self(members[2].net, &members[2].options.self);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], "member 2 is \"node2\" but calls itself \"node3\"") == 1),
	   "a member is refused when its name is not in its certificate");
	is_u64(members[1].n_hello, 0,
		   "the host is not asked about a name that is not in the certificate");
	stop_all();

	/*
	 * the host does not know the id: then the certificate must bear the name
	 * in the handshake
	 */
	start_with(1, "node1", &right, NULL);
	members[1].know_names = false;
	start_with(2, "node3", &right, NULL);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], "does not match member name \"node2\"") == 1),
	   "a stranger is refused when its name is not in its certificate");
	strlcpy(members[2].options.self.name, "node3", sizeof(members[2].options.self.name));
	pgraft_net_set_self(members[2].net, &members[2].options.self);
	advance(1500);
	ok(UNTIL(members[1].n_hello >= 1),
	   "the host is asked about a stranger whose name is in its certificate");
	stop_all();
}

/* Member 1 has taken over, and its member 2 is now another server than the one that calls. */
static void
test_old_site(void)
{
	const raft_u64 successor = CLUSTER + ((raft_u64) 1 << PGRAFT_GENERATION_SHIFT);

	for (int is_related = 0; is_related <= 1; is_related++)
	{
		start_with(1, "node1", &right, NULL);
		members[1].options.self.cluster_uid = successor + ((raft_u64) !is_related << PGRAFT_FAMILY_SHIFT);
		members[1].options.self.has_taken_over = true;
		pgraft_net_set_self(members[1].net, &members[1].options.self);
		start_with(2, "other", &right, NULL);
		dial_peers(2, (const raft_id[]) {1, 0});
		if (is_related)
			ok(UNTIL(members[2].refusing_cluster == successor) &&
			   members[2].hello_refused_status == PGRAFT_HELLO_REPLACED,
			   "a member of the old site learns of the takeover, although its id has another name now");
		else
			ok(UNTIL(logged(&members[1], "does not match member name") == 1) && members[2].refusing_cluster == 0,
			   "a caller from an unrelated cluster learns nothing");
		is_u64(members[1].n_hello, 0, "the host is not asked about a caller with the wrong certificate");
		stop_all();
	}
}

/* ----------------------------------------------------------------
 * TLS and plaintext
 * ----------------------------------------------------------------
 */
static void
test_mixed(void)
{
	unsigned char frame[2048];
	int			fd;

	start_with(1, "node1", &right, NULL);
	member_defaults(2);
	(void) member_start(2, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(logged(&members[1], "refused: plaintext on a TLS port") == 1),
	   "plaintext is refused by a member with TLS");
	ok(UNTIL(logged(&members[2], "refused: TLS on a plaintext port") == 1),
	   "TLS is refused by a member without certificates");
	ok(members[1].n_hello == 0 && members[2].n_hello == 0,
	   "no handshake between TLS and plaintext gets to the host");
	is_u64(members[1].n_refused[2] + members[2].n_refused[1], 0,
		   "a member with the other kind of connection is not taken for one that has ended");

	fd = raw_connect(members[1].options.listen_port);
	ok(raw_send(fd, "GET / HTTP/1.1\r\n\r\n", 18) &&
	   UNTIL(logged(&members[1], "refused: not a TLS handshake") == 1) && UNTIL(raw_closed(fd)),
	   "garbage on a TLS port is not logged as plaintext");
	close(fd);
	fd = raw_connect(members[1].options.listen_port);
	ok(raw_send(fd, frame, 0) && UNTIL(net_stats(1).pending > 0),
	   "a client that says nothing is pending");
	close(fd);
	fd = raw_connect(members[1].options.listen_port);
	ok(raw_send(fd, "\026\003\001\000\005hello", 10) && UNTIL(raw_closed(fd)),
	   "a malformed handshake ends the connection");
	ok(UNTIL(logged(&members[1], "TLS handshake failed") == 1), "a malformed handshake is logged");
	close(fd);
	stop_all();

	/* without certificate the client gets nowhere; each reason is logged */
	start_with(1, "node1", &right, NULL);
	fd = raw_connect(members[1].options.listen_port);
	ok(raw_send(fd, "\026\003\001\000\005hello", 10) && UNTIL(raw_closed(fd)) &&
	   logged(&members[1], "TLS handshake failed") == 1,
	   "a malformed handshake is logged by a member without peers");
	close(fd);
	{
		SSL_CTX    *context = SSL_CTX_new(TLS_client_method());
		SSL		   *ssl = SSL_new(context);

		fd = raw_connect(members[1].options.listen_port);
		(void) SSL_set_fd(ssl, fd);
		ok(UNTIL(SSL_connect(ssl) == 1) &&
		   UNTIL(logged(&members[1], "peer did not return a certificate") == 1),
		   "a client without a certificate is refused");
		SSL_free(ssl);
		SSL_CTX_free(context);
		close(fd);
	}
	fd = raw_connect(members[1].options.listen_port);
	ok(UNTIL(net_stats(1).pending == 1), "a client that does not begin its handshake is pending");
	advance(5200);
	ok(net_stats(1).pending == 0 && raw_closed(fd),
	   "a client that does not begin its handshake is closed after the time limit");
	close(fd);
	stop_all();
}

/* ----------------------------------------------------------------
 * Files
 * ----------------------------------------------------------------
 */
static void
test_reload(void)
{
	PgraftNetOptions options;
	PgraftError error;
	PgraftConn *before;

	start_with(1, "node1", &right, NULL);
	start_with(2, "node2", &right, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "two members connect before the files change");
	before = pgraft_peer_find(members[1].net, 2)->main;

	options = members[1].options;
	ok(pgraft_net_reload_tls(members[1].net, &options, &error) == PGRAFT_OK,
	   "the same files can be read again");
	advance(1500);
	ok(pgraft_peer_find(members[1].net, 2)->main == before && before->state == CONN_OPEN,
	   "a connection whose certificate is still good stays");
	options = members[1].options;
	in_directory(options.ssl_crl_file, "revoked", ".crl");
	ok(pgraft_net_reload_tls(members[1].net, &options, &error) == PGRAFT_OK,
	   "a list of revoked certificates is loaded");
	advance(1500);
	ok(logged(&members[1], "certificate revoked") > 0,
	   "the connection of a revoked certificate ends");
	ok(!is_connected(1, 2) && UNTIL(strstr(stats_of(1, 2).last_error, "certificate revoked") != NULL),
	   "a new connection with a revoked certificate is refused");

	use_files(1, "node1", &wrong);
	options = members[1].options;
	strlcpy(options.ssl_key_file, certificate_directory, sizeof(options.ssl_key_file));
	ok(pgraft_net_reload_tls(members[1].net, &options, &error) == PGRAFT_ERR_CONFIG,
	   "wrong files are refused: %s", error.message);
	options.ssl_cert_file[0] = options.ssl_key_file[0] = options.ssl_ca_file[0] = '\0';
	ok(pgraft_net_reload_tls(members[1].net, &options, &error) == PGRAFT_ERR_CONFIG &&
	   error.hint[0] != '\0', "TLS cannot be switched off: %s", error.message);
	use_files(1, "node1", &right);
	members[1].options.ssl_crl_file[0] = '\0';
	ok(pgraft_net_reload_tls(members[1].net, &members[1].options, &error) == PGRAFT_OK,
	   "the right files are taken after wrong ones");
	advance(1100);
	ok(UNTIL(is_connected(1, 2)), "the right files are used after wrong ones");
	stop_all();
}

/* Nobody has replaced the list in time. */
static void
test_outdated_list(void)
{
	PgraftNetOptions options;
	PgraftError error;
	PgraftConn *before;

	start_with(1, "node1", &right, "outdated");
	start_with(2, "node2", &right, "outdated");
	dial_peers(1, (const raft_id[]) {2, 0});
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "members connect although the list of revoked certificates has expired");
	before = pgraft_peer_find(members[1].net, 2)->main;
	options = members[1].options;
	ok(pgraft_net_reload_tls(members[1].net, &options, &error) == PGRAFT_OK,
	   "an expired list can be read again");
	advance(1500);
	ok(pgraft_peer_find(members[1].net, 2)->main == before && before->state == CONN_OPEN,
	   "a reload with an expired list ends no connection");
	stop_all();
	inbound_refused("node3", &right, "outdated",
					"certificate verify failed: certificate revoked");
}

/* Makes member 1 load this revocation list. */
static void
load_list(const char *crl)
{
	PgraftError error;

	in_directory(members[1].options.ssl_crl_file, crl, ".crl");
	ok(pgraft_net_reload_tls(members[1].net, &members[1].options, &error) == PGRAFT_OK,
	   "list \"%s\" is loaded", crl);
}

/* Member 1 dials a member 2 that has this certificate. */
static void
meet(const char *stem, const char *crl_of_one)
{
	start_with(1, "node1", &right, crl_of_one);
	start_with(2, stem, &right, NULL);
	dial_peers(1, (const raft_id[]) {2, 0});
}

static void
test_revoked_peers(void)
{
	const char *taken;
	char	   *chain;

	meet("node2", "empty");
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(1, 2)), "two members connect before a revocation");
	taken = pgraft_net_take_new_chain(members[1].net, 2);
	chain = strdup(taken != NULL ? taken : "");
	ok(taken != NULL && pgraft_net_take_new_chain(members[1].net, 2) == NULL, "a new chain is given out once");
	member_stop(2);
	ok(UNTIL(!is_connected(1, 2)) && !pgraft_net_is_revoked(members[1].net, 2), "a lost peer is not revoked");
	load_list("outdated");
	ok(!pgraft_net_is_revoked(members[1].net, 2), "an expired list revokes no other peer");
	load_list("revoked");
	ok(pgraft_net_is_revoked(members[1].net, 2), "a peer is revoked while it is away");
	stop_all();

	meet("cn2", "revoked");
	pgraft_net_restore_chain(members[1].net, 2, chain);
	ok(pgraft_net_is_revoked(members[1].net, 2), "a restored chain is judged");
	ok(UNTIL(pgraft_peer_find(members[1].net, 2)->chain_is_new) && !pgraft_net_is_revoked(members[1].net, 2),
	   "a new certificate ends the revocation");
	stop_all();
	free(chain);

	meet("node2", "revoked");
	ok(UNTIL(pgraft_net_is_revoked(members[1].net, 2)), "a peer that shows a revoked certificate is revoked");
	stop_all();

	meet("expired", "revoked");
	ok(UNTIL(stats_of(1, 2).errors > 0) && !pgraft_net_is_revoked(members[1].net, 2),
	   "a peer with an expired certificate is not revoked");
	stop_all();

	meet("node3", "outdated");
	ok(UNTIL(stats_of(1, 2).errors > 0) && !pgraft_net_is_revoked(members[1].net, 2),
	   "the revoked certificate of another name does not count");
	stop_all();
}

static void
is_config_error(const char *text)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	ok(member_start(1, &error) == PGRAFT_ERR_CONFIG && members[1].net == NULL &&
	   strstr(error.message, text) != NULL, "refused at start: %s", error.message);
}

static void
test_files(void)
{
	char		key[PATH_SIZE];
	FILE	   *stream;

	in_directory(key, "node1", ".key");
	member_defaults(1);
	use_files(1, "node1", &right);
	(void) chmod(key, 0640);
	is_config_error(geteuid() == 0 ? "has group or world access" : "group or world");
	(void) chmod(key, 0604);
	is_config_error("has group or world access");
	(void) chmod(key, 0600);
	if (geteuid() == 0)
	{
		ok(chown(key, 12345, (gid_t) -1) == 0, "the key can be given to another user");
		is_config_error("must be owned by the database user or root");
		ok(chown(key, 0, (gid_t) -1) == 0, "the key can be taken back");
	}

	in_directory(members[1].options.ssl_key_file, "node2", ".key");
	is_config_error("does not match certificate file");
	in_directory(members[1].options.ssl_key_file, "nothing", ".key");
	is_config_error("could not access private key file");
	strlcpy(members[1].options.ssl_key_file, certificate_directory,
			sizeof(members[1].options.ssl_key_file));
	is_config_error("is not a regular file");
	members[1].options.ssl_key_file[0] = '\0';
	is_config_error("must be set together");

	in_directory(key, "locked", ".key");
	{
		EVP_PKEY   *locked = make_key();

		write_key(key, locked, EVP_aes_128_cbc());
		EVP_PKEY_free(locked);
	}
	strlcpy(members[1].options.ssl_key_file, key, sizeof(members[1].options.ssl_key_file));
	is_config_error("protected by a passphrase");

	use_files(1, "node1", &right);
	in_directory(members[1].options.ssl_cert_file, "nothing", ".crt");
	is_config_error("could not load certificate file");
	use_files(1, "node1", &right);
	in_directory(members[1].options.ssl_ca_file, "node1", ".key");
	is_config_error("could not load CA file");
	use_files(1, "node1", &right);
	in_directory(members[1].options.ssl_crl_file, "node1", ".crt");
	is_config_error("could not load certificate revocation list file");
	stream = fopen(key, "w");
	fclose(stream);
	use_files(1, "node1", &right);
	strlcpy(members[1].options.ssl_cert_file, key, sizeof(members[1].options.ssl_cert_file));
	members[1].options.ssl_crl_file[0] = '\0';
	is_config_error("could not load certificate file");

	start_with(1, "other", &right, NULL);
	is_u64(logged(&members[1], "others will refuse it"), 1,
		   "a certificate for somebody else is noticed at start");
	stop_all();
	start_with(1, "expired", &right, NULL);
	is_u64(logged(&members[1], "has expired"), 1, "an expired certificate is noticed at start");
	stop_all();

	/* with certificates any address may be listened on */
	member_defaults(1);
	use_files(1, "node1", &right);
	strlcpy(members[1].options.listen_address, "*", sizeof(members[1].options.listen_address));
	ok(member_start(1, NULL) == PGRAFT_OK && pgraft_net_listen_port(members[1].net) != 0,
	   "with certificates all addresses are listened on");
	start_with(2, "node2", &right, NULL);
	dial_peers(2, (const raft_id[]) {1, 0});
	ok(UNTIL(is_connected(2, 1)), "a member that listens on all addresses is reached by loopback");
	stop_all();
}

/* A reload blocks the consensus worker, and test handshakes take most of its time. */
static void
test_reload_cost(void)
{
	PgraftTlsReport report;
	PgraftTls  *first;
	PgraftTls  *same;
	PgraftTls  *renewed;

	member_defaults(2);
	use_files(2, "node2", &right);
	first = pgraft_tls_load(&members[2].options, NULL, &report);
	same = pgraft_tls_load(&members[2].options, first, &report);
	use_files(2, "cn2", &right);
	renewed = pgraft_tls_load(&members[2].options, same, &report);
	if (first == NULL || same == NULL || renewed == NULL)
		exit(1);
	ok(SSL_CTX_sess_connect(first->client) == 1, "the files in use are not tested again");
	ok(SSL_CTX_sess_connect(same->client) == 0, "unchanged files need no test handshake");
	ok(SSL_CTX_sess_connect(renewed->client) == 1, "new files get one test handshake");
	pgraft_tls_free(first);
	pgraft_tls_free(same);
	pgraft_tls_free(renewed);
}

int
main(void)
{
	signal(SIGPIPE, SIG_IGN);
	make_files();
	test_traffic();
	test_names();
	test_renamed();
	test_reused_id();
	test_versions();
	test_refusals();
	test_impostors();
	test_old_site();
	test_mixed();
	test_reload();
	test_reload_cost();
	test_outdated_list();
	test_revoked_peers();
	test_files();
	remove_files();
	return tap_done();
}
