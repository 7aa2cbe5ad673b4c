/*-------------------------------------------------------------------------
 *
 * format_version.c
 *	  What all members can read: the cluster's format version (include/pgraft/version.h).
 *
 * During an upgrade members of two releases work together.  Each member announces to every other the
 * greatest format version that its library can read, in the first message on each connection (announce.c).
 * Members of the first release say nothing, which is format version 0 (first_release.c).
 *
 * The leader raises the cluster's format version to the greatest that all members can read: voters,
 * learners and witnesses.  It does so only while all of them are connected, because a member
 * that is away may return with another release.  A log entry records the new format version, so the
 * format version begins at the same position in the log for every member.
 *
 * The identity file records the format version, too.  A library that cannot read it then refuses the
 * directory at its start (src/storage/identity.c).  One that is given a new entry by the
 * leader stops when it applies that entry.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/format_version.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

static void record(PgraftNode *node);
static int	find_common_format_version(PgraftNode *node);
static void raise_format_version(PgraftNode *node, const struct raft_status *status, int format_version);

/* ----------------------------------------------------------------
 * The cluster's format version
 * ----------------------------------------------------------------
 */

void
pgraft_format_version_step(PgraftNode *node)
{
	struct raft_status status;
	int			common;

	if (node->raft == NULL || node->installing)
		return;
	record(node);
	if (pgraft_state_format_version() >= pgraft_readable_format_version)
		return;
	raft_status(node->raft, &status);
	if (status.state != RAFT_LEADER || !status.own_term_committed)
		return;
	common = find_common_format_version(node);
	if (common > pgraft_state_format_version())
		raise_format_version(node, &status, common);
}

/* While the log is read after a start, the identity file knows more than the state. */
static void
record(PgraftNode *node)
{
	PgraftError error;
	int			format_version = pgraft_state_format_version();

	/* to write the file of a moved directory is to accept it (moved.c) */
	if (format_version > node->identity.format_version && !node->moved)
	{
		node->identity.format_version = format_version;
		memset(&error, 0, sizeof(error));
		if (pgraft_storage_write_identity(&node->io, node->directory, &node->identity,
										  &error) != PGRAFT_OK)
			pgraft_report(LOG, &error); /* the next start tries again */
		ereport(LOG,
				(errmsg("pgraft: the cluster has format version %d now, which older releases cannot read", format_version)));
	}
	if (pgraft_cluster_format_version() != node->identity.format_version)
		pgraft_set_cluster_format_version(node->identity.format_version);
}

/* The greatest that all members can read, as long as all are there; else 0. */
static int
find_common_format_version(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			common = pgraft_hold_format_version ? 0 : pgraft_readable_format_version;
	int			i;

	for (i = 0; i < config->n_members && common > 0; i++)
	{
		const PgraftPeerContact *contact;

		if (config->members[i].id == node->identity.node_id)
			continue;
		contact = pgraft_contact(node, config->members[i].id);
		common = contact->up ? Min(common, contact->format_version) : 0;
	}
	return common;
}

static void
raise_format_version(PgraftNode *node, const struct raft_status *status, int format_version)
{
	static raft_term proposed_term = 0;
	static int	proposed_format_version = 0;
	struct raft_proposal proposal;
	PgraftCommand command;
	StringInfoData buffer;
	raft_index	index;
	raft_term	term;

	/* what a leader has in its log is committed, or the leader is deposed */
	if (proposed_term == status->term && proposed_format_version >= format_version)
		return;
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_COMMAND_FORMAT_VERSION;
	command.expected = (uint64) format_version;
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	proposal.data = (const unsigned char *) buffer.data;
	proposal.length = (size_t) buffer.len;
	if (raft_propose(node->raft, &proposal, 1, &index, &term) == RAFT_OK)
	{
		proposed_term = status->term;
		proposed_format_version = format_version;
	}
	pfree(buffer.data);
}

/* ----------------------------------------------------------------
 * What this library cannot read
 * ----------------------------------------------------------------
 */

void
pgraft_format_version_error(PgraftError *error, const char *what, raft_index index)
{
	pgraft_error(error, PGRAFT_ERR_MISMATCH,
				 "%s %lu was written by a newer release of pgraft than %s", what, index,
				 PGRAFT_VERSION);
	pgraft_error_hint(error, "Install the release that the other members run, and restart this server.");
}
