/*-------------------------------------------------------------------------
 *
 * hints.c
 *	  Replaces hints of the server that name SQL functions with hints that name commands.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/hints.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/remedies.h"

#include "cluster/cluster.h"

static const char *quoted_command(const char *command, const void *arg);

/* A command in braces gets the options of the connection. */
static const struct
{
	const char *remedy;
	const char *hint;
}			hints[] = {
	{PGRAFT_REMEDY_SEE_MEMBERS, "{members} shows the members."},
	{PGRAFT_REMEDY_SEE_STATUS, "{status} shows the members and their problems."},
	{PGRAFT_REMEDY_BECOME_MEMBER,
		"Connect to a member.  \"pgraftctl init\" and \"pgraftctl adopt\" create a cluster, and \"pgraftctl join\" and \"pgraftctl add\" add a server to one."
	},
	{PGRAFT_REMEDY_JOIN_AGAIN,
		"Connect to a member.  To add this server again, use \"pgraftctl join\" in HA mode, and otherwise \"pgraftctl add\"."
	},
	{PGRAFT_REMEDY_REMOVE_LOST, "{members} shows the members.  {remove ID} removes one that is permanently lost."},
	{PGRAFT_REMEDY_KEEP_MAJORITY, "Bring the missing member back first.  If it is permanently lost, remove or replace that one first."},
	{PGRAFT_REMEDY_KEEP_COMMITS, "If it is the primary, run {switchover} first.  If members are down, start them."},
	{PGRAFT_REMEDY_KEEP_WAL, "Run \"pgraftctl archive retry\" on that member's machine, while its server is running."},
	{PGRAFT_REMEDY_RESTORE_MAJORITY, "A majority of the voters must be running and reach each other; {status} shows which do not answer."},
	{PGRAFT_REMEDY_AWAIT_PRIMARY, "Wait until {status} shows a primary."},
	{PGRAFT_REMEDY_START_MEMBER,
		"If it is stopped, run \"pgraftctl start\" on its machine.  If it is running, check the firewall for its \"pgraft.port\".  {status} shows the other members."
	},
	{PGRAFT_REMEDY_REPAIR_MEMBER, "Run \"pgraftctl rejoin\" on its machine first, or choose another member: see {status}."},
	{PGRAFT_REMEDY_REPAIR_OTHERS, "Start or repair the other members first: see {status}."},
	{PGRAFT_REMEDY_SWITCH_OVER, "Make another member the primary first, with {switchover}."},
	{PGRAFT_REMEDY_SWITCH_OVER_OR_FORCE,
		"Run {switchover} first, or add --force.  {restart --rolling} restarts all members, the primary last."
	},
	{PGRAFT_REMEDY_CURE_OR_FORCE, "{status} shows the cure.  To promote an unfit member anyway, add --allow-unfit to \"pgraftctl switchover\"."},
	{PGRAFT_REMEDY_OMIT_TIME, "To switch over now, omit --at."},
	{PGRAFT_REMEDY_AWAIT_LOCK, "Wait until its holder releases the lock, or end the \"pgraftctl lock\" that holds it."}
};

const char *
ctl_hint_of(PGconn *connection, const PGresult *error)
{
	const char *remedy = PQresultErrorField(error, PGRAFT_REMEDY_FIELD);
	CtlOptions	options = {
		.host = PQhost(connection), .port = PQport(connection), .user = PQuser(connection)
	};

	for (size_t i = 0; remedy != NULL && i < lengthof(hints); i++)
		if (strcmp(hints[i].remedy, remedy) == 0)
			return ctl_fill_in(hints[i].hint, quoted_command, &options);
	return PQresultErrorField(error, PG_DIAG_MESSAGE_HINT);
}

static const char *
quoted_command(const char *command, const void *arg)
{
	return psprintf("\"%s\"", ctl_command(arg, command));
}
