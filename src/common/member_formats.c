/*-------------------------------------------------------------------------
 *
 * member_formats.c
 *	  Formats and parses a member's state files.
 *
 * These files are the protocol between the server and pgraftctl, which may be of different releases.  So a
 * format may only gain words or lines at its end.  Any other change needs a higher version, which is the
 * number after a first word "pgraft-...".  A file without its final newline is truncated.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/member_formats.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/member_formats.h"

#include "lib/stringinfo.h"
#include "port/pg_crc32c.h"

/* Each of these serves both printf() and scanf(). */
#define WAL_STATE_LINE "pgraft-wal 1 epoch " UINT64_FORMAT " tag " UINT64_FORMAT " timeline %u"
#define CRC_WORD " crc "
#define REPAIR_NUMBERS " epoch " UINT64_FORMAT " timeline %u\n"
#define REPAIR_BEGUN "begun\n"
#define RESTORED_BEGIN "pgraft-restored 1 "
#define UPGRADED_LINE "lsn " UINT64_FORMAT " standbys %d\n"
#define KEPT_LINE "kept %u\n"	/* since release 1.4 */
#define TOKEN_LINE "token " UINT64_FORMAT "\n"	/* since release 1.7 */
#define ENDPOINTS_BEGIN "pgraft-places 1\n"
#define POSITION_LINE "pgraft-position 1 lsn %08X/%08X overwritten %d\n"
#define ACKNOWLEDGED_LINE "acknowledged epoch %016llX lsn %08X/%08X\n"	/* since release 1.6 */
#define DISCARDED_LINE UINT64_FORMAT "\n"
#define ROLLBACK_LINE "pgraft-rollback 1 cluster " UINT64_FORMAT " incarnation " UINT64_FORMAT " accepted %d\n"
#define CUT_LINE "pgraft-cut 1 timeline %u lsn %X/%X\n"
#define ARCHIVE_GAP_LINE "%d until %llX\n"
#define DAMAGE_COPIES_LINE "%d %d\n"
#define TASK_OBSTACLE_LINE "pgraft-obstacle 1 cancelled %d obstacle %d\n"
#define CATCH_UP_LINE "epoch " UINT64_FORMAT " position " UINT64_FORMAT "\n"

static bool is_complete(const char *text);
static bool begins_with(const char *text, const char *prefix);
static PgraftStateFileStatus classify_failure(const char *text);
static uint32 checksum(const char *text, size_t length);

static const char *const repair_words[] = {
	[PGRAFT_REPAIR_FILE_REWIND] = "rewind",
	[PGRAFT_REPAIR_FILE_RECLONE] = "reclone"
};

static const char *const restore_words[] = {
	[PGRAFT_RESTORE_PENDING] = "pending",
	[PGRAFT_RESTORE_READY] = "ready",
	[PGRAFT_RESTORE_UPGRADE] = "upgrade",
	[PGRAFT_RESTORE_BACK] = "back",
	[PGRAFT_RESTORE_DISCARD] = "discard"
};

/* Returns whether the file exists, and ends with a newline. */
static bool
is_complete(const char *text)
{
	return text != NULL && text[0] != '\0' && text[strlen(text) - 1] == '\n';
}

