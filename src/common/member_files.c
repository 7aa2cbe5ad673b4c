/*-------------------------------------------------------------------------
 *
 * member_files.c
 *	  The table of a member's state files, and their location.
 *
 * The consensus directory and the passwords are next to the data directory, as
 * DIR.pgraft and so on, because no copy of the data may contain or replace them.  The usual
 * container has a volume at the data directory only, and loses what is next to it.  There the
 * files lie inside, under names that backup tools take for temporary files and leave out.
 * An existing consensus directory decides which location a member uses.
 *
 * This file is compiled for both sides.  It changes nothing on the disk and reports nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/member_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/member_files.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Such a file is valid only for the present contents of the data directory. */
#define DESCRIBES_DATA (PGRAFT_REMOVED_BY_REPAIR | PGRAFT_SET_ASIDE_BY_UPGRADE)

static bool exists(const char *directory, const char *rest);
static bool is_volume_of_container(const char *directory);
static off_t size_of(const char *consensus_directory, PgraftMemberFile file);

const PgraftMemberFileInfo pgraft_member_files[PGRAFT_MEMBER_FILES] = {
	[PGRAFT_FILE_SECRET] = {
		"standby_secret", 0,
		"The secret by which this standby identifies itself to the primary."
	},
	[PGRAFT_FILE_CERTIFICATE] = {
		"certificate", 0,
		"With a member's id as its suffix: the last certificate that the member presented, which is checked against revocation lists."
	},
	[PGRAFT_FILE_MARKS] = {
		"marks", 0,
		"The highest term and committed entry that each other member has had on disk, by which a [rollback](failover.md#rollbacks) is noticed."
	},
	[PGRAFT_FILE_AUDIT_OUTBOX] = {
		"audit_outbox", 0,
		"The [records of changes](changes.md) that this member has not yet delivered to the cluster."
	},
	[PGRAFT_FILE_MESSAGES] = {
		"messages", 0,
		"pgraft's [recent log messages](report.md#log-messages), for `pgraftctl report`."
	},
	[PGRAFT_FILE_ROLLED_BACK] = {
		"rolled_back", 0,
		"Exists until the log of a member that was rolled back, or accepted by an operator, has caught up."
	},
	[PGRAFT_FILE_WITNESS] = {
		"witness", 0,
		"Marks a witness."
	},
	[PGRAFT_FILE_MAINTENANCE] = {
		"maintenance", 0,
		"Marks a member in maintenance."
	},
	[PGRAFT_FILE_CLOCK_PERIODS] = {
		"clock_periods", 0,
		"The periods in which the clock of a primary was wrong, for a restore that finds no primary."
	},
	[PGRAFT_FILE_SOURCE] = {
		"source", 0,
		"The timeline of a standby cluster, and the hosts that it follows."
	},
	[PGRAFT_FILE_CUT] = {
		"cut", 0,
		"The position at which this standby's WAL is to be truncated."
	},
	[PGRAFT_FILE_DAMAGE] = {
		"damage", 0,
		"The SQLSTATE with which recovery has failed."
	},
	[PGRAFT_FILE_DAMAGE_COPIES] = {
		"damage_copies", 0,
		"The number of copies that `pgraftctl run` has taken because of damage."
	},
	[PGRAFT_FILE_UPGRADED_FROM] = {
		"upgraded_from", 0,
		"The data directory that the member had before its last major upgrade."
	},
	[PGRAFT_FILE_BEFORE_TAKEOVER] = {
		"before-takeover", 0,
		"The identity, log and snapshots that the member had before it last returned after a takeover."
	},
	[PGRAFT_FILE_ARCHIVE_GAP] = {
		"archive_hole", 0,
		"Records a possible [gap in the WAL archive](health-checks.md#hole)."
	},
	[PGRAFT_FILE_ARCHIVE_REFUSED] = {
		"archive_refused", 0,
		"Copies of the [files that the archive has refused](../operate/backups.md#files-that-the-archive-refuses)."
	},
	[PGRAFT_FILE_REPOSITORY] = {
		"repository", 0,
		"Makes the archiver verify the owner of the [backup repository](archive.md#the-backup-repository)."
	},
	[PGRAFT_FILE_SERVICE] = {
		"service", 0,
		"When a cluster with a backup repository has last served without a break."
	},
	[PGRAFT_FILE_OUTLIVED] = {
		"outlived", 0,
		"The date of a replacement in the backup repository that [does not stop this cluster](repairs.md#old-members-after-a-restore)."
	},
	[PGRAFT_FILE_RECOVERED] = {
		"recovered", 0,
		"Makes the first promotion after `pgraftctl recover` [skip timeline numbers](../operate/backups.md#timeline-numbers)."
	},
	[PGRAFT_FILE_PROVISIONAL] = {
		"provisional", 0,
		"Marks a cluster from `pgraftctl recover` that [may still yield](repairs.md#old-members-after-a-recovery) to the old one."
	},
	[PGRAFT_FILE_REINDEX] = {
		"reindex", 0,
		"Records that the indexes were written with [another sort order](health-checks.md#reindex)."
	},
	[PGRAFT_FILE_CHECKSUM_FAILED] = {
		"checksum_failed", 0,
		"The databases in which this server has read a [damaged page](health-checks.md#checksum_failed). A clone removes it, but a rewind does not."
	},
	[PGRAFT_FILE_TASK] = {
		"task", 0,
		"The last restart or re-clone that was requested remotely."
	},
	[PGRAFT_FILE_TASK_LOG] = {
		"task.log", 0,
		"The output of that task."
	},
	[PGRAFT_FILE_TASK_OPTIONS] = {
		"task.options", 0,
		"The options of a running `reinit`."
	},
	[PGRAFT_FILE_TASK_BACKUP] = {
		"task.backup", 0,
		"Marks a `reinit --with` that has not fallen back to a clone."
	},
	[PGRAFT_FILE_TASK_OBSTACLE] = {
		"task.obstacle", 0,
		"Why the server must not stop for its current task."
	},
	[PGRAFT_FILE_ROLE_CHANGE] = {
		"role_change", 0,
		"The last call of `pgraft.on_role_change`."
	},
	[PGRAFT_FILE_PAUSED_POOLERS] = {
		"paused_poolers", 0,
		"The connection poolers that may still be paused."
	},
	[PGRAFT_FILE_SAVED_MEMBER_CONF] = {
		"saved_member.conf", 0,
		"A copy of `pgraft.conf`, in case [that file is lost](../operate/configuration.md#if-the-include-lines-are-lost)."
	},
	[PGRAFT_FILE_SAVED_DURABILITY] = {
		"saved_durability.conf", 0,
		"The durability settings of `postgresql.conf`, in case they are lost together with an include line."
	},
	[PGRAFT_FILE_HOSTS] = {
		"hosts", 0,
		"The addresses of the members' PostgreSQL servers, as a connection string."
	},
	[PGRAFT_FILE_ENDPOINTS] = {
		"places", DESCRIBES_DATA,
		"The same addresses, with the id of each member."
	},
	[PGRAFT_FILE_RESTORED] = {
		"restored", DESCRIBES_DATA,
		"Asks the cluster to continue with this member's data, after PITR or a major upgrade, or after the rollback of one."
	},
	[PGRAFT_FILE_RESTORE_LOCK] = {
		"restore.lock", 0,
		"Locked while `pgraftctl restore` runs."
	},
	[PGRAFT_FILE_RESTORE_NOTE] = {
		"restore.note", 0,
		"Who has last run `pgraftctl restore`, and why, for the [record of the change](changes.md)."
	},
	[PGRAFT_FILE_WAL_STATE] = {
		"ha_state", DESCRIBES_DATA,
		"Which primary wrote this server's WAL."
	},
	[PGRAFT_FILE_DISCARDED_WAL] = {
		"given_up", DESCRIBES_DATA | PGRAFT_REMOVED_BY_TAKEOVER,
		"The epoch in which an operator agreed to discard this server's WAL, or that of commits which the primary lacks. A repair first saves the data."
	},
	[PGRAFT_FILE_NO_SAVE] = {
		"no_save", DESCRIBES_DATA | PGRAFT_REMOVED_BY_TAKEOVER,
		"The epoch of `given_up`, if `pgraftctl rejoin --skip-save` has allowed a repair without saving the data."
	},
	[PGRAFT_FILE_OLD_WAL] = {
		"old_wal", DESCRIBES_DATA,
		"Exists until the WAL of a member that was rolled back has caught up."
	},
	[PGRAFT_FILE_PROMOTED_BEHIND] = {
		"promoted_behind", DESCRIBES_DATA,
		"The epoch in which this server was promoted after a rollback, before its WAL had caught up."
	},
	[PGRAFT_FILE_DIVERGED] = {
		"diverged", DESCRIBES_DATA,
		"A repair has found that the primary has, or may have, other WAL in the place of this server's last acknowledged commit."
	},
	[PGRAFT_FILE_RETURNED] = {
		"returned", DESCRIBES_DATA,
		"Exists while a member has returned after a takeover and still has its old WAL. While it is empty, the supervisor does not repair the member."
	},
	[PGRAFT_FILE_PROMOTION] = {
		"promotion", DESCRIBES_DATA,
		"Marks a promotion that is under way."
	},
	[PGRAFT_FILE_POSITION] = {
		"position", DESCRIBES_DATA,
		"How much WAL this server has confirmed, and the last commit that it knows was acknowledged."
	},
	[PGRAFT_FILE_REPAIR] = {
		"rejoin", DESCRIBES_DATA,
		"Whether this server must be rewound or cloned, or that a repair has begun."
	}
};

