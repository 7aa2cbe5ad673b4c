/*-------------------------------------------------------------------------
 *
 * server_tls.c
 *	  Decides which certificate a member's PostgreSQL shows, and which CA verifies its clients.
 *
 * A server that has TLS before it becomes a member keeps its certificate and its CA, because
 * clients may depend on both.  Other servers use the member's files.
 *
 * pgraft.conf records the decision: a server whose "ssl_cert_file" there is the member's has
 * dropped its own.  So a repeated command decides alike, and a copy follows its source.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/server_tls.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/tls.h"

#include "conf/conf.h"
#include "datadir/datadir.h"

/* Debian turns TLS on in each new cluster, with this self-signed placeholder. */
#define PLACEHOLDER "/etc/ssl/certs/ssl-cert-snakeoil.pem"

static char *read_settings(const char *data_directory, bool with_member_file);
static bool is_on(const char *value);
static bool is_requested(const CtlMemberSpec *spec, const char *action);
static char *readable_file(const CtlMemberSpec *spec, const char *settings, const char *name,
						   const char *fallback);
static bool is_members_file(const char *member_settings, const char *name);
static bool is_trusted(const CtlMemberSpec *spec, const CtlServerTls *tls);
static PgraftTlsText text_of(const char *path);

CtlServerTls
ctl_find_server_tls(const CtlMemberSpec *spec, bool is_own, const char *overrides)
{
	CtlServerTls tls = {0};
	const char *member;
	const char *settings;

	if (spec->certificates == NULL)
		return tls;
	member = read_settings(spec->data_directory, true);
	settings = ctl_conf_append(is_own ? member : read_settings(spec->data_directory, false), overrides);
	if (!is_on(ctl_conf_get(settings, "ssl")))
		return tls;
	if (!is_members_file(member, "ssl_ca_file"))
		tls.ca_file = readable_file(spec, settings, "ssl_ca_file", "");
	if (!is_members_file(member, "ssl_cert_file") && !is_requested(spec, "replace") &&
		readable_file(spec, settings, "ssl_key_file", "server.key") != NULL)
		tls.certificate = readable_file(spec, settings, "ssl_cert_file", "server.crt");
	if (tls.certificate != NULL && strcmp(tls.certificate, PLACEHOLDER) == 0 &&
		!is_requested(spec, "keep") && ctl_conf_get(member, "pgraft.ssl_cert_file") == NULL)
		tls.certificate = NULL;
	tls.is_trusted = tls.certificate == NULL || is_trusted(spec, &tls);
	return tls;
}

bool
ctl_has_certificate(const CtlMemberSpec *spec, const char *settings)
{
	static const char *const files[] = {
		"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file", "ssl_crl_dir", "ssl_dh_params_file"
	};
	const char *all = ctl_conf_append(ctl_read_or_empty(ctl_member_file(spec->data_directory)), settings);

	for (size_t i = 0; i < lengthof(files); i++)
	{
		const char *path = ctl_conf_get(settings, files[i]);

		if (path != NULL && path[0] != '\0' &&
			(readable_file(spec, settings, files[i], "") == NULL || (i == 0 && is_members_file(all, files[i]))))
			return false;
	}
	return true;
}

bool
ctl_needs_binding(const CtlMemberSpec *spec, const CtlServerTls *tls)
{
	return is_requested(spec, "keep") || (tls->certificate != NULL && !tls->is_trusted);
}

bool
ctl_binds_channel(const char *conninfo)
{
	const char *binding = conninfo != NULL ? ctl_option_of(conninfo, "channel_binding") : NULL;
	const char *mode = conninfo != NULL ? ctl_option_of(conninfo, "sslmode") : NULL;

	return binding != NULL && strcmp(binding, "require") == 0 && mode != NULL && strcmp(mode, "require") == 0;
}