static bool
begins_with(const char *text, const char *prefix)
{
	return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the status of a file that its parser has rejected. */
static PgraftStateFileStatus
classify_failure(const char *text)
{
	int			version;

	if (text == NULL)
		return PGRAFT_STATE_FILE_ABSENT;
	return is_complete(text) && sscanf(text, "pgraft-%*s %d", &version) == 1 && version > 1 ?
		PGRAFT_STATE_FILE_NEWER : PGRAFT_STATE_FILE_DAMAGED;
}

static uint32
checksum(const char *text, size_t length)
{
	pg_crc32c	crc;

	INIT_CRC32C(crc);
	COMP_CRC32C(crc, text, length);
	FIN_CRC32C(crc);
	return crc;
}

char *
pgraft_format_wal_state(const PgraftHaWal *wal)
{
	char		head[128];

	snprintf(head, sizeof(head), WAL_STATE_LINE, wal->epoch, wal->tag, wal->timeline);
	return psprintf("%s" CRC_WORD "%08x\n", head, checksum(head, strlen(head)));
}

PgraftStateFileStatus
pgraft_parse_wal_state(const char *text, PgraftHaWal *wal)
{
	PgraftHaWal found = {0};
	const char *crc;

	*wal = found;
	if (text == NULL)
		return PGRAFT_STATE_FILE_ABSENT;
	crc = strstr(text, CRC_WORD);
	if (crc == NULL || strtoul(crc + strlen(CRC_WORD), NULL, 16) != checksum(text, crc - text))
		return PGRAFT_STATE_FILE_DAMAGED;
	if (sscanf(text, WAL_STATE_LINE, &found.epoch, &found.tag, &found.timeline) != 3)
		return PGRAFT_STATE_FILE_NEWER;
	*wal = found;
	return PGRAFT_STATE_FILE_GOOD;
}

char *
pgraft_format_repair_request(PgraftRepairFileKind kind, uint64 epoch, uint32 timeline)
{
	if (kind == PGRAFT_REPAIR_FILE_BEGUN)
		return pstrdup(REPAIR_BEGUN);
	return psprintf("%s" REPAIR_NUMBERS, repair_words[kind], epoch, timeline);
}

PgraftRepairRequest
pgraft_parse_repair_request(const char *text)
{
	PgraftRepairRequest request = {.status = PGRAFT_STATE_FILE_GOOD, .kind = PGRAFT_REPAIR_FILE_BEGUN};

	if (text != NULL && strcmp(text, REPAIR_BEGUN) == 0)
		return request;
	request.kind = begins_with(text, repair_words[PGRAFT_REPAIR_FILE_REWIND]) ?
		PGRAFT_REPAIR_FILE_REWIND : PGRAFT_REPAIR_FILE_RECLONE;
	request.is_from_server = begins_with(text, repair_words[request.kind]);
	if (request.is_from_server && is_complete(text) &&
		sscanf(text + strlen(repair_words[request.kind]), REPAIR_NUMBERS, &request.epoch,
			   &request.timeline) == 2)
		return request;
	return (PgraftRepairRequest) {.status = classify_failure(text), .is_from_server = request.is_from_server};
}

bool
pgraft_repair_has_begun(const PgraftRepairRequest *request)
{
	return request->status != PGRAFT_STATE_FILE_ABSENT && !request->is_from_server;
}

char *
pgraft_format_restore_request(const PgraftRestoreRequest *request)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, RESTORED_BEGIN "%s timeline %u\n", restore_words[request->kind], request->timeline);
	if (request->kind == PGRAFT_RESTORE_UPGRADE)
		appendStringInfo(&text, UPGRADED_LINE, request->upgraded_lsn, request->has_standbys);
	if (request->kind < PGRAFT_RESTORE_BACK)
		appendStringInfo(&text, KEPT_LINE, request->kept);
	if (request->token != 0)
		appendStringInfo(&text, TOKEN_LINE, request->token);
	return text.data;
}

PgraftStateFileStatus
pgraft_parse_restore_request(const char *text, PgraftRestoreRequest *request)
{
	char		word[32];
	int			has_standbys = 0;
	const char *kept;
	const char *token;

	memset(request, 0, sizeof(*request));
	if (!is_complete(text) ||
		sscanf(text, RESTORED_BEGIN "%31s timeline %u " UPGRADED_LINE, word, &request->timeline,
			   &request->upgraded_lsn, &has_standbys) < 2)
		return classify_failure(text);
	request->has_standbys = has_standbys != 0;
	if ((kept = strstr(text, "\nkept ")) != NULL)
		(void) sscanf(kept + 1, KEPT_LINE, &request->kept);
	if ((token = strstr(text, "\ntoken ")) != NULL)
		(void) sscanf(token + 1, TOKEN_LINE, &request->token);
	for (request->kind = PGRAFT_RESTORE_PENDING; request->kind < lengthof(restore_words); request->kind++)
		if (strcmp(word, restore_words[request->kind]) == 0)
			return PGRAFT_STATE_FILE_GOOD;
	request->kind = PGRAFT_RESTORE_PENDING;
	return PGRAFT_STATE_FILE_NEWER;
}

char *
pgraft_format_endpoints(const PgraftHaDocument *document)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoString(&text, ENDPOINTS_BEGIN);
	for (int i = 0; i < document->n_members; i++)
		appendStringInfo(&text, "%u %u %s\n", document->members[i].id, document->members[i].port,
						 document->members[i].host);
	return text.data;
}

