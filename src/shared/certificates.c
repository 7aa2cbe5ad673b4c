/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  Reports problems with the certificates that this server has in use.
 *
 * The consensus worker publishes what it has loaded.  Any process compares that with the clock
 * and with the files: "pgraft ha", "pgraft http", and sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <time.h>

#include "lib/stringinfo.h"
#include "libpq-fe.h"
#include "postmaster/postmaster.h"
#include "utils/guc.h"

#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"

#define WARN_DAYS 30
#define SETTLED_SECONDS 2		/* a younger file may change within one tick
								 * of the file system's clock */

static bool is_refusal_current(const PgraftCertificateStatus *status);
static void add_expiry(PgraftProblems *problems, PgraftCode code, int64 ends);
static uint64 present_fingerprint(int file);
static bool standbys_bind_logins(void);

static const char *const settings[PGRAFT_WATCHED_FILES] = {
	"pgraft.ssl_cert_file", "pgraft.ssl_key_file", "pgraft.ssl_ca_file", "pgraft.ssl_crl_file", "ssl_cert_file"
};

void
pgraft_find_certificate_problems(PgraftProblems *problems)
{
	PgraftCertificateStatus status;
	const PgraftTlsReport *in_use = &status.in_use;
	uint32		changed;

	pgraft_read_certificates(&status);
	changed = pgraft_changed_certificates(&status);

	/* expiry and a missing list have codes of their own */
	if (in_use->fault != PGRAFT_TLS_FINE && in_use->fault != PGRAFT_TLS_EXPIRED &&
		in_use->fault != PGRAFT_TLS_NO_LIST &&
		(in_use->fault != PGRAFT_TLS_NOT_YET_VALID || (int64) time(NULL) < in_use->begins))
		pgraft_add_problem(problems, PGRAFT_CODE_TLS_FAULT, in_use->fault);
	if (is_refusal_current(&status))
	{
		pgraft_add_problem(problems, PGRAFT_CODE_TLS_REFUSED, status.refused.fault);
		changed &= present_fingerprint(PGRAFT_SERVER_FILE) != status.refused.files[PGRAFT_TLS_CERTIFICATE] ?
			1 << PGRAFT_SERVER_FILE : 0;
	}
	if (changed != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_TLS_RELOAD, changed);
	add_expiry(problems, PGRAFT_CODE_CERTIFICATE, in_use->ends[PGRAFT_TLS_CERTIFICATE]);
	add_expiry(problems, PGRAFT_CODE_AUTHORITY, in_use->ends[PGRAFT_TLS_CA]);
	add_expiry(problems, PGRAFT_CODE_CRL, in_use->ends[PGRAFT_TLS_CRL]);
	if (status.server.file != in_use->files[PGRAFT_TLS_CERTIFICATE])
		add_expiry(problems, PGRAFT_CODE_SERVER_CERTIFICATE, status.server.ends);
	if (in_use->lacks_list)
		pgraft_add_problem(problems, PGRAFT_CODE_CRL_MISSING, 1);
}

/* Whether the files are still those that the last reload has refused. */
static bool
is_refusal_current(const PgraftCertificateStatus *status)
{
	int			file;

	if (status->refused.fault == PGRAFT_TLS_FINE)
		return false;
	for (file = 0; file < PGRAFT_TLS_FILES; file++)
		if (present_fingerprint(file) != status->refused.files[file])
			return false;
	return true;
}

static void
add_expiry(PgraftProblems *problems, PgraftCode code, int64 ends)
{
	if (ends != 0 && ends - (int64) time(NULL) < WARN_DAYS * 86400)
		pgraft_add_problem(problems, code, (uint64) ends);
}

/* ----------------------------------------------------------------
 * Files
 * ----------------------------------------------------------------
 */

