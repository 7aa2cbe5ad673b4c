/*-------------------------------------------------------------------------
 *
 * verify.c
 *	  Verifies certificates: chain, purposes, dates, names and revocation.
 *
 * A member verifies its own certificate with the store that verifies its peers.
 *
 * Revocation is checked here, because OpenSSL refuses a certificate unless each CA of its chain
 * has a current list.  Then one missing or late list would stop all members at once.  Here a
 * certificate is revoked if any list of its issuer names it, whatever the list's dates.  Health
 * reports lists that are missing or old.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/verify.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <time.h>

#include "tls_internal.h"

/* A certificate with its intermediate CAs, and who verifies it. */
typedef struct Verification
{
	X509	   *certificate;
	PgraftCertificates *intermediates;
	X509_STORE *store;
	const char *certificate_file;
	const char *ca_file;
	PgraftCertificates *chain;	/* the result */
} Verification;

/* Returns true to end the walk. */
typedef bool (*NameVisitor) (const char *name, size_t length, void *argument);

typedef struct NameSearch
{
	const char *wanted;
	char	   *first;
	size_t		size;
} NameSearch;

typedef struct NameList
{
	char	   *names;
	size_t		size;
	size_t		length;
} NameList;

static int	check_revocation(X509_STORE_CTX *check);
static bool is_list_of(X509_CRL *list, X509 *ca_certificate);
static PgraftTlsFault unless_ignored(PgraftTlsFault fault, uint32 ignored);
static PgraftTlsFault check_chain(Verification *verification, PgraftError *error);
static PgraftTlsFault check_purpose(Verification *verification, bool as_client, PgraftError *error);
static int	tolerate_dates(int valid, X509_STORE_CTX *check);
static PgraftTlsFault explain(const Verification *verification, X509_STORE_CTX *check, bool as_client,
							  PgraftError *error);
static PgraftTlsFault check_dates(const Verification *verification, PgraftError *error);
static bool has_name(const Verification *verification, const char *name, PgraftError *error);
static PgraftTlsFault check_all_read(const PgraftTls *tls, PgraftError *error);
static PgraftTlsFault check_binding(const Verification *verification, PgraftError *error);
static PgraftTlsFault check_handshake(const PgraftTls *tls, PgraftError *error);
static bool visit_names(X509 *certificate, NameVisitor visit, void *argument);
static bool visit_name(const ASN1_STRING *value, NameVisitor visit, void *argument);
static bool compare_name(const char *name, size_t length, void *argument);
static bool collect_name(const char *name, size_t length, void *argument);

/* ----------------------------------------------------------------
 * Revocation
 * ----------------------------------------------------------------
 */

bool
pgraft_verify_fill_store(X509_STORE *store, const PgraftCredentials *credentials)
{
	bool		filled = store != NULL;
	int			i;

	for (i = 0; filled && i < sk_X509_num(credentials->ca_certificates); i++)
		filled = X509_STORE_add_cert(store, sk_X509_value(credentials->ca_certificates, i)) == 1;
	for (i = 0; filled && i < sk_X509_CRL_num(credentials->lists); i++)
		filled = X509_STORE_add_crl(store, sk_X509_CRL_value(credentials->lists, i)) == 1;
	if (filled)
		X509_STORE_set_check_revocation(store, check_revocation);
	return filled;
}

/* OpenSSL calls this when it has built a chain. */
static int
check_revocation(X509_STORE_CTX *check)
{
	PgraftCertificates *chain = X509_STORE_CTX_get0_chain(check);
	int			n = sk_X509_num(chain);
	bool		revoked = false;
	int			depth;

	for (depth = 0; depth < n && !revoked; depth++)
	{
		X509	   *link = sk_X509_value(chain, depth);
		PgraftLists *lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(link));
		X509_REVOKED *entry;
		int			i;

		for (i = 0; i < sk_X509_CRL_num(lists) && !revoked; i++)
			revoked = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), &entry, link) == 1 &&
				is_list_of(sk_X509_CRL_value(lists, i), sk_X509_value(chain, Min(depth + 1, n - 1)));
		sk_X509_CRL_pop_free(lists, X509_CRL_free);
		if (revoked)
		{
			X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
			X509_STORE_CTX_set_error_depth(check, depth);
			X509_STORE_CTX_set_current_cert(check, link);
		}
	}
	return !revoked;
}

