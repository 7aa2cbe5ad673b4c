/*-------------------------------------------------------------------------
 *
 * member_settings.c
 *	  Writes a member's configuration files and password file.
 *
 * The settings of one member are in DATADIR/pgraft.conf, which postgresql.conf includes.
 * A base backup or a rewind brings another member's file, so the file is written again
 * afterwards.  Passwords are stored beside the data directory, where no backup copies
 * them.  Each file is written under another name, flushed and renamed, so it is either
 * complete or missing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/member_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netdb.h>
#include <unistd.h>

#include "pgraft/cluster_settings.h"

#include "conf/conf.h"
#include "datadir/datadir.h"

#define PASSWORD_BYTES 24

static void append_setting(PQExpBuffer buffer, const char *name, const char *value);
static bool binds_channel(const CtlMemberSpec *spec);
static char *listen_addresses(const char *address);
static char *member_settings(const CtlMemberSpec *spec);
static char *without_inherited(const CtlMemberSpec *spec, char *settings);
static bool has_value(const CtlConfLine *line, const char *value);
static char *needed_settings(const char *data_directory);
static bool is_own(const CtlMemberSpec *spec);
static bool write_if_changed(const char *path, const char *old, const char *text);

char *
ctl_random_password(void)
{
	unsigned char bytes[PASSWORD_BYTES];
	char	   *text = pg_malloc(PASSWORD_BYTES * 2 + 1);

	if (!pg_strong_random(bytes, sizeof(bytes)))
		pg_fatal("could not generate a random password");
	for (int i = 0; i < PASSWORD_BYTES; i++)
		snprintf(text + i * 2, 3, "%02x", bytes[i]);
	return text;
}

static void
append_setting(PQExpBuffer buffer, const char *name, const char *value)
{
	appendPQExpBufferStr(buffer, ctl_conf_entry(name, value));
}

char *
ctl_passfile(const char *data_directory)
{
	return pgraft_own_path(data_directory, "pgpass");
}

bool
ctl_write_passfile(const char *data_directory, const char *user, const char *password)
{
	char	   *path = ctl_passfile(data_directory);
	char	   *line = ctl_passfile_line(user, password);
	bool		written = ctl_write_file(path, line, 0600);

	pg_free(line);
	pg_free(path);
	return written;
}

/*
 * A standby must know that it talks to a member.  The members' CA proves that, unless servers
 * show certificates of their own.  Then SCRAM with channel binding does: the server proves that
 * it has the role's verifier, and that it is the other end of this TLS session.  libpq also
 * verifies the certificate if "server-ca.crt" exists, and does not search ~/.postgresql.
 */
char *
ctl_member_conninfo(const CtlMemberSpec *spec)
{
	PQExpBuffer text = createPQExpBuffer();

	ctl_append_option(text, "user", psprintf("pgraft_%s", spec->name));
	ctl_append_option(text, "passfile", ctl_passfile(spec->data_directory));
	ctl_append_option(text, "password", "");
	ctl_append_option(text, "application_name", spec->name);
	if (spec->certificates != NULL && binds_channel(spec))
	{
		ctl_append_option(text, "sslmode", "require");
		ctl_append_option(text, "channel_binding", "require");
		ctl_append_option(text, "sslrootcert", psprintf("%s/server-ca.crt", spec->certificates));
	}
	else if (spec->certificates != NULL)
	{
		ctl_append_option(text, "sslmode", "verify-ca");
		ctl_append_option(text, "sslrootcert", psprintf("%s/ca.crt", spec->certificates));
	}
	return text->data;
}

/* All members do alike, so the file of any of them will do. */
static bool
binds_channel(const CtlMemberSpec *spec)
{
	return spec->binds_channel ||
		ctl_binds_channel(ctl_conf_get(ctl_read_or_empty(ctl_member_file(spec->data_directory)), "primary_conninfo"));
}

CtlServerTls
ctl_member_tls(const CtlMemberSpec *spec)
{
	CtlServerTls tls = ctl_find_server_tls(spec, spec->certificates != NULL && is_own(spec), "");

	if (!tls.is_trusted && !binds_channel(spec))
		tls.certificate = NULL;
	return tls;
}

