/*-------------------------------------------------------------------------
 *
 * lost_transactions.c
 *	  Keeps a member's data before a repair, if a failover with --allow-data-loss has discarded transactions
 *	   that this member has.
 *
 * The server records the epoch of that failover (src/shared/local_state.c).  Its data is then
 * copied to DIR.before-epoch-N, and only an operator deletes that copy.  It has its own WAL and
 * tablespaces, so a server that is started there touches nothing of the member.  The copy gets
 * its name when it is complete and on disk.
 *
 * Without space for the copy there is no repair, unless the operator waives it with --skip-save.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/lost_transactions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/file_utils.h"
#include "common/relpath.h"

#include "pgraft/floor.h"
#include "pgraft/takeover.h"

#include "repair/repair.h"
#include "util/spawn.h"

static char *wanted_copy(const char *data_directory);
static char *waiver_path(const char *data_directory);
static void report_lack_of_space(const char *data_directory, const char *copy);
static void suggest_waiver(const char *data_directory);
static CtlSize size_of_data(const char *data_directory, const char *parent);
static char **add_entries(char **paths, int *n, const char *directory);
static char **add_path(char **paths, int *n, char *path);
static bool is_kept(const char *name);
static bool copy_data(const char *from, const char *to);
static bool copy_tablespaces(const char *from, const char *to);
static bool copy_entries(const char *from, const char *to);

void
ctl_record_discarded_wal(const char *data_directory, const CtlSource *source)
{
	char	   *state_file = pgraft_member_file_path(ctl_consensus_directory(data_directory),
													 PGRAFT_FILE_DISCARDED_WAL);
	uint64		requested_in = ctl_read_repair_request(ctl_consensus_directory(data_directory)).epoch;

	if (access(state_file, F_OK) == 0)
		return;
	for (int i = 0; i < ctl_count_items(source->losses); i++)
	{
		char	   *epoch = ctl_item_of(source->losses, i);
		char	   *member = strchr(epoch, ':');	/* the only one that is
													 * saved */
		const char *own = member != NULL ? ctl_read_member_id(data_directory) : NULL;

		if (strtou64(epoch, NULL, 10) <= Max(source->confirmed, requested_in) ||
			(own != NULL && strcmp(member + 1, own) != 0))
			continue;
		if (!ctl_accept_loss(data_directory, strtou64(epoch, NULL, 10)))
			pg_fatal("could not record that the data in \"%s\" must be kept", data_directory);
		return;
	}
}

uint64
ctl_find_unaccepted_loss(const char *data_directory, const char *consensus_directory, CtlSource *source)
{
	PgraftHaPosition acknowledged = ctl_acknowledged_commit(consensus_directory);
	PgraftLineage lineage = {0};
	PgraftRecordComparison records;
	bool		is_doubtful;
	uint64		loss;
	uint64		accepted;

	if (source->lineage == NULL || ctl_repair_has_changed_data(data_directory))
		return 0;
	for (char **item = ctl_split_list(source->lineage); *item && lineage.n < PGRAFT_HA_HISTORY; item++)
	{
		PgraftForkPoint *fork = &lineage.forks[lineage.n];
		int			guards_repairs;

		if (sscanf(*item, PGRAFT_FORK_POINT_FORMAT, &fork->epoch, &fork->base.epoch, &fork->base.lsn,
				   &guards_repairs) != 4)
			break;
		fork->guards_repairs = guards_repairs != 0;
		lineage.n++;
	}
	records = ctl_compare_last_record(data_directory, source, acknowledged);
	is_doubtful = acknowledged.epoch < source->promoted_behind && !source->failed_comparison;
	loss = pgraft_find_lacking_epoch(&lineage, acknowledged, records,
									 is_doubtful || ctl_has_other_history(consensus_directory));

	/* the server cannot find that out, and is the one to report it */
	if (loss != 0 && loss == acknowledged.epoch && (records == PGRAFT_RECORD_DIFFERS || is_doubtful) &&
		!pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_DIVERGED))
		(void) ctl_write_file(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_DIVERGED), "", 0600);
	(void) ctl_read_discarded_epoch(consensus_directory, &accepted);
	return loss == accepted ? 0 : loss;
}