PgraftStateFileStatus
pgraft_parse_endpoints(const char *text, PgraftEndpoints *endpoints)
{
	int			n = 0;

	endpoints->n = 0;
	if (!is_complete(text) || !begins_with(text, ENDPOINTS_BEGIN))
		return classify_failure(text);
	for (const char *line = text + strlen(ENDPOINTS_BEGIN); *line != '\0'; line += strcspn(line, "\n") + 1)
	{
		PgraftEndpoint member;
		int			at = 0;

		if (n == PGRAFT_HA_MAX_MEMBERS ||
			sscanf(line, "%u %u%*[ ]%n", &member.id, &member.port, &at) != 2 || at == 0)
			return PGRAFT_STATE_FILE_DAMAGED;
		line += at;
		strlcpy(member.host, line, Min(sizeof(member.host), strcspn(line, "\n") + 1));
		endpoints->members[n++] = member;
	}
	endpoints->n = n;
	return n > 0 ? PGRAFT_STATE_FILE_GOOD : PGRAFT_STATE_FILE_DAMAGED;
}

char *
pgraft_format_hosts(const PgraftHaDocument *document)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < document->n_members; i++)
		appendStringInfo(&text, "%s%s", i > 0 ? "," : "host=", document->members[i].host);
	for (int i = 0; i < document->n_members; i++)
		appendStringInfo(&text, "%s%u", i > 0 ? "," : " port=", document->members[i].port);
	appendStringInfoChar(&text, '\n');
	return text.data;
}

PgraftStateFileStatus
pgraft_parse_hosts(const char *text, char **conninfo)
{
	*conninfo = NULL;
	if (!is_complete(text) || !begins_with(text, "host="))
		return classify_failure(text);
	*conninfo = pnstrdup(text, strcspn(text, "\r\n"));
	return PGRAFT_STATE_FILE_GOOD;
}

char *
pgraft_format_source_record(uint32 timeline, const char *conninfo)
{
	return psprintf("%u %s", timeline, conninfo);
}

PgraftStateFileStatus
pgraft_parse_source_record(const char *text, uint32 *timeline, char **conninfo)
{
	int			at = 0;

	if (text != NULL && sscanf(text, "%u%*[ ]%n", timeline, &at) == 1 && at > 0 && text[at] != '\0')
	{
		*conninfo = pstrdup(text + at);
		return PGRAFT_STATE_FILE_GOOD;
	}
	*timeline = 0;
	*conninfo = NULL;
	return classify_failure(text);
}

int
pgraft_format_position(char *text, uint64 lsn, bool overwritten, PgraftHaPosition acknowledged)
{
	return snprintf(text, PGRAFT_POSITION_TEXT_SIZE, POSITION_LINE ACKNOWLEDGED_LINE,
					(uint32) (lsn >> 32), (uint32) lsn, overwritten, (unsigned long long) acknowledged.epoch,
					(uint32) (acknowledged.lsn >> 32), (uint32) acknowledged.lsn);
}

/* Older releases neither write nor read the last two words. */
PgraftStateFileStatus
pgraft_parse_position(const char *text, uint64 *lsn, bool *overwritten)
{
	uint32		high;
	uint32		low;
	int			flag = 0;
	bool		has_lsn = text != NULL && sscanf(text, POSITION_LINE, &high, &low, &flag) >= 2;

	*lsn = has_lsn ? (uint64) high << 32 | low : 0;
	*overwritten = flag != 0;
	return has_lsn && is_complete(text) ? PGRAFT_STATE_FILE_GOOD : classify_failure(text);
}

/* Older releases overwrite only the first line, and the second one stays true. */
PgraftHaPosition
pgraft_parse_acknowledged(const char *text)
{
	const char *end = is_complete(text) ? strchr(text, '\n') : NULL;
	unsigned long long epoch;
	uint32		high;
	uint32		low;

	if (end == NULL || sscanf(end + 1, ACKNOWLEDGED_LINE, &epoch, &high, &low) != 3)
		return (PgraftHaPosition) {0, 0};
	return (PgraftHaPosition) {epoch, (uint64) high << 32 | low};
}

char *
pgraft_format_rollback(uint64 cluster, uint64 incarnation, bool is_accepted)
{
	return psprintf(ROLLBACK_LINE, cluster, incarnation, is_accepted);
}

