/*-------------------------------------------------------------------------
 *
 * certificates.h
 *	  The certificates that this server has in use, and how its files differ from them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CERTIFICATES_H
#define PGRAFT_CERTIFICATES_H

#include "pgraft/tls.h"

/* PostgreSQL's ssl_cert_file follows the files of PgraftTlsFile. */
#define PGRAFT_SERVER_FILE PGRAFT_TLS_FILES
#define PGRAFT_WATCHED_FILES (PGRAFT_TLS_FILES + 1)

/* The certificate that PostgreSQL shows to clients; zeros = none. */
typedef struct PgraftServerCertificate
{
	uint64		file;			/* see pgraft_tls_fingerprint() */
	int64		ends;
} PgraftServerCertificate;

typedef struct PgraftCertificateStatus
{
	bool		known;			/* the consensus worker has published it */
	PgraftTlsReport in_use;
	PgraftTlsReport refused;	/* by the last reload; no fault = none */
	PgraftServerCertificate server;
} PgraftCertificateStatus;

/* ---- certificates.c ---- */
/* Fills the member's name and what concerns certificates from the settings. */
extern void pgraft_fill_tls_options(PgraftNetOptions *options);

/* Publishes the certificates in use in shared memory.  Only the consensus worker may call it. */
extern void pgraft_publish_certificates(const PgraftCertificateStatus *status);

/* Copies what the consensus worker has published about its certificates. */
extern void pgraft_read_certificates(PgraftCertificateStatus *status);

/* Returns the name of the setting for a watched file. */
extern const char *pgraft_certificate_setting(int file);

/* Returns the path of a watched file, or "" if it is not used. */
extern const char *pgraft_certificate_path(int file);

/* Returns a bit for each watched file that differs from what is in use. */
extern uint32 pgraft_changed_certificates(const PgraftCertificateStatus *status);

/* ---- server_certificate.c ---- */

/*
 * Installs the hook that checks PostgreSQL's own certificate.  The postmaster calls it before it loads
 * that certificate.
 */
extern void pgraft_install_certificate_hook(void);

/* Returns what PostgreSQL has in use.  A child of the postmaster calls it after each reload. */
extern PgraftServerCertificate pgraft_server_certificate(bool reloaded);

#endif							/* PGRAFT_CERTIFICATES_H */