bool
ctl_accept_loss(const char *data_directory, uint64 epoch)
{
	char	   *directory = ctl_consensus_directory(data_directory);

	return ctl_write_file(pgraft_member_file_path(directory, PGRAFT_FILE_DISCARDED_WAL),
						  pgraft_format_discarded_epoch(epoch), 0600);
}

bool
ctl_must_keep_old_data(const char *data_directory)
{
	return wanted_copy(data_directory) != NULL;
}

bool
ctl_waive_old_data(const char *data_directory)
{
	uint64		epoch;

	(void) ctl_read_discarded_epoch(ctl_consensus_directory(data_directory), &epoch);
	return ctl_write_file(waiver_path(data_directory), pgraft_format_discarded_epoch(epoch), 0600);
}

bool
ctl_will_keep_old_data(const char *directory)
{
	char	   *copy = wanted_copy(directory);

	return copy != NULL && ctl_has_room_to_save(directory, copy);
}

bool
ctl_can_keep_old_data(const char *directory)
{
	char	   *copy = wanted_copy(directory);

	if (copy == NULL || ctl_has_room_to_save(directory, copy))
		return true;
	report_lack_of_space(directory, copy);
	return false;
}

uint64
ctl_size_to_keep(const char *data_directory, char **parent)
{
	char	   *copy = wanted_copy(data_directory);

	if (copy == NULL)
		return 0;
	*parent = ctl_parent(copy);
	return size_of_data(data_directory, *parent).most;
}

bool
ctl_keep_old_data(const char *directory)
{
	char	   *copy = wanted_copy(directory);

	if (copy == NULL)
		return true;
	if (!ctl_can_keep_old_data(directory))
		return false;
	ctl_progress("A failover has discarded transactions that this server has.  Keeping its data in \"%s\" ...\n", copy);
	if (ctl_save_data(directory, copy))
		return true;
	suggest_waiver(directory);
	return false;
}

bool
ctl_save_data(const char *data_directory, const char *copy)
{
	char	   *half = psprintf("%s.half", copy);

	(void) ctl_remove_tree(half);
	if (!copy_data(data_directory, half) || !ctl_move_tree(half, copy) || fsync_parent_path(copy) != 0)
	{
		pg_log_error("could not copy \"%s\" to \"%s\"", data_directory, copy);
		(void) ctl_remove_tree(half);
		return false;
	}
	printf("To read that data, start a server there, on another port.  Delete it when you no longer need it.\n");
	return true;
}

/* Returns the path of the copy, or NULL if none is needed.  An epoch that cannot be read counts as 0. */
static char *
wanted_copy(const char *data_directory)
{
	uint64		epoch;
	char	   *copy;

	if (ctl_read_discarded_epoch(ctl_consensus_directory(data_directory),
								 &epoch) ==
		PGRAFT_STATE_FILE_ABSENT || ctl_repair_has_changed_data(data_directory) ||
		strcmp(ctl_read_or_empty(waiver_path(data_directory)), pgraft_format_discarded_epoch(epoch)) == 0)
		return NULL;

	/*
	 * for commits that the primary lacks, the file has their own epoch, and a
	 * copy from before it may exist
	 */
	if (epoch == ctl_acknowledged_commit(ctl_consensus_directory(data_directory)).epoch && epoch != 0)
		epoch++;
	copy = pgraft_saved_data_path(data_directory, epoch);
	return access(copy, F_OK) == 0 ? NULL : copy;
}

static char *
waiver_path(const char *data_directory)
{
	return pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_NO_SAVE);
}

bool
ctl_has_room_to_save(const char *data_directory, const char *copy)
{
	CtlSize		size = size_of_data(data_directory, ctl_parent(copy));
	CtlSize		half = ctl_size_of_copy(CTL_WORDS(psprintf("%s.half", copy)), 0, ctl_parent(copy));
	PgraftRoom	room;

	return pgraft_measure_room(ctl_parent(copy), &room) && room.free_bytes + half.most >= size.most &&
		room.free_inodes + half.inodes >= size.inodes;
}