char *
ctl_identity_settings(const CtlMemberSpec *spec)
{
	PQExpBuffer text = createPQExpBuffer();

	append_setting(text, "pgraft.mode", "ha");
	append_setting(text, "pgraft.cluster_id", spec->cluster_id);
	appendPQExpBuffer(text, "pgraft.node_id = %d\n", spec->node_id);
	append_setting(text, "pgraft.name", spec->name);
	append_setting(text, "pgraft.address", spec->address);
	appendPQExpBuffer(text, "pgraft.port = %d\n", spec->consensus_port);
	append_setting(text, "pgraft.postgres_address",
				   spec->postgres_address != NULL ? spec->postgres_address : spec->address);
	return text->data;
}

/*
 * Where PostgreSQL listens: at "localhost", too.  An address twice would make it ask in its
 * log, at each start, whether another server is running.
 */
static char *
listen_addresses(const char *address)
{
	struct addrinfo hints;
	struct addrinfo *local = NULL;
	struct addrinfo *own = NULL;
	struct addrinfo *item;
	bool		same = false;

	memset(&hints, 0, sizeof(hints));
	hints.ai_socktype = SOCK_STREAM;
	if (getaddrinfo("localhost", NULL, &hints, &local) == 0 &&
		getaddrinfo(address, NULL, &hints, &own) == 0)
		for (item = local; item != NULL; item = item->ai_next)
			same = same || (item->ai_addrlen == own->ai_addrlen &&
							memcmp(item->ai_addr, own->ai_addr, own->ai_addrlen) == 0);
	if (local != NULL)
		freeaddrinfo(local);
	if (own != NULL)
		freeaddrinfo(own);
	return same ? pg_strdup("localhost") : psprintf("localhost,%s", address);
}

/* What is in pgraft.conf of this member. */
static char *
member_settings(const CtlMemberSpec *spec)
{
	PQExpBuffer text = createPQExpBuffer();
	const char *postgres_address = spec->postgres_address != NULL ?
		spec->postgres_address : spec->address;
	CtlServerTls tls = ctl_member_tls(spec);

	appendPQExpBufferStr(text, ctl_member_heading);
	append_setting(text, "shared_preload_libraries", ctl_libraries(spec->data_directory));
	appendPQExpBufferStr(text, ctl_identity_settings(spec));
	if (spec->site != NULL)
		append_setting(text, "pgraft.site", spec->site);
	append_setting(text, "listen_addresses", spec->listen_addresses != NULL ?
				   spec->listen_addresses : listen_addresses(postgres_address));
	appendPQExpBuffer(text, "port = %d\n", spec->postgres_port);
	if (spec->socket_directory != NULL)
		append_setting(text, "unix_socket_directories", spec->socket_directory);

	/*
	 * a database is needed to synchronise logical slots, which PostgreSQL 17
	 * and later do
	 */
	append_setting(text, "primary_conninfo",
				   psprintf("%s dbname=postgres", ctl_member_conninfo(spec)));
	appendPQExpBufferStr(text, ctl_certificate_settings(spec, &tls));
	return without_inherited(spec, text->data);
}

/*
 * Removes the settings that an existing member already gets from another file, as an adopted one does.
 * A new line in pgraft.conf would need a restart, and would override the administrator's own file.
 */
static char *
without_inherited(const CtlMemberSpec *spec, char *settings)
{
	static const char *const extension_settings[] = {"pgraft.*", NULL};
	const char *old = ctl_read_or_empty(ctl_member_file(spec->data_directory));
	char	   *rest = settings;
	CtlConfLine line = {0};

	if (!ctl_has_settings(old, psprintf("pgraft.node_id = %d", spec->node_id)) || !is_own(spec))
		return settings;
	while (ctl_conf_next(settings, &line))
	{
		const char *names[] = {line.name != NULL ? ctl_conf_name(&line) : NULL, NULL};
		const char *value;

		if (names[0] == NULL || ctl_conf_is_any(&line, extension_settings) ||
			ctl_conf_get(old, names[0]) != NULL)
			continue;
		value = ctl_read_setting(spec->data_directory, names[0]);
		if (value != NULL && has_value(&line, value))
			rest = ctl_conf_remove(rest, names);
	}
	return rest;
}

/* Returns whether the entry has that value.  ALTER SYSTEM puts directories in double quotes. */
static bool
has_value(const CtlConfLine *line, const char *value)
{
	const char *own = ctl_conf_value(line);

	if (!ctl_conf_is(line, "unix_socket_directories"))
		return strcmp(own, value) == 0;
	while (*own != '\0' || *value != '\0')
		if (strcmp(ctl_conf_next_directory(&own), ctl_conf_next_directory(&value)) != 0)
			return false;
	return true;
}

