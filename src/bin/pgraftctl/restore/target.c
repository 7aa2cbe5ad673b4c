/*-------------------------------------------------------------------------
 *
 * target.c
 *	  Reads the target of a recovery from options or variables, and asks the cluster about it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/target.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <regex.h>
#include <time.h>

#include "access/transam.h"
#include "datatype/timestamp.h"

#include "pgraft/wal_text.h"

#include "cluster/cluster.h"
#include "restore/restore.h"

#define TIME_PATTERN \
	"^([0-9]{4})-([0-9]{2})-([0-9]{2})[T ]([01][0-9]|2[0-3]):([0-5][0-9])(:([0-5][0-9])([.][0-9]{1,9})?)?" \
	" ?(Z|UTC|([-+])(0[0-9]|1[0-5])(:?([0-5][0-9]))?)$"

#define MAX_NAME_BYTES 63		/* pg_create_restore_point() takes no more */

/* The groups of TIME_PATTERN */
enum
{
	YEAR = 1, MONTH, DAY, HOUR, MINUTE, SECOND = 7, FRACTION,
	SIGN = 10, ZONE_HOURS, ZONE_MINUTES = 13, N_GROUPS
};

static bool take_time(CtlOptions *options, const char *value);
static bool take_xid(CtlOptions *options, const char *value);
static bool take_lsn(CtlOptions *options, const char *value);
static bool take_name(CtlOptions *options, const char *value);
static bool check_single_target(void);
static uint32 parse_xid(const char *text);
static uint64 parse_lsn(const char *text);
static void parse_variable(CtlTarget *target, const char *type, const char *value);
static const char *take_variable(const char *name);

CtlTarget	ctl_given_target;

const CtlOption ctl_opt_target_time = {
	.name = "target-time", .argument = "TIME",
	.text = "restore up to this time, such as `2030-01-31 14:30:00+00`",
	.take = take_time
};

const CtlOption ctl_opt_target_xid = {
	.name = "target-xid", .argument = "ID",
	.text = "restore up to this transaction, and leave it out",
	.take = take_xid
};

const CtlOption ctl_opt_target_lsn = {
	.name = "target-lsn", .argument = "LSN",
	.text = "restore up to this position in the WAL, and leave out the record there",
	.take = take_lsn
};

const CtlOption ctl_opt_target_name = {
	.name = "target-name", .argument = "NAME",
	.text = "restore up to this point of `pg_create_restore_point()`",
	.take = take_name
};

const CtlOption ctl_opt_target_inclusive = {
	.name = "target-inclusive",
	.text = "include the transaction of --target-xid, or the record at --target-lsn",
	.kind = CTL_VALUE_FLAG, .variable = &ctl_given_target.is_inclusive
};

const CtlOption ctl_opt_target_timeline = {
	.name = "target-timeline", .argument = "NUMBER",
	.text = "the timeline to follow (default: the one in use at the target)",
	.kind = CTL_VALUE_NUMBER, .maximum = PG_INT32_MAX, .variable = &ctl_given_target.timeline
};

const CtlOption ctl_opt_backup = {
	.name = "backup", .argument = "LABEL",
	.text = "the backup to restore (default: the newest that leads to the target)",
	.kind = CTL_VALUE_TEXT, .variable = &ctl_given_target.backup
};

const CtlOption ctl_opt_allow_gap = {
	.name = "allow-data-loss",
	.text = "continue although the archive is incomplete or damaged, or recovery misses the timeline of its target",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, allow_data_loss)
};

char *
ctl_parse_target_time(const char *text, time_t *seconds)
{
	regex_t		pattern;
	regmatch_t	groups[N_GROUPS];
	const char *texts[N_GROUPS];
	int			numbers[N_GROUPS];
	struct tm	fields = {0};
	char		utc[64];
	bool		matches;

	if (regcomp(&pattern, TIME_PATTERN, REG_EXTENDED | REG_ICASE) != 0)
		pg_fatal("out of memory");
	matches = regexec(&pattern, text, N_GROUPS, groups, 0) == 0;
	regfree(&pattern);
	if (!matches)
		return NULL;
	for (int i = 0; i < N_GROUPS; i++)
	{
		texts[i] = groups[i].rm_so < 0 ? "" : pnstrdup(text + groups[i].rm_so, groups[i].rm_eo - groups[i].rm_so);
		numbers[i] = ctl_number_of(texts[i]);
	}
	fields.tm_year = numbers[YEAR] - 1900;
	fields.tm_mon = numbers[MONTH] - 1;
	fields.tm_mday = numbers[DAY];
	fields.tm_hour = numbers[HOUR];
	fields.tm_min = numbers[MINUTE];
	fields.tm_sec = numbers[SECOND];
	*seconds = timegm(&fields) -
		(time_t) (texts[SIGN][0] == '-' ? -60 : 60) * (numbers[ZONE_HOURS] * 60 + numbers[ZONE_MINUTES]);

	/* timegm() moves a day that does not exist into another month */
	if (fields.tm_mon != numbers[MONTH] - 1 || *seconds <= 0)
		return NULL;
	(void) strftime(utc, sizeof(utc), "%Y-%m-%d %H:%M:%S", gmtime_r(seconds, &fields));
	return psprintf("%s%.7s+00", utc, texts[FRACTION]);
}

