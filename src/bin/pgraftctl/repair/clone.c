/*-------------------------------------------------------------------------
 *
 * clone.c
 *	  Fills or repairs a data directory with a copy of the primary, by pg_basebackup.
 *
 * The member's own files stay (datadir/own_files.c).  The consensus directory lies outside the data
 * directory and is not changed, except for its state files about the replaced WAL.
 *
 * A replication slot on the source keeps the WAL for this member (copy_slot.c).
 *
 * The files may come from a relay instead.  The slot is still on the primary, because a new member
 * first streams from there.  pg_basebackup cannot advance it then, so ctl_run_transfer() does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/clone.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "repair/repair.h"
#include "util/spawn.h"

/* Removing the old data must add so much of the space that was not enough. */
#define USEFUL_SHARE 10

static bool old_data_is_in_the_way(const CtlPlan *plan);
static bool copy_source(const CtlCopyOptions *options, const char *node_id, CtlSource *source,
						bool keeps_old);
static CtlTransfer try_copy(const CtlCopyOptions *options, const char *node_id, CtlSource *source,
							bool keeps_old);
static CtlTransfer run_base_backup(const CtlCopyOptions *options, const CtlPlan *plan, bool remove_old,
								   bool keeps_old, const CtlSource *source, const char *slot,
								   const char *node_id);

bool
ctl_clone(const CtlCopyOptions *options, const char *consensus_directory, const char *node_id,
		  CtlSource *source)
{
	return copy_source(options, node_id, source, false) &&
		ctl_exchange_data(options->data_directory, consensus_directory);
}

bool
ctl_copy_beside(const CtlCopyOptions *options, const char *node_id, CtlSource *source)
{
	return copy_source(options, node_id, source, true);
}

bool
ctl_exchange_data(const char *data_directory, const char *consensus_directory)
{
	return ctl_guard_data(ctl_half_copy(data_directory)) &&
		ctl_accept_copy(data_directory, consensus_directory);
}

/* Makes a complete copy, in several attempts.  Unless `keeps_old`, it may remove the old data for room. */
static bool
copy_source(const CtlCopyOptions *options, const char *node_id, CtlSource *source, bool keeps_old)
{
	int			seconds = options->timeout_seconds;

	for (int i = 0; i < CTL_ATTEMPTS && ctl_wait_while_busy(source, ctl_lacks_senders, seconds); i++)
	{
		CtlTransfer outcome = try_copy(options, node_id, source, keeps_old);

		if (outcome == CTL_TRANSFER_DONE)
			return true;
		if (source->deposed || source->refusal != NULL || ctl_end_requested)
			break;
		if (outcome == CTL_TRANSFER_NO_ROOM)
		{
			source->lacks_room = true;
			if (keeps_old || source->keeps_old_data)
				break;
		}
		else if (source->relay_conninfo != NULL)
		{
			pg_log_info("could not copy the relay, copying the primary instead");
			source->relay_conninfo = NULL;
		}
		else if (outcome == CTL_TRANSFER_FAILED && !ctl_lacks_senders(source->conninfo))
			break;
	}
	return false;
}

/* Leaves a complete copy beside the old data, or none.  No plan knows how much WAL the copy will have. */
static CtlTransfer
try_copy(const CtlCopyOptions *options, const char *node_id, CtlSource *source, bool keeps_old)
{
	const char *data_directory = options->data_directory;
	bool		has_old = ctl_exists(data_directory, "base");
	CtlTransfer outcome;
	CtlPlan		plan;
	bool		remove_old;
	char	   *slot;
	char	   *parent;
	uint64		kept;

	ctl_remove_old_tables(data_directory);
	if (!ctl_plan_copy(data_directory, source->conninfo, node_id, &plan, &remove_old))
		return CTL_TRANSFER_FAILED;
	remove_old = remove_old || (source->lacks_room && plan.fits_without_old);
	kept = keeps_old ? ctl_size_to_keep(data_directory, &parent) : 0;
	if (keeps_old && (remove_old || (kept > 0 && !ctl_leaves_room(&plan, parent, kept))))
		return CTL_TRANSFER_NO_ROOM;
	if (remove_old && source->keeps_old_data)
		return CTL_TRANSFER_NO_ROOM;
	if (remove_old && !ctl_may_replace_data(data_directory, source))
		return CTL_TRANSFER_FAILED;
	if (remove_old)
		pg_log_info("not enough space for two copies in \"%s\", removing the old data first",
					data_directory);

	/* half of the old data must not pass for damaged data */
	if (remove_old && has_old)
		(void) ctl_mark_repair_begun(data_directory);
	slot = source->is_source_host ? NULL : ctl_create_copy_slot(source->conninfo, node_id);
	outcome = run_base_backup(options, &plan, remove_old, keeps_old, source, slot, node_id);
	if (outcome == CTL_TRANSFER_DONE && !ctl_flush_data(ctl_half_copy(data_directory)))
		outcome = CTL_TRANSFER_FAILED;
	if (outcome == CTL_TRANSFER_FAILED && has_old && !remove_old && old_data_is_in_the_way(&plan))
		outcome = CTL_TRANSFER_NO_ROOM;
	if (outcome != CTL_TRANSFER_DONE)
		ctl_discard_copy(data_directory, &plan);
	else
		ctl_fetch_unarchived_wal(ctl_half_copy(data_directory), source, kept);
	source->deposed = !ctl_end_requested && !ctl_confirm_primary(source);
	if (outcome == CTL_TRANSFER_DONE &&
		(source->deposed || ctl_end_requested ||
		 (!keeps_old && !ctl_may_replace_data(data_directory, source))))
	{
		ctl_discard_copy(data_directory, &plan);
		outcome = CTL_TRANSFER_FAILED;
	}
	if (outcome != CTL_TRANSFER_DONE)
		ctl_drop_copy_slot(source->conninfo, slot);
	return outcome;
}

