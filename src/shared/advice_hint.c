/*-------------------------------------------------------------------------
 *
 * advice_hint.c
 *	  Words the advice of src/policy/advice.c, for health checks, errors and the server log.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/advice_hint.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "pgraft/ha.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define BRING_BACK "Start the missing members, or restore the network to them: that loses nothing.  "

static char *word_advice(const PgraftStatus *status, const char *condition);
static char *describe_command(const PgraftStatus *status, const PgraftHaMember *member);
static char *describe_loss(const PgraftAdvice *advice);

bool
pgraft_is_majority_lost(const PgraftStatus *status)
{
	return pgraft_find_majority(status) == PGRAFT_MAJORITY_LOST && !status->reaches_majority &&
		status->advice.kind != PGRAFT_ADVICE_WAIT;
}

int
pgraft_hint_no_leader(void)
{
	PgraftStatus *status = palloc(sizeof(PgraftStatus));

	pgraft_read_status(status);
	if (status->num_nodes == 0 && pgraft_node_id > 1 && pgraft_initial_cluster[0] != '\0')
		return errhint("Call pgraft_init() on the first member of \"pgraft.initial_cluster\", which then invites this one.");
	if (pgraft_is_majority_lost(status))
		return errhint("%s", pgraft_advice_hint(status));
	(void) pgraft_errremedy(PGRAFT_REMEDY_RESTORE_MAJORITY);
	return errhint("A majority of the voters must be running and reach each other; see pg_stat_pgraft_network.");
}

char *
pgraft_advice_hint(const PgraftStatus *status)
{
	return word_advice(status, psprintf(BRING_BACK "To start one, " PGRAFT_START_THERE("%s") ".  "
										"Only if they are permanently lost and switched off, ",
										pgraft_ha_data_argument()));
}

char *
pgraft_uncounted_hint(const PgraftStatus *status)
{
	return word_advice(status, "All members answer, and \"pgraftctl status\" on each says why it does not report.  "
					   "If that cannot be cured, as after a rollback of several members, ");
}

/* Returns the advice, after the beginning of a sentence that says when it applies. */
static char *
word_advice(const PgraftStatus *status, const char *condition)
{
	const PgraftAdvice *advice = &status->advice;
	const PgraftHaMember *member;
	PgraftHaDocument *document;
	char	   *hint;

	if (advice->kind == PGRAFT_ADVICE_UNKNOWN)
		return psprintf("%screate a new cluster from the member with the most data: \"pgraftctl recover -D %s\" compares this member with the others before it asks.",
						condition, pgraft_ha_data_argument());
	if (advice->member == 0)
		return pstrdup(BRING_BACK "No member in contact is known to have usable data.");
	document = palloc0(sizeof(PgraftHaDocument));
	if (pgraft_ha_shared != NULL)
		pgraft_ha_read_document(document);
	member = pgraft_ha_known_member(document, advice->member);
	if (member == NULL)
		hint = psprintf("%sfollow the advice of \"pgraftctl status\" on %s.", condition,
						pgraft_member_name(advice->member));
	else
		hint = psprintf("%s%s.  %s", condition, describe_command(status, member), describe_loss(advice));
	pfree(document);
	return hint;
}

char *
pgraft_describe_promotion(const PgraftAdvice *advice, uint32 chosen)
{
	const char *name = pgraft_member_name(chosen);

	switch (advice->promotion)
	{
		case PGRAFT_PROMOTION_ADVANCES:
			return psprintf("The promotion of %s is making progress.", name);
		case PGRAFT_PROMOTION_STALLS:
			return psprintf("The promotion of %s has stalled, and another member will take over unless it continues.", name);
		case PGRAFT_PROMOTION_BLOCKS:
			return psprintf("The promotion of %s has stalled, and no other member can be chosen automatically.", name);
		default:
			return NULL;
	}
}

char *
pgraft_promotion_hint(const PgraftAdvice *advice, uint32 chosen)
{
	if (advice->promotion != PGRAFT_PROMOTION_BLOCKS)
		return NULL;
	return psprintf("The log of %s says what its promotion waits for.  Remove that cause, or start the missing members.  "
					"\"pgraftctl failover %u --allow-data-loss -D %s\" makes that member begin again, unless its disk hangs.  "
					"With the id of another running data member it ends the wait, but can lose transactions.",
					pgraft_member_name(chosen), chosen, pgraft_ha_data_argument());
}

/* Returns the command with its purpose.  Without a majority, only a takeover works through any member. */
static char *
describe_command(const PgraftStatus *status, const PgraftHaMember *member)
{
	char	   *connection = psprintf("-D %s", pgraft_ha_data_argument());
	bool		is_remote = status->raft.leader == 0 && member->id != status->raft.id;

	if (status->advice.kind == PGRAFT_ADVICE_TAKE_OVER)
		return psprintf("let site \"%s\" take over: \"pgraftctl failover %s --site %s --allow-data-loss\"",
						member->site, connection, pgraft_shell_word(member->site));
	if (is_remote)
		connection = psprintf("-h %s -p %u", pgraft_shell_word(member->host), member->port);
	return psprintf("%s %s: \"pgraftctl failover %u --allow-data-loss %s\"%s",
					status->advice.kind == PGRAFT_ADVICE_FORCE ? "promote" : "recover the cluster from",
					pgraft_member_name(member->id), member->id, connection,
					is_remote ? ", with an administrator's password, or on its machine with -D in place of -h and -p" : "");
}

/* Returns a sentence about what the advised member lacks. */
static char *
describe_loss(const PgraftAdvice *advice)
{
	TimestampTz moment = advice->last_commit - advice->last_commit % USECS_PER_SEC;

	return psprintf("%s %s, and its last replayed commit is from %s.", pgraft_member_name(advice->member),
					advice->missing_bytes == 0 ? "may lack an unknown amount of WAL" :
					psprintf("lacks at least %llu bytes of WAL", (unsigned long long) advice->missing_bytes),
					moment <= 0 ? "an unknown time" : timestamptz_to_str(moment));
}
