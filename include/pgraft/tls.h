/*-------------------------------------------------------------------------
 *
 * tls.h
 *	  A member's certificate, key, CAs and revocation lists: loading and checking them.
 *
 * The members' port, the HTTP service, the reload of PostgreSQL's certificate and pgraftctl all
 * use these functions, so they accept the same files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TLS_H
#define PGRAFT_TLS_H

#include "pgraft/net.h"

typedef struct PgraftTls PgraftTls;

/* These numbers are sent between members, so they are never reused. */
typedef enum PgraftTlsFile
{
	PGRAFT_TLS_CERTIFICATE = 0,
	PGRAFT_TLS_KEY,
	PGRAFT_TLS_CA,
	PGRAFT_TLS_CRL
} PgraftTlsFile;

#define PGRAFT_TLS_FILES 4
#define PGRAFT_TLS_LABEL_SIZE 128

/* These, too. */
typedef enum PgraftTlsFault
{
	PGRAFT_TLS_FINE = 0,
	PGRAFT_TLS_UNUSABLE,		/* a file cannot be loaded or used */
	PGRAFT_TLS_OTHER_KEY,
	PGRAFT_TLS_UNTRUSTED,
	PGRAFT_TLS_PURPOSE,
	PGRAFT_TLS_NAME,
	PGRAFT_TLS_REVOKED,
	PGRAFT_TLS_EXPIRED,
	PGRAFT_TLS_NOT_YET_VALID,
	PGRAFT_TLS_NO_BINDING,		/* see binds_logins in net.h */
	PGRAFT_TLS_NO_LIST,			/* the CRL file lacks a list that is needed */
	PGRAFT_TLS_SWITCHED			/* TLS was switched on or off by a reload */
} PgraftTlsFault;

/* Describes a set of files as it was read.  Times are seconds since the Unix epoch, 0 = none. */
typedef struct PgraftTlsReport
{
	uint64		files[PGRAFT_TLS_FILES];	/* see pgraft_tls_fingerprint() */
	int64		begins;			/* the latest start in the chain */
	int64		ends[PGRAFT_TLS_FILES]; /* the earliest expiry of what the
										 * chain uses of each file */

	/* the CA to which each of these ends belongs; "" = none */
	char		ending_ca[PGRAFT_TLS_FILES][PGRAFT_TLS_LABEL_SIZE];
	bool		lacks_list;		/* PGRAFT_TLS_NO_LIST, also behind another
								 * fault */
	PgraftTlsFault fault;
	PgraftError error;			/* describes the fault */
} PgraftTlsReport;

/* The contents of a file. */
typedef struct PgraftTlsText
{
	const char *path;			/* for messages */
	char	   *data;
	size_t		length;
} PgraftTlsText;

/* ---- tls.c ---- */
/*
 * Loads the files of `options`, and verifies them as a peer will.  Always fills the report.
 *
 * Returns NULL if a file cannot be loaded, or if the files have a fault that `in_use` does not
 * have.  Without `in_use`, files with a fault are returned: a member has no better ones.
 */
extern PgraftTls *pgraft_tls_load(const PgraftNetOptions *options, const PgraftTls *in_use,
								  PgraftTlsReport *report);

/* Frees the result of pgraft_tls_load().  Accepts NULL. */
extern void pgraft_tls_free(PgraftTls *tls);

/* Returns the chain, the key or the CAs in plain PEM, from malloc().  NULL = out of memory. */
extern char *pgraft_tls_export(const PgraftTls *tls, PgraftTlsFile file);

/* Makes loading a certificate into another library's SSL_CTX fail. */
extern void pgraft_tls_refuse_certificates(void *context);

/* ---- net.c ---- */
/* Copies the reports of the files in use, and of the last reload if it was refused; else zeros. */
extern void pgraft_net_tls_reports(PgraftNet *net, PgraftTlsReport *in_use, PgraftTlsReport *refused);

/* ---- credentials.c ---- */
/* Returns a hash of the file's contents, 0 if it cannot be read. */
extern uint64 pgraft_tls_fingerprint(const char *path);

/*
 * Returns the earliest expiry in a certificate file that is not a member's.  Returns 0 if the
 * file cannot be loaded, or the key is known not to match.
 */
extern int64 pgraft_tls_expiry_of_pair(const char *certificate_file, const char *key_file);

/* ---- verify.c ---- */
/*
 * Verifies the certificate of one member as another member will.  Both have PGRAFT_TLS_FILES
 * texts; keys are not read.  Returns PGRAFT_TLS_UNUSABLE if a text cannot be parsed.
 */
extern PgraftTlsFault pgraft_tls_check_peer(const PgraftTlsText *shown, const PgraftTlsText *verifier,
											PgraftError *error);

/*
 * Verifies a client's chain, which is a series of DER certificates.  Writes those of its names
 * that a member could have, each with a NUL.  Returns their length, 0 if it is not trusted.
 */
extern size_t pgraft_tls_identify(const PgraftTls *tls, const unsigned char *chain, size_t length,
								  char *names, size_t size);

#endif							/* PGRAFT_TLS_H */
