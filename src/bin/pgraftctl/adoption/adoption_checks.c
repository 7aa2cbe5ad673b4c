/*-------------------------------------------------------------------------
 *
 * adoption_checks.c
 *	  Checks a running server against the bundle that is to adopt it.  Nothing here changes it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/adoption_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "adoption/adoption.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"

#define DESCRIBE_HINT "\"sudo pgraftctl describe --cluster " CTL_DEBIAN_CLUSTER "\" drafts the whole file."

static bool check_layout(PGconn *connection);
static bool check_keys(const CtlSpec *spec, const CtlSurvey *survey);
static bool covers(const char *key, const char *given, const char *needed);
static bool check_rules(const CtlSpec *spec, const char *key, const CtlList *rules);
static bool check_backups(const CtlApply *apply, const CtlSurvey *survey);
static bool check_passwords(const CtlApply *apply, PGconn *connection);
static bool check_password(PGconn *connection, const char *role, const char *password, const char *file);
static bool check_superuser_rules(const CtlSpec *spec, PGconn *connection);
static bool check_as_member(const CtlApply *apply);
static bool check_server_certificate(const CtlApply *apply, const char *certificates);

bool
ctl_check_adoption(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	PGconn	   *connection;
	CtlSurvey	survey;
	bool		passed;

	if (apply->facts->database != CTL_DATABASE_TO_ADOPT || apply->facts->adoption != CTL_NO_ADOPTION)
		return ctl_check_same_bundle(apply);
	if (apply->facts->has_primary)
		return ctl_fail("cannot adopt this database, because cluster \"%s\" exists already", ctl_spec_get(spec, "cluster"));
	if ((connection = ctl_connect_to_postgres(apply->facts->data_directory)) == NULL)
		return false;
	if (ctl_is_unused_database(apply->facts->data_directory))
	{
		pg_log_error("this machine's database is empty");
		pg_log_error_hint("Use --adopt only on the machine with the data.");
		return false;
	}
	survey = ctl_survey_server(connection);
	passed = survey.n_obstacles == 0;
	passed &= check_layout(connection);
	passed &= check_keys(spec, &survey);
	passed &= check_rules(spec, "hba", &survey.rules);
	passed &= check_rules(spec, "ident", &survey.maps);
	passed &= check_backups(apply, &survey);
	passed &= check_passwords(apply, connection);
	passed &= check_superuser_rules(spec, connection);
	passed &= check_as_member(apply);
	if (ctl_spec_is_on(spec, "proxy.enabled"))
		(void) ctl_warn_of_proxy_logins(connection, ctl_plan_rules(spec, ""), ctl_data_addresses(spec));
	PQfinish(connection);
	return passed;
}

/* Checks the values that "apply" cannot vary. */
static bool
check_layout(PGconn *connection)
{
	static const char *const fixed[][2] = {
		{"port", CppAsString2(CTL_POSTGRES_PORT)}, {"hba_file", CTL_DEBIAN_CONFIGURATION "/pg_hba.conf"}
	};
	bool		passed = true;

	for (size_t i = 0; i < lengthof(fixed); i++)
	{
		const char *value = ctl_ask(connection, "SELECT current_setting($1)", fixed[i][0]);

		if (strcmp(value, fixed[i][1]) == 0)
			continue;
		passed = ctl_fail("the server has %s = '%s', but this command needs '%s'", fixed[i][0], value, fixed[i][1]);
		pg_log_error_hint("To keep it, follow \"Adopt a server manually\" in the manual.");
	}
	return passed;
}

static bool
check_keys(const CtlSpec *spec, const CtlSurvey *survey)
{
	PQExpBuffer differences = createPQExpBuffer();

	for (int i = 0; i < survey->keys.n; i++)
	{
		const char *key = survey->keys.names[i];
		const char *given = ctl_spec_get(spec, key);
		int			least = ctl_find_setting(&survey->least, key);

		if (covers(key, given, survey->keys.values[i]) ||
			(ctl_spec_has_backups(spec) && ctl_is_archiving_key(key)) ||
			(least >= 0 && given != NULL &&
			 ctl_number_of(given) >= ctl_number_of(survey->least.values[least])))
			continue;
		if (given != NULL)
			appendPQExpBuffer(differences, "-%s", ctl_conf_entry(key, given));
		appendPQExpBuffer(differences, "+%s", ctl_conf_entry(key, survey->keys.values[i]));
	}
	if (differences->len == 0)
		return true;
	pg_log_error("the cluster file differs from the server, and needs these changes:\n%s", differences->data);
	pg_log_error_hint("Change a setting only after the adoption.  " DESCRIBE_HINT);
	return false;
}