/* Two CAs may have the same name, so the signature decides. */
static bool
is_list_of(X509_CRL *list, X509 *ca_certificate)
{
	bool		result;

	ERR_set_mark();
	result = X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(ca_certificate)) == 0 &&
		X509_CRL_verify(list, X509_get0_pubkey(ca_certificate)) == 1;
	ERR_pop_to_mark();
	return result;
}

bool
pgraft_verify_has_list(const PgraftLists *lists, const PgraftCertificates *chain)
{
	int			i;

	for (i = 0; i < sk_X509_CRL_num(lists) && sk_X509_num(chain) > 0; i++)
		if (is_list_of(sk_X509_CRL_value(lists, i), sk_X509_value(chain, Min(1, sk_X509_num(chain) - 1))))
			return true;
	return false;
}

bool
pgraft_verify_is_revoked(const PgraftTls *tls, const char *chain)
{
	BIO		   *input = BIO_new_mem_buf(chain, -1);
	Verification verification = {NULL, sk_X509_new_null(), SSL_CTX_get_cert_store(tls->server), "", "", NULL};
	X509	   *certificate;
	char		no_passphrase[] = "";
	bool		revoked;

	while (input != NULL && (certificate = PEM_read_bio_X509(input, NULL, NULL, no_passphrase)) != NULL)
	{
		if (sk_X509_push(verification.intermediates, certificate) < 1)
			X509_free(certificate);
	}
	verification.certificate = sk_X509_value(verification.intermediates, 0);
	revoked = verification.certificate != NULL && check_chain(&verification, NULL) == PGRAFT_TLS_REVOKED;
	sk_X509_pop_free(verification.chain, X509_free);
	sk_X509_pop_free(verification.intermediates, X509_free);
	BIO_free(input);
	ERR_clear_error();
	return revoked;
}

/* ----------------------------------------------------------------
 * Members' certificates
 * ----------------------------------------------------------------
 */

PgraftTlsFault
pgraft_verify_own(const PgraftTls *tls, uint32 ignored, PgraftCertificates **chain, PgraftError *error)
{
	const PgraftNetOptions *options = &tls->options;
	Verification verification = {
		sk_X509_value(tls->credentials.own, 0), tls->credentials.own, SSL_CTX_get_cert_store(tls->server),
		options->ssl_cert_file, options->ssl_ca_file, NULL
	};
	PgraftTlsFault of_chain = check_chain(&verification, error);
	PgraftTlsFault of_dates = check_dates(&verification, NULL);
	PgraftTlsFault fault = unless_ignored(of_chain, ignored);

	if (unless_ignored(check_all_read(tls, NULL), ignored) != PGRAFT_TLS_FINE)
		fault = check_all_read(tls, error);
	if (fault == PGRAFT_TLS_FINE)
		fault = unless_ignored(check_dates(&verification, error), ignored);

	/* time cures a certificate that is not yet valid, but not its names */
	if ((fault == PGRAFT_TLS_FINE || fault == PGRAFT_TLS_NOT_YET_VALID) &&
		unless_ignored(PGRAFT_TLS_NAME, ignored) != PGRAFT_TLS_FINE &&
		(!has_name(&verification, options->self.name, error) ||
		 (options->known_as[0] != '\0' && !has_name(&verification, options->known_as, error))))
		fault = PGRAFT_TLS_NAME;

	/* a handshake would fail for an ignored fault, too */
	if (fault == PGRAFT_TLS_FINE && of_chain == PGRAFT_TLS_FINE && of_dates == PGRAFT_TLS_FINE &&
		!tls->is_tested)
		fault = unless_ignored(check_handshake(tls, error), ignored);
	if (fault == PGRAFT_TLS_FINE && options->binds_logins)
		fault = unless_ignored(check_binding(&verification, error), ignored);
	if (chain != NULL)
		*chain = verification.chain;
	else
		sk_X509_pop_free(verification.chain, X509_free);
	ERR_clear_error();
	return fault;
}

