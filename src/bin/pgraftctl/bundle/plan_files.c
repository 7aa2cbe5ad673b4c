/*-------------------------------------------------------------------------
 *
 * plan_files.c
 *	  Plans the files of a machine, from a bundle and the templates in deploy/.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/plan.h"
#include "repository/repository.h"

#define UNITS "/etc/systemd/system/"
#define DELAY "recovery_min_apply_delay"

/* Where the text of a file comes from: a template, or else a part of the bundle. */
typedef struct Source
{
	CtlComponent component;
	const char *path;
	const char *template;
	CtlPart		part;			/* that the machine needs to have the file */
	const char *group;
	CtlEffect	effect;
} Source;

static CtlSettings template_values(const CtlBundle *bundle, const CtlHost *host);
static const char *join_options(const CtlBundle *bundle);
static const char *own_lines(const CtlBundle *bundle, const CtlHost *host);
static const char *backup_address(const char *address);
static const char *backup_clients(const CtlSpec *spec);
static const char *address_entry(const CtlBundle *bundle, const CtlHost *host);
static const char *quote_for_unit(const char *path);
static const char *test_options(const CtlSpec *spec);
static const char *look_up(const char *name, const void *arg);

static const Source sources[] = {
	{CTL_CREDENTIALS, CTL_APPLIED_MANIFEST, NULL, CTL_PART_MANIFEST, "postgres", CTL_NO_EFFECT},
	{CTL_CREDENTIALS, CTL_MEMBER_CERTIFICATES "/ca.crt", NULL, CTL_PART_CA, NULL, CTL_NEEDS_RELOAD},
	{CTL_CREDENTIALS, CTL_SERVER_CAS, NULL, CTL_PART_SERVER_CA, NULL, CTL_NO_EFFECT},
	{CTL_CREDENTIALS, CTL_MEMBER_CERTIFICATES "/{name}.key", NULL, CTL_PART_KEY, "postgres", CTL_NEEDS_RELOAD},
	{CTL_CREDENTIALS, CTL_MEMBER_CERTIFICATES "/{name}.crt", NULL, CTL_PART_CERTIFICATE, "postgres", CTL_NEEDS_RELOAD},

	{CTL_MEMBER, CTL_BACKUP_CONFIGURATION, "apply/pgbackrest.conf", CTL_PART_BACKUP_SECRETS, "postgres", CTL_NO_EFFECT},
	{CTL_MEMBER, CTL_ARCHIVING_CONFIGURATION, "apply/archiving.conf", CTL_PART_BACKUP_SECRETS, NULL, CTL_NEEDS_RELOAD},
	{CTL_MEMBER, CTL_DEBIAN_CONFIGURATION "/conf.d/pgraft-defaults.conf", "apply/defaults.conf", CTL_PART_SPEC, NULL, CTL_NEEDS_RELOAD},
	{CTL_MEMBER, CTL_OWN_CONFIGURATION, "apply/own.conf", CTL_PART_SPEC, "postgres", CTL_NEEDS_RELOAD},
	{CTL_MEMBER, "/etc/sudoers.d/pgraft-apply", "systemd/sudoers-main", CTL_PART_SPEC, "root", CTL_NO_EFFECT},
	{CTL_MEMBER, UNITS CTL_MEMBER_UNIT ".d/apply.conf", "apply/member-unit.conf", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},

	{CTL_PROXY, CTL_PROXY_SECRETS "/ca.crt", NULL, CTL_PART_CA, NULL, CTL_NEEDS_RELOAD},
	{CTL_PROXY, CTL_PROXY_SECRETS "/front-ca.crt", NULL, CTL_PART_PROXY_CA, NULL, CTL_NEEDS_RELOAD},
	{CTL_PROXY, CTL_PROXY_SECRETS "/front.key", NULL, CTL_PART_PROXY_KEY, CTL_PROXY_USER, CTL_NEEDS_RELOAD},
	{CTL_PROXY, CTL_PROXY_SECRETS "/front.crt", NULL, CTL_PART_PROXY_CERTIFICATE, CTL_PROXY_USER, CTL_NEEDS_RELOAD},
	{CTL_PROXY, CTL_PROXY_SECRETS "/password", NULL, CTL_PART_PROXY_PASSWORD, CTL_PROXY_USER, CTL_NEEDS_RELOAD},
	{CTL_PROXY, CTL_PROXY_SECRETS "/members.env", "apply/members.env", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_PROXY, CTL_PROXY_DROP_IN, "apply/proxy-unit.conf", CTL_PART_SPEC, NULL, CTL_NEEDS_RESTART},

	{CTL_KEEPALIVED, "/etc/keepalived/keepalived.conf", "apply/keepalived.conf", CTL_PART_SPEC, NULL, CTL_NEEDS_RELOAD},
	{CTL_KEEPALIVED, UNITS "keepalived.service.d/apply.conf", "apply/keepalived-unit.conf", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},

	{CTL_BACKUP_SERVER, CTL_BACKUP_SERVER_DIRECTORY "/ca.crt", NULL, CTL_PART_BACKUP_CA, "postgres", CTL_NEEDS_RELOAD},
	{CTL_BACKUP_SERVER, CTL_BACKUP_SERVER_DIRECTORY "/server.key", NULL, CTL_PART_BACKUP_KEY, "postgres", CTL_NEEDS_RELOAD},
	{CTL_BACKUP_SERVER, CTL_BACKUP_SERVER_DIRECTORY "/server.crt", NULL, CTL_PART_BACKUP_CERTIFICATE, "postgres", CTL_NEEDS_RELOAD},
	{CTL_BACKUP_SERVER, CTL_BACKUP_SERVER_CONFIGURATION, "apply/backup-server.conf", CTL_PART_SPEC, NULL, CTL_NEEDS_RELOAD},
	{CTL_BACKUP_SERVER, UNITS "pgraft-backup-server.service", "apply/backup-server.service", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},

	{CTL_FULL_BACKUPS, UNITS "pgraft-backup@.service", "apply/backup.service", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_FULL_BACKUPS, UNITS "pgraft-backup-full.timer", "apply/backup.timer", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_INCREMENTAL_BACKUPS, UNITS "pgraft-backup-incr.timer", "apply/backup.timer", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_RESTORE_TESTS, UNITS "pgraft-restore-test.service", "apply/restore-test.service", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_RESTORE_TESTS, UNITS "pgraft-restore-test.timer", "apply/restore-test.timer", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_REPOSITORY_CHECKS, UNITS "pgraft-repository-check.service", "apply/repository-check.service", CTL_PART_SPEC, NULL, CTL_NO_EFFECT},
	{CTL_REPOSITORY_CHECKS, UNITS "pgraft-repository-check.timer", "apply/repository-check.timer", CTL_PART_SPEC, NULL, CTL_NO_EFFECT}
};

