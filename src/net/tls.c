/*-------------------------------------------------------------------------
 *
 * tls.c
 *	  OpenSSL: contexts for a set of files, non-blocking handshake, reading and writing.
 *
 * Members use mutual TLS 1.2 or later: each side verifies the other's chain against
 * ssl_ca_file (and ssl_crl_file). peer.c and listener.c decide which name the
 * certificate must contain, and call pgraft_tls_peer_is().
 *
 * The contexts are separate from those of the PostgreSQL server.  These functions run in
 * the thread of the event loop, and the process must ignore SIGPIPE.  OpenSSL's error
 * queue is emptied before each call and read right after it.  No longjmp() passes
 * through OpenSSL, because no callback raises an error.
 *
 * New files (SIGHUP) create a new PgraftTls, unless they are worse than those in use.
 * Connections keep references to the contexts with which they began.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/tls.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <limits.h>

#include "net_internal.h"
#include "tls_internal.h"

/* TLS 1.2 only: forward secrecy and authenticated encryption, nothing else. */
#define TLS12_CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM"

static bool open_files(PgraftTls *tls, PgraftTlsReport *report);
static void examine(PgraftTls *tls, PgraftTlsReport *report);
static PgraftTlsFault find_new_fault(const PgraftTls *tls, const PgraftTls *in_use, PgraftError *error);
static PgraftTlsFault refuse_missing_list(const PgraftTls *tls, PgraftError *error);
static const X509_NAME *find_dropped_list(const PgraftCredentials *fresh, const PgraftCredentials *old);
static SSL_CTX *make_context(const SSL_METHOD *method, const PgraftTls *tls, PgraftError *error);
static bool use_credentials(SSL_CTX *context, const PgraftCredentials *credentials);
static int	refuse_everything(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int nid,
							  void *other, void *extra);
static PgraftIo failed(PgraftConn *conn, int result, const char *what);

/* ----------------------------------------------------------------
 * Contexts
 * ----------------------------------------------------------------
 */

PgraftTls *
pgraft_tls_load(const PgraftNetOptions *options, const PgraftTls *in_use, PgraftTlsReport *report)
{
	PgraftTls  *tls = calloc(1, sizeof(PgraftTls));

	memset(report, 0, sizeof(*report));
	if (tls == NULL)
	{
		report->fault = TLS_FAULT(&report->error, PGRAFT_TLS_UNUSABLE, "out of memory");
		return NULL;
	}
	tls->options = *options;
	if (open_files(tls, report))
	{
		PgraftError error;
		PgraftTlsFault fault;

		/* skip the slow test handshake for files that have passed it */
		memcpy(tls->files, report->files, sizeof(tls->files));
		tls->is_tested = in_use != NULL && in_use->is_tested &&
			memcmp(tls->files, in_use->files, sizeof(tls->files)) == 0;
		examine(tls, report);
		fault = in_use != NULL ? find_new_fault(tls, in_use, &error) : PGRAFT_TLS_FINE;
		if (fault == PGRAFT_TLS_FINE)
			return tls;
		report->fault = fault;
		report->error = error;
	}
	pgraft_tls_free(tls);
	return NULL;
}

void
pgraft_tls_free(PgraftTls *tls)
{
	if (tls == NULL)
		return;
	SSL_CTX_free(tls->server);
	SSL_CTX_free(tls->client);
	sk_X509_pop_free(tls->chain, X509_free);
	pgraft_credentials_free(&tls->credentials);
	free(tls);
}

static bool
open_files(PgraftTls *tls, PgraftTlsReport *report)
{
	report->fault = pgraft_credentials_read(&tls->credentials, &tls->options, report->files, &report->error);
	if (report->fault != PGRAFT_TLS_FINE)
		return false;
	tls->server = make_context(TLS_server_method(), tls, &report->error);
	if (tls->server != NULL)
		tls->client = make_context(TLS_client_method(), tls, &report->error);
	if (tls->client == NULL)
		report->fault = PGRAFT_TLS_UNUSABLE;
	return tls->client != NULL;
}

static void
examine(PgraftTls *tls, PgraftTlsReport *report)
{
	report->fault = pgraft_verify_own(tls, 0, &tls->chain, &report->error);
	if (report->fault == PGRAFT_TLS_FINE)
		tls->is_tested = true;
	pgraft_expiry_describe(tls, report);
	report->lacks_list = tls->credentials.lists != NULL && report->fault != PGRAFT_TLS_UNTRUSTED &&
		!pgraft_verify_has_list(tls->credentials.lists, tls->chain);
	if (report->fault == PGRAFT_TLS_FINE && report->lacks_list)
		report->fault = refuse_missing_list(tls, &report->error);
}