static PgraftTlsFault
unless_ignored(PgraftTlsFault fault, uint32 ignored)
{
	return (ignored & (1U << fault)) != 0 ? PGRAFT_TLS_FINE : fault;
}

PgraftTlsFault
pgraft_tls_check_peer(const PgraftTlsText *shown, const PgraftTlsText *verifier, PgraftError *error)
{
	PgraftCredentials own = {0};
	PgraftCredentials other = {0};
	Verification verification = {
		NULL, NULL, X509_STORE_new(), shown[PGRAFT_TLS_CERTIFICATE].path, verifier[PGRAFT_TLS_CA].path, NULL
	};
	PgraftTlsFault fault = PGRAFT_TLS_UNUSABLE;

	if (pgraft_credentials_parse(&own, shown, error) == PGRAFT_TLS_FINE &&
		pgraft_credentials_parse(&other, verifier, error) == PGRAFT_TLS_FINE &&
		pgraft_verify_fill_store(verification.store, &other))
	{
		/* OpenSSL completes a lone certificate from the sender's CA file */
		verification.certificate = sk_X509_value(own.own, 0);
		verification.intermediates = sk_X509_num(own.own) > 1 ? own.own : own.ca_certificates;
		fault = check_chain(&verification, error);
		if (fault == PGRAFT_TLS_FINE)
			fault = check_dates(&verification, error);
	}
	sk_X509_pop_free(verification.chain, X509_free);
	X509_STORE_free(verification.store);
	pgraft_credentials_free(&own);
	pgraft_credentials_free(&other);
	return fault;
}

/* A member is the server of some connections and the client of others. */
static PgraftTlsFault
check_chain(Verification *verification, PgraftError *error)
{
	PgraftTlsFault fault = check_purpose(verification, false, error);

	return fault != PGRAFT_TLS_FINE ? fault : check_purpose(verification, true, error);
}

static PgraftTlsFault
check_purpose(Verification *verification, bool as_client, PgraftError *error)
{
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	PgraftTlsFault fault = PGRAFT_TLS_FINE;

	if (check == NULL ||
		X509_STORE_CTX_init(check, verification->store, verification->certificate,
							verification->intermediates) != 1 ||
		X509_STORE_CTX_set_default(check, as_client ? "ssl_client" : "ssl_server") != 1)
	{
		X509_STORE_CTX_free(check);
		return TLS_FAULT(error, PGRAFT_TLS_UNUSABLE, "out of memory");
	}
	X509_STORE_CTX_set_verify_cb(check, tolerate_dates);
	if (X509_verify_cert(check) != 1)
		fault = explain(verification, check, as_client, error);
	if (verification->chain == NULL)
		verification->chain = X509_STORE_CTX_get1_chain(check);
	X509_STORE_CTX_free(check);
	return fault;
}

/* check_dates() checks them later. */
static int
tolerate_dates(int valid, X509_STORE_CTX *check)
{
	int			outcome = X509_STORE_CTX_get_error(check);

	return valid || outcome == X509_V_ERR_CERT_HAS_EXPIRED || outcome == X509_V_ERR_CERT_NOT_YET_VALID;
}

