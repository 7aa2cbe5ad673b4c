/*-------------------------------------------------------------------------
 *
 * member_formats.h
 *	  The formats of a member's state files (src/common/member_formats.c).
 *
 * A parser takes the text of a file, or NULL if there is none.  It zeroes its results unless the file
 * is good; exceptions are noted.  A formatter returns text that the caller owns.  Nothing here does I/O.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MEMBER_FORMATS_H
#define PGRAFT_MEMBER_FORMATS_H

#include "pgraft/marks.h"
#include "pgraft/member_files.h"
#include "pgraft/restore_policy.h"
#include "pgraft/task_policy.h"

typedef enum PgraftStateFileStatus
{
	PGRAFT_STATE_FILE_ABSENT = 0,
	PGRAFT_STATE_FILE_GOOD,
	PGRAFT_STATE_FILE_NEWER,	/* in the format of a newer release */
	PGRAFT_STATE_FILE_DAMAGED	/* or unreadable */
} PgraftStateFileStatus;

/* ---- PGRAFT_FILE_WAL_STATE, and its copy in the data directory ---- */

typedef struct PgraftHaWal
{
	uint64		epoch;			/* 0 = not known */
	uint64		tag;
	uint32		timeline;
} PgraftHaWal;

/* Formats which primary wrote the WAL, with a CRC-32C. */
extern char *pgraft_format_wal_state(const PgraftHaWal *wal);

/* Parses that line. */
extern PgraftStateFileStatus pgraft_parse_wal_state(const char *text, PgraftHaWal *wal);

/* ---- PGRAFT_FILE_REPAIR ---- */

typedef enum PgraftRepairFileKind
{
	PGRAFT_REPAIR_FILE_NONE = 0,
	PGRAFT_REPAIR_FILE_REWIND,
	PGRAFT_REPAIR_FILE_RECLONE,
	PGRAFT_REPAIR_FILE_BEGUN	/* written by pgraftctl before it changes data */
} PgraftRepairFileKind;

typedef struct PgraftRepairRequest
{
	PgraftStateFileStatus status;
	PgraftRepairFileKind kind;
	uint64		epoch;			/* of the primary that the server cannot
								 * follow */
	uint32		timeline;		/* on which the server's WAL ends */
	bool		is_from_server; /* by its first word, even if it is damaged */
} PgraftRepairRequest;

/* Formats a request.  BEGUN has no epoch and no timeline. */
extern char *pgraft_format_repair_request(PgraftRepairFileKind kind, uint64 epoch, uint32 timeline);

/* Parses a request. */
extern PgraftRepairRequest pgraft_parse_repair_request(const char *text);

/* Returns whether a repair may have left the data half replaced. */
extern bool pgraft_repair_has_begun(const PgraftRepairRequest *request);

/* ---- PGRAFT_FILE_RESTORED ---- */

/* Formats a request, whose kind must not be NONE. */
extern char *pgraft_format_restore_request(const PgraftRestoreRequest *request);

/* Parses a request.  An unknown kind is NEWER, and is read as ALONE, the most cautious one. */
extern PgraftStateFileStatus pgraft_parse_restore_request(const char *text, PgraftRestoreRequest *request);

/* ---- PGRAFT_FILE_ENDPOINTS with its copy in the data directory, and PGRAFT_FILE_HOSTS ---- */

typedef struct PgraftEndpoint
{
	uint32		id;
	uint32		port;
	char		host[PGRAFT_HA_HOST_SIZE];
} PgraftEndpoint;

typedef struct PgraftEndpoints
{
	int			n;
	PgraftEndpoint members[PGRAFT_HA_MAX_MEMBERS];
} PgraftEndpoints;

/* Formats the id, port and host of each member's PostgreSQL server. */
extern char *pgraft_format_endpoints(const PgraftHaDocument *document);

/* Parses that list. */
extern PgraftStateFileStatus pgraft_parse_endpoints(const char *text, PgraftEndpoints *endpoints);

/* Formats the same addresses as a connection string. */
extern char *pgraft_format_hosts(const PgraftHaDocument *document);