/* Returns whether the file's value, which may be NULL, has all that the server needs. */
static bool
covers(const char *key, const char *given, const char *needed)
{
	if (strcmp(key, "requires.gigabytes") == 0)
		return true;
	if (given == NULL || strncmp(key, "requires.", strlen("requires.")) != 0)
		return given != NULL && strcmp(given, needed) == 0;
	for (char **item = ctl_split_list(needed); *item != NULL; item++)
		if (!ctl_has_item(given, *item))
			return false;
	return true;
}

/* Checks that the file has the server's rules or user maps in their order.  It may have more. */
static bool
check_rules(const CtlSpec *spec, const char *key, const CtlList *rules)
{
	const CtlListCell *rule = rules->head;

	for (int i = 0; i < spec->n_entries && rule != NULL; i++)
		if (strcmp(spec->entries[i].key, key) == 0 && ctl_hba_find(spec->entries[i].value, rule->text) != 0)
			rule = rule->next;
	if (rule == NULL)
		return true;
	pg_log_error("the cluster file lacks this rule of the server, or has it in another order:\n+%s", ctl_conf_entry(key, rule->text));
	pg_log_error_hint(DESCRIBE_HINT);
	return false;
}

/* Checks that the server would keep archiving, and that no backup would expire earlier. */
static bool
check_backups(const CtlApply *apply, const CtlSurvey *survey)
{
	const CtlSpec *spec = apply->bundle.spec;
	const CtlSettings *present = &survey->backup_options;
	CtlSettings planned = {0};
	bool		passed = true;

	if (!ctl_spec_has_backups(spec))
	{
		if (survey->stanza == NULL)
			return true;
		pg_log_error("the server archives with pgBackRest, but the cluster file has no backups");
		pg_log_error_hint(DESCRIBE_HINT);
		return false;
	}
	if (survey->has_other_archive)
	{
		pg_log_warning("the server's own archiving ends with the restart, and pgBackRest takes over");
		pg_log_warning_hint("Keep the old archive for as long as you need its backups.  Whatever reads from it gets no later WAL.");
	}
	if (survey->stanza == NULL)
		passed = !ctl_would_hide_backup_options();
	else if (strcmp(survey->stanza, ctl_spec_get(spec, "backup.stanza")) != 0)
	{
		passed = ctl_fail("the server archives to another stanza than that of the cluster file");
		pg_log_error_hint("In the cluster file, write: backup.stanza = '%s'", survey->stanza);
	}
	(void) ctl_read_backup_options(ctl_plan_backup_options(&apply->bundle), &planned);
	for (int i = 0; i < present->n; i++)
	{
		const char *name = present->names[i];
		int			j = ctl_find_setting(&planned, name);

		if (j >= 0 && (strcmp(planned.values[j], present->values[i]) == 0 ||
					   (strcmp(name, "repo1-retention-full") == 0 &&
						ctl_number_of(planned.values[j]) > ctl_number_of(present->values[i]))))
			continue;
		passed = ctl_fail("pgBackRest would lose its value of \"%s\"", name);
		if (ctl_is_secret_option(name))
			pg_log_error_hint("Copy that line into \"backup.secrets\" in the secrets directory.");
		else
			pg_log_error_hint("It is now '%s'.  " DESCRIBE_HINT, present->values[i]);
	}
	return ctl_check_adopted_repository(apply, survey->stanza != NULL) && passed;
}

/* Checks that the bundle would replace no password.  Records whether the superuser has one. */
static bool
check_passwords(const CtlApply *apply, PGconn *connection)
{
	const CtlBundle *bundle = &apply->bundle;
	const CtlSpec *spec = bundle->spec;
	bool		passed = check_password(connection, "postgres", bundle->parts[CTL_PART_PASSWORD], "postgres.password");

	apply->facts->had_password = ctl_verifier_of(connection, "postgres")[0] != '\0';
	passed &= check_password(connection, "pgraft_proxy", bundle->parts[CTL_PART_PROXY_PASSWORD], "proxy.password");
	foreach_application(one, spec)
		passed &= check_password(connection, one->role, ctl_application_password(bundle, one),
								 one->password_file);
	return passed;
}

