/*-------------------------------------------------------------------------
 *
 * machine_checks.c
 *	  Checks a machine before "apply" changes anything, and reports all findings at once.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/machine_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <ifaddrs.h>
#include <locale.h>
#include <netinet/in.h>
#include <unistd.h>

#include "pgraft/ports.h"
#include "pgraft/tls.h"

#include "machine/machine.h"
#include "server/server.h"

#define FOREIGN_HINT "\"apply\" overwrites nothing that was set up manually.  If the file is not needed, move it away."

static void refuse(const char *message, const char *hint);
static const char *read_template(const char *name);
static const char *find_interface(const CtlBundle *bundle, int *prefix_length);
static int	shared_prefix(const char *address, const struct ifaddrs *interface);
static void check_programs(const CtlBundle *bundle);
static void check_locale(const char *name);
static void check_ports(const CtlApply *apply);
static void check_port(const CtlMachine *self, int port);
static void check_files(const CtlApply *apply);
static void refuse_file(const CtlPlannedFile *file);
static bool has_own_pgbouncer(void);
static void check_certificate(const CtlApply *apply);
static void take_text(PgraftTlsText *text, const char *name, const char *data);

static int	n_findings = 0;

bool
ctl_check_platform(void)
{
	if (access("/etc/debian_version", F_OK) != 0 || access(CTL_SYSTEMD_RUNS, F_OK) != 0)
		refuse("this command needs Debian or Ubuntu with a running systemd",
			   "On other systems, follow \"Manual production setup\" in the manual.");
	else if (!ctl_exists(CTL_TEMPLATES, "apply") || access(CTL_PACKAGED_TOOL, X_OK) != 0)
		refuse("this command needs pgraft's Debian packages", "Build them with \"make deb\", and install them.");
	else if (geteuid() != 0)
		refuse("this command must be run as root", "Use sudo.");
	return n_findings == 0;
}

void
ctl_plan_machine(CtlApply *apply)
{
	CtlHost		host = {pnstrdup(apply->facts->data_directory, MAXPGPATH), NULL, read_template, 0, NULL,
	ctl_read_own_options(), ctl_is_joining(apply)};
	char		wal[PATH_MAX];

	host.wal_directory = realpath(psprintf("%s/pg_wal", host.data_directory), wal);
	if (ctl_has_component(&apply->bundle, CTL_KEEPALIVED))
		host.interface = find_interface(&apply->bundle, &host.prefix_length);
	apply->files = ctl_plan_files(&apply->bundle, &host);
}

bool
ctl_check_machine(CtlApply *apply)
{
	ctl_plan_machine(apply);
	check_programs(&apply->bundle);
	if (!apply->bundle.self->is_witness)
		check_locale(ctl_spec_get(apply->bundle.spec, "locale"));
	check_ports(apply);
	check_files(apply);
	if (ctl_must_choose_pool_mode(apply->bundle.spec, apply->bundle.parts[CTL_PART_MANIFEST],
								  ctl_read_or_empty(CTL_PROXY_DROP_IN)))
		refuse(CTL_NO_POOL_MODE, CTL_POOL_MODE_HINT);
	check_certificate(apply);
	return n_findings == 0;
}

static void
refuse(const char *message, const char *hint)
{
	pg_log_error("%s", message);
	pg_log_error_hint("%s", hint);
	n_findings++;
}

static const char *
read_template(const char *name)
{
	char	   *text;

	ctl_exit_unless(ctl_read_file(psprintf(CTL_TEMPLATES "/%s", name), &text));
	return text;
}

/*
 * Returns the interface that the file names, or else the one in whose network the virtual IP lies.  Sets
 * *prefix_length, which is 0 at first, as in CtlHost.
 */
static const char *
find_interface(const CtlBundle *bundle, int *prefix_length)
{
	const char *name = ctl_spec_get_for(bundle->spec, bundle->self, "proxy.interface");
	const char *virtual_ip = ctl_virtual_ip(bundle->spec, bundle->self);
	const char *prefix = bundle->self->site != NULL ? ctl_key_of("sites.*.", bundle->self->site) : "";
	const char *found = NULL;
	struct ifaddrs *all;

	if (getifaddrs(&all) != 0)
		pg_fatal("could not list the network interfaces: %m");
	for (const struct ifaddrs *one = all; one != NULL && *prefix_length == 0; one = one->ifa_next)
	{
		if (name != NULL && strcmp(name, one->ifa_name) != 0)
			continue;
		*prefix_length = shared_prefix(virtual_ip, one);
		if (name != NULL || *prefix_length > 0)
			found = pg_strdup(one->ifa_name);
	}
	freeifaddrs(all);
	if (found == NULL)
		refuse(psprintf("this machine has no interface for the virtual IP %s", virtual_ip),
			   psprintf("Check \"%sproxy.address\" and \"%sproxy.interface\" in the cluster file.", prefix, prefix));
	return found != NULL ? found : "";
}