CtlPlannedFile *
ctl_plan_files(const CtlBundle *bundle, const CtlHost *host)
{
	CtlPlannedFile *files = pg_malloc0(sizeof(CtlPlannedFile) * (lengthof(sources) + 1));
	CtlSettings values = template_values(bundle, host);

	for (size_t i = 0; i < lengthof(sources); i++)
	{
		const Source *source = &sources[i];
		bool		is_full = source->component == CTL_FULL_BACKUPS;

		ctl_put_setting(&values, "backup_type", is_full ? "full" : "incr");
		ctl_put_setting(&values, "schedule", ctl_spec_get(bundle->spec, is_full ? "backup.schedule" : "backup.incremental_schedule"));
		files[i].component = source->component;
		files[i].path = ctl_fill_in(source->path, look_up, &values);
		files[i].group = source->group;
		files[i].effect = source->effect;
		if (!ctl_has_component(bundle, source->component) || !ctl_needs_part(bundle, source->part) ||
			(strcmp(source->path, CTL_OWN_CONFIGURATION) == 0 && ctl_own_settings(bundle).n == 0))
			continue;
		if (source->part == CTL_PART_SERVER_CA ||
			(source->part == CTL_PART_CA && source->component == CTL_PROXY))
			files[i].text = ctl_server_cas(bundle);
		else
			files[i].text = source->template == NULL ? bundle->parts[source->part] :
				psprintf(CTL_APPLY_HEADING "%s", ctl_fill_in(host->template_of(source->template), look_up, &values));
	}
	return files;
}