static bool
take_time(CtlOptions *options, const char *value)
{
	(void) options;
	if ((ctl_given_target.time = ctl_parse_target_time(value, &ctl_given_target.seconds)) != NULL)
		return check_single_target();
	pg_log_error("invalid value \"%s\" for option --target-time", value);
	pg_log_error_hint("Use a time with its offset from UTC, such as \"2030-01-31 14:30:00+00\".");
	return false;
}

static bool
take_xid(CtlOptions *options, const char *value)
{
	(void) options;
	if ((ctl_given_target.xid = parse_xid(value)) != 0)
		return check_single_target();
	pg_log_error("invalid value \"%s\" for option --target-xid", value);
	pg_log_error_hint("Use the number of a transaction, as pg_current_xact_id() or \"%s drops\" shows it.", ctl_program());
	return false;
}

static bool
take_lsn(CtlOptions *options, const char *value)
{
	(void) options;
	if ((ctl_given_target.lsn = parse_lsn(value)) != 0)
		return check_single_target();
	pg_log_error("invalid value \"%s\" for option --target-lsn", value);
	pg_log_error_hint("Use a position such as \"16/B374D848\".");
	return false;
}

static bool
take_name(CtlOptions *options, const char *value)
{
	(void) options;
	ctl_given_target.name = value;
	if (value[0] != '\0' && strlen(value) <= MAX_NAME_BYTES)
		return check_single_target();
	return ctl_fail("the name of a restore point must have 1 to %d bytes", MAX_NAME_BYTES);
}

static bool
check_single_target(void)
{
	const CtlTarget *target = &ctl_given_target;

	return (target->time != NULL) + (target->xid != 0) + (target->lsn != 0) + (target->name != NULL) == 1 ||
		ctl_fail("only one of the options --target-time, --target-xid, --target-lsn and --target-name can be used");
}

/* Returns a transaction id without its epoch, which the WAL lacks, or 0 if the text is none. */
static uint32
parse_xid(const char *text)
{
	size_t		digits = strspn(text, "0123456789");
	uint32		xid = digits < 20 && text[digits] == '\0' ? (uint32) strtou64(text, NULL, 10) : 0;

	return TransactionIdIsNormal(xid) ? xid : 0;
}

/* Returns 0 unless the whole text is an LSN. */
static uint64
parse_lsn(const char *text)
{
	int			length = 0;

	(void) sscanf(text, "%*8[0-9A-Fa-f]/%*8[0-9A-Fa-f]%n", &length);
	return length > 0 && text[length] == '\0' ? pgraft_parse_lsn(text) : 0;
}

bool
ctl_has_target(const CtlTarget *target)
{
	return target->time != NULL || target->xid != 0 || target->lsn != 0 || target->name != NULL;
}

const char *
ctl_describe_target(const CtlTarget *target)
{
	const char *inclusion = target->is_inclusive ? "included" : "left out";

	if (target->xid != 0)
		return psprintf("transaction %u (%s)", target->xid, inclusion);
	if (target->lsn != 0)
		return psprintf("LSN %s (the record there is %s)", ctl_format_lsn(target->lsn), inclusion);
	if (target->name != NULL)
		return psprintf("restore point \"%s\"", target->name);
	return target->time != NULL ? target->time : "the end of the archive";
}

