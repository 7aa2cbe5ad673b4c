/*-------------------------------------------------------------------------
 *
 * format_version.c
 *	  What all members can read: the cluster's format version (include/pgraft/version.h).
 *
 * During an upgrade members of two releases work together.  Each member announces to every other the
 * greatest format version that its library can read, in the first message on each connection (announce.c).
 *
 * The leader raises the cluster's format version to the greatest that all members can read: voters,
 * learners and witnesses.  It does so only while all of them are connected, because a member
 * that is away may return with another release.  A log entry records the new format version, so the
 * format version begins at the same position in the log for every member.
 *
 * Stored data can be below the minimum format version.  The leader then raises it to the minimum at once,
 * whoever is away, and no member proposes anything else before it has applied that entry.  A member that
 * cannot read the minimum gets no Raft message, and is not heard: release 1.0 would skip entries that it
 * cannot read.  To each side the other one is silent, as in a network partition.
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

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define PEER_IS_TOO_OLD "member %u runs a release of pgraft that is too old for a rolling upgrade"
#define CLUSTER_IS_TOO_OLD "the cluster has format version %d, which is too old for a rolling upgrade"
#define UPGRADE_PEER "Install this release of pgraft on that member, and restart it."
#define STOP_ALL "Stop all members, install this release of pgraft on each, and start them."
#define LET_IT_RISE "Turn \"pgraft.hold_level\" off on all members, and start or remove any that is absent."

/* A member that replays the log is below the minimum for a moment, too. */
#define HELD_MS 3000

static void record(PgraftNode *node);
static int	find_common_format_version(PgraftNode *node);
static void raise_format_version(PgraftNode *node, const struct raft_status *status, int format_version);
static bool runs_min_release(const PgraftPeerContact *contact);
static void watch_old_leader(PgraftNode *node);
static const char *advice_for_peer(const PgraftNode *node);
static void refuse(const PgraftNode *node, PgraftPeerContact *contact);

static bool is_held_below_min = false;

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
	watch_old_leader(node);
	if (pgraft_state_format_version() >= pgraft_readable_format_version)
		return;
	raft_status(node->raft, &status);
	if (status.state != RAFT_LEADER || !status.own_term_committed)
		return;
	common = Max(find_common_format_version(node), PGRAFT_MIN_FORMAT_VERSION);
	if (common > pgraft_state_format_version())
		raise_format_version(node, &status, common);
}

bool
pgraft_has_min_format_version(void)
{
	return pgraft_state_format_version() >= PGRAFT_MIN_FORMAT_VERSION;
}

/* While the log is read after a start, the identity file knows more than the state. */
static void
record(PgraftNode *node)
{
	PgraftError error;
	int			format_version = pgraft_state_format_version();

	/* a new identity file would mark a moved directory as accepted (moved.c) */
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
 * Members that are too old
 * ----------------------------------------------------------------
 */

void
pgraft_release_announced(PgraftNode *node, raft_id peer)
{
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	/* with pgraft.hold_level, release 1.6 announces less than it can read */
	if (contact->format_version < PGRAFT_MIN_FORMAT_VERSION && !runs_min_release(contact))
		refuse(node, contact);
	else if (contact->release_state != PGRAFT_RELEASE_FITS)
	{
		contact->release_state = PGRAFT_RELEASE_FITS;
		if (contact->up)
			raft_peer_found(node->raft, peer);
	}
}

bool
pgraft_release_fits(PgraftNode *node, raft_id peer)
{
	return pgraft_contact(node, peer)->release_state == PGRAFT_RELEASE_FITS;
}

bool
pgraft_release_admits(PgraftNode *node, const PgraftFrameHeader *header, const unsigned char *payload)
{
	PgraftWireRequest request;
	PgraftError error = {0};

	if (pgraft_release_fits(node, header->from))
		return true;
	if (header->type == PGRAFT_FRAME_REQUEST &&
		pgraft_wire_decode_request(payload, header->length, &request, &error) == PGRAFT_OK &&
		request.kind == PGRAFT_REQUEST_STORE_QUOTA)
		return true;

	/* only release 1.0 begins a connection without an announcement */
	refuse(node, pgraft_contact(node, header->from));
	return false;
}

void
pgraft_release_trouble(PgraftNode *node, char *text, size_t size)
{
	for (int i = 0; i < node->n_contacts; i++)
	{
		if (node->contacts[i].release_state == PGRAFT_RELEASE_TOO_OLD && node->contacts[i].up)
			snprintf(text, size, PEER_IS_TOO_OLD ".  %s", node->contacts[i].id, advice_for_peer(node));
	}
	if (is_held_below_min)
		snprintf(text, size, CLUSTER_IS_TOO_OLD ".  " LET_IT_RISE, pgraft_state_format_version());
}

/* Notices that a leader of release 1.6 keeps the cluster below the minimum, and logs that once. */
static void
watch_old_leader(PgraftNode *node)
{
	static raft_time since = 0;
	const struct raft_status *status = &node->status.raft;

	if (pgraft_has_min_format_version() || status->applied_index == 0 || status->leader == 0 ||
		status->leader == status->id || !runs_min_release(pgraft_contact(node, status->leader)))
	{
		since = 0;
		is_held_below_min = false;
	}
	else if (since == 0)
		since = node->now;
	else if (!is_held_below_min && node->now >= since + HELD_MS)
	{
		is_held_below_min = true;
		ereport(WARNING,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(CLUSTER_IS_TOO_OLD, pgraft_state_format_version()),
				 errdetail("This member neither streams nor writes until the cluster has format version %d.",
						   PGRAFT_MIN_FORMAT_VERSION),
				 errhint(LET_IT_RISE)));
	}
}

/* Returns what to do about a member that is too old.  It is only a straggler once the minimum is in use. */
static const char *
advice_for_peer(const PgraftNode *node)
{
	return node->identity.format_version >= PGRAFT_MIN_FORMAT_VERSION ? UPGRADE_PEER : STOP_ALL;
}

/* Returns whether a member has announced the oldest release that can run beside this one. */
static bool
runs_min_release(const PgraftPeerContact *contact)
{
	return strncmp(contact->release, PGRAFT_MIN_RELEASE ".", strlen(PGRAFT_MIN_RELEASE ".")) == 0;
}

/* Marks a member as too old, and logs that once for each of its processes. */
static void
refuse(const PgraftNode *node, PgraftPeerContact *contact)
{
	if (contact->release_state != PGRAFT_RELEASE_TOO_OLD)
		ereport(WARNING,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(PEER_IS_TOO_OLD, contact->id),
				 errdetail("This member works only with members of release %s or later.", PGRAFT_MIN_RELEASE),
				 errhint("%s", advice_for_peer(node))));
	contact->release_state = PGRAFT_RELEASE_TOO_OLD;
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
