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

#include "cluster/cluster.h"
#include "restore/restore.h"

#define TIME_PATTERN \
	"^([0-9]{4})-([0-9]{2})-([0-9]{2})[T ]([01][0-9]|2[0-3]):([0-5][0-9])(:([0-5][0-9])([.][0-9]{1,9})?)?" \
	" ?(Z|UTC|([-+])(0[0-9]|1[0-5])(:?([0-5][0-9]))?)$"

/* The groups of that pattern */
enum
{
	YEAR = 1, MONTH, DAY, HOUR, MINUTE, SECOND = 7, FRACTION,
	SIGN = 10, ZONE_HOURS, ZONE_MINUTES = 13, N_GROUPS
};

static bool take_time(CtlOptions *options, const char *value);
static const char *take_variable(const char *name);

CtlTarget	ctl_given_target;

const CtlOption ctl_opt_target_time = {
	.name = "target-time", .argument = "TIME",
	.text = "restore up to this time, such as `2030-01-31 14:30:00+00`",
	.take = take_time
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
	.text = "continue although the archive is incomplete, or recovery misses the timeline of its target",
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
		return true;
	pg_log_error("invalid value \"%s\" for option --target-time", value);
	pg_log_error_hint("Use a time with its offset from UTC, such as \"2030-01-31 14:30:00+00\".");
	return false;
}

bool
ctl_has_target(const CtlTarget *target)
{
	return target->time != NULL;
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
	if (type != NULL && strcmp(type, "time") == 0 && value != NULL)
		target.time = ctl_parse_target_time(value, &target.seconds);
	if (type != NULL && strcmp(type, "default") != 0 && target.time == NULL)
		target.other_type = type;
	if (target.other_type != NULL && strcmp(type, "time") == 0 && timeline == NULL)
	{
		pg_log_warning("the target has no offset from UTC, so recovery follows the latest timeline");
		pg_log_warning_hint("After an earlier restore, that can return the data of its target.  Use a time such as \"2030-01-31 14:30:00+00\".");
	}
	return target;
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

void
ctl_complete_target(PGconn *primary, CtlTarget *target)
{
	PGresult   *row = ctl_try_query(primary, "SELECT (pg_control_system()).system_identifier, max(timeline) FROM pgraft_history"
									" WHERE promoted AND began_at <= $1 HAVING count(*) > 0",
									1, &target->time, CTL_SLOW_SECONDS);

	if (PQntuples(row) == 1)
	{
		target->system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 0), NULL, 10));
		target->last_timeline = (uint32) strtoul(PQgetvalue(row, 0, 1), NULL, 10);
	}
	PQclear(row);
}