/* Returns the prefix length of the interface's network if the address lies in it, or else 0. */
static int
shared_prefix(const char *address, const struct ifaddrs *interface)
{
	unsigned char bytes[sizeof(struct in6_addr)];
	int			length = ctl_parse_address(address, bytes) / BITS_PER_BYTE;
	int			family = length == sizeof(struct in_addr) ? AF_INET : AF_INET6;
	size_t		offset = family == AF_INET ?
		offsetof(struct sockaddr_in, sin_addr) : offsetof(struct sockaddr_in6, sin6_addr);
	const unsigned char *own = (const unsigned char *) interface->ifa_addr;
	const unsigned char *mask = (const unsigned char *) interface->ifa_netmask;
	int			bits = 0;

	if (own == NULL || mask == NULL || interface->ifa_addr->sa_family != family)
		return 0;
	for (int i = 0; i < length; i++)
	{
		if (((bytes[i] ^ own[offset + i]) & mask[offset + i]) != 0)
			return 0;
		bits += __builtin_popcount(mask[offset + i]);
	}
	return bits;
}

static void
check_programs(const CtlBundle *bundle)
{
	static const struct
	{
		const char *name;
		CtlComponent component;
	}			programs[] = {
		{"sudo", CTL_MEMBER}, {"pgbouncer", CTL_PROXY}, {"curl", CTL_PROXY},
		{"keepalived", CTL_KEEPALIVED}, {"pgbackrest", CTL_FULL_BACKUPS}
	};
	const char *missing = "";

	for (size_t i = 0; i < lengthof(programs); i++)
		if (ctl_has_component(bundle, programs[i].component) && !ctl_exists("/usr/bin", programs[i].name) &&
			!ctl_exists("/usr/sbin", programs[i].name))
			missing = psprintf("%s %s", missing, programs[i].name);
	if (missing[0] != '\0')
		refuse(psprintf("packages are missing:%s", missing), psprintf("Run: sudo apt-get install%s", missing));
}

static void
check_locale(const char *name)
{
	locale_t	locale = newlocale(LC_ALL_MASK, name, NULL);

	if (locale != NULL)
		freelocale(locale);
	else
		refuse(psprintf("this machine does not have the locale \"%s\"", name), "To add it, run: sudo dpkg-reconfigure locales");
}

static void
check_ports(const CtlApply *apply)
{
	const CtlMachine *self = apply->bundle.self;
	const char *session_port = ctl_spec_get(apply->bundle.spec, "proxy.session_port");
	const char *transaction_port = ctl_spec_get(apply->bundle.spec, "proxy.transaction_port");

	if (pgraft_try_port(self->address, 0) != 0)
		refuse(psprintf("this machine does not have the address %s of member \"%s\"", self->address, self->name),
			   "Each machine needs its own bundle.");
	if (apply->facts->database == CTL_DATABASE_UNUSED ||
		(apply->facts->database == CTL_DATABASE_TO_ADOPT && apply->facts->adoption == CTL_NO_ADOPTION))
	{
		if (!apply->facts->is_running)
			check_port(self, CTL_POSTGRES_PORT);
		check_port(self, CTL_CONSENSUS_PORT);
		if (ctl_spec_get(apply->bundle.spec, "settings.pgraft.http_port") == NULL)
			check_port(self, 8008);
	}
	if (!ctl_has_component(&apply->bundle, CTL_PROXY) || ctl_unit_is_started(CTL_PROXY_UNIT))
		return;
	if (!ctl_unit_is_started("pgbouncer.service"))
		check_port(self, 6432);
	check_port(self, 6433);
	check_port(self, 8009);
	if (session_port != NULL)
		check_port(self, ctl_number_of(session_port));
	if (transaction_port != NULL)
		check_port(self, ctl_number_of(transaction_port));
}

static void
check_port(const CtlMachine *self, int port)
{
	if (pgraft_try_port(self->address, port) == EADDRINUSE || pgraft_try_port("127.0.0.1", port) == EADDRINUSE)
		refuse(psprintf("port %d is in use", port), psprintf("To see the program, run: sudo ss -ltnp sport = :%d", port));
}

