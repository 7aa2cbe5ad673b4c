/*-------------------------------------------------------------------------
 *
 * initial.c
 *	  pgraft.initial_cluster: the members of which pgraft_init() makes a cluster, and
 *	  their addresses after they have moved.
 *
 * The addresses are for members that have all moved at once.  Then no leader can be elected
 * that would announce the others' addresses.  A reload is enough.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/initial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "pgraft/setting_syntax.h"
#include "pgraft/settings.h"

#include "internal.h"

static void own_member(struct raft_member *member);
static bool parse_initial_member(char *item, int number, struct raft_member *member,
								 PgraftError *error);

static void
own_member(struct raft_member *member)
{
	memset(member, 0, sizeof(*member));
	member->id = (raft_id) pgraft_node_id;
	member->incarnation = 1;
	member->role = RAFT_VOTER;
	member->target_role = RAFT_VOTER;
	member->port = (unsigned) pgraft_port;
	strlcpy(member->address, pgraft_address, sizeof(member->address));
	strlcpy(member->name, pgraft_name, sizeof(member->name));
}

/*
 * This member alone, or all members in pgraft.initial_cluster.  Of these the first is the
 * voter, and the others begin as learners: a server that has no state yet cannot be asked for
 * a vote.  Its promotion later proves that it is there.
 */
bool
pgraft_initial_config(struct raft_config *config, PgraftError *error)
{
	char	   *rest;
	char	   *item;

	config->index = 1;
	if (pgraft_initial_cluster[0] == '\0')
	{
		config->n_members = 1;
		own_member(&config->members[0]);
		return true;
	}
	if (pgraft_node_id != 1)
	{
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "this server is not the first of \"pgraft.initial_cluster\"");
		pgraft_error_hint(error, "Call pgraft_init() on the first server.  This server then joins automatically.");
		return false;
	}
	rest = pstrdup(pgraft_initial_cluster);
	while ((item = pgraft_next_item(&rest)) != NULL)
	{
		if (config->n_members >= RAFT_MAX_VOTERS)
		{
			pgraft_error(error, PGRAFT_ERR_CONFIG,
						 "\"pgraft.initial_cluster\" has more than %d members",
						 RAFT_MAX_VOTERS);
			return false;
		}
		if (!parse_initial_member(item, config->n_members + 1,
								  &config->members[config->n_members], error))
			return false;
		config->n_members++;
	}
	config->members[0].role = RAFT_VOTER;
	return true;
}

/* Fails only for a list that the server has tolerated at its start. */
static bool
parse_initial_member(char *item, int number, struct raft_member *member, PgraftError *error)
{
	PgraftListedMember listed;
	const char *fault = pgraft_parse_member(pstrdup(item), &listed);

	if (fault != NULL)
	{
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "invalid member \"%s\" in \"pgraft.initial_cluster\": %s", item, fault);
		pgraft_error_hint(error, "The form is name1=host:port,name2=host:port.");
		return false;
	}
	memset(member, 0, sizeof(*member));
	member->id = (raft_id) number;
	member->incarnation = 1;
	member->role = RAFT_LEARNER;
	member->target_role = RAFT_VOTER;
	member->port = (unsigned) listed.port;
	strlcpy(member->name, listed.name, sizeof(member->name));
	strlcpy(member->address, listed.host, sizeof(member->address));
	return true;
}

void
pgraft_use_initial_endpoint(PgraftNetPeer *peer)
{
	char	   *list = pstrdup(pgraft_initial_cluster);
	PgraftListedMember listed;

	if (peer->other_address[0] == '\0' && pgraft_find_listed_member(list, peer->name, &listed) != 0 &&
		((unsigned) listed.port != peer->port || strcmp(listed.host, peer->address) != 0))
	{
		strlcpy(peer->other_address, listed.host, sizeof(peer->other_address));
		peer->other_port = (unsigned) listed.port;
	}
	pfree(list);
}
