/*-------------------------------------------------------------------------
 *
 * server_certificate.c
 *	  Follows which certificate PostgreSQL has in use, and keeps it from loading a bad one.
 *
 * pgraftctl gives PostgreSQL the member's certificate.  PostgreSQL loads any certificate that
 * matches its key, also one that each standby will refuse.  So a hook lets that reload fail, and
 * PostgreSQL keeps its TLS configuration.
 *
 * The postmaster must not write to shared memory.  So the consensus worker inherits the
 * postmaster's state, and then makes the same decision at each reload.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/server_certificate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/ssl.h>

#include "utils/guc.h"

#include "pgraft/certificates.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

static bool take_file(PgraftTlsReport *report);

static PgraftServerCertificate in_use;
static PgraftTls *member_set = NULL;	/* NULL = it is not the member's
										 * certificate */
static uint64 member_ca_file;	/* its fingerprint in member_set */

#ifdef USE_OPENSSL
/* libpq-be.h declares this hook, but needs the headers of Kerberos. */
typedef void (*TlsHook) (SSL_CTX *context, bool is_start);
extern PGDLLIMPORT TlsHook openssl_tls_init_hook;

static TlsHook next_hook = NULL;

static void
before_load(SSL_CTX *context, bool is_start)
{
	PgraftTlsReport report;

	if (next_hook != NULL)
		next_hook(context, is_start);
	if (take_file(&report))
		return;
	ereport(LOG,
			(errcode(ERRCODE_CONFIG_FILE_ERROR),
			 errmsg("PostgreSQL keeps its certificate: %s", report.error.message)));
	pgraft_tls_refuse_certificates(context);
}
#endif

void
pgraft_install_certificate_hook(void)
{
#ifdef USE_OPENSSL
	next_hook = openssl_tls_init_hook;
	openssl_tls_init_hook = before_load;
#endif
}

PgraftServerCertificate
pgraft_server_certificate(bool reloaded)
{
	static const PgraftServerCertificate none = {0};
	PgraftTlsReport report;

	if (pgraft_certificate_path(PGRAFT_SERVER_FILE)[0] == '\0')
		return none;
	if (reloaded || in_use.file == 0)
		(void) take_file(&report);
	return in_use;
}

/* Returns false if PostgreSQL must not load its certificate file.  The report then says why. */
static bool
take_file(PgraftTlsReport *report)
{
	const char *path = pgraft_certificate_path(PGRAFT_SERVER_FILE);
	PgraftServerCertificate found = {
		pgraft_tls_fingerprint(path), pgraft_tls_expiry_of_pair(path, GetConfigOption("ssl_key_file", false, false))
	};
	PgraftTls  *tls = NULL;

	/* PostgreSQL refuses such files itself */
	if (found.ends == 0)
		return true;
	if (found.file == pgraft_tls_fingerprint(pgraft_ssl_cert_file))
	{
		PgraftNetOptions options = {0};

		pgraft_fill_tls_options(&options);
		tls = pgraft_tls_load(&options, member_set, report);

		/* a bad CRL file must not hold up PostgreSQL's other TLS settings */
		if (tls == NULL && member_set != NULL)
			return found.file == in_use.file && report->files[PGRAFT_TLS_CA] == member_ca_file;
		member_ca_file = report->files[PGRAFT_TLS_CA];
		if (tls != NULL)
			found.ends = report->ends[PGRAFT_TLS_CERTIFICATE];
	}
	pgraft_tls_free(member_set);
	member_set = tls;
	in_use = found;
	return true;
}