uint32
pgraft_changed_certificates(const PgraftCertificateStatus *status)
{
	uint32		changed = 0;
	int			file;

	if (!status->known)
		return 0;
	for (file = 0; file < PGRAFT_TLS_FILES && status->in_use.files[PGRAFT_TLS_CERTIFICATE] != 0; file++)
		if (present_fingerprint(file) != status->in_use.files[file])
			changed |= 1 << file;
	if (present_fingerprint(PGRAFT_SERVER_FILE) != status->server.file)
		changed |= 1 << PGRAFT_SERVER_FILE;
	return changed;
}

/* Contents count, because Kubernetes replaces all files of a volume when one changes. */
static uint64
present_fingerprint(int file)
{
	static struct stat seen[PGRAFT_WATCHED_FILES];
	static uint64 fingerprints[PGRAFT_WATCHED_FILES];
	const char *path = pgraft_certificate_path(file);
	struct stat *old = &seen[file];
	struct stat now;

	if (path[0] == '\0' || stat(path, &now) != 0)
		return 0;
	if (fingerprints[file] == 0 || now.st_dev != old->st_dev || now.st_ino != old->st_ino ||
		now.st_ctime != old->st_ctime)
	{
		*old = now;
		if (time(NULL) - now.st_ctime < SETTLED_SECONDS)
			old->st_ctime = 0;
		fingerprints[file] = pgraft_tls_fingerprint(path);
	}
	return fingerprints[file];
}

const char *
pgraft_certificate_setting(int file)
{
	return settings[file];
}

const char *
pgraft_certificate_path(int file)
{
	return file == PGRAFT_SERVER_FILE && !EnableSSL ? "" : GetConfigOption(settings[file], false, false);
}

void
pgraft_fill_tls_options(PgraftNetOptions *options)
{
	pgraft_own_name(options->self.name);
	strlcpy(options->ssl_cert_file, pgraft_ssl_cert_file, sizeof(options->ssl_cert_file));
	strlcpy(options->ssl_key_file, pgraft_ssl_key_file, sizeof(options->ssl_key_file));
	strlcpy(options->ssl_ca_file, pgraft_ssl_ca_file, sizeof(options->ssl_ca_file));
	strlcpy(options->ssl_crl_file, pgraft_ssl_crl_file, sizeof(options->ssl_crl_file));
	options->binds_logins = strcmp(pgraft_certificate_path(PGRAFT_SERVER_FILE), pgraft_ssl_cert_file) == 0 &&
		standbys_bind_logins();
}

/*
 * Assumes that the other members log in as this one does.  A login with a client certificate and
 * without a password uses no SCRAM.
 */
static bool
standbys_bind_logins(void)
{
	PQconninfoOption *options = PQconninfoParse(GetConfigOption("primary_conninfo", false, false), NULL);
	const PQconninfoOption *option;
	const char *mode = getenv("PGCHANNELBINDING");
	bool		has_certificate = false;
	bool		has_password = false;
	bool		binds;

	for (option = options; option != NULL && option->keyword != NULL; option++)
	{
		if (option->val == NULL)
			continue;
		if (strcmp(option->keyword, "channel_binding") == 0)
			mode = option->val;
		has_certificate |= strcmp(option->keyword, "sslcert") == 0;
		has_password |= strcmp(option->keyword, "password") == 0 || strcmp(option->keyword, "passfile") == 0;
	}
	binds = pgraft_ha_mode && (mode == NULL || strcmp(mode, "disable") != 0) && (has_password || !has_certificate);
	PQconninfoFree(options);
	return binds;
}

/* ----------------------------------------------------------------
 * Shared memory
 * ----------------------------------------------------------------
 */

void
pgraft_publish_certificates(const PgraftCertificateStatus *status)
{
	pgraft_write_block(&pgraft_shared->certificates_version, &pgraft_shared->certificates,
					   status, sizeof(*status));
}

void
pgraft_read_certificates(PgraftCertificateStatus *status)
{
	pgraft_read_block(&pgraft_shared->certificates_version, &pgraft_shared->certificates,
					  status, sizeof(*status));
}