char *
pgraft_own_path(const char *data_directory, const char *ending)
{
	bool		inside = !exists(data_directory, ".pgraft") &&
		(exists(data_directory, "/" PGRAFT_OWN_INSIDE ".pgraft") || is_volume_of_container(data_directory));

	return psprintf("%s%s.%s", data_directory, inside ? "/" PGRAFT_OWN_INSIDE : "", ending);
}

char *
pgraft_saved_data_path(const char *data_directory, uint64 epoch)
{
	return pgraft_own_path(data_directory, psprintf("before-epoch-" UINT64_FORMAT, epoch));
}

static bool
exists(const char *directory, const char *rest)
{
	char		path[MAXPGPATH];

	snprintf(path, sizeof(path), "%s%s", directory, rest);
	return access(path, F_OK) == 0;
}

/* A container's own files are on an overlay file system. */
static bool
is_volume_of_container(const char *directory)
{
	char		parent[MAXPGPATH];
	struct statfs disk;

	strlcpy(parent, directory, sizeof(parent));
	get_parent_directory(parent);
	return statfs(parent, &disk) == 0 && disk.f_type == OVERLAYFS_SUPER_MAGIC &&
		statfs(directory, &disk) == 0 && disk.f_type != OVERLAYFS_SUPER_MAGIC;
}

char *
pgraft_member_file_path(const char *consensus_directory, PgraftMemberFile file)
{
	return psprintf("%s/%s", consensus_directory, pgraft_member_files[file].name);
}

bool
pgraft_member_file_exists(const char *consensus_directory, PgraftMemberFile file)
{
	return size_of(consensus_directory, file) >= 0;
}

bool
pgraft_member_is_held(const char *consensus_directory)
{
	return size_of(consensus_directory, PGRAFT_FILE_RETURNED) == 0;
}

/* Returns the size of a state file, or -1 if there is none. */
static off_t
size_of(const char *consensus_directory, PgraftMemberFile file)
{
	char	   *path = pgraft_member_file_path(consensus_directory, file);
	struct stat status;
	off_t		size = lstat(path, &status) == 0 ? status.st_size : -1;

	pfree(path);
	return size;
}

void
pgraft_ha_slot_name(uint32 member, char *name)
{
	snprintf(name, NAMEDATALEN, "%s%u", PGRAFT_HA_SLOT_PREFIX, member);
}
