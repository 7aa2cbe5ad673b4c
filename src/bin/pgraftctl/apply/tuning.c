/*-------------------------------------------------------------------------
 *
 * tuning.c
 *	  Gives the machines of a new cluster settings that fit their size.
 *
 * PostgreSQL's file is written once, so no later release changes the values of a member.  A machine that
 * joins gets one only if the primary has one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/tuning.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sched.h>
#include <unistd.h>

#include "apply/apply.h"

/* All other files in conf.d override this one. */
#define NAME "00-pgraft-tuning.conf"
#define SERVER_FILE CTL_DEBIAN_CONFIGURATION "/conf.d/" NAME

static bool tune_server(const CtlApply *apply);
static bool wants_tuning(const CtlApply *apply);
static const char *describe(const CtlBundle *bundle, const char *text);
static bool tune_backups(const CtlApply *apply);
static int	count_processors(void);

bool
ctl_apply_tuning(const CtlApply *apply)
{
	return apply->bundle.self->is_witness || (ctl_as_postgres(tune_server, apply) && tune_backups(apply));
}

/* Writes PostgreSQL's file if that is due, reports its values, and records whether there is one. */
static bool
tune_server(const CtlApply *apply)
{
	const char *text = ctl_read_or_empty(SERVER_FILE);
	bool		is_new = text[0] == '\0';

	apply->facts->is_tuned = access(SERVER_FILE, F_OK) == 0 || wants_tuning(apply);
	if (!apply->facts->is_tuned)
		return true;
	if (is_new)
	{
		uint64		megabytes = ctl_machine_memory("") / MEGABYTE;

		if (megabytes == 0)
			return ctl_fail("could not read the size of this machine's memory from \"/proc/meminfo\"");
		text = psprintf("# Chosen by \"pgraftctl apply\" for " UINT64_FORMAT " MB of memory.  It chooses again if this file is empty.\n%s",
						megabytes, ctl_plan_tuning(apply->bundle.spec, megabytes,
												   ctl_read_or_empty(CTL_DEBIAN_CONFIGURATION "/postgresql.conf")));
		if (!apply->options->check && !ctl_write_file(SERVER_FILE, text, 0644))
			return false;
	}
	return ctl_report_item(is_new ? CTL_ITEM_CHANGED : CTL_ITEM_UNCHANGED, "defaults for this machine",
						   describe(&apply->bundle, text));
}

/* Returns whether this machine is new, and either creates the cluster or joins a tuned one. */
static bool
wants_tuning(const CtlApply *apply)
{
	const CtlFacts *facts = apply->facts;
	PGconn	   *primary;
	bool		is_tuned;

	if (facts->database == CTL_DATABASE_MEMBER || ctl_exists(CTL_DEBIAN_CONFIGURATION, "conf.d/pgraft-defaults.conf"))
		return false;
	if (apply->options->check ? !facts->has_primary : facts->database != CTL_DATABASE_JOINING)
		return true;
	primary = ctl_await_primary(apply, NULL);
	is_tuned = ctl_ask(primary, "SELECT 1 FROM pg_file_settings WHERE sourcefile LIKE $1 LIMIT 1", "%/" NAME)[0] != '\0';
	PQfinish(primary);
	return is_tuned;
}

/* Returns the settings in one line, without those that the cluster file overrides. */
static const char *
describe(const CtlBundle *bundle, const char *text)
{
	PQExpBuffer list = createPQExpBuffer();
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
		if (line.name != NULL && ctl_spec_get_for(bundle->spec, bundle->self, psprintf("settings.%s", ctl_conf_name(&line))) == NULL)
			appendPQExpBuffer(list, "%s%s = %s", list->len > 0 ? ", " : "", ctl_conf_name(&line), ctl_conf_value(&line));
	return list->data;
}

/* Writes or removes pgBackRest's file.  Its sections override [global], so it must follow each bundle. */
static bool
tune_backups(const CtlApply *apply)
{
	bool		is_wanted = apply->facts->is_tuned && ctl_spec_has_backups(apply->bundle.spec);
	char	   *options = is_wanted ? ctl_plan_backup_tuning(&apply->bundle, count_processors(), ctl_read_own_options()) : pg_strdup("");
	const char *text = is_wanted ? psprintf(CTL_APPLY_HEADING "%s", options) : "";
	bool		differs = strcmp(text, ctl_read_or_empty(CTL_BACKUP_TUNING)) != 0;

	if (ctl_is_foreign_file(CTL_BACKUP_TUNING) || (!is_wanted && !differs))
		return true;
	if (differs && !apply->options->check)
	{
		if (pg_mkdir_p(ctl_parent(CTL_BACKUP_TUNING), 0755) != 0)
			return ctl_fail("could not create directory \"%s\": %m", ctl_parent(CTL_BACKUP_TUNING));
		if (!(is_wanted ? ctl_write_file(CTL_BACKUP_TUNING, text, 0644) : ctl_remove_file(CTL_BACKUP_TUNING)))
			return false;
	}
	for (char *at = options; (at = strchr(at, '\n')) != NULL; at++)
		*at = at[1] != '\0' ? ' ' : '\0';
	return ctl_report_item(differs ? CTL_ITEM_CHANGED : CTL_ITEM_UNCHANGED, CTL_BACKUP_TUNING, is_wanted ? options : "removed");
}

uint64
ctl_machine_memory(const char *root)
{
	/* a container sees the memory of its host, and its own limit here */
	static const char *const limits[] = {"memory.max", "system.slice/memory.max", "memory/memory.limit_in_bytes"};
	const char *total = strstr(ctl_read_or_empty(psprintf("%s/proc/meminfo", root)), "MemTotal:");
	uint64		bytes = total != NULL ? strtoull(total + strlen("MemTotal:"), NULL, 10) * 1024 : 0;

	for (size_t i = 0; i < lengthof(limits); i++)
	{
		uint64		limit = strtoull(ctl_read_or_empty(psprintf("%s/sys/fs/cgroup/%s", root, limits[i])), NULL, 10);

		if (limit > 0)
			bytes = Min(bytes, limit);
	}
	return bytes;
}

/* Returns the number of processors that systemd, and so each service, may use. */
static int
count_processors(void)
{
	cpu_set_t	set;

	return sched_getaffinity(1, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 1;
}
