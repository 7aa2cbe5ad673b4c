/*-------------------------------------------------------------------------
 *
 * tls_internal.h
 *	  What the files for TLS share.
 *
 *	credentials.c	reads and parses the files
 *	verify.c		verifies chains, names and revocation
 *	expiry.c		finds when a chain and its revocation lists are valid
 *	tls.c			makes contexts, decides about a reload, and runs connections
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TLS_INTERNAL_H
#define PGRAFT_TLS_INTERNAL_H

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "pgraft/tls.h"

/* pg_bsd_indent cannot lay out declarations with STACK_OF(). */
typedef STACK_OF(X509) PgraftCertificates;
typedef STACK_OF(X509_CRL) PgraftLists;

typedef struct PgraftCredentials
{
	PgraftCertificates *own;	/* the member's certificate comes first */
	EVP_PKEY   *key;
	PgraftCertificates *ca_certificates;
	PgraftLists *lists;
	bool		has_unread_certificate[PGRAFT_TLS_FILES];
} PgraftCredentials;

struct PgraftTls
{
	SSL_CTX    *server;
	SSL_CTX    *client;
	PgraftCredentials credentials;
	PgraftCertificates *chain;	/* as far as it could be built */
	PgraftNetOptions options;
	uint64		files[PGRAFT_TLS_FILES];	/* fingerprints of the files */
	bool		is_tested;		/* these files have passed a test handshake */
};

/* Sets the error's message, and gives the fault. */
#define TLS_FAULT(error, fault, ...) (pgraft_error(error, PGRAFT_ERR_CONFIG, __VA_ARGS__), (fault))

/* ---- credentials.c ---- */

/*
 * Reads and parses the TLS files, and returns the first fault.  The caller must free the credentials
 * even then.
 */
extern PgraftTlsFault pgraft_credentials_read(PgraftCredentials *credentials, const PgraftNetOptions *options,
											  uint64 *fingerprints, PgraftError *error);

/* Parses the contents of those files in the same way.  The key and the revocation list may be absent. */
extern PgraftTlsFault pgraft_credentials_parse(PgraftCredentials *credentials, const PgraftTlsText *texts,
											   PgraftError *error);

/* Frees the contents of the credentials. */
extern void pgraft_credentials_free(PgraftCredentials *credentials);

/* Returns the text of OpenSSL's oldest queued error, which names the cause.  Empties the queue. */
extern const char *pgraft_tls_queued_error(void);

/* Returns seconds since the Unix epoch, 0 for NULL. */
extern int64 pgraft_expiry_time(const ASN1_TIME *time);

/* ---- verify.c ---- */

/* Adds the CAs and the revocation lists to an OpenSSL store.  Returns false if out of memory. */
extern bool pgraft_verify_fill_store(X509_STORE *store, const PgraftCredentials *credentials);

/*
 * Verifies a member's own files as of now.  Returns the first fault that is not `ignored`, which
 * has the bit 1 << fault for each.  *chain gets the chain that was built, unless NULL.
 */
extern PgraftTlsFault pgraft_verify_own(const PgraftTls *tls, uint32 ignored, PgraftCertificates **chain,
										PgraftError *error);

/* Returns whether a revocation list names a certificate of this PEM chain. */
extern bool pgraft_verify_is_revoked(const PgraftTls *tls, const char *chain);

/* Returns whether one of the lists is from the CA that issued the chain's first certificate. */
extern bool pgraft_verify_has_list(const PgraftLists *lists, const PgraftCertificates *chain);

/* Writes a name as messages show it, into PGRAFT_TLS_LABEL_SIZE bytes.  Returns the label. */
extern const char *pgraft_verify_label(const X509_NAME *name, char *label);

/* Returns whether the certificate contains the name.  `found` receives its first name, safe for logging. */
extern bool pgraft_verify_name(X509 *certificate, const char *name, char *found, size_t found_size);

/* ---- expiry.c ---- */
/* Fills begins, ends and ending_ca. */
extern void pgraft_expiry_describe(const PgraftTls *tls, PgraftTlsReport *report);

#endif							/* PGRAFT_TLS_INTERNAL_H */