static void
check_files(const CtlApply *apply)
{
	const char *main_file = ctl_read_or_empty(CTL_DEBIAN_CONFIGURATION "/postgresql.conf");

	for (const CtlPlannedFile *file = apply->files; file->path != NULL; file++)
		if (file->text != NULL && ctl_is_foreign_file(file->path))
			refuse_file(file);
	if (main_file[0] != '\0' && ctl_conf_get(main_file, "include_dir") == NULL)
		refuse("\"" CTL_DEBIAN_CONFIGURATION "/postgresql.conf\" does not include \"conf.d\"", "Add the line: include_dir = 'conf.d'");

	/* an adoption compares the options */
	if (ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS) &&
		apply->facts->database != CTL_DATABASE_TO_ADOPT)
		(void) ctl_would_hide_backup_options();
	if (!ctl_has_component(&apply->bundle, CTL_PROXY))
		return;
	if (ctl_exists("/etc/pgraft", "proxy.env"))
		refuse("a proxy is already configured in \"/etc/pgraft/proxy.env\"", FOREIGN_HINT);
	if (has_own_pgbouncer())
		refuse("the service \"pgbouncer\" has a configuration of its own",
			   "If it is not needed, run \"sudo systemctl disable --now pgbouncer\".  Otherwise set: proxy.enabled = off");
}

/* Reports a file that somebody else has written, with the changes that it would need. */
static void
refuse_file(const CtlPlannedFile *file)
{
	pg_log_error("file \"%s\" was not written by this command", file->path);
	if (file->group == NULL)
		pg_log_error_detail("The bundle would change it as follows:\n%s", ctl_hba_diff(ctl_read_or_empty(file->path), file->text));
	if (strcmp(file->path, CTL_BACKUP_CONFIGURATION) == 0)
		pg_log_error_hint("To adopt its backups, move it to \"/etc/pgbackrest.conf\", which pgBackRest also reads.");
	pg_log_error_hint(FOREIGN_HINT);
	n_findings++;
}

/* The package's own option does not count. */
bool
ctl_would_hide_backup_options(void)
{
	char	   *text = ctl_read_or_empty("/etc/pgbackrest.conf");
	const char *line;

	while (access(CTL_BACKUP_CONFIGURATION, F_OK) != 0 && (line = strsep(&text, "\n")) != NULL)
		if (strchr("#[", line[0]) == NULL && strcmp(line, "repo1-path=/var/lib/pgbackrest") != 0)
		{
			refuse("pgBackRest is already configured in \"/etc/pgbackrest.conf\"", FOREIGN_HINT);
			return true;
		}
	return false;
}

/* Debian starts a PgBouncer on the proxy's port.  It may be disabled only if nobody has configured it. */
static bool
has_own_pgbouncer(void)
{
	const char *differences;

	if (!ctl_unit_is_started("pgbouncer.service") && !ctl_unit_has("pgbouncer.service", "UnitFileState", "enabled"))
		return false;
	differences = ctl_capture(CTL_WORDS("dpkg", "--verify", "pgbouncer"));
	return differences == NULL || strstr(differences, " /etc/pgbouncer/") != NULL;
}

/*
 * Checks that the new certificate is valid, and that members with the old and the new files trust
 * each other.
 */
static void
check_certificate(const CtlApply *apply)
{
	const CtlBundle *bundle = &apply->bundle;
	PgraftTlsText wanted[PGRAFT_TLS_FILES] = {{0}};
	PgraftTlsText present[PGRAFT_TLS_FILES] = {{0}};
	PgraftError error;

	take_text(&wanted[PGRAFT_TLS_CERTIFICATE], "member.crt", bundle->parts[CTL_PART_CERTIFICATE]);
	take_text(&wanted[PGRAFT_TLS_CA], "ca.crt", bundle->parts[CTL_PART_CA]);
	take_text(&present[PGRAFT_TLS_CERTIFICATE], "member.crt",
			  ctl_read_or_empty(psprintf(CTL_MEMBER_CERTIFICATES "/%s.crt", bundle->self->name)));
	take_text(&present[PGRAFT_TLS_CA], "ca.crt", ctl_read_or_empty(CTL_MEMBER_CERTIFICATES "/ca.crt"));
	if (pgraft_tls_check_peer(wanted, wanted, &error) != PGRAFT_TLS_FINE)
		refuse(psprintf("the bundle's certificate is not valid: %s", error.message),
			   "Check this machine's clock, or renew the certificate.");
	else if (apply->facts->database == CTL_DATABASE_MEMBER &&
			 (pgraft_tls_check_peer(wanted, present, &error) == PGRAFT_TLS_UNTRUSTED ||
			  pgraft_tls_check_peer(present, wanted, &error) == PGRAFT_TLS_UNTRUSTED))
		refuse("the bundle has another CA than this member, which would lose contact with the others",
			   "Check that \"pgraftctl bundle\" used this cluster's secrets directory.  A new CA takes three rounds: add it to \"members/ca.crt\", replace the certificates, and remove the old CA.");
}

static void
take_text(PgraftTlsText *text, const char *name, const char *data)
{
	text->path = name;
	text->data = unconstify(char *, data);
	text->length = strlen(data);
}