/* Checks one role against its password from that file, which may be NULL. */
static bool
check_password(PGconn *connection, const char *role, const char *password, const char *file)
{
	if (password == NULL || !ctl_has_other_password(connection, role, password))
		return true;
	pg_log_error("role \"%s\" has a password, and the bundle would replace it", role);
	pg_log_error_hint("Write that password into \"%s\" in the secrets directory, and create new bundles.", file);
	if (strncmp(ctl_verifier_of(connection, role), "md5", strlen("md5")) == 0)
		pg_log_error_hint("Members cannot use its MD5 hash, so also enter it again in: sudo -u postgres psql -c \"SET password_encryption = 'scram-sha-256'\" -c %s",
						  ctl_shell_word(psprintf("\\password %s", ctl_quote_name(role))));
	return false;
}

/*
 * Checks the rules for the superuser from the members' addresses, and from those of its present clients.  The
 * cluster's rules come first, and ask for the password in all subnets of a member.
 */
static bool
check_superuser_rules(const CtlSpec *spec, PGconn *connection)
{
	const char *own = ctl_ask(connection, "SELECT pg_read_file(current_setting('hba_file'))", NULL);
	const char *addresses = psprintf("127.0.0.1,%s", ctl_data_addresses(spec));
	PGresult   *rows = ctl_query(connection, "SELECT datname, address FROM pg_database, (SELECT unnest(string_to_array($1, ','))"
								 " UNION SELECT host(client_addr) FROM pg_stat_activity WHERE usename = 'postgres' AND client_addr IS NOT NULL)"
								 " a (address) WHERE datallowconn ORDER BY 2, 1", 1, &addresses, CTL_OR_EXIT);
	const char *rejected = NULL;

	for (int i = 0; i < PQntuples(rows); i++)
	{
		CtlLogin	login = {PQgetvalue(rows, i, 0), "postgres", "postgres\n", PQgetvalue(rows, i, 1)};
		const char *method = ctl_hba_method(own, &login);

		if (method == NULL || ctl_has_line("scram-sha-256\nmd5\npassword\n" CTL_UNKNOWN_METHOD "\n", method))
			continue;
		if (strcmp(method, "reject") == 0)
		{
			rejected = login.address;
			continue;
		}
		pg_log_error("role \"postgres\" logs in from %s with the method \"%s\", but would need its password", login.address, method);
		pg_log_error_hint("Give its clients a role of their own or the password, and put this rule first: host all postgres samenet scram-sha-256");
		return false;
	}
	if (rejected != NULL)
		pg_log_warning("a rule rejects role \"postgres\" from %s, but the members' subnets will be admitted with its password", rejected);
	return true;
}

/* Runs the checks that need the member's certificates as files. */
static bool
check_as_member(const CtlApply *apply)
{
	const CtlBundle *bundle = &apply->bundle;
	char	   *directory = ctl_temporary_template("certificates");
	bool		passed;

	if (mkdtemp(directory) == NULL)
		return ctl_fail("could not create directory \"%s\": %m", directory);
	passed = ctl_write_file(psprintf("%s/ca.crt", directory), bundle->parts[CTL_PART_CA], 0600) &&
		ctl_write_file(psprintf("%s/%s.crt", directory, bundle->self->name), bundle->parts[CTL_PART_CERTIFICATE], 0600) &&
		ctl_write_file(psprintf("%s/%s.key", directory, bundle->self->name), bundle->parts[CTL_PART_KEY], 0600);
	if (passed)
	{
		passed = check_server_certificate(apply, directory);
		passed &= ctl_run_tool(ctl_adopt_command(apply, directory, "--check"));
	}
	(void) ctl_remove_tree(directory);
	return passed;
}

/* Checks that proxies and new machines can verify a certificate that the server keeps. */
static bool
check_server_certificate(const CtlApply *apply, const char *certificates)
{
	CtlMemberSpec spec = {
		.data_directory = apply->facts->data_directory, .name = apply->bundle.self->name,
		.certificates = certificates
	};
	CtlServerTls tls;

	if (!ctl_write_file(psprintf("%s/members.crt", certificates), apply->bundle.parts[CTL_PART_CA], 0600) ||
		!ctl_write_file(psprintf("%s/ca.crt", certificates), ctl_server_cas(&apply->bundle), 0600))
		return false;
	tls = ctl_find_server_tls(&spec, false, "");
	if (rename(psprintf("%s/members.crt", certificates), psprintf("%s/ca.crt", certificates)) != 0)
		return ctl_fail("could not rename a file in \"%s\": %m", certificates);
	if (tls.certificate == NULL || tls.is_trusted)
		return true;
	pg_log_error("the server keeps its certificate \"%s\", which the proxies and the other machines could not verify", tls.certificate);
	pg_log_error_hint("Copy the certificate of its root CA to \"server-ca.crt\" in the secrets directory, and create new bundles.");
	return false;
}
