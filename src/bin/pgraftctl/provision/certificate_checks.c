/*-------------------------------------------------------------------------
 *
 * certificate_checks.c
 *	  Checks a new member's certificates before anything is changed, as the members will.
 *
 * "join" also checks that the primary and the new member accept each other.  It reads the
 * primary's files, which only a superuser may do.  If that is not possible, the members find out
 * themselves.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/certificate_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/tls.h"

#include "provision/provision.h"

#define READ_FILE(setting) \
	" current_setting('" setting "'), pg_read_binary_file(nullif(current_setting('" setting "'), ''))"

static bool read_own(const char *path, PgraftTlsText *text);
static void take_remote(const PGresult *result, int column, PgraftTlsText *text);
static bool accepts(const CtlOptions *options, const PgraftTlsText *shown, const PgraftTlsText *verifier,
					const char *refusal);

bool
ctl_check_certificates(const CtlOptions *options, const char *name, PgraftNetOptions *wanted)
{
	const char *binding = getenv("PGCHANNELBINDING");
	PgraftTlsReport report;

	snprintf(wanted->ssl_cert_file, sizeof(wanted->ssl_cert_file), "%s/%s.crt", options->certificates, name);
	snprintf(wanted->ssl_key_file, sizeof(wanted->ssl_key_file), "%s/%s.key", options->certificates, name);
	snprintf(wanted->ssl_ca_file, sizeof(wanted->ssl_ca_file), "%s/ca.crt", options->certificates);
	wanted->binds_logins = binding == NULL || strcmp(binding, "disable") != 0;
	pgraft_tls_free(pgraft_tls_load(wanted, NULL, &report));
	if (report.fault == PGRAFT_TLS_FINE)
		return true;
	pg_log_error("%s", report.error.message);
	if (report.error.detail[0] != '\0')
		pg_log_error_detail("%s", report.error.detail);
	if (report.error.hint[0] != '\0')
		pg_log_error_hint("%s", report.error.hint);
	else if (report.files[PGRAFT_TLS_CERTIFICATE] == 0 || report.files[PGRAFT_TLS_KEY] == 0 ||
			 report.files[PGRAFT_TLS_CA] == 0)
		pg_log_error_hint("\"%s\" must contain \"ca.crt\", \"%s.crt\" and \"%s.key\" (for a test, \"pgraftctl tls\" creates them).",
						  options->certificates, name, name);
	return false;
}

bool
ctl_check_trust(const CtlOptions *options, const char *name, PGconn *connection)
{
	PGresult   *result = ctl_try_query(connection, "SELECT" READ_FILE("pgraft.ssl_cert_file") ","
									   READ_FILE("pgraft.ssl_ca_file") "," READ_FILE("pgraft.ssl_crl_file"), 0, NULL, CTL_ANSWER_SECONDS);
	PgraftTlsText own[PGRAFT_TLS_FILES] = {{0}};
	PgraftTlsText primary[PGRAFT_TLS_FILES] = {{0}};
	bool		trusted = true;

	if (PQresultStatus(result) == PGRES_TUPLES_OK)
	{
		take_remote(result, 0, &primary[PGRAFT_TLS_CERTIFICATE]);
		take_remote(result, 2, &primary[PGRAFT_TLS_CA]);
		take_remote(result, 4, &primary[PGRAFT_TLS_CRL]);
		trusted = read_own(psprintf("%s/%s.crt", options->certificates, name), &own[PGRAFT_TLS_CERTIFICATE]) &&
			read_own(psprintf("%s/ca.crt", options->certificates), &own[PGRAFT_TLS_CA]) &&
			accepts(options, own, primary, "the primary would refuse this member's certificate") &&
			accepts(options, primary, own, "this member would refuse the primary's certificate");
	}
	if (trusted && primary[PGRAFT_TLS_CRL].data != NULL)
	{
		pg_log_warning("the primary has revocation lists in \"%s\", which are not copied", primary[PGRAFT_TLS_CRL].path);
		pg_log_warning_hint("Copy the file to this machine, set \"pgraft.ssl_crl_file\" on the new member, and reload it.");
	}
	for (int i = 0; i < PGRAFT_TLS_FILES; i++)
		PQfreemem(primary[i].data);
	PQclear(result);
	return trusted;
}

bool
ctl_check_server_certificate(CtlOptions *options, PGconn *connection, bool is_new, CtlPrimaryTls *primary)
{
	PGresult   *row = ctl_query(connection, "SELECT current_setting('primary_conninfo'),"
								" current_setting('ssl_cert_file') <> current_setting('pgraft.ssl_cert_file'),"
								" current_setting('ssl_ca_file') NOT IN ('', current_setting('pgraft.ssl_ca_file'))",
								0, NULL, NULL);
	CtlServerTls own = ctl_find_server_tls(ctl_member_spec(options), false, "");

	if (row == NULL)
		return false;
	options->binds_channel = ctl_binds_channel(PQgetvalue(row, 0, 0));
	primary->has_own_certificate = PQgetvalue(row, 0, 1)[0] == 't';
	primary->has_own_ca = PQgetvalue(row, 0, 2)[0] == 't';
	PQclear(row);
	if (!is_new || own.certificate == NULL || own.is_trusted || options->binds_channel)
		return true;
	pg_log_error("the other members would refuse this server's certificate \"%s\"", own.certificate);
	pg_log_error_detail("They verify their primary with the members' CA, and this server's clients may depend on its certificate.");
	pg_log_error_hint("If no client verifies it, add --server-certificate replace.  Otherwise see \"Servers with certificates of their own\" in the manual.");
	return false;
}

void
ctl_report_server_tls(const CtlOptions *options, const CtlPrimaryTls *primary)
{
	CtlServerTls own = ctl_member_tls(ctl_member_spec(options));

	if (own.certificate != NULL)
		printf("PostgreSQL presents the certificate \"%s\" to its clients.\n", own.certificate);
	fflush(stdout);
	if (own.certificate == NULL && primary->has_own_certificate)
	{
		pg_log_warning("the primary presents a certificate of its own to clients, but this server presents the member's");
		pg_log_warning_detail("Clients that verify the certificate may refuse this server, also after a failover.");
		pg_log_warning_hint("Set \"ssl_cert_file\" and \"ssl_key_file\" in \"%s\", and reload the server.",
							ctl_member_file(options->data_directory));
	}
	if (own.ca_file == NULL && primary->has_own_ca)
	{
		pg_log_warning("the primary verifies the certificates of clients with a CA that this server does not have");
		pg_log_warning_hint("Copy the primary's \"ssl_ca_file\" to this machine, set it in \"%s\", and reload the server.",
							ctl_member_file(options->data_directory));
	}
}

static bool
read_own(const char *path, PgraftTlsText *text)
{
	text->path = path;
	if (!ctl_read_file(path, &text->data))
		return false;
	text->length = strlen(text->data);
	return true;
}

/* The column has the path, and the next one has the contents. */
static void
take_remote(const PGresult *result, int column, PgraftTlsText *text)
{
	text->path = PQgetvalue(result, 0, column);
	if (!PQgetisnull(result, 0, column + 1))
		text->data = (char *) PQunescapeBytea((unsigned char *) PQgetvalue(result, 0, column + 1),
											  &text->length);
}

