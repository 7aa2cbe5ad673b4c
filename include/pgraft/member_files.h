/*-------------------------------------------------------------------------
 *
 * member_files.h
 *	  A member's own files that both the server and pgraftctl use: their names and
 *	  locations (src/common/member_files.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MEMBER_FILES_H
#define PGRAFT_MEMBER_FILES_H

#include "pgraft/platform.h"

/* A member's own files begin with this name if they are inside its data directory. */
#define PGRAFT_OWN_INSIDE "pgsql_tmp.member"

/* Exists from a restore until its dump is loaded.  No clone or backup has it, so no other member loads it. */
#define PGRAFT_STAGED_DUMP_FILE PGRAFT_OWN_INSIDE ".load-dump"

/* A member's replication slot has this name and its id.  All such names are ours. */
#define PGRAFT_HA_SLOT_PREFIX "pgraft_node"

/* The slot of a member that is being copied has this name and its id. */
#define PGRAFT_HA_COPY_SLOT_PREFIX "pgraft_copy"

/* The names of all slots of pgraft begin with this. */
#define PGRAFT_OWN_SLOTS "pgraft_"

/* The physical slot that retains catalog rows for the copies of logical slots. */
#define PGRAFT_CATALOG_SLOT "pgraft_catalog"

/* The file in the directory of a logical slot that says whether it fails over (src/hooks/slot_copies.c). */
#define PGRAFT_SLOT_MARKER "pgraft"

/* The sessions of one copy or rewind share an application_name that begins with this. */
#define PGRAFT_COPY_SESSION "pgraftctl_copy_"

/* That of a base backup continues with two numbers, with this, and with the id of the member that gets it. */
#define PGRAFT_COPY_FOR "_for_"

/*
 * The state files that HA mode adds to the consensus directory.  member_formats.h has their formats.  They
 * are removed in this order.  REPAIR must be last: a repair counts as interrupted while that file exists.
 */
typedef enum PgraftMemberFile
{
	PGRAFT_FILE_SECRET,
	PGRAFT_FILE_CERTIFICATE,
	PGRAFT_FILE_MARKS,
	PGRAFT_FILE_AUDIT_OUTBOX,
	PGRAFT_FILE_MESSAGES,
	PGRAFT_FILE_ROLLED_BACK,
	PGRAFT_FILE_WITNESS,
	PGRAFT_FILE_MAINTENANCE,
	PGRAFT_FILE_CLOCK_PERIODS,
	PGRAFT_FILE_SOURCE,
	PGRAFT_FILE_CUT,
	PGRAFT_FILE_DAMAGE,
	PGRAFT_FILE_DAMAGE_COPIES,
	PGRAFT_FILE_UPGRADED_FROM,
	PGRAFT_FILE_BEFORE_TAKEOVER,
	PGRAFT_FILE_ARCHIVE_GAP,
	PGRAFT_FILE_ARCHIVE_REFUSED,
	PGRAFT_FILE_REPOSITORY,
	PGRAFT_FILE_SERVICE,
	PGRAFT_FILE_OUTLIVED,
	PGRAFT_FILE_RECOVERED,
	PGRAFT_FILE_PROVISIONAL,
	PGRAFT_FILE_REINDEX,
	PGRAFT_FILE_CHECKSUM_FAILED,
	PGRAFT_FILE_TASK,
	PGRAFT_FILE_TASK_LOG,
	PGRAFT_FILE_TASK_OPTIONS,
	PGRAFT_FILE_TASK_BACKUP,
	PGRAFT_FILE_TASK_OBSTACLE,
	PGRAFT_FILE_ROLE_CHANGE,
	PGRAFT_FILE_PAUSED_POOLERS,
	PGRAFT_FILE_SAVED_MEMBER_CONF,
	PGRAFT_FILE_SAVED_DURABILITY,
	PGRAFT_FILE_HOSTS,
	PGRAFT_FILE_ENDPOINTS,
	PGRAFT_FILE_RESTORED,
	PGRAFT_FILE_RESTORE_LOCK,
	PGRAFT_FILE_RESTORE_NOTE,
	PGRAFT_FILE_WAL_STATE,
	PGRAFT_FILE_DISCARDED_WAL,
	PGRAFT_FILE_NO_SAVE,
	PGRAFT_FILE_OLD_WAL,
	PGRAFT_FILE_PROMOTED_BEHIND,
	PGRAFT_FILE_DIVERGED,
	PGRAFT_FILE_RETURNED,
	PGRAFT_FILE_PROMOTION,
	PGRAFT_FILE_POSITION,
	PGRAFT_FILE_REPAIR
} PgraftMemberFile;

#define PGRAFT_MEMBER_FILES (PGRAFT_FILE_REPAIR + 1)

/* What happens to a state file.  Without a flag it is kept. */
#define PGRAFT_REMOVED_BY_REPAIR 0x01	/* a clone, a rewind or a backup */
#define PGRAFT_REMOVED_BY_TAKEOVER 0x02 /* when the member returns */
#define PGRAFT_SET_ASIDE_BY_UPGRADE 0x04	/* and put back if that is undone */

typedef struct PgraftMemberFileInfo
{
	const char *name;
	int			flags;
	const char *description;	/* in Markdown, for the reference */
} PgraftMemberFileInfo;

/* Indexed by PgraftMemberFile. */
extern const PgraftMemberFileInfo pgraft_member_files[PGRAFT_MEMBER_FILES];

/*
 * Returns the path of a member's own file with this suffix, for example "pgraft" for the default
 * consensus directory.  The caller owns the result.
 */
extern char *pgraft_own_path(const char *data_directory, const char *ending);

/* Returns the path at which a repair saves the data that this epoch has discarded. */
extern char *pgraft_saved_data_path(const char *data_directory, uint64 epoch);

/* Returns the path of a state file.  The caller owns the result. */
extern char *pgraft_member_file_path(const char *consensus_directory, PgraftMemberFile file);

/* Returns whether a state file exists, whatever it contains.  A dangling symbolic link counts. */
extern bool pgraft_member_file_exists(const char *consensus_directory, PgraftMemberFile file);

/* Returns whether the member has returned after a takeover, and only an operator may have it repaired. */
extern bool pgraft_member_is_held(const char *consensus_directory);

/* Writes the name of a member's replication slot into `name`, which has NAMEDATALEN bytes. */
extern void pgraft_ha_slot_name(uint32 member, char *name);

#endif							/* PGRAFT_MEMBER_FILES_H */
