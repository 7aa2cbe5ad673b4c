/*-------------------------------------------------------------------------
 *
 * login_files.c
 *	  Keeps the own parts of a machine's pg_hba.conf and pg_ident.conf like those of the other members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/login_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "machine/machine.h"

#define RULES CTL_DEBIAN_CONFIGURATION "/pg_hba.conf"
#define MAPS CTL_DEBIAN_CONFIGURATION "/pg_ident.conf"

static bool write_maps(const CtlApply *apply);

bool
ctl_apply_maps(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *old = ctl_read_or_empty(MAPS);
	PQExpBuffer names = createPQExpBuffer();

	if (apply->bundle.self->is_witness)
		return true;
	if (strcmp(old, ctl_plan_maps(spec, old)) == 0)
		return ctl_spec_get(spec, "ident") == NULL || ctl_report_change(false, MAPS);
	for (int i = 0; i < spec->n_entries; i++)
	{
		const char *line = spec->entries[i].value;
		const char *name = pnstrdup(line, strcspn(line, " \t"));

		if (strcmp(spec->entries[i].key, "ident") == 0 && !ctl_has_item(names->data, name))
			appendPQExpBuffer(names, "%s%s", names->len > 0 ? ", " : "", name);
	}
	return ctl_defer_effect(apply, CTL_MEMBER_UNIT, CTL_NEEDS_RELOAD) &&
		(apply->options->check || ctl_as_postgres(write_maps, apply)) &&
		ctl_report_item(CTL_ITEM_CHANGED, MAPS, names->len > 0 ? psprintf("the user maps %s", names->data) : "no user maps");
}

static bool
write_maps(const CtlApply *apply)
{
	char	   *old;

	return ctl_read_file(MAPS, &old) && ctl_replace_file(MAPS, ctl_plan_maps(apply->bundle.spec, old));
}

/* Otherwise this machine would admit logins that an adopted server's owner has closed. */
bool
ctl_follow_primary_rules(const CtlApply *apply)
{
	PGconn	   *primary;
	char	   *old;
	const char *text;

	if (apply->bundle.self->is_witness || apply->facts->database != CTL_DATABASE_JOINING ||
		ctl_exists(CTL_DEBIAN_CONFIGURATION, "conf.d/pgraft-defaults.conf"))
		return true;
	if (!ctl_read_file(RULES, &old))
		return false;
	primary = ctl_await_primary(apply, NULL);
	text = ctl_hba_follow_member(old, ctl_ask(primary, "SELECT pg_read_file(current_setting('hba_file'))", NULL));
	PQfinish(primary);
	return strcmp(old, text) == 0 ||
		(ctl_replace_file(RULES, text) && ctl_report_item(CTL_ITEM_CHANGED, RULES, "without Debian's rules that the primary lacks"));
}