static CtlSettings
template_values(const CtlBundle *bundle, const CtlHost *host)
{
	const CtlSpec *spec = bundle->spec;
	bool		has_backups = ctl_has_component(bundle, CTL_FULL_BACKUPS);
	const char *wal = host->wal_directory != NULL ? host->wal_directory : psprintf("%s/pg_wal", host->data_directory);
	const char *stanza = ctl_spec_get(spec, "backup.stanza");
	const char *pool_mode = ctl_spec_get(spec, "proxy.pool_mode");
	PQExpBuffer proxy_options = createPQExpBuffer();
	CtlSettings values = {0};

	ctl_append_argument(proxy_options, "virtual-ip", ctl_virtual_ip(spec, bundle->self));

	/* a unit without a mode is one of release 1.6 or earlier */
	ctl_append_argument(proxy_options, "pool-mode", pool_mode != NULL ? pool_mode : "session");
	ctl_append_argument(proxy_options, "pool-size", ctl_spec_get(spec, "proxy.pool_size"));
	ctl_append_argument(proxy_options, "session-port", ctl_spec_get(spec, "proxy.session_port"));
	ctl_append_argument(proxy_options, "transaction-port", ctl_spec_get(spec, "proxy.transaction_port"));
	ctl_append_argument(proxy_options, "site", bundle->self->site);
	ctl_put_setting(&values, "proxy_options", proxy_options->data);
	ctl_put_setting(&values, "cluster", ctl_spec_get(spec, "cluster"));
	ctl_put_setting(&values, "version", PG_MAJORVERSION);
	ctl_put_setting(&values, "id", psprintf("%d", bundle->self->id));
	ctl_put_setting(&values, "name", bundle->self->name);
	ctl_put_setting(&values, "address", bundle->self->address);
	ctl_put_setting(&values, "members", ctl_data_addresses(spec));
	ctl_put_setting(&values, "join_options", join_options(bundle));
	ctl_put_setting(&values, "own_settings", own_lines(bundle, host));
	ctl_put_setting(&values, "restore_options",
					has_backups ? psprintf(" --delta --with 'pgbackrest --stanza=%s --delta --type=standby restore'", stanza) : "");
	ctl_put_setting(&values, "stanza", stanza);
	ctl_put_setting(&values, "test_schedule", ctl_test_schedule(spec, bundle->parts[CTL_PART_MANIFEST]));
	ctl_put_setting(&values, "test_options", test_options(spec));
	ctl_put_setting(&values, "server_cas", ctl_needs_part(bundle, CTL_PART_SERVER_CA) ? CTL_SERVER_CAS : CTL_MEMBER_CERTIFICATES "/ca.crt");
	ctl_put_setting(&values, "backup_options", has_backups ?
					ctl_plan_remaining_options(bundle, host->own_backup_options != NULL ? host->own_backup_options : "") : NULL);
	ctl_put_setting(&values, "backup_address", backup_address(bundle->self->address));
	ctl_put_setting(&values, "backup_clients", backup_clients(spec));
	ctl_put_setting(&values, "data_directory", host->data_directory);
	ctl_put_setting(&values, "mounts", psprintf("%s %s", quote_for_unit(host->data_directory), quote_for_unit(wal)));
	ctl_put_setting(&values, "interface", host->interface);
	ctl_put_setting(&values, "virtual_ip", address_entry(bundle, host));
	ctl_put_setting(&values, "router_id", ctl_router_id(spec, bundle->self));
	ctl_put_setting(&values, "advert_interval", ctl_spec_get(spec, "proxy.advert_interval"));
	return values;
}

/* Returns the options for the member's role and site.  With standby sites, the leader chooses the role. */
static const char *
join_options(const CtlBundle *bundle)
{
	const CtlMachine *self = bundle->self;
	PQExpBuffer options = createPQExpBuffer();

	if (self->is_witness || !ctl_has_standby_sites(bundle->spec))
		ctl_append_argument(options, "role", self->is_witness ? "witness" : self->is_learner ? "learner" : "voter");
	ctl_append_argument(options, "site", self->site);
	return options->data;
}

/*
 * Returns the machine's own settings as lines of a configuration file.  With its delay, a new member would
 * never reach the end of the archive, and so never stream.
 */
static const char *
own_lines(const CtlBundle *bundle, const CtlHost *host)
{
	CtlSettings settings = ctl_own_settings(bundle);
	PQExpBuffer lines = createPQExpBuffer();

	if (host->is_joining && ctl_is_delayed(bundle->spec, bundle->self))
		ctl_put_setting(&settings, DELAY, "0");
	for (int i = 0; i < settings.n; i++)
		appendPQExpBufferStr(lines, ctl_conf_entry(settings.names[i], settings.values[i]));
	return ctl_trim(lines->data, lines->len);
}

/* Returns where pgBackRest's server listens.  Debian maps a machine's own name to a loopback address. */
static const char *
backup_address(const char *address)
{
	unsigned char bytes[16];

	return ctl_parse_address(address, bytes) != 0 ? address : "*";
}

/* Returns the lines with which pgBackRest's server admits the data members. */
static const char *
backup_clients(const CtlSpec *spec)
{
	PQExpBuffer lines = createPQExpBuffer();

	for (int i = 0; i < spec->n_machines; i++)
		if (!spec->machines[i].is_witness)
			appendPQExpBuffer(lines, "tls-server-auth=%s=%s\n", ctl_backup_server_name(&spec->machines[i]),
							  ctl_spec_get(spec, "backup.stanza"));
	return lines->data;
}

