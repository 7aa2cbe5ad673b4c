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
 *	  src/bin/pgraftctl/apply/units.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/apply.h"
#include "server/server.h"

static char *show(const char *unit, const char *property);
static char *marker_of(const char *unit, CtlEffect effect);
static bool start(const char *unit);
static bool reload(const char *unit);

/* The markers that a dry run would have written, one in each line */
static const char *predicted = "";

const char *
ctl_component_unit(CtlComponent component)
{
	static const char *const units[] = {
		[CTL_CREDENTIALS] = CTL_MEMBER_UNIT,
		[CTL_MEMBER] = CTL_MEMBER_UNIT,
		[CTL_PROXY] = CTL_PROXY_UNIT,
		[CTL_KEEPALIVED] = "keepalived.service",
		[CTL_FULL_BACKUPS] = "pgraft-backup-full.timer",
		[CTL_INCREMENTAL_BACKUPS] = "pgraft-backup-incr.timer"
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

static char *
marker_of(const char *unit, CtlEffect effect)
{
	return psprintf(CTL_APPLY_DIRECTORY "/%s.%s", unit, effect == CTL_NEEDS_RELOAD ? "reload" : "restart");
}

bool
ctl_defer_effect(const CtlApply *apply, const char *unit, CtlEffect effect)
{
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
	bool		is_stale = ctl_unit_has(unit, "NeedDaemonReload", "yes");
	bool		enables = !ctl_unit_has(unit, "UnitFileState", "enabled");
	bool		starts = !ctl_unit_is_started(unit);
	bool		reloads = ctl_effect_is_due(unit, CTL_NEEDS_RELOAD) && ctl_unit_has(unit, "ActiveState", "active");

	if (!apply->options->check &&
		((is_stale && !ctl_run_tool(CTL_WORDS("systemctl", "daemon-reload"))) ||
		 (enables && !ctl_run_tool(CTL_WORDS("systemctl", "enable", unit))) ||
		 (starts && !start(unit)) || (reloads && !reload(unit))))
		return false;
	return ctl_report_change(enables || starts || reloads, unit);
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