static PgraftTlsFault
explain(const Verification *verification, X509_STORE_CTX *check, bool as_client, PgraftError *error)
{
	X509	   *culprit = X509_STORE_CTX_get_current_cert(check);
	int			outcome = X509_STORE_CTX_get_error(check);
	char		label[PGRAFT_TLS_LABEL_SIZE];

	if (culprit == NULL)
		culprit = verification->certificate;
	pgraft_verify_label(X509_get_subject_name(culprit), label);
	switch (outcome)
	{
		case X509_V_ERR_INVALID_PURPOSE:
			pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" is not valid for TLS %s: the key usage of \"%s\" does not allow %s",
						 verification->certificate_file, as_client ? "clients" : "servers", label,
						 as_client ? "clientAuth" : "serverAuth");
			pgraft_error_hint(error, "Ask the CA for the key usage digitalSignature, and the extended key usages serverAuth and clientAuth.");
			return PGRAFT_TLS_PURPOSE;
		case X509_V_ERR_CERT_REVOKED:
			pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" is not valid: the certificate of \"%s\" is revoked",
						 verification->certificate_file, label);
			pgraft_error_hint(error, "Ask the CA for a new certificate.");
			return PGRAFT_TLS_REVOKED;
		case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
		case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
		case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
		case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
		case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
			pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" has no chain to a root in CA file \"%s\": the certificate of CA \"%s\" is missing",
						 verification->certificate_file, verification->ca_file,
						 pgraft_verify_label(X509_get_issuer_name(culprit), label));
			pgraft_error_hint(error, "Put the root CA into the CA file, and append each intermediate CA to the certificate file.");
			return PGRAFT_TLS_UNTRUSTED;
		default:
			pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" does not verify against CA file \"%s\" at \"%s\": %s",
						 verification->certificate_file, verification->ca_file, label,
						 X509_verify_cert_error_string(outcome));
			return PGRAFT_TLS_UNTRUSTED;
	}
}

static PgraftTlsFault
check_dates(const Verification *verification, PgraftError *error)
{
	int64		now = (int64) time(NULL);
	int			i;

	for (i = 0; i < sk_X509_num(verification->chain); i++)
	{
		X509	   *link = sk_X509_value(verification->chain, i);
		bool		expired = pgraft_expiry_time(X509_get0_notAfter(link)) <= now;
		time_t		limit = (time_t) pgraft_expiry_time(expired ? X509_get0_notAfter(link) :
														X509_get0_notBefore(link));
		struct tm	fields;
		char		date[32];
		char		label[PGRAFT_TLS_LABEL_SIZE];

		if (!expired && limit <= now)
			continue;
		strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&limit, &fields));
		pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" %s: the certificate of %s\"%s\" is valid %s %s",
					 verification->certificate_file, expired ? "has expired" : "is not yet valid", i > 0 ? "CA " : "",
					 pgraft_verify_label(X509_get_subject_name(link), label), expired ? "until" : "from", date);
		limit = (time_t) now;
		strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&limit, &fields));
		pgraft_error_hint(error, expired ? "Renew that certificate, unless this machine's clock was wrong when it showed %s." :
						  "Check this machine's clock, which showed %s, or wait until then.", date);
		return expired ? PGRAFT_TLS_EXPIRED : PGRAFT_TLS_NOT_YET_VALID;
	}
	return PGRAFT_TLS_FINE;
}

static bool
has_name(const Verification *verification, const char *name, PgraftError *error)
{
	char		found[PGRAFT_TLS_LABEL_SIZE];

	if (pgraft_verify_name(verification->certificate, name, found, sizeof(found)))
		return true;
	pgraft_error(error, PGRAFT_ERR_CONFIG,
				 "certificate file \"%s\" is for \"%s\", but this member is \"%s\": others will refuse it",
				 verification->certificate_file, found, name);
	pgraft_error_hint(error, "The common name or a DNS name of the certificate must be the member's name.  Wildcards do not count.");
	return false;
}

