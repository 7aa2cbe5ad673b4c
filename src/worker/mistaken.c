/*-------------------------------------------------------------------------
 *
 * mistaken.c
 *	  Stops a cluster that "pgraftctl init" has created in the place of another cluster's member.
 *
 * "init" cannot see a cluster that hangs or is cut off.  When that cluster works again, its leader connects
 * to this address, and clients may write to both.  This one then stops, but only if "init" created its
 * database empty and it never had a second member.  PGRAFT_EMPTY_FILE exists for as long as that is true:
 *
 *	(empty)						written by "init"
 *	<cluster's number>			after the log was first opened, so the file is void for any other cluster
 *	claimed <id> <host>			the second line once the cluster has stopped
 *
 * No backup contains that file, and "pgraftctl accept" removes it.
 *
 * A handshake does not say whether its sender leads, in any release.  So it is answered in the name of the
 * expected member, and only the types of the messages that follow are read.  A leader that has not heard a
 * majority within an election timeout steps down before it sends anything.
 *
 * No data is changed here.  The fence refuses reads, too, until a restart leaves the server in recovery.
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/mistaken.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/fd.h"

#include "pgraft/admission.h"
#include "pgraft/claim.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

#include "internal.h"

#define RECHECK_MS 1000
#define REFUSE_MS 15000			/* between two refusals, by which the other
								 * cluster learns of this one */

static char *mark_of(const PgraftNode *node);
static void remove_mark(void);
static void enter_stopped_state(PgraftNode *node);

static bool may_be_mistaken = false;
static raft_id claimed_id = 0;	/* 0 = no leader has connected */
static char caller[RAFT_ADDRESS_SIZE];	/* that leader's host */

/* Returns the first line of the file for this cluster. */
static char *
mark_of(const PgraftNode *node)
{
	return psprintf("%016llx\n", (unsigned long long) node->identity.cluster_uid);
}

/* A failure is harmless until the next start, which tries again. */
static void
remove_mark(void)
{
	may_be_mistaken = false;
	(void) durable_unlink(PGRAFT_EMPTY_FILE, LOG);
}

void
pgraft_mistaken_begin(PgraftNode *node)
{
	const char *text = pgraft_ha_read_file(PGRAFT_EMPTY_FILE);

	may_be_mistaken = false;
	claimed_id = 0;
	if (text == NULL)
		return;
	if (node->moved || pgraft_lost_is_founder() || pgraft_ha_file_exists(PGRAFT_FILE_RESTORED) ||
		(text[0] != '\0' && strcmp(text, mark_of(node)) != 0))
		remove_mark();
	else
		may_be_mistaken = pgraft_ha_mode &&
			(text[0] != '\0' || pgraft_ha_try_create_file(PGRAFT_EMPTY_FILE, mark_of(node)));
}

int
pgraft_mistaken_hears(void *context)
{
	static raft_time refused_at = 0;
	const PgraftNode *node = context;

	if (!may_be_mistaken || node->raft == NULL)
		return false;
	pgraft_record_foreign_cluster();
	if (refused_at == 0 || node->now >= refused_at + REFUSE_MS)
	{
		refused_at = node->now;
		return false;
	}
	return true;
}

void
pgraft_mistaken_received(void *context, const PgraftFrameHeader *header, const unsigned char *payload,
						 const char *host)
{
	(void) context;
	if (claimed_id != 0 || !pgraft_admission_proves_leader(header, payload))
		return;
	claimed_id = header->to;
	strlcpy(caller, host, sizeof(caller));
}

/* The cluster stops even if the file cannot be written.  After a restart, the leader then stops it again. */
void
pgraft_mistaken_watch(PgraftNode *node)
{
	const char *text;
	bool		is_recorded;

	if (!may_be_mistaken || node->raft == NULL)
		return;
	if (raft_get_config(node->raft)->n_members > 1)
		remove_mark();
	if (!may_be_mistaken || claimed_id == 0)
		return;

	/* "recover" may have changed the number, or "accept" removed the file */
	text = pgraft_ha_read_file(PGRAFT_EMPTY_FILE);
	may_be_mistaken = false;
	if (text == NULL || strcmp(text, mark_of(node)) != 0)
		return;
	pgraft_ha_fence_now();
	is_recorded = pgraft_ha_try_create_file(PGRAFT_EMPTY_FILE,
											psprintf("%s" PGRAFT_EMPTY_CLAIMED " %u %s\n", text, claimed_id, caller));
	enter_stopped_state(node);
	if (!is_recorded)
		node->open_again_at = 0;
	pgraft_service_fail_all(node, node->failure);
	(void) pgraft_node_close(node);
}

bool
pgraft_mistaken_has_stopped(PgraftNode *node)
{
	const char *text = pgraft_ha_read_file(PGRAFT_EMPTY_FILE);
	const char *mark = mark_of(node);

	StaticAssertStmt(sizeof(caller) == 256, "the format below has the size");
	node->status.claimed_id = 0;
	if (text == NULL || strncmp(text, mark, strlen(mark)) != 0 ||
		sscanf(text + strlen(mark), PGRAFT_EMPTY_CLAIMED " %u %255s", &claimed_id, caller) != 2)
		return false;
	enter_stopped_state(node);
	return true;
}

/* Puts the member into the failed state, in which it reads its files again every second. */
static void
enter_stopped_state(PgraftNode *node)
{
	char	   *message = psprintf("\"pgraftctl init\" has created this cluster at the address of member %u of a running cluster \"%s\"",
								   claimed_id, pgraft_cluster_id);

	if (strcmp(node->failure, message) != 0)
		ereport(LOG,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("%s", message),
				 errdetail("This server has stopped accepting writes, because the leader of that cluster has connected from %s.  Its data is unchanged.",
						   caller),
				 errhint("Run \"pgraftctl stop -D %s && pgraftctl start -D %s\" to make the data readable, and save what clients have written here with pg_dump.  Then stop this server, empty its directories, and use \"pgraftctl join\" with the options --node-id %u --from %s.  To keep this cluster instead, stop the other one or remove member %u from it, and run \"pgraftctl accept -D %s\".",
						 pgraft_ha_data_argument(), pgraft_ha_data_argument(),
						 claimed_id, pgraft_shell_word(caller), claimed_id, pgraft_ha_data_argument())));
	strlcpy(node->failure, message, sizeof(node->failure));
	node->state = PGRAFT_WORKER_FAILED;
	node->status.replaced = true;
	node->status.claimed_id = claimed_id;
	strlcpy(node->status.claimant, caller, sizeof(node->status.claimant));
	node->moved = false;
	node->open_again_at = node->now + RECHECK_MS;
}
