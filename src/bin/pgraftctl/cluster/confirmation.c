/*-------------------------------------------------------------------------
 *
 * confirmation.c
 *	  Asks before a destructive command, and names what it affects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/confirmation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/storage.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"

typedef struct Subject
{
	PGconn	   *connection;
	const char *id;				/* of {member} */
} Subject;

static const char *describe(const char *name, const void *arg);
static const char *describe_member(PGconn *connection, const char *id);
static const char *describe_server(const char *name, const void *arg);
static char *value_of(PGconn *connection, const char *sql, const char *parameter);

/* A connection of our own is closed before the question: the user may think for long. */
void
ctl_confirm_change(const CtlOptions *options, PGconn *connection, const char *member, const char *question)
{
	Subject		subject = {connection, NULL};

	if (options->yes)
		return;
	if (connection == NULL)
		subject.connection = ctl_connect_to_cluster(options);
	if (member != NULL)
		subject.id = ctl_find_member(subject.connection, member);
	question = ctl_fill_in(question, describe, &subject);
	if (connection == NULL)
		PQfinish(subject.connection);
	ctl_exit_unless(ctl_confirm(options, question));
}

bool
ctl_confirm_local(const CtlOptions *options, const char *question)
{
	return options->yes ||
		ctl_confirm(options, ctl_fill_in(question, describe_server, options->data_directory));
}

static const char *
describe(const char *name, const void *arg)
{
	const Subject *subject = arg;
	PGconn	   *connection = subject->connection;
	const char *cluster;

	if (strcmp(name, "member") == 0)
		return describe_member(connection, subject->id);
	if (strcmp(name, "self") == 0)
		return describe_member(connection, value_of(connection, "SELECT current_setting('pgraft.node_id')", NULL));
	if (strcmp(name, "primary") == 0)
		return describe_member(connection,
							   value_of(connection, "SELECT coalesce(primary_id, old_primary_id) FROM pg_stat_pgraft_ha", NULL));
	cluster = value_of(connection, "SELECT current_setting('pgraft.cluster_id')", NULL);
	return cluster != NULL ? psprintf("cluster \"%s\"", cluster) : "an unknown cluster";
}

/* The address tells clusters apart that have kept the default names. */
static const char *
describe_member(PGconn *connection, const char *id)
{
	const char *details;

	if (id == NULL)
		return "an unknown member";
	details = value_of(connection, "SELECT concat_ws(' at ', nullif(name, ''), address) FROM pgraft_get_nodes()"
					   " WHERE node_id = $1::int", id);
	return details != NULL ? psprintf("member %s (%s)", id, details) : psprintf("member %s", id);
}

/* A directory that was moved or copied still says whose it is. */
static const char *
describe_server(const char *name, const void *arg)
{
	const char *directory = arg;
	PgraftIo	io;
	PgraftIdentity identity;
	PgraftError error = {0};
	PgraftErrorCode code;
	const char *member;

	(void) name;
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, ctl_consensus_directory(directory), &identity, &error);
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
		return psprintf("the server in \"%s\"", directory);
	member = ctl_peek_setting(directory, "pgraft.name");
	return psprintf("member %u%s of cluster \"%s\" in \"%s\"", identity.node_id,
					member != NULL && member[0] != '\0' ? psprintf(" (%s)", member) : "", identity.cluster_id, directory);
}

/* Returns the only value, or NULL without a message: a role may lack the privilege to see it. */
static char *
value_of(PGconn *connection, const char *sql, const char *parameter)
{
	return ctl_value(ctl_try_query(connection, sql, parameter != NULL ? 1 : 0, &parameter, CTL_USER_TIMEOUT));
}