static PgraftTlsFault
check_all_read(const PgraftTls *tls, PgraftError *error)
{
	const bool *unread = tls->credentials.has_unread_certificate;

	if (!unread[PGRAFT_TLS_CERTIFICATE] && !unread[PGRAFT_TLS_CA])
		return PGRAFT_TLS_FINE;
	pgraft_error(error, PGRAFT_ERR_CONFIG, "file \"%s\" contains a certificate that OpenSSL does not read",
				 unread[PGRAFT_TLS_CA] ? tls->options.ssl_ca_file : tls->options.ssl_cert_file);
	pgraft_error_hint(error, "Remove whatever precedes \"-----BEGIN\" in its line, such as spaces or a byte order mark.");
	return PGRAFT_TLS_UNUSABLE;
}

/* Channel binding hashes the server's certificate with the hash function of its signature. */
static PgraftTlsFault
check_binding(const Verification *verification, PgraftError *error)
{
	int			digest = NID_undef;

	if (X509_get_signature_info(verification->certificate, &digest, NULL, NULL, NULL) == 1 &&
		digest != NID_undef)
		return PGRAFT_TLS_FINE;
	pgraft_error(error, PGRAFT_ERR_CONFIG, "certificate file \"%s\" is signed with %s, for which PostgreSQL has no SCRAM channel binding",
				 verification->certificate_file,
				 OBJ_nid2ln(X509_get_signature_nid(verification->certificate)));
	pgraft_error_detail(error, "Standbys and clients cannot log in with a password.");
	pgraft_error_hint(error, "Use an issuing CA with an RSA or ECDSA key.");
	return PGRAFT_TLS_NO_BINDING;
}

/* A handshake with itself finds the rest, such as a weak CA or a curve that TLS does not offer. */
static PgraftTlsFault
check_handshake(const PgraftTls *tls, PgraftError *error)
{
	SSL		   *sides[2] = {SSL_new(tls->client), SSL_new(tls->server)};
	BIO		   *ends[2];
	const char *reason = "out of memory";

	ERR_clear_error();
	if (sides[0] != NULL && sides[1] != NULL && BIO_new_bio_pair(&ends[0], 0, &ends[1], 0) == 1)
	{
		int			turn;

		SSL_set_bio(sides[0], ends[0], ends[0]);
		SSL_set_bio(sides[1], ends[1], ends[1]);
		SSL_set_connect_state(sides[0]);
		SSL_set_accept_state(sides[1]);
		reason = "the handshake does not complete";
		for (turn = 0; turn < 100 && reason != NULL; turn++)
		{
			SSL		   *side = sides[turn % 2];
			int			kind = SSL_get_error(side, SSL_do_handshake(side));

			if (SSL_is_init_finished(sides[0]) && SSL_is_init_finished(sides[1]))
				reason = NULL;
			else if (kind != SSL_ERROR_NONE && kind != SSL_ERROR_WANT_READ && kind != SSL_ERROR_WANT_WRITE)
			{
				reason = SSL_get_verify_result(side) != X509_V_OK ?
					X509_verify_cert_error_string(SSL_get_verify_result(side)) : pgraft_tls_queued_error();
				break;
			}
		}
	}
	SSL_free(sides[0]);
	SSL_free(sides[1]);
	return reason == NULL ? PGRAFT_TLS_FINE :
		TLS_FAULT(error, PGRAFT_TLS_UNUSABLE, "a TLS handshake with certificate file \"%s\" fails: %s (key %s, signature %s)",
				  tls->options.ssl_cert_file, reason, OBJ_nid2ln(EVP_PKEY_base_id(tls->credentials.key)),
				  OBJ_nid2ln(X509_get_signature_nid(sk_X509_value(tls->credentials.own, 0))));
}

/* OpenSSL escapes what is not printable. */
const char *
pgraft_verify_label(const X509_NAME *name, char *label)
{
	BIO		   *text = BIO_new(BIO_s_mem());
	int			length = text != NULL && X509_NAME_print_ex(text, name, 0, XN_FLAG_RFC2253) > 0 ?
		BIO_read(text, label, PGRAFT_TLS_LABEL_SIZE - 1) : 0;

	label[Max(length, 0)] = '\0';
	BIO_free(text);
	return label;
}

