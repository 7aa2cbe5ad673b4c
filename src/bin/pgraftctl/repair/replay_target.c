/*-------------------------------------------------------------------------
 *
 * replay_target.c
 *	  Determines where the recovery of a backup must end: the time, the timeline, or the last segment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/replay_target.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <regex.h>
#include <time.h>

#include "repair/repair.h"
#include "repair/replay.h"

#define TIME_PATTERN \
	"^([0-9]{4})-([0-9]{2})-([0-9]{2})[T ]([01][0-9]|2[0-3]):([0-5][0-9])(:([0-5][0-9])([.][0-9]{1,9})?)?" \
	" ?(Z|UTC|([-+])(0[0-9]|1[0-5])(:?([0-5][0-9]))?)$"

/* The groups of that pattern */
enum
{
	YEAR = 1, MONTH, DAY, HOUR, MINUTE, SECOND = 7, FRACTION,
	SIGN = 10, ZONE_HOURS, ZONE_MINUTES = 13, N_GROUPS
};

static char *query_repository(const char *command, const char *argument, const char *path);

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

bool
ctl_is_unset_or(const char *variable, const char *value)
{
	const char *present = getenv(variable);

	return present == NULL || strcmp(present, value) == 0;
}

time_t
ctl_target_time(void)
{
	const char *type = getenv("PGBACKREST_TYPE");
	const char *target = getenv("PGBACKREST_TARGET");
	time_t		seconds = 0;

	return type != NULL && strcmp(type, "time") == 0 && target != NULL &&
		ctl_parse_target_time(target, &seconds) != NULL ? seconds : 0;
}

bool
ctl_check_target_time(void)
{
	if (ctl_target_time() <= time(NULL))
		return true;
	pg_log_error("the target %s is in the future", getenv("PGBACKREST_TARGET"));
	pg_log_error_hint("Check its time zone.  Without a target, the whole archive is replayed.");
	return false;
}

/* Returns the output of pgBackRest, or NULL after an error message.  The path may be NULL. */
static char *
query_repository(const char *command, const char *argument, const char *path)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};
	const char *argv[] = {
		"pgbackrest", "--log-level-console=off",
		"--log-level-stderr=error", command, argument, path, NULL
	};

	if (ctl_run_child(&child, (char *const *) argv) == 0)
		return child.text.data;
	pg_log_error("could not read the backup repository");
	pg_log_error_detail("%s", child.text.data);
	return NULL;
}

/* "pgbackrest info" has another meaning for two of the restore's options. */
CtlStanza
ctl_read_source_stanza(void)
{
	static const char *const names[] = {"PGBACKREST_TYPE", "PGBACKREST_SET"};
	char	   *values[lengthof(names)];
	CtlStanza	stanza;

	for (size_t i = 0; i < lengthof(names); i++)
	{
		const char *value = getenv(names[i]);

		values[i] = value != NULL ? pg_strdup(value) : NULL;
		(void) unsetenv(names[i]);
	}
	stanza = ctl_read_stanza(NULL);
	for (size_t i = 0; i < lengthof(names); i++)
		if (values[i] != NULL)
			(void) setenv(names[i], values[i], 1);
	return stanza;
}

bool
ctl_read_archive_end(CtlArchiveEnd *end)
{
	CtlStanza	stanza = ctl_read_source_stanza();

	memset(end, 0, sizeof(*end));
	if (stanza.error != NULL)
		return ctl_fail("could not read the backup repository: %s", stanza.error);
	if (sscanf(stanza.archive_end, "%9d-%24s", &end->database, end->segment) != 2)
		pg_log_warning("the end of the archive is unknown, so a gap cannot be detected");
	return true;
}

/*
 * On the latest timeline, a second attempt with a later target would silently return the data of the first.
 * A timeline's age is that of its history file in the repository.
 */
const char *
ctl_choose_target_timeline(const CtlArchiveEnd *end, uint32 of_backup, PQExpBuffer later_restores)
{
	const char *archive = psprintf("archive/%s/" PG_MAJORVERSION "-%d", getenv("PGBACKREST_STANZA"), end->database);
	const char *listing;
	uint32		current = of_backup;

	if ((listing = query_repository("repo-ls", "--output=json", archive)) == NULL)
		return NULL;
	for (uint32 next = of_backup + 1;; next++)
	{
		const char *name = psprintf("%08X.history", next);
		const char *entry = strstr(listing, psprintf("\"%s\":", name));
		const char *modified = entry != NULL ? strstr(entry, "\"time\":") : NULL;
		const char *history;
		uint32		parent;
		uint64		fork;

		if (modified == NULL)
			break;
		if ((history = query_repository("repo-get", psprintf("%s/%s", archive, name), NULL)) == NULL)
			return NULL;
		if (ctl_ends_at_target(history) && strtoll(modified + strlen("\"time\":"), NULL, 10) > ctl_target_time())
			appendPQExpBufferStr(later_restores, history);

		/* the file of a skipped timeline has no parent */
		if (later_restores->len == 0 && ctl_next_switch(&history, &parent, &fork) && parent != 0)
			current = next;
	}
	if (later_restores->len == 0)
		return "latest";
	pg_log_info("following timeline %u, which a restore has abandoned since the target time", current);
	return current == of_backup ? "current" : psprintf("%u", current);
}