/*
 * The library has good defaults for what a primary with standbys needs, and administrators
 * can set it anywhere.  But a database may come with settings that allow no standby.
 */
static char *
needed_settings(const char *data_directory)
{
	const char *level = ctl_read_setting(data_directory, "wal_level");
	const char *senders = ctl_read_setting(data_directory, "max_wal_senders");

	return psprintf("%s%s", level != NULL && strcmp(level, "minimal") == 0 ? "wal_level = 'replica'\n" : "",
					senders != NULL && strtol(senders, NULL, 10) < 2 ? "max_wal_senders = '16'\n" : "");
}

bool
ctl_is_configured(const CtlMemberSpec *spec)
{
	return ctl_has_settings(ctl_read_or_empty(ctl_member_file(spec->data_directory)),
							member_settings(spec));
}

/* Whether pgraft.conf is this member's, and not of a backup or the source of a copy. */
static bool
is_own(const CtlMemberSpec *spec)
{
	CtlIdentity identity;

	return ctl_read_identity(spec->data_directory, &identity) && identity.node_id == spec->node_id;
}

/*
 * An earlier release had the primary's synchronous standbys there.  The shared settings apply from the
 * first start.
 */
bool
ctl_write_auto(const char *data_directory)
{
	return ctl_write_file(ctl_paths(data_directory)->pgraft_auto_conf, PGRAFT_AUTO_CONF_TEXT, 0600);
}

/* The line for pgraft.auto.conf comes last, because the server itself writes that file. */
bool
ctl_write_configuration(const CtlMemberSpec *spec)
{
	const char *automatic = ctl_paths(spec->data_directory)->auto_conf;
	char	   *own = ctl_member_file(spec->data_directory);
	char	   *main_file = ctl_main_file(spec->data_directory);
	char	   *text = member_settings(spec);
	CtlSettingsRequest request;
	CtlMemberFiles files;
	CtlMemberFiles plan;
	char	   *old;

	if (access(own, F_OK) != 0)
		text = psprintf("%s%s%s", text, spec->limits != NULL ? spec->limits : "",
						needed_settings(spec->data_directory));
	if (!ctl_read_if_present(own, &files.member) || !ctl_read_if_present(automatic, &files.automatic) ||
		!ctl_read_file(main_file, &old))
		return false;
	request.wanted = text;
	request.origin = is_own(spec) ? CTL_FROM_ITSELF : CTL_FROM_MEMBER;
	request.keeps_certificate = spec->certificates == NULL && ctl_has_certificate(spec, files.member);
	request.sets_site = spec->site != NULL;
	request.replaces_certificate = spec->certificates != NULL && spec->server_certificate != NULL &&
		strcmp(spec->server_certificate, "replace") == 0;
	plan = ctl_plan_settings(&request, &files);
	if (!write_if_changed(own, files.member, plan.member) ||
		!write_if_changed(automatic, files.automatic, plan.automatic))
		return false;
	text = ctl_with_includes(old, spec->data_directory);
	return (strcmp(text, old) == 0 || ctl_write_file(main_file, text, ctl_file_mode(main_file))) &&
		ctl_admit_members(spec);
}

/* With the members' certificates, a copy shows its own one instead of the primary's. */
bool
ctl_inherit_settings(const CtlMemberSpec *spec, CtlOrigin origin)
{
	const char *path = ctl_paths(spec->data_directory)->auto_conf;
	const char *text;

	return ctl_read_if_present(path, &text) &&
		write_if_changed(path, text,
						 ctl_conf_inherit(text, origin,
										  spec->certificates == NULL &&
										  ctl_has_certificate(spec, text)));
}

static bool
write_if_changed(const char *path, const char *old, const char *text)
{
	return strcmp(old, text) == 0 ||
		ctl_write_file(path, text, access(path, F_OK) == 0 ? ctl_file_mode(path) : 0600);
}

char *
ctl_role_of_passfile(const char *data_directory)
{
	char	   *line = ctl_read_optional(ctl_passfile(data_directory));
	char		role[NAMEDATALEN + 1] = "";

	if (line == NULL || sscanf(line, "*:*:*:pgraft_%64[^:]", role) != 1)
		return NULL;
	return pg_strdup(role);
}

bool
ctl_has_role(const char *data_directory, const char *name)
{
	char	   *role = ctl_role_of_passfile(data_directory);

	return role != NULL && strcmp(role, name) == 0;
}