/* ----------------------------------------------------------------
 * Names
 * ----------------------------------------------------------------
 */

bool
pgraft_verify_name(X509 *certificate, const char *name, char *found, size_t found_size)
{
	NameSearch	search = {name, found, found_size};
	bool		result;

	found[0] = '\0';
	result = visit_names(certificate, compare_name, &search);
	if (found[0] == '\0')
		strlcpy(found, "none", found_size);
	return result && name[0] != '\0';
}

size_t
pgraft_tls_identify(const PgraftTls *tls, const unsigned char *chain, size_t length, char *names, size_t size)
{
	const unsigned char *end = chain + length;
	Verification verification = {NULL, sk_X509_new_null(), SSL_CTX_get_cert_store(tls->server), "", "", NULL};
	NameList	list = {names, size, 0};
	X509	   *certificate;

	while (chain < end && (certificate = d2i_X509(NULL, &chain, end - chain)) != NULL)
	{
		if (sk_X509_push(verification.intermediates, certificate) < 1)
			X509_free(certificate);
	}
	verification.certificate = sk_X509_value(verification.intermediates, 0);
	if (verification.certificate != NULL && check_purpose(&verification, true, NULL) == PGRAFT_TLS_FINE &&
		verification.chain != NULL && check_dates(&verification, NULL) == PGRAFT_TLS_FINE)
		(void) visit_names(verification.certificate, collect_name, &list);
	sk_X509_pop_free(verification.chain, X509_free);
	sk_X509_pop_free(verification.intermediates, X509_free);
	ERR_clear_error();
	return list.length;
}

/* Visits the common names, and the DNS names of subjectAltName. */
static bool
visit_names(X509 *certificate, NameVisitor visit, void *argument)
{
	GENERAL_NAMES *names;
	const X509_NAME *subject = X509_get_subject_name(certificate);
	bool		ended = false;
	int			at = -1;
	int			i;

	while (!ended &&
		   (at = X509_NAME_get_index_by_NID(unconstify(X509_NAME *, subject), NID_commonName, at)) >= 0)
		ended = visit_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), visit, argument);

	names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	for (i = 0; !ended && i < sk_GENERAL_NAME_num(names); i++)
	{
		const GENERAL_NAME *alternative = sk_GENERAL_NAME_value(names, i);

		if (alternative->type == GEN_DNS)
			ended = visit_name(alternative->d.dNSName, visit, argument);
	}
	GENERAL_NAMES_free(names);
	ERR_clear_error();
	return ended;
}

static bool
visit_name(const ASN1_STRING *value, NameVisitor visit, void *argument)
{
	unsigned char *text = NULL;
	int			length = ASN1_STRING_to_UTF8(&text, value);
	bool		ended = length > 0 && visit((const char *) text, (size_t) length, argument);

	OPENSSL_free(text);
	return ended;
}

static bool
compare_name(const char *name, size_t length, void *argument)
{
	NameSearch *search = argument;

	if (search->first[0] == '\0')
	{
		size_t		i;

		/* it goes into our log: no control characters */
		for (i = 0; i < length && i < search->size - 1; i++)
			search->first[i] = name[i] >= 0x20 && name[i] < 0x7f ? name[i] : '?';
		search->first[i] = '\0';
	}

	/* by length: a NUL inside must not cut the comparison short */
	return length == strlen(search->wanted) && memcmp(name, search->wanted, length) == 0;
}

static bool
collect_name(const char *name, size_t length, void *argument)
{
	NameList   *list = argument;

	if (length < RAFT_NAME_SIZE && length < list->size - list->length && memchr(name, '\0', length) == NULL)
	{
		memcpy(list->names + list->length, name, length);
		list->length += length;
		list->names[list->length++] = '\0';
	}
	return false;
}