PgraftRollbackState
pgraft_parse_rollback(const char *text, uint64 cluster, uint64 incarnation)
{
	uint64		its_cluster;
	uint64		its_incarnation;
	int			is_accepted;

	if (text == NULL)
		return PGRAFT_ROLLBACK_NONE;
	if (!is_complete(text) || sscanf(text, ROLLBACK_LINE, &its_cluster, &its_incarnation, &is_accepted) != 3)
		return PGRAFT_ROLLBACK_NOTICED;
	if (its_cluster != cluster || its_incarnation != incarnation)
		return PGRAFT_ROLLBACK_NONE;
	return is_accepted ? PGRAFT_ROLLBACK_ACCEPTED : PGRAFT_ROLLBACK_NOTICED;
}

char *
pgraft_format_discarded_epoch(uint64 epoch)
{
	return psprintf(DISCARDED_LINE, epoch);
}

PgraftStateFileStatus
pgraft_parse_discarded_epoch(const char *text, uint64 *epoch)
{
	if (is_complete(text) && sscanf(text, DISCARDED_LINE, epoch) == 1)
		return PGRAFT_STATE_FILE_GOOD;
	*epoch = 0;
	return classify_failure(text);
}

char *
pgraft_format_cut(uint32 timeline, uint64 lsn)
{
	return psprintf(CUT_LINE, timeline, (uint32) (lsn >> 32), (uint32) lsn);
}

PgraftStateFileStatus
pgraft_parse_cut(const char *text, uint32 *timeline, uint64 *lsn)
{
	uint32		high;
	uint32		low;

	if (is_complete(text) && sscanf(text, CUT_LINE, timeline, &high, &low) == 3)
	{
		*lsn = (uint64) high << 32 | low;
		return PGRAFT_STATE_FILE_GOOD;
	}
	*lsn = *timeline = 0;
	return classify_failure(text);
}

char *
pgraft_format_archive_gap(int segments, uint64 end)
{
	return psprintf(ARCHIVE_GAP_LINE, segments, (unsigned long long) end);
}

PgraftStateFileStatus
pgraft_parse_archive_gap(const char *text, int *segments, uint64 *end)
{
	unsigned long long lsn;

	if (is_complete(text) && sscanf(text, ARCHIVE_GAP_LINE, segments, &lsn) == 2)
	{
		*end = lsn;
		return PGRAFT_STATE_FILE_GOOD;
	}
	*end = *segments = 0;
	return classify_failure(text);
}

char *
pgraft_format_damage_copies(int copies, bool in_vain)
{
	return psprintf(DAMAGE_COPIES_LINE, copies, !in_vain);
}

PgraftStateFileStatus
pgraft_parse_damage_copies(const char *text, int *copies, bool *in_vain)
{
	int			has_streamed;

	if (is_complete(text) && sscanf(text, DAMAGE_COPIES_LINE, copies, &has_streamed) == 2)
	{
		*in_vain = has_streamed == 0;
		return PGRAFT_STATE_FILE_GOOD;
	}
	*copies = 0;
	*in_vain = false;
	return classify_failure(text);
}

char *
pgraft_format_catch_up(uint64 epoch, uint64 lsn)
{
	return psprintf(CATCH_UP_LINE, epoch, lsn);
}

PgraftStateFileStatus
pgraft_parse_catch_up(const char *text, uint64 *epoch, uint64 *lsn)
{
	if (is_complete(text) && sscanf(text, CATCH_UP_LINE, epoch, lsn) == 2)
		return PGRAFT_STATE_FILE_GOOD;
	*epoch = *lsn = 0;
	return classify_failure(text);
}

PgraftStateFileStatus
pgraft_parse_task_file(const char *text, PgraftTask *task)
{
	if (is_complete(text) && pgraft_task_parse(task, text))
		return PGRAFT_STATE_FILE_GOOD;
	memset(task, 0, sizeof(*task));
	return classify_failure(text);
}

char *
pgraft_format_task_obstacle(PgraftStopDecision decision)
{
	return psprintf(TASK_OBSTACLE_LINE, decision.answer == PGRAFT_STOP_CANCELLED, (int) decision.obstacle);
}

PgraftStateFileStatus
pgraft_parse_task_obstacle(const char *text, PgraftStopDecision *decision)
{
	int			is_cancelled;
	int			obstacle;

	memset(decision, 0, sizeof(*decision));
	if (!is_complete(text) || sscanf(text, TASK_OBSTACLE_LINE, &is_cancelled, &obstacle) != 2)
		return classify_failure(text);
	decision->answer = is_cancelled ? PGRAFT_STOP_CANCELLED : PGRAFT_STOP_WAIT;
	decision->obstacle = (PgraftStopObstacle) obstacle;
	return PGRAFT_STATE_FILE_GOOD;
}