/* Sets *conninfo to that string, which the caller owns. */
extern PgraftStateFileStatus pgraft_parse_hosts(const char *text, char **conninfo);

/* ---- PGRAFT_FILE_SOURCE ---- */

/* Formats the timeline of a standby cluster, and the connection string of its source. */
extern char *pgraft_format_source_record(uint32 timeline, const char *conninfo);

/* Parses them.  The caller owns *conninfo.  The format has no terminator, so a shortened string passes. */
extern PgraftStateFileStatus pgraft_parse_source_record(const char *text, uint32 *timeline, char **conninfo);

/* ---- PGRAFT_FILE_POSITION ---- */

#define PGRAFT_POSITION_TEXT_SIZE 128

/* Writes the text without allocating memory, and returns its length, which is constant. */
extern int	pgraft_format_position(char *text, uint64 lsn, bool overwritten, PgraftHaPosition acknowledged);

/* Parses the first line.  A truncated one still gives a lower bound of the position. */
extern PgraftStateFileStatus pgraft_parse_position(const char *text, uint64 *lsn, bool *overwritten);

/* Returns the last acknowledged commit, from the second line.  Without that line its epoch is 0. */
extern PgraftHaPosition pgraft_parse_acknowledged(const char *text);

/* ---- Other files of one line ---- */

/* Formats PGRAFT_FILE_ROLLED_BACK. */
extern char *pgraft_format_rollback(uint64 cluster, uint64 incarnation, bool is_accepted);

/* Returns what PGRAFT_FILE_ROLLED_BACK says of this membership.  A damaged file counts as a rollback. */
extern PgraftRollbackState pgraft_parse_rollback(const char *text, uint64 cluster, uint64 incarnation);

/* Formats PGRAFT_FILE_DISCARDED_WAL. */
extern char *pgraft_format_discarded_epoch(uint64 epoch);

/* Parses PGRAFT_FILE_DISCARDED_WAL. */
extern PgraftStateFileStatus pgraft_parse_discarded_epoch(const char *text, uint64 *epoch);

/* Formats PGRAFT_FILE_CUT. */
extern char *pgraft_format_cut(uint32 timeline, uint64 lsn);

/* Parses PGRAFT_FILE_CUT. */
extern PgraftStateFileStatus pgraft_parse_cut(const char *text, uint32 *timeline, uint64 *lsn);

/* Formats PGRAFT_FILE_ARCHIVE_GAP. */
extern char *pgraft_format_archive_gap(int segments, uint64 end);

/* Parses PGRAFT_FILE_ARCHIVE_GAP. */
extern PgraftStateFileStatus pgraft_parse_archive_gap(const char *text, int *segments, uint64 *end);

/* Formats PGRAFT_FILE_DAMAGE_COPIES.  `in_vain` says that the server has not streamed since the last copy. */
extern char *pgraft_format_damage_copies(int copies, bool in_vain);

/* Parses PGRAFT_FILE_DAMAGE_COPIES. */
extern PgraftStateFileStatus pgraft_parse_damage_copies(const char *text, int *copies, bool *in_vain);

/* Formats PGRAFT_CATCH_UP_FILE (repair_wal.h). */
extern char *pgraft_format_catch_up(uint64 epoch, uint64 lsn);

/* Parses PGRAFT_CATCH_UP_FILE. */
extern PgraftStateFileStatus pgraft_parse_catch_up(const char *text, uint64 *epoch, uint64 *lsn);

/* Parses PGRAFT_FILE_TASK, which has the line of pgraft_task_format(). */
extern PgraftStateFileStatus pgraft_parse_task_file(const char *text, PgraftTask *task);

/* PGRAFT_FILE_TASK_OBSTACLE has a decision that does not grant the stop. */
extern char *pgraft_format_task_obstacle(PgraftStopDecision decision);
extern PgraftStateFileStatus pgraft_parse_task_obstacle(const char *text, PgraftStopDecision *decision);

#endif							/* PGRAFT_MEMBER_FORMATS_H */
