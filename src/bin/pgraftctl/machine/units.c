/*-------------------------------------------------------------------------
 *
 * units.c
 *	  Enables, reloads and disables systemd's units for "apply".
 *
 * A run can be killed between a file's change and the reload.  So a marker is written before the change.  It
 * has the service's invocation id, and is therefore void after any restart.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/units.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fnmatch.h>

#include "datadir/datadir.h"
#include "machine/machine.h"
#include "server/server.h"

#define UNITS "/etc/systemd/system"

static char *show(const char *unit, const char *property);
static char *marker_of(const char *unit, CtlEffect effect);
static bool find_supervisor(const CtlApply *apply);
static const char *unit_in_use(const CtlApply *apply, const char *unit);
static bool start(const char *unit);
static bool reload(const char *unit);

/* The markers that a dry run would have written, one in each line */
static const char *predicted = "";

/* The units that await ctl_report_readiness(), one in each line */
static const char *unreported = "";

const char *
ctl_component_unit(CtlComponent component)
{
	static const char *const units[] = {
		[CTL_CREDENTIALS] = CTL_MEMBER_UNIT,
		[CTL_MEMBER] = CTL_MEMBER_UNIT,
		[CTL_PROXY] = CTL_PROXY_UNIT,
		[CTL_KEEPALIVED] = "keepalived.service",
		[CTL_BACKUP_SERVER] = "pgraft-backup-server.service",
		[CTL_FULL_BACKUPS] = "pgraft-backup-full.timer",
		[CTL_INCREMENTAL_BACKUPS] = "pgraft-backup-incr.timer",
		[CTL_RESTORE_TESTS] = "pgraft-restore-test.timer",
		[CTL_REPOSITORY_CHECKS] = "pgraft-repository-check.timer"
	};

	return units[component];
}

/* Returns the line "PROPERTY=VALUE".  Exits if systemd does not answer. */
static char *
show(const char *unit, const char *property)
{
	char	   *line = ctl_show_unit(unit, property, false);

	if (line == NULL)
		pg_fatal("could not query systemd for the state of \"%s\"", unit);
	return line;
}

bool
ctl_unit_has(const char *unit, const char *property, const char *value)
{
	return ctl_has_line(show(unit, property), psprintf("%s=%s", property, value));
}

bool
ctl_unit_is_started(const char *unit)
{
	const char *state = show(unit, "ActiveState");

	return ctl_has_line(state, "ActiveState=active") || ctl_has_line(state, "ActiveState=activating") ||
		ctl_has_line(state, "ActiveState=reloading");
}

char *
ctl_drop_in_of(const char *unit)
{
	return psprintf(UNITS "/%s.d/apply.conf", unit);
}

char	  **
ctl_former_units(void)
{
	char	  **names = ctl_list_directory(UNITS);
	int			n = 0;

	for (char **name = names; *name != NULL; name++)
	{
		if (fnmatch("pgraft@[0-9][0-9]-main.service.d", *name, 0) != 0)
			continue;
		(*name)[strlen(*name) - strlen(".d")] = '\0';
		if (strcmp(*name, CTL_MEMBER_UNIT) != 0 &&
			strstr(ctl_read_or_empty(ctl_drop_in_of(*name)), CTL_APPLY_HEADING) != NULL)
			names[n++] = *name;
	}
	names[n] = NULL;
	return names;
}

/* Without CAP_SYS_PTRACE, root may not see which files the supervisor has open. */
bool
ctl_unit_runs_member(const CtlApply *apply, const char *unit)
{
	return ctl_as_postgres(find_supervisor, apply) &&
		ctl_unit_has(unit, "MainPID", psprintf("%d", (int) apply->facts->supervisor));
}

/* Records the member's supervisor in the facts.  Returns whether there is one. */
static bool
find_supervisor(const CtlApply *apply)
{
	apply->facts->supervisor = ctl_supervisor_pid(apply->facts->data_directory);
	return apply->facts->supervisor != 0;
}

const char *
ctl_former_unit_in_use(const CtlApply *apply)
{
	char	  **unit = ctl_former_units();

	while (*unit != NULL && !ctl_unit_runs_member(apply, *unit))
		unit++;
	return *unit;
}

