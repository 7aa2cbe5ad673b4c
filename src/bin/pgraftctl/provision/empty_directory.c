/*-------------------------------------------------------------------------
 *
 * empty_directory.c
 *	  What happens to an empty data directory.
 *
 * An empty directory does not say whether its cluster exists.  The disk may be new, or the
 * data may be lost.  So no supervisor ever makes a cluster.  It waits for a primary, and
 * copies that.  An operator makes the cluster, once, with "pgraftctl init", which refuses to
 * do so while another member runs or may run.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/empty_directory.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/net.h"

#include "cli/cli.h"
#include "provision/provision.h"
#include "server/server.h"

#define ANSWER_MS 2000
#define POLL_INTERVAL_MS 1000
#define MAX_BACKOFF_MS 60000	/* each attempt may copy the database */
#define PRIMARY_TIMEOUT_MS 30000	/* in which a cluster with a majority has
									 * a primary */

static PgraftProbe probe_hosts(const char *conninfo, char **endpoint);
static const char *current_password(const CtlOptions *options);
static bool is_whole(const CtlOptions *options);
static bool find_primary(const CtlOptions *options);

bool
ctl_check_no_member_runs(const char *members)
{
	char	   *endpoint = NULL;
	PgraftProbe found = members != NULL ? probe_hosts(members, &endpoint) : PGRAFT_PROBE_REFUSES;

	if (found == PGRAFT_PROBE_REFUSES)
		return true;
	if (found == PGRAFT_PROBE_LISTENS)
	{
		pg_log_error("a server is running at %s, so the cluster already exists", endpoint);
		pg_log_error_hint("\"pgraftctl run\" makes this server a member as soon as the cluster has a primary.  If a majority of the members is permanently lost, run \"pgraftctl recover\" on the member with the newest data.");
	}
	else
	{
		pg_log_error("could not determine whether a server is running at %s", endpoint);
		pg_log_error_hint("Start that machine or container first.");
	}
	return false;
}

/* Whether a server listens at any of these hosts.  The endpoint is that one, or one that does not answer. */
static PgraftProbe
probe_hosts(const char *conninfo, char **endpoint)
{
	const char *hosts = ctl_option_of(conninfo, "host");
	const char *ports = ctl_option_of(conninfo, "port");
	PgraftProbe found = PGRAFT_PROBE_REFUSES;

	if (hosts == NULL)
		hosts = "localhost";
	if (ports == NULL)
		ports = DEF_PGPORT_STR;
	for (int i = 0; i < ctl_count_items(hosts) && found != PGRAFT_PROBE_LISTENS; i++)
	{
		char	   *host = ctl_item_of(hosts, i);
		char	   *port = ctl_item_of(ports, i);
		PgraftProbe answer = pgraft_probe_postgres(host, (unsigned int) strtoul(port, NULL, 10), ANSWER_MS);

		if (answer != PGRAFT_PROBE_REFUSES)
		{
			found = answer;
			pg_free(*endpoint);
			*endpoint = psprintf("%s, port %s", host, port);
		}
		pg_free(host);
		pg_free(port);
	}
	return found;
}

bool
ctl_wait_for_member(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	const char *with = options->with;
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, POLL_INTERVAL_MS);
	int64		next_attempt = 0;
	int			backoff = POLL_INTERVAL_MS;

	ctl_share_output();
	if (!ctl_make_parent(options->data_directory))
		return false;
	while (!ctl_end_requested)
	{
		CtlOptions	how = *options;

		ctl_reset_memory();
		how.password = current_password(options);
		if ((is_whole(options) || (ctl_now_ms() >= next_attempt && find_primary(&how))) &&
			ctl_try_lock_supervisor(directory))
		{
			ctl_keep_all_memory();
			how.with = with;

			/* an operator may have filled it meanwhile */
			if (is_whole(options) || ctl_join(&how) == CTL_OK || ctl_server_is_running(directory))
				return true;
			if (ctl_is_catching_up(directory))
				with = NULL;	/* that backup does not start */
			ctl_unlock_supervisor();
			next_attempt = ctl_now_ms() + backoff;
			backoff = Min(backoff * 2, MAX_BACKOFF_MS);
		}
		(void) ctl_keep_waiting(&wait);
	}
	return false;
}

/*
 * Returns the password that the password file has now, or else the one that it had at the start.
 */
static const char *
current_password(const CtlOptions *options)
{
	char	   *latest = options->password_file != NULL && access(options->password_file, R_OK) == 0 ?
		ctl_read_password(options->password_file) : NULL;

	return latest != NULL ? latest : options->password;
}

/*
 * Whether the server can be started.  An init or join that was interrupted at its end may have
 * made a member that the others count: it must not wait for them, as they wait for it.
 */
static bool
is_whole(const CtlOptions *options)
{
	CtlOptions	wanted = *options;
	CtlLocalMember member = {0};
	const bool *has = member.facts.has;

	if (!ctl_has_data(options->data_directory))
		return false;
	ctl_inspect_member(options->data_directory, &member);
	if (has[PGRAFT_HAS_DAMAGED_JOIN] || has[PGRAFT_HAS_DAMAGED_IDENTITY])
		return ctl_check_member(&member, PGRAFT_FOR_JOIN);
	if (has[PGRAFT_HAS_PARTIAL_BACKUP])
		return false;
	if (!member.join.unfinished)
		return true;
	if (wanted.cluster_id == NULL)
		wanted.cluster_id = member.identity.cluster_id;
	return member.identity.node_id == options->node_id && ctl_is_configured(ctl_member_spec(&wanted));
}

/* Returns whether there is a primary to copy, and says once what it waits for. */
static bool
find_primary(const CtlOptions *options)
{
	static bool said_empty = false;
	static int64 servers_since = 0;
	static bool said_stuck = false;
	static bool said_refused = false;
	char	   *endpoint = NULL;
	const char *obstacle;
	CtlSource	source;

	if (probe_hosts(options->from, &endpoint) != PGRAFT_PROBE_LISTENS)
	{
		pg_free(endpoint);
		servers_since = 0;
		if (!said_empty)
		{
			pg_log_info("\"%s\" is empty, and no other member is running: waiting for a primary to copy", options->data_directory);
			pg_log_info_hint("If this cluster is new, create it with \"pgraftctl init\" on one member, once (in the container image: \"pgraft init\").");
		}
		said_empty = true;
		return false;
	}
	pg_free(endpoint);
	if ((obstacle = ctl_why_unreadable(options->data_directory)) != NULL)
		return ctl_fail("%s", obstacle);
	if (ctl_find_primary(ctl_from_with_password(options), "", 0,
						 ctl_confirmed_epoch(ctl_consensus_directory(options->data_directory)),
						 NULL, &source))
	{
		ctl_forget_source(&source);
		return true;
	}
	if (source.refuses_login && !said_refused)
	{
		pg_log_warning("a member refuses the superuser's password, so this member cannot join");
		if (options->password_file != NULL)
			pg_log_warning_hint("Write the cluster's password into \"%s\", which is read at each attempt.",
								options->password_file);
	}
	said_refused = source.refuses_login;

	/* without a login, it is unknown whether there is a primary */
	if (servers_since == 0 || source.refuses_login)
		servers_since = ctl_now_ms();
	if (!said_stuck && ctl_now_ms() >= servers_since + PRIMARY_TIMEOUT_MS)
	{
		pg_log_warning("the cluster has no primary, so this member cannot join");
		pg_log_warning_hint("If a majority of the members is permanently lost, run \"pgraftctl recover\" on the member with the newest data.");
		said_stuck = true;
	}
	return false;
}