void
ctl_append_target(PQExpBuffer command, const CtlTarget *target)
{
	ctl_append_argument(command, "target-time", target->time);
	ctl_append_argument(command, "target-xid", target->xid != 0 ? psprintf("%u", target->xid) : NULL);
	ctl_append_argument(command, "target-lsn", target->lsn != 0 ? ctl_format_lsn(target->lsn) : NULL);
	ctl_append_argument(command, "target-name", target->name);
	if (target->is_inclusive)
		appendPQExpBufferStr(command, " --target-inclusive");
	if (target->timeline != 0)
		appendPQExpBuffer(command, " --target-timeline %d", target->timeline);
	ctl_append_argument(command, "backup", target->backup);
}

char *
ctl_format_target_time(int64 time)
{
	time_t		seconds = (time_t) (time / USECS_PER_SEC);
	int			fraction = (int) (time % USECS_PER_SEC);
	struct tm	fields;
	char		text[64];

	(void) strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &fields));
	return fraction != 0 ? psprintf("%s.%06d+00", text, fraction) : psprintf("%s+00", text);
}

CtlTarget
ctl_take_target_variables(void)
{
	const char *type = take_variable("PGBACKREST_TYPE");
	const char *value = getenv("PGBACKREST_TARGET");
	const char *timeline = getenv("PGBACKREST_TARGET_TIMELINE");
	CtlTarget	target = {.backup = take_variable("PGBACKREST_SET")};

	if (target.backup != NULL && strcmp(target.backup, "latest") == 0)
		target.backup = NULL;
	if (timeline != NULL)
		target.timeline = strcmp(timeline, "current") == 0 ? CTL_BACKUP_TIMELINE :
			strcmp(timeline, "latest") == 0 ? CTL_LATEST_TIMELINE : Max((int) strtol(timeline, NULL, 0), 0);
	if (timeline != NULL && target.timeline == 0)
		pg_fatal("invalid value \"%s\" for PGBACKREST_TARGET_TIMELINE", timeline);
	if (type != NULL && value != NULL)
		parse_variable(&target, type, value);
	if (type != NULL && strcmp(type, "default") != 0 && target.time == NULL)
		target.other_type = type;
	if (target.other_type != NULL && strcmp(type, "time") == 0 && timeline == NULL)
	{
		pg_log_warning("the target has no offset from UTC, so recovery follows the latest timeline");
		pg_log_warning_hint("After an earlier restore, that can return the data of its target.  Use a time such as \"2030-01-31 14:30:00+00\".");
	}
	return target;
}

/* Sets the target, unless only pgBackRest understands it.  There, a target is included by default. */
static void
parse_variable(CtlTarget *target, const char *type, const char *value)
{
	const char *exclusive = getenv("PGBACKREST_TARGET_EXCLUSIVE");
	bool		is_exclusive = exclusive != NULL && strcmp(exclusive, "y") == 0;

	if (strcmp(type, "time") == 0)
		target->time = ctl_parse_target_time(value, &target->seconds);
	else if (strcmp(type, "xid") == 0)
		target->xid = parse_xid(value);
	else if (strcmp(type, "lsn") == 0)
		target->lsn = parse_lsn(value);
	else if (strcmp(type, "name") == 0)
		target->name = value;
	target->excludes_time = is_exclusive;
	target->is_inclusive = !is_exclusive && (target->xid != 0 || target->lsn != 0);
}

/* Removes a variable, and returns its value or NULL. */
static const char *
take_variable(const char *name)
{
	const char *value = getenv(name);

	if (value == NULL)
		return NULL;
	value = pg_strdup(value);
	(void) unsetenv(name);
	return value;
}

/* The timelines before a major upgrade are those of another database. */
void
ctl_complete_target(PGconn *primary, CtlTarget *target)
{
	PGresult   *row = target->time == NULL ? NULL :
		ctl_try_query(primary, "SELECT (pg_control_system()).system_identifier, max(timeline),"
					  " string_agg(timeline || E'\\t' || fork_lsn, E'\\n' ORDER BY epoch DESC) FILTER (WHERE fork_lsn > '0/0' AND kind <> 'source')"
					  " FROM pgraft_history WHERE promoted AND began_at <= $1 AND epoch >= ALL (SELECT epoch FROM pgraft_history"
					  " WHERE promoted AND began_at <= $1 AND kind ~ 'upgrade|rollback') HAVING count(*) > 0",
					  1, &target->time, CTL_SLOW_SECONDS);

	if (PQntuples(row) == 1)
	{
		target->system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 0), NULL, 10));
		target->last_timeline = (uint32) strtoul(PQgetvalue(row, 0, 1), NULL, 10);
		target->beginnings = pg_strdup(PQgetvalue(row, 0, 2));
	}
	PQclear(row);
}