static PgraftTlsFault
refuse_missing_list(const PgraftTls *tls, PgraftError *error)
{
	pgraft_error(error, PGRAFT_ERR_CONFIG,
				 "certificate revocation list file \"%s\" has no list of the CA that issued certificate file \"%s\"",
				 tls->options.ssl_crl_file, tls->options.ssl_cert_file);
	pgraft_error_hint(error, "Append that CA's list to the file.");
	return PGRAFT_TLS_NO_LIST;
}

/*
 * A fault that both sets have does not count.  Otherwise a member with an expired certificate
 * could not load a new revocation list.  A missing list counts only if the set in use has it.
 */
static PgraftTlsFault
find_new_fault(const PgraftTls *tls, const PgraftTls *in_use, PgraftError *error)
{
	PgraftTlsFault fault;
	uint32		known = 0;
	const X509_NAME *issuer;
	char		label[PGRAFT_TLS_LABEL_SIZE];

	while ((fault = pgraft_verify_own(in_use, known, NULL, NULL)) != PGRAFT_TLS_FINE)
		known |= 1U << fault;
	fault = pgraft_verify_own(tls, known, NULL, error);
	if (fault != PGRAFT_TLS_FINE || tls->credentials.lists == NULL)
		return fault;
	if (!pgraft_verify_has_list(tls->credentials.lists, tls->chain) &&
		pgraft_verify_has_list(in_use->credentials.lists, tls->chain))
		return refuse_missing_list(tls, error);
	issuer = find_dropped_list(&tls->credentials, &in_use->credentials);
	if (issuer == NULL)
		return PGRAFT_TLS_FINE;
	pgraft_error(error, PGRAFT_ERR_CONFIG,
				 "certificate revocation list file \"%s\" no longer has the list of CA \"%s\", which revokes certificates",
				 tls->options.ssl_crl_file, pgraft_verify_label(issuer, label));
	pgraft_error_hint(error, "Append that CA's list to the file.  If all certificates of that CA have expired, restart the server instead.");
	return PGRAFT_TLS_NO_LIST;
}

/*
 * Returns a CA whose revocations the fresh files would forget, or NULL.  A member does not know
 * the roots of other intermediate CAs.  So any list may go together with a CA of the CA file.
 */
static const X509_NAME *
find_dropped_list(const PgraftCredentials *fresh, const PgraftCredentials *old)
{
	int			i;
	int			j;

	for (i = 0; i < sk_X509_num(old->ca_certificates); i++)
	{
		X509	   *ca_certificate = sk_X509_value(old->ca_certificates, i);

		if (X509_find_by_subject(fresh->ca_certificates, X509_get_subject_name(ca_certificate)) == NULL)
			return NULL;
	}
	for (i = 0; i < sk_X509_CRL_num(old->lists); i++)
	{
		X509_CRL   *list = sk_X509_CRL_value(old->lists, i);
		bool		dropped = sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list)) > 0;

		for (j = 0; dropped && j < sk_X509_CRL_num(fresh->lists); j++)
			dropped = X509_CRL_cmp(list, sk_X509_CRL_value(fresh->lists, j)) != 0;
		if (dropped)
			return X509_CRL_get_issuer(list);
	}
	return NULL;
}

static SSL_CTX *
make_context(const SSL_METHOD *method, const PgraftTls *tls, PgraftError *error)
{
	static const unsigned char session_context[] = "pgraft";
	uint64		ssl_options = SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
		SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE;
	SSL_CTX    *context;

	ERR_clear_error();
	context = SSL_CTX_new(method);
	if (context == NULL)
	{
		pgraft_error(error, PGRAFT_ERR_CONFIG, "could not create a TLS context: %s",
					 pgraft_tls_queued_error());
		return NULL;
	}

	/*
	 * an end of stream without close_notify is an end of stream: frames have
	 * lengths
	 */
#ifdef SSL_OP_IGNORE_UNEXPECTED_EOF
	ssl_options |= SSL_OP_IGNORE_UNEXPECTED_EOF;
#endif
	SSL_CTX_set_options(context, ssl_options);
	SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
					 SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_read_ahead(context, 1);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(context, 0);
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	if (SSL_CTX_set_session_id_context(context, session_context, sizeof(session_context) - 1) != 1 ||
		SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
		SSL_CTX_set_cipher_list(context, TLS12_CIPHERS) != 1)
		pgraft_error(error, PGRAFT_ERR_CONFIG, "could not set up a TLS context: %s",
					 pgraft_tls_queued_error());
	else if (!use_credentials(context, &tls->credentials))
		pgraft_error(error, PGRAFT_ERR_CONFIG, "could not load certificate file \"%s\": %s",
					 tls->options.ssl_cert_file, pgraft_tls_queued_error());
	else
		return context;
	SSL_CTX_free(context);
	return NULL;
}