/*
 * Returns the virtual IP for keepalived, or NULL.  Its options keep it from becoming the source of the
 * machine's own connections, which no rule admits.  IPv6 would prefer the newest address, and IPv4 that of
 * the narrowest route.
 */
static const char *
address_entry(const CtlBundle *bundle, const CtlHost *host)
{
	const char *address = ctl_spec_get_for(bundle->spec, bundle->self, "proxy.address");
	int			prefix_length;

	if (address == NULL)
		return NULL;
	if (strchr(address, ':') != NULL)
		return psprintf("%s preferred_lft 0", address);
	prefix_length = ctl_number_of(address + strcspn(address, "/") + 1);
	return host->prefix_length > 0 && host->prefix_length < prefix_length ? psprintf("%s noprefixroute", address) : address;
}

/* Returns a path as one word of a unit file.  A link that postgres controls must not add a line to it. */
static const char *
quote_for_unit(const char *path)
{
	PQExpBuffer word = createPQExpBuffer();

	for (const char *at = ctl_escape(path, "\"\\"); (unsigned char) *at >= ' '; at++)
	{
		if (*at == '%')
			appendPQExpBufferChar(word, '%');
		appendPQExpBufferChar(word, *at);
	}
	return psprintf("\"%s\"", word->data);
}

/* Returns further options for the restore test's command line, in which systemd would expand variables. */
static const char *
test_options(const CtlSpec *spec)
{
	const char *directory = ctl_spec_get(spec, "backup.restore_test_directory");
	PQExpBuffer options = createPQExpBuffer();

	for (const char *at = directory != NULL ? psprintf(" --directory %s", quote_for_unit(directory)) : ""; *at != '\0'; at++)
		appendPQExpBuffer(options, *at == '$' ? "$%c" : "%c", *at);
	return options->data;
}

static const char *
look_up(const char *name, const void *arg)
{
	const CtlSettings *values = arg;
	int			i = ctl_find_setting(values, name);

	if (i < 0 || values->values[i] == NULL)
		pg_fatal("a template has the unknown placeholder \"%s\"; install the same version of all pgraft packages", name);
	return values->values[i];
}

bool
ctl_has_component(const CtlBundle *bundle, CtlComponent component)
{
	if (component == CTL_CREDENTIALS || component == CTL_MEMBER)
		return true;
	if (component == CTL_BACKUP_SERVER)
		return ctl_needs_part(bundle, CTL_PART_BACKUP_KEY);
	if (component == CTL_RESTORE_TESTS)
		return !bundle->self->is_witness &&
			ctl_test_schedule(bundle->spec, bundle->parts[CTL_PART_MANIFEST]) != NULL;
	if (component == CTL_PROXY)
		return ctl_needs_part(bundle, CTL_PART_PROXY_KEY);
	if (component == CTL_FULL_BACKUPS || component == CTL_REPOSITORY_CHECKS)
		return ctl_needs_part(bundle, CTL_PART_BACKUP_SECRETS);
	return !bundle->self->is_witness &&
		ctl_spec_get_for(bundle->spec, bundle->self, component == CTL_KEEPALIVED ? "proxy.address" : "backup.incremental_schedule") != NULL;
}

const char *
ctl_server_cas(const CtlBundle *bundle)
{
	const char *added = bundle->parts[CTL_PART_SERVER_CA];

	return added != NULL ? psprintf("%s\n%s", bundle->parts[CTL_PART_CA], added) : bundle->parts[CTL_PART_CA];
}

char *
ctl_data_addresses(const CtlSpec *spec)
{
	PQExpBuffer list = createPQExpBuffer();

	for (int i = 0; i < spec->n_machines; i++)
		if (!spec->machines[i].is_witness)
			appendPQExpBuffer(list, "%s%s", list->len > 0 ? "," : "", spec->machines[i].address);
	return list->data;
}

char *
ctl_virtual_ip(const CtlSpec *spec, const CtlMachine *machine)
{
	const char *address = ctl_spec_get_for(spec, machine, "proxy.address");

	return address != NULL ? pnstrdup(address, strcspn(address, "/")) : NULL;
}

bool
ctl_is_delayed(const CtlSpec *spec, const CtlMachine *machine)
{
	const char *delay = ctl_spec_get(spec, ctl_key_of("members.*.settings." DELAY, machine->name));

	return delay != NULL && strtod(delay, NULL) > 0;
}

CtlSettings
ctl_own_settings(const CtlBundle *bundle)
{
	CtlSettings settings = ctl_spec_section(bundle->spec, ctl_key_of("members.*.settings.", bundle->self->name));

	if (bundle->self->site != NULL)
		ctl_put_setting(&settings, "pgraft.site", bundle->self->site);
	return settings;
}
