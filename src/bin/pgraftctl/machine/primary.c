/*-------------------------------------------------------------------------
 *
 * primary.c
 *	  Connects "apply" to whichever member is the primary, and serializes the machines with a lock.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cluster/search.h"
#include "machine/machine.h"

#define RETRY_MS 500
#define LOCKED "locked"

static const char *superuser_login(void);
static PGconn *reconnect(const void *apply);
static bool hold_lock(const CtlApply *apply);

PGconn *
ctl_try_primary(const CtlApply *apply, const char **reason)
{
	const CtlBundle *bundle = &apply->bundle;
	const char *login = superuser_login();
	const char *password = bundle->parts[CTL_PART_PASSWORD];
	CtlSearch	search = {
		.need = CTL_NEEDS_EXTENSION, .seconds = CTL_PROBE_SECONDS,
		.cluster = apply->facts->cluster[0] != '\0' ? apply->facts->cluster : NULL,
		.cluster_name = ctl_spec_get(bundle->spec, "cluster")
	};

	/* the checks come before the first file */
	if (apply->facts->database == CTL_DATABASE_UNUSED || apply->facts->database == CTL_DATABASE_TO_ADOPT ||
		(bundle->parts[CTL_PART_SERVER_CA] != NULL && access(CTL_SERVER_CAS, F_OK) != 0))
	{
		static const char *ca_file = NULL;

		ca_file = ca_file != NULL ? ca_file : ctl_memory_file(ctl_server_cas(bundle));
		login = ctl_with_option(login, "sslrootcert", ca_file);
	}

	/* the cluster has the password in ~/.pgpass until that is changed */
	search.logins[0] = ctl_with_option(login, "password", password);
	search.logins[1] = login;
	(void) unsetenv("PGPASSWORD");

	/* the socket needs neither a password nor a rule */
	ctl_add_hosts(&search, ctl_endpoint(psprintf(DEFAULT_PGSOCKET_DIR ",%s", ctl_data_addresses(bundle->spec)),
										CppAsString2(CTL_POSTGRES_PORT)));
	ctl_exit_unless(ctl_search_primary(&search) != CTL_SERVER_TOO_OLD);
	if (search.primary.login != login)
		(void) setenv("PGPASSWORD", password, 1);
	*reason = search.reasons;
	return search.connection;
}

static const char *
superuser_login(void)
{
	return psprintf("user=postgres dbname=postgres sslmode=verify-ca sslrootcert=%s",
					access(CTL_SERVER_CAS, F_OK) == 0 ? CTL_SERVER_CAS : CTL_MEMBER_CERTIFICATES "/ca.crt");
}

PGconn *
ctl_await_primary(const CtlApply *apply, CtlStep meanwhile)
{
	CtlWait		wait = ctl_begin_wait("a primary",
									  CTL_SECONDS(apply->options->timeout_seconds), RETRY_MS);
	const char *reason;
	PGconn	   *primary;

	while ((primary = ctl_try_primary(apply, &reason)) == NULL)
	{
		if (ctl_wait_is_over(&wait))
		{
			pg_log_error("could not log in to a primary");
			pg_log_error_detail("%s", reason);
			pg_log_error_hint(CTL_LOGIN_HINT "  " CTL_JOURNAL_HINT);
			exit(CTL_FAILED);
		}
		ctl_exit_unless(meanwhile == NULL || meanwhile(apply));
		(void) ctl_keep_waiting(&wait);
	}
	return primary;
}

char *
ctl_primary_conninfo(PGconn *primary)
{
	return psprintf("%s %s", ctl_endpoint(PQhost(primary), PQport(primary)), superuser_login());
}

CtlShared
ctl_shared_of(const CtlApply *apply)
{
	CtlShared	shared = {
		.options = apply->options, .data_directory = apply->facts->data_directory,
		.settings = ctl_spec_section(apply->bundle.spec, "settings."),
		.reconnect = reconnect, .caller = apply, .conninfo_of = ctl_primary_conninfo
	};

	return shared;
}

static PGconn *
reconnect(const void *apply)
{
	return ctl_await_primary(apply, NULL);
}

bool
ctl_is_local(const CtlApply *apply, PGconn *primary)
{
	return PQhost(primary)[0] == '/' || strcmp(PQhost(primary), apply->bundle.self->address) == 0;
}

char *
ctl_ask(PGconn *primary, const char *sql, const char *parameter)
{
	return ctl_value_or_empty(ctl_read(primary, sql, parameter != NULL, &parameter, CTL_OR_EXIT));
}

bool
ctl_store(const CtlOptions *options, PGconn *primary, const char *key, const char *value)
{
	const char *parameters[] = {key, value};

	if (strcmp(ctl_stored(primary, key), value) == 0)
		return false;
	if (!options->check)
		PQclear(value[0] != '\0' ? ctl_query(primary, "SELECT pgraft_kv_put($1, $2)", 2, parameters, CTL_OR_EXIT) :
				ctl_query(primary, "SELECT pgraft_kv_delete($1)", 1, parameters, CTL_OR_EXIT));
	return true;
}

bool
ctl_run_locked(CtlStep step, const CtlApply *apply, bool as_postgres)
{
	CtlChild	holder = {.output = CTL_OUTPUT_KEPT};
	CtlChild	worker = {0};
	CtlWait		wait = ctl_begin_wait("the lock \"" CTL_APPLY_LOCK_KEY "\"",
									  CTL_SECONDS(apply->options->timeout_seconds), 0);

	ctl_start_step(&holder, hold_lock, apply, true);
	while (!ctl_await_child(&holder, CTL_POLL_MS) && !ctl_has_line(holder.text.data, LOCKED))
		ctl_report_wait(&wait);
	if (!holder.has_exited)
		ctl_start_step(&worker, step, apply, as_postgres);
	while (!ctl_await_child(&holder, 0))
	{
		if (!ctl_await_child(&worker, CTL_POLL_MS))
			continue;
		(void) ctl_end_child(&holder, SIGTERM);
		return worker.code == CTL_OK;
	}
	if (worker.pid != 0)
		(void) ctl_end_child(&worker, SIGTERM);
	pg_log_error("could not hold the lock \"" CTL_APPLY_LOCK_KEY "\"");
	pg_log_error_detail("%s", ctl_trim(holder.text.data, holder.text.len));
	pg_log_error_hint("Run the command again.  " CTL_JOURNAL_HINT);
	return false;
}

/* Becomes "pgraftctl lock", which renews the lock across switchovers until it is terminated. */
static bool
hold_lock(const CtlApply *apply)
{
	ctl_exec(CTL_WORDS(ctl_find_program("pgraftctl"), "lock", "-d", ctl_primary_conninfo(ctl_await_primary(apply, NULL)),
					   "--ttl", "30", "--timeout", psprintf("%d", apply->options->timeout_seconds), CTL_APPLY_LOCK_KEY,
					   "--", "sh", "-c", "echo $0; exec sleep infinity", LOCKED));
	return ctl_fail("could not execute \"pgraftctl lock\": %m");
}
