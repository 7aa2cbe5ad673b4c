/*-------------------------------------------------------------------------
 *
 * history.c
 *	  pgraftctl history: show each primary, since when and why.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/ha_document.h"

#include "commands/commands.h"
#include "operations/status.h"

static int	run(CtlOptions *options);

/* A member that was removed has no name any more. */
#define NEW_PRIMARY_NAME \
	"(SELECT m.name FROM pg_stat_pgraft_members m WHERE m.node_id = new_primary) AS new_primary_name"

static const char *const data_query = "SELECT *, " NEW_PRIMARY_NAME " FROM pgraft_history";

/*
 * The view of version 1.1 has no column "cause".  That of 1.2 has no "loss_accepted", and its library
 * shows an unknown loss as 0.
 */
static const char *const table_query =
"SELECT epoch, reason, old_primary, new_primary, " NEW_PRIMARY_NAME ", promoted, began_at, ended_at,"
" round(duration)::text || ' ms' AS duration, timeline, fork_lsn,"
" CASE WHEN coalesce((row_to_json(h) ->> 'loss_accepted')::boolean,"
" reason = '" PGRAFT_HA_LOSS_ACCEPTED "' OR possible_loss IS NOT NULL)"
" THEN coalesce('at least ' || nullif(possible_loss, 0)::text || ' bytes', 'unknown') END AS possible_loss,"
" row_to_json(h) ->> 'cause' AS cause FROM pgraft_history h";

const CtlCommand ctl_cmd_history = {
	.name = "history",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show each primary, since when and why",
	.details = "Shows the newest 64 changes of the primary, oldest first: when and why each happened, "
	"and how long it took.  That time includes the detection and any wait for members.\n"
	"`old_primary` and `new_primary` are numbers of members.  `new_primary_name` is empty if "
	"that member was removed.  `possible_loss` is empty unless acknowledged transactions may "
	"have been lost: in mode async, or with `--allow-data-loss`.  It counts the WAL that is "
	"known to be missing, or says `unknown`.  The old primary may have written more.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "history -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_show_rows(options, options->format == CTL_PRETTY ? table_query : data_query);
}