static CtlTransfer
run_base_backup(const CtlCopyOptions *options, const CtlPlan *plan, bool remove_old, bool keeps_old,
				const CtlSource *source, const char *slot, const char *node_id)
{
	const char *data_directory = options->data_directory;
	char	  **argv = pg_malloc0(sizeof(char *) * (plan->n + 14));
	CtlCopySlot on_primary = {source->conninfo, slot};
	int			n = 0;

	argv[n++] = ctl_find_program("pg_basebackup");
	argv[n++] = "--no-password";
	argv[n++] = "--no-clean";	/* so that a full disk still shows */
	argv[n++] = "--no-sync";
	argv[n++] = "--checkpoint=fast";
	argv[n++] = "--label=" PGRAFT_COPY_LABEL;
	argv[n++] = "--wal-method=stream";
	if (options->max_rate != NULL)
		argv[n++] = psprintf("--max-rate=%s", options->max_rate);

	/*
	 * if no slot was free for the copy, none is free for a temporary one,
	 * which is what a relay or a server outside the cluster uses
	 */
	if (source->relay_conninfo == NULL && !source->is_source_host)
		argv[n++] = slot != NULL ? psprintf("--slot=%s", slot) : "--no-slot";
	for (char **argument = ctl_begin_copy(data_directory, plan, remove_old); *argument != NULL; argument++)
		argv[n++] = *argument;
	return ctl_run_transfer(argv, "--dbname", source->relay_conninfo != NULL ? source->relay_conninfo : source->conninfo,
							psprintf("%s/backup_manifest.tmp", ctl_half_copy(data_directory)), node_id,
							source->relay_conninfo != NULL && slot != NULL ? &on_primary : NULL,
							keeps_old ? plan : NULL);
}

/*
 * Returns whether a copy has failed on a full disk, on which the old data takes a part that matters.  Call it
 * before the copy is removed.
 */
static bool
old_data_is_in_the_way(const CtlPlan *plan)
{
	PgraftRoom	left;
	const CtlDisk *disk = ctl_find_full_disk(plan, &left);
	bool		lacks_space;
	bool		lacks_inodes;

	if (disk == NULL)
		return false;

	/* these say what would still be short without the old data */
	lacks_space = left.free_bytes < disk->reserve && disk->old.most < disk->room.free_bytes / USEFUL_SHARE;
	lacks_inodes = left.free_inodes < disk->reserved_inodes &&
		disk->old.inodes < disk->room.free_inodes / USEFUL_SHARE;
	if (plan->fits_without_old && !lacks_space && !lacks_inodes)
		return true;
	pg_log_error("the copy has filled the disk of \"%s\"", disk->directory);
	if (lacks_space)
		pg_log_error_detail("The old data takes only %llu MB there, so it is not removed.",
							(unsigned long long) (disk->old.most / MEGABYTE));
	else if (lacks_inodes)
		pg_log_error_detail("The old data takes only %llu inodes there, so it is not removed.",
							(unsigned long long) disk->old.inodes);
	else
		pg_log_error_detail("The copy might not fit in the place of the old data either, so that is not removed.");
	if (lacks_space)
		pg_log_error_hint("The disk must hold the WAL that the primary writes during a copy.  Enlarge it, or reduce the load.");
	else
		pg_log_error_hint("Enlarge the disk, or raise its quota if it has one.");
	return false;
}

/* pg_basebackup needs one WAL sender for the files, and a second one for the WAL. */
bool
ctl_lacks_senders(const char *conninfo)
{
	char	   *sender = psprintf("%s replication=true", ctl_name_transfer(conninfo));
	PGconn	   *first = ctl_connect_within(sender, CTL_SLOW_SECONDS);
	PGconn	   *second = PQstatus(first) == CONNECTION_OK ?
		ctl_connect_within(sender, CTL_SLOW_SECONDS) : NULL;
	bool		lacks = PQstatus(second != NULL ? second : first) == CONNECTION_BAD && ctl_is_busy(sender);

	PQfinish(first);
	PQfinish(second);
	return lacks;
}
