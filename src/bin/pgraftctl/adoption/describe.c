/*-------------------------------------------------------------------------
 *
 * describe.c
 *	  pgraftctl describe: drafts a cluster file from a running server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/describe.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <unistd.h>

#include "adoption/adoption.h"
#include "cluster/cluster.h"
#include "server/server.h"

static int	run_describe(CtlOptions *options);
static bool check_draft(void);
static const char *own_name(void);
static const char *own_address(void);
static void print_backups(const CtlSurvey *survey);
static void print_keys(const CtlSettings *keys, const char *prefix, bool of_archiving);
static void print_key(const char *key, const char *value);

static PQExpBuffer draft;

const CtlCommand ctl_cmd_describe = {
	.name = "describe",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR",
	.summary = "draft a cluster file from a running server",
	.details = "Prints a cluster file with the settings, rules and backups of the server in `DIR`, and with what other "
	"machines need for its data.  Add the other members and the virtual IP, and continue with `bundle` and "
	"`apply --adopt`.  It changes nothing, and prints no secret of pgBackRest.",
	.example = "describe --cluster 17/main >shop.conf",
	.see = "[adopt an existing database](../deploy/existing-database.md)",
	.options = {CTL_OPTS_SERVER},
	.only_prints = true,
	.run = run_describe
};

static int
run_describe(CtlOptions *options)
{
	PGconn	   *connection;
	CtlSurvey	survey;
	const char *name;

	if (geteuid() == 0)
		ctl_become_postgres();
	if (!ctl_locate_server(&options->data_directory, options->packaged, options->command_line, false))
		return CTL_USAGE;
	connection = ctl_connect_to_postgres(options->data_directory);
	ctl_exit_unless(connection != NULL && ctl_check_superuser(connection));
	if (ctl_ask(connection, "SELECT current_setting('pgraft.mode', true) = 'ha'", NULL)[0] == 't')
		pg_fatal("this server is a member of a cluster already");
	survey = ctl_survey_server(connection);
	name = ctl_read_spec_value(CTL_SPEC_NAME, ctl_ask(connection, "SELECT datname FROM pg_database WHERE NOT datistemplate"
													  " ORDER BY datname = 'postgres', pg_database_size(oid) DESC LIMIT 1", NULL));
	PQfinish(connection);
	draft = createPQExpBuffer();
	appendPQExpBufferStr(draft, "# Add the other machines as NAME=ADDRESS, and a free address for the applications.\n");
	print_key("cluster", name != NULL ? name : "main");
	print_key("members", psprintf("%s=%s", own_name(), own_address()));
	appendPQExpBufferStr(draft, "# proxy.address = '10.0.0.100/24'\nproxy.pool_mode = session\n\n");
	print_backups(&survey);
	appendPQExpBufferStr(draft, "\n# The rest describes the server.  \"apply --adopt\" checks that it is complete.\n");
	print_keys(&survey.keys, "locale", false);
	print_keys(&survey.keys, "data_checksums", false);
	print_keys(&survey.keys, "requires.", false);
	print_keys(&survey.keys, "settings.", false);
	appendPQExpBufferStr(draft, "\n# The first rule that matches counts.  A login through a proxy comes from the address of a member.\n");
	for (const CtlListCell *rule = survey.rules.head; rule != NULL; rule = rule->next)
		print_key("hba", rule->text);
	for (const CtlListCell *map = survey.maps.head; map != NULL; map = map->next)
		print_key("ident", map->text);
	ctl_progress("%s", draft->data);
	return check_draft() && survey.n_obstacles == 0 ? CTL_OK : CTL_FAILED;
}

/* Reports what "bundle" would refuse in the draft, apart from the members, which the user adds. */
static bool
check_draft(void)
{
	CtlSpec    *spec = ctl_parse_spec(draft->data);
	int			n = 0;

	for (int i = 0; i < spec->n_mistakes; i++)
		if (spec->mistakes[i].line != ctl_line_of_setting(draft->data, "members"))
			spec->mistakes[n++] = spec->mistakes[i];
	spec->n_mistakes = n;
	return ctl_check_spec(spec, "the draft", true);
}

static const char *
own_name(void)
{
	char		host[HOST_NAME_MAX + 1] = "";
	const char *name;

	(void) gethostname(host, sizeof(host) - 1);
	name = ctl_read_spec_value(CTL_SPEC_NAME, pnstrdup(host, strcspn(host, ".")));
	return name != NULL && strcmp(name, "localhost") != 0 ? name : "db1";
}

/* Returns the machine's first IPv4 address, or a placeholder that no cluster file accepts. */
static const char *
own_address(void)
{
	char	   *text = pg_malloc(INET_ADDRSTRLEN);
	const char *found = NULL;
	struct ifaddrs *all = NULL;

	(void) getifaddrs(&all);
	for (const struct ifaddrs *one = all; one != NULL && found == NULL; one = one->ifa_next)
		if (one->ifa_addr != NULL && one->ifa_addr->sa_family == AF_INET &&
			(one->ifa_flags & IFF_LOOPBACK) == 0)
			found = inet_ntop(AF_INET, (const char *) one->ifa_addr + offsetof(struct sockaddr_in, sin_addr),
							  text, INET_ADDRSTRLEN);
	freeifaddrs(all);
	return found != NULL ? found : "?";
}

static void
print_backups(const CtlSurvey *survey)
{
	const CtlSettings *options = &survey->backup_options;

	if (survey->stanza == NULL)
	{
		appendPQExpBufferStr(draft, survey->has_other_archive ?
							 "# All members keep the server's own archiving.  To move to pgBackRest instead, replace\n"
							 "# the lines of this paragraph by \"backup.path\" or \"backup.s3.bucket\".\n" :
							 "# For backups, replace this line by \"backup.path\" or \"backup.s3.bucket\".\n");
		appendPQExpBufferStr(draft, "backup = none\n");
		print_keys(&survey->keys, "", true);
		return;
	}
	appendPQExpBufferStr(draft, "# All members must reach this repository.\n");
	print_key("backup.stanza", survey->stanza);
	for (int i = 0; i < options->n; i++)
	{
		const char *name = options->names[i];

		if (ctl_is_secret_option(name))
			appendPQExpBuffer(draft, "# Put \"%s=...\" into \"backup.secrets\" in the secrets directory.\n", name);
		else
			print_key(strcmp(name, "repo1-path") == 0 ? "backup.path" :
					  strcmp(name, "repo1-retention-full") == 0 ? "backup.retention" :
					  psprintf("backup.options.%s", name), options->values[i]);
	}
}

static void
print_keys(const CtlSettings *keys, const char *prefix, bool of_archiving)
{
	for (int i = 0; i < keys->n; i++)
		if (strncmp(keys->names[i], prefix, strlen(prefix)) == 0 &&
			ctl_is_archiving_key(keys->names[i]) == of_archiving)
			print_key(keys->names[i], keys->values[i]);
}

static void
print_key(const char *key, const char *value)
{
	appendPQExpBufferStr(draft, ctl_conf_entry(key, value));
}