/* A CA file makes PostgreSQL ask clients for their certificates, so a server that keeps its TLS gets none. */
char *
ctl_certificate_settings(const CtlMemberSpec *spec, const CtlServerTls *tls)
{
	const char *directory = spec->certificates;
	char	   *certificate;
	char	   *key;
	char	   *ca_file;
	char	   *lines;

	if (directory == NULL)
		return pg_strdup("");
	certificate = ctl_conf_entry("ssl_cert_file", psprintf("%s/%s.crt", directory, spec->name));
	key = ctl_conf_entry("ssl_key_file", psprintf("%s/%s.key", directory, spec->name));
	ca_file = ctl_conf_entry("ssl_ca_file", psprintf("%s/ca.crt", directory));
	lines = psprintf("pgraft.%spgraft.%spgraft.%sssl = 'on'\n", certificate, key, ca_file);
	if (tls->certificate != NULL)
		return lines;
	return psprintf("%s%s%s%s", lines, certificate, key, tls->ca_file == NULL ? ca_file : "");
}

/* Returns the entries of all configuration files, with or without those of pgraft.conf. */
static char *
read_settings(const char *data_directory, bool with_member_file)
{
	CtlConfiguration configuration = {
		.for_member = with_member_file ? ctl_read_or_empty(ctl_member_file(data_directory)) : NULL
	};

	ctl_read_configuration(data_directory, &configuration);
	return configuration.settings;
}

/* Returns whether PostgreSQL reads the value as true.  It accepts each unique prefix. */
static bool
is_on(const char *value)
{
	return value != NULL && value[0] != '\0' && (strchr("tTyY1", value[0]) != NULL || pg_strcasecmp(value, "on") == 0);
}

static bool
is_requested(const CtlMemberSpec *spec, const char *action)
{
	return spec->server_certificate != NULL && strcmp(spec->server_certificate, action) == 0;
}

/* Returns the absolute path in a setting, or NULL.  A copy may name files that only its source has. */
static char *
readable_file(const CtlMemberSpec *spec, const char *settings, const char *name, const char *fallback)
{
	const char *value = ctl_conf_get(settings, name);
	char	   *path;

	if (value == NULL)
		value = fallback;
	path = is_absolute_path(value) ? pg_strdup(value) : psprintf("%s/%s", spec->data_directory, value);
	return value[0] != '\0' && access(path, R_OK) == 0 ? path : NULL;
}

/* Returns whether a setting of PostgreSQL has the value of pgraft's setting with that name. */
static bool
is_members_file(const char *member_settings, const char *name)
{
	const char *of_server = ctl_conf_get(member_settings, name);
	const char *of_member = ctl_conf_get(member_settings, psprintf("pgraft.%s", name));

	return of_server != NULL && of_member != NULL && strcmp(of_server, of_member) == 0;
}

/*
 * Returns whether a standby with sslmode=verify-ca accepts the certificate.  Purposes are checked
 * after the chain, and this certificate need not have that of a client.
 */
static bool
is_trusted(const CtlMemberSpec *spec, const CtlServerTls *tls)
{
	PgraftTlsText shown[PGRAFT_TLS_FILES] = {{0}};
	PgraftTlsText verifier[PGRAFT_TLS_FILES] = {{0}};
	PgraftError error;
	PgraftTlsFault fault;

	shown[PGRAFT_TLS_CERTIFICATE] = verifier[PGRAFT_TLS_CERTIFICATE] = text_of(tls->certificate);
	shown[PGRAFT_TLS_CA] = text_of(tls->ca_file != NULL ? tls->ca_file : tls->certificate);
	verifier[PGRAFT_TLS_CA] = text_of(psprintf("%s/ca.crt", spec->certificates));
	fault = pgraft_tls_check_peer(shown, verifier, &error);
	return fault == PGRAFT_TLS_FINE || fault == PGRAFT_TLS_PURPOSE;
}

static PgraftTlsText
text_of(const char *path)
{
	PgraftTlsText text = {path, ctl_read_or_empty(path), 0};

	text.length = strlen(text.data);
	return text;
}