/* Returns the unit itself, or the former unit that runs the member in its place. */
static const char *
unit_in_use(const CtlApply *apply, const char *unit)
{
	const char *former = strcmp(unit, CTL_MEMBER_UNIT) == 0 ? ctl_former_unit_in_use(apply) : NULL;

	return former != NULL ? former : unit;
}

static char *
marker_of(const char *unit, CtlEffect effect)
{
	return psprintf(CTL_APPLY_DIRECTORY "/%s.%s", unit, effect == CTL_NEEDS_RELOAD ? "reload" : "restart");
}

bool
ctl_defer_effect(const CtlApply *apply, const char *unit, CtlEffect effect)
{
	unit = unit_in_use(apply, unit);
	if (effect == CTL_NO_EFFECT || !ctl_unit_is_started(unit))
		return true;
	if (!apply->options->check)
		return ctl_write_file(marker_of(unit, effect), show(unit, "InvocationID"), 0644);
	predicted = psprintf("%s%s\n", predicted, marker_of(unit, effect));
	return true;
}

bool
ctl_effect_is_due(const char *unit, CtlEffect effect)
{
	const char *marker = ctl_read_or_empty(marker_of(unit, effect));

	return ctl_has_line(predicted, marker_of(unit, effect)) ||
		(marker[0] != '\0' && strcmp(marker, show(unit, "InvocationID")) == 0);
}

bool
ctl_enable_unit(const CtlApply *apply, const char *unit)
{
	const char *in_use = unit_in_use(apply, unit);
	bool		is_stale = ctl_unit_has(unit, "NeedDaemonReload", "yes");
	bool		enables = !ctl_unit_has(unit, "UnitFileState", "enabled");
	bool		stops = in_use != unit && ctl_unit_is_started(unit);
	bool		starts = in_use == unit && (!ctl_unit_is_started(unit) || ctl_unit_has(unit, "SubState", "auto-restart"));
	bool		reloads = ctl_effect_is_due(in_use, CTL_NEEDS_RELOAD) && ctl_unit_has(in_use, "ActiveState", "active");
	bool		changes = enables || stops || starts || reloads;

	if (!apply->options->check &&
		((is_stale && !ctl_run_tool(CTL_WORDS("systemctl", "daemon-reload"))) ||
		 (enables && !ctl_run_tool(CTL_WORDS("systemctl", "enable", unit))) ||
		 (stops && !ctl_run_tool(CTL_WORDS("systemctl", "stop", unit))) ||
		 (starts && !start(unit)) || (reloads && !reload(in_use))))
		return false;
	if (changes)
		return ctl_report_change(true, unit);
	unreported = psprintf("%s%s\n", unreported, unit);
	if (strcmp(unit, CTL_MEMBER_UNIT) != 0 && strcmp(unit, CTL_PROXY_UNIT) != 0)
		ctl_report_readiness(unit, !ctl_unit_has(unit, "ActiveState", "activating"));
	return true;
}

void
ctl_report_readiness(const char *unit, bool is_ready)
{
	if (ctl_has_line(unreported, unit))
		(void) ctl_report_item(is_ready ? CTL_ITEM_UNCHANGED : CTL_ITEM_PENDING, unit,
							   is_ready ? NULL : psprintf("it is not ready; see \"journalctl -u %s\"", unit));
}

/* A member's start is complete only when it has its data. */
static bool
start(const char *unit)
{
	return ctl_run_tool(CTL_WORDS("systemctl", "start", unit, strcmp(unit, CTL_MEMBER_UNIT) == 0 ? "--no-block" : NULL));
}

static bool
reload(const char *unit)
{
	return ctl_run_tool(CTL_WORDS("systemctl", "reload", unit)) && ctl_remove_file(marker_of(unit, CTL_NEEDS_RELOAD));
}

bool
ctl_disable_unit(const CtlApply *apply, const char *unit)
{
	if (!ctl_unit_is_started(unit) && !ctl_unit_has(unit, "UnitFileState", "enabled"))
		return true;
	return (apply->options->check || ctl_run_tool(CTL_WORDS("systemctl", "disable", "--now", unit))) &&
		ctl_report_item(CTL_ITEM_CHANGED, unit, "disabled");
}