static void
report_lack_of_space(const char *data_directory, const char *copy)
{
	CtlSize		size = size_of_data(data_directory, ctl_parent(copy));

	pg_log_error("a failover has discarded transactions that this server has, and there is no space to keep its data");
	pg_log_error_detail("A copy needs " UINT64_FORMAT " MB of free space in \"%s\", and " UINT64_FORMAT " inodes.",
						size.most / MEGABYTE, ctl_parent(copy), size.inodes);
	suggest_waiver(data_directory);
}

static void
suggest_waiver(const char *data_directory)
{
	pg_log_error_hint("To do without a copy, read what you need from this server, and then run: %s rejoin -D %s --skip-save",
					  ctl_program(), ctl_shell_word(data_directory));
}

/* Returns a tenth more than a copy in `parent` needs, because the member must keep working. */
static CtlSize
size_of_data(const char *data_directory, const char *parent)
{
	char	  **names = ctl_list_directory(ctl_paths(data_directory)->tablespaces);
	int			n = 0;
	char	  **paths = add_entries(NULL, &n, data_directory);
	CtlSize		size;

	paths = add_entries(paths, &n, ctl_paths(data_directory)->wal);
	for (char **name = names; *name != NULL; name++)
		paths = add_path(paths, &n, psprintf("%s/pg_tblspc/%s/" TABLESPACE_VERSION_DIRECTORY, data_directory, *name));
	size = ctl_size_of_copy(paths != NULL ? paths : CTL_WORDS(NULL), 0, parent);
	ctl_free_list(names);
	ctl_add_size(&size, (CtlSize) {size.least / 10, size.most / 10, size.inodes / 10});
	return size;
}

/* Adds what a saved copy keeps of a directory to a list of *n paths, and returns the list. */
static char **
add_entries(char **paths, int *n, const char *directory)
{
	char	  **names = ctl_list_directory(directory);

	for (char **name = names; *name != NULL; name++)
		if (is_kept(*name))
			paths = add_path(paths, n, psprintf("%s/%s", directory, *name));
	ctl_free_list(names);
	return paths;
}

static char **
add_path(char **paths, int *n, char *path)
{
	paths = pg_realloc(paths, sizeof(char *) * (*n + 2));
	paths[(*n)++] = path;
	paths[*n] = NULL;
	return paths;
}

/* Returns false for what may be on other disks, for temporary files, and for a new copy of the primary. */
static bool
is_kept(const char *name)
{
	return strcmp(name, "pg_wal") != 0 && strcmp(name, "pg_tblspc") != 0 && strncmp(name, "pgsql_tmp", 9) != 0;
}

static bool
copy_data(const char *from, const char *to)
{
	return copy_entries(from, to) && copy_entries(ctl_paths(from)->wal, ctl_paths(to)->wal) &&
		copy_tablespaces(from, to) && ctl_flush_data(to);
}

/* PostgreSQL wants links in pg_tblspc.  These are relative, so that the copy can be moved. */
static bool
copy_tablespaces(const char *from, const char *to)
{
	char	  **names = ctl_list_directory(ctl_paths(from)->tablespaces);
	bool		copied = mkdir(ctl_paths(to)->tablespaces, S_IRWXU) == 0;

	for (char **name = names; *name != NULL && copied; name++)
		copied = copy_entries(psprintf("%s/pg_tblspc/%s/" TABLESPACE_VERSION_DIRECTORY, from, *name),
							  psprintf("%s/tablespaces/%s/" TABLESPACE_VERSION_DIRECTORY, to, *name)) &&
			symlink(psprintf("../tablespaces/%s", *name), psprintf("%s/pg_tblspc/%s", to, *name)) == 0;
	ctl_free_list(names);
	return copied;
}

/* Leaves out what belongs to another user. */
static bool
copy_entries(const char *from, const char *to)
{
	char	  **names = ctl_list_directory(from);
	bool		copied = pg_mkdir_p(pg_strdup(to), S_IRWXU) == 0;

	for (char **name = names; *name != NULL && copied; name++)
	{
		char	   *path = psprintf("%s/%s", from, *name);
		char	   *argv[] = {"cp", "-RH", "--reflink=auto", "--", path, unconstify(char *, to), NULL};

		if (is_kept(*name) && access(path, R_OK) == 0)
			copied = ctl_run(argv, CTL_LONG_WORK) == 0;
		pg_free(path);
	}
	ctl_free_list(names);
	return copied;
}
