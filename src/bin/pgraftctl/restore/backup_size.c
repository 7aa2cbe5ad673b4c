/*-------------------------------------------------------------------------
 *
 * backup_size.c
 *	  Estimates the room that a restored backup takes, and checks that a member has it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/backup_size.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "restore/restore.h"

/* Above this share of its size, a backup may be stored without compression, and says nothing of its data. */
#define COMPRESSED_SHARE 0.9

/* A disk's algorithm leaves between so many times of what the repository's leaves. */
#define STRONGER 0.75
#define WEAKER 1.5

static double stored_share(const CtlStanza *stanza, const CtlBackup *backup);

CtlSize
ctl_size_of_backup(const CtlStanza *stanza, const CtlBackup *backup, const char *directory,
				   const char *member)
{
	double		share = stored_share(stanza, backup);
	char	   *tables = member != NULL ? psprintf("%s/base/.", member) : NULL;
	CtlSize		like_member = ctl_size_of_copy(CTL_WORDS(tables), backup->size, directory);
	CtlSample	stored = {1, share * STRONGER, Min(share * WEAKER, 1)};
	CtlCompression compression;
	CtlSize		size;

	if (share >= COMPRESSED_SHARE || like_member.least >= backup->size)
		return like_member;

	/* the backup may be from before the member's data changed */
	compression = ctl_find_compression(directory);
	size = ctl_scale_sample(&stored, backup->size, compression.best_share);
	size.inodes = like_member.inodes;

	/* the repository says nothing of how this disk rounds its records */
	if (compression.shows_blocks && (member != NULL || compression.record_bytes < CTL_PIECE_BYTES))
		size.most = Max(size.most, like_member.most);
	return size;
}

/* Returns the share of its size that the full backup behind this one takes in its repository. */
static double
stored_share(const CtlStanza *stanza, const CtlBackup *backup)
{
	double		share = 1;

	for (const CtlBackup *full = stanza->backups; full < stanza->backups + stanza->n_backups; full++)
		if (full->repository == backup->repository && full->is_full && full->stop_time <= backup->stop_time &&
			full->size > 0 && full->stored_size > 0)
			share = (double) full->stored_size / (double) full->size;
	return share;
}

bool
ctl_check_backup_fits(const CtlStanza *stanza, const CtlBackup *backup, const char *member)
{
	const char *tablespaces = ctl_paths(member)->tablespaces;
	char	  **names = ctl_list_directory(tablespaces);
	CtlSize		needed;
	uint64		available;

	if (!ctl_exists(member, CTL_CONTROL_FILE) || !ctl_free_space(member, &available) ||
		available >= backup->size)
		return true;
	needed = ctl_size_of_backup(stanza, backup, member, member);
	available += ctl_size_to_free(CTL_WORDS(psprintf("%s/.", member)), ctl_find_compression(member)).most;

	/* the repository does not say how much goes into each tablespace */
	for (char **name = names; *name != NULL; name++)
	{
		char	   *space = psprintf("%s/%s/.", tablespaces, *name);
		uint64		bytes;

		available += ctl_tree_size(space) + (ctl_free_space(space, &bytes) ? bytes : 0);
	}
	if (needed.most <= available)
		return true;
	if (needed.least <= available)
	{
		pg_log_warning("the backup might not fit into \"%s\"", member);
		pg_log_warning_detail("Compressed, it needs " UINT64_FORMAT " to " UINT64_FORMAT " MB, and " UINT64_FORMAT
							  " MB would be free without the old data.",
							  needed.least / MEGABYTE, needed.most / MEGABYTE, available / MEGABYTE);
		return true;
	}
	pg_log_error("the backup does not fit into \"%s\"", member);
	pg_log_error_detail("It needs at least " UINT64_FORMAT " MB, and " UINT64_FORMAT " MB would be free without the old data.",
						needed.least / MEGABYTE, available / MEGABYTE);
	pg_log_error_hint("Enlarge the disk, or restore another member.");
	return false;
}