static bool
use_credentials(SSL_CTX *context, const PgraftCredentials *credentials)
{
	bool		used = SSL_CTX_use_certificate(context, sk_X509_value(credentials->own, 0)) == 1;
	int			i;

	for (i = 1; used && i < sk_X509_num(credentials->own); i++)
		used = SSL_CTX_add1_chain_cert(context, sk_X509_value(credentials->own, i)) == 1;
	return used && SSL_CTX_use_PrivateKey(context, credentials->key) == 1 &&
		pgraft_verify_fill_store(SSL_CTX_get_cert_store(context), credentials);
}

/* ----------------------------------------------------------------
 * Other users of the same files
 * ----------------------------------------------------------------
 */

char *
pgraft_tls_export(const PgraftTls *tls, PgraftTlsFile file)
{
	/* as in OpenSSL, a lone certificate is completed from the CA file */
	const PgraftCertificates *certificates = file == PGRAFT_TLS_CA ? tls->credentials.ca_certificates :
		sk_X509_num(tls->credentials.own) > 1 ? tls->credentials.own : tls->chain;
	BIO		   *output = BIO_new(BIO_s_secmem());
	bool		written = output != NULL && file != PGRAFT_TLS_CRL;
	char	   *data = NULL;
	long		length;
	int			i;

	if (written && file == PGRAFT_TLS_KEY)
		written = PEM_write_bio_PrivateKey(output, tls->credentials.key, NULL, NULL, 0, NULL, NULL) == 1;
	for (i = 0; written && file != PGRAFT_TLS_KEY && i < sk_X509_num(certificates); i++)
		written = PEM_write_bio_X509(output, sk_X509_value(certificates, i)) == 1;
	length = written ? BIO_get_mem_data(output, &data) : 0;
	data = length > 0 ? strndup(data, (size_t) length) : NULL;
	BIO_free(output);
	ERR_clear_error();
	return data;
}

void
pgraft_tls_refuse_certificates(void *context)
{
	SSL_CTX_set_security_callback(context, refuse_everything);
}

/* The error comes before OpenSSL's own, which would speak of a weak key. */
static int
refuse_everything(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int nid, void *other,
				  void *extra)
{
	(void) ssl, (void) context, (void) operation, (void) bits, (void) nid, (void) other, (void) extra;
#ifdef ERR_raise
	ERR_raise(ERR_LIB_SSL, SSL_R_CERTIFICATE_VERIFY_FAILED);
#else
	SSLerr(0, SSL_R_CERTIFICATE_VERIFY_FAILED);
#endif
	return 0;
}

/* ----------------------------------------------------------------
 * Connections
 * ----------------------------------------------------------------
 */

bool
pgraft_tls_start(PgraftConn *conn, bool is_server)
{
	PgraftTls  *tls = conn->net->tls;

	ERR_clear_error();
	conn->ssl = SSL_new(is_server ? tls->server : tls->client);
	if (conn->ssl == NULL || SSL_set_fd(conn->ssl, conn->fd) != 1)
		return false;
	if (is_server)
		SSL_set_accept_state(conn->ssl);
	else
		SSL_set_connect_state(conn->ssl);
	return true;
}

PgraftIo
pgraft_tls_handshake(PgraftConn *conn)
{
	PgraftIo	io;
	int			result;

	ERR_clear_error();
	errno = 0;
	result = SSL_do_handshake(conn->ssl);
	if (result == 1)
		return IO_DONE;
	io = failed(conn, result, "TLS handshake failed");
	if (conn->peer != NULL && SSL_get_verify_result(conn->ssl) == X509_V_ERR_CERT_REVOKED)
		pgraft_revocation_record(conn->peer, conn);
	return io;
}