/* Files of the primary that cannot be parsed are not those that it has in use. */
static bool
accepts(const CtlOptions *options, const PgraftTlsText *shown, const PgraftTlsText *verifier,
		const char *refusal)
{
	PgraftError error;
	PgraftTlsFault fault = pgraft_tls_check_peer(shown, verifier, &error);

	if (fault == PGRAFT_TLS_FINE || fault == PGRAFT_TLS_UNUSABLE)
		return true;
	pg_log_error("%s: %s", refusal, error.message);
	if (fault == PGRAFT_TLS_UNTRUSTED)
		pg_log_error_hint("Copy a member's CA file to \"%s/ca.crt\", and use a certificate from a CA of this cluster.",
						  options->certificates);
	else if (error.hint[0] != '\0')
		pg_log_error_hint("%s", error.hint);
	return false;
}

/* A relative path is in the data directory, and so comes with the copy. */
bool
ctl_check_copied_tls(PGconn *connection)
{
	PGresult   *files = ctl_query(connection, "SELECT name, setting FROM pg_settings"
								  " WHERE name ~ '^ssl_.*_(file|dir)$' AND setting ~ '^/' AND current_setting('ssl')::bool"
								  " AND starts_with(sourcefile, current_setting('data_directory') || '/')", 0, NULL, NULL);
	bool		has_all = files != NULL;

	for (int i = 0; i < PQntuples(files) && has_all; i++)
	{
		has_all = access(PQgetvalue(files, i, 1), R_OK) == 0;
		if (has_all)
			continue;
		pg_log_error("could not read \"%s\", which the primary uses for TLS: %m", PQgetvalue(files, i, 1));
		pg_log_error_detail("This server gets the setting \"%s\" with its copy of the data.", PQgetvalue(files, i, 0));
		pg_log_error_hint("Install this machine's file at that path, and retry the command.");
	}
	PQclear(files);
	return has_all;
}