PgraftIo
pgraft_tls_read(PgraftConn *conn, unsigned char *data, size_t size, size_t *n_read)
{
	int			result;

	ERR_clear_error();
	errno = 0;
	result = SSL_read(conn->ssl, data, (int) Min(size, INT_MAX));
	if (result > 0)
	{
		*n_read = (size_t) result;
		return IO_DONE;
	}
	return failed(conn, result, "TLS connection failed");
}

/*
 * A write that has to wait is repeated with at least the same bytes, because
 * the queue only grows behind them.
 */
PgraftIo
pgraft_tls_write(PgraftConn *conn, const unsigned char *data, size_t length, size_t *n_written)
{
	PgraftIo	io;
	int			result;

	ERR_clear_error();
	errno = 0;
	result = SSL_write(conn->ssl, data, (int) Min(length, INT_MAX));
	if (result > 0)
	{
		*n_written = (size_t) result;
		return IO_DONE;
	}
	if (SSL_get_error(conn->ssl, result) == SSL_ERROR_WANT_READ)
	{
		conn->write_wants_read = true;
		return IO_WAIT;
	}
	io = failed(conn, result, "TLS connection failed");

	/* that the socket is full concerns the write only */
	conn->read_wants_write = false;
	return io;
}

/* Sets conn->read_wants_write when IO_WAIT is for output. */
static PgraftIo
failed(PgraftConn *conn, int result, const char *what)
{
	int			system_error = errno;
	int			kind = SSL_get_error(conn->ssl, result);
	long		outcome;

	if (kind == SSL_ERROR_WANT_READ)
		return IO_WAIT;
	if (kind == SSL_ERROR_WANT_WRITE)
	{
		conn->read_wants_write = true;
		return IO_WAIT;
	}

	/* after a fatal error OpenSSL wants no SSL_shutdown() */
	conn->tls_established = false;
	if (kind == SSL_ERROR_ZERO_RETURN)
		return IO_CLOSED;
	if (ERR_peek_error() == 0)
	{
		if (system_error == 0 || system_error == ECONNRESET || system_error == EPIPE)
			return IO_CLOSED;
		snprintf(conn->reason, sizeof(conn->reason), "%s: %s", what, strerror(system_error));
		return IO_FAILED;
	}
	outcome = SSL_get_verify_result(conn->ssl);
	if (ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL &&
		ERR_GET_REASON(ERR_peek_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED &&
		outcome != X509_V_OK)
	{
		ERR_clear_error();
		snprintf(conn->reason, sizeof(conn->reason), "certificate verify failed: %s%s",
				 X509_verify_cert_error_string(outcome),
				 outcome == X509_V_ERR_CERT_HAS_EXPIRED || outcome == X509_V_ERR_CERT_NOT_YET_VALID ||
				 outcome == X509_V_ERR_CRL_HAS_EXPIRED || outcome == X509_V_ERR_CRL_NOT_YET_VALID ?
				 ", by this machine's clock" : "");
	}
	else
		snprintf(conn->reason, sizeof(conn->reason), "%s: %s", what, pgraft_tls_queued_error());
	return IO_FAILED;
}

/* ----------------------------------------------------------------
 * Names
 * ----------------------------------------------------------------
 */

bool
pgraft_tls_peer_is(PgraftConn *conn, const char *name, char *found, size_t found_size)
{
	X509	   *certificate = SSL_get_peer_certificate(conn->ssl);
	bool		result;

	snprintf(found, found_size, "none");
	if (certificate == NULL)
		return false;
	result = pgraft_verify_name(certificate, name, found, found_size);
	X509_free(certificate);
	return result;
}

/*
 * For an open connection.  A certificate that has expired since does not end it:
 * while expired certificates are replaced, one member after the other is reloaded, and each
 * would lose those that are not.
 */
bool
pgraft_tls_is_still_valid(PgraftTls *tls, PgraftConn *conn, char *reason, size_t reason_size)
{
	X509	   *certificate = SSL_get_peer_certificate(conn->ssl);
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	bool		valid = certificate != NULL && check != NULL &&
		X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(tls->server), certificate,
							SSL_get_peer_cert_chain(conn->ssl)) == 1;

	if (valid)
	{
		X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
		valid = X509_verify_cert(check) == 1;
	}
	if (!valid)
		strlcpy(reason, check == NULL ? "out of memory" :
				X509_verify_cert_error_string(X509_STORE_CTX_get_error(check)), reason_size);
	X509_STORE_CTX_free(check);
	X509_free(certificate);
	ERR_clear_error();
	return valid;
}
