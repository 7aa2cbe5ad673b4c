/*-------------------------------------------------------------------------
 *
 * setting_entries.c
 *	  Reads and changes PostgreSQL's own records of its settings.
 *
 * No other file includes guc_tables.h, except that src/hooks/layout.c verifies its layout.  Each process has
 * its own records.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/setting_entries.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/setting_entries.h"

static void visit_session_setting(PgraftSettingEntry *entry);

static void (*session_visitor) (const PgraftSetting *setting);

PgraftSettingEntry *
pgraft_find_setting(const char *name)
{
	return pgraft_guc_find(name);
}

PgraftSettingEntry *
pgraft_lookup_setting(const char *name)
{
	return pgraft_guc_lookup(name);
}

PgraftSettingEntry **
pgraft_all_settings(int *n)
{
	return pgraft_guc_all(n);
}

PgraftSetting
pgraft_read_entry(const PgraftSettingEntry *entry)
{
	PgraftSetting setting;

	setting.name = entry->name;
	setting.context = entry->context;
	setting.flags = entry->flags;
	setting.source = entry->source;
	setting.file = entry->sourcefile;
	setting.reset_source = entry->reset_source;
	setting.reset_context = entry->reset_scontext;
	setting.reset_role = entry->reset_srole;
	setting.is_string = entry->vartype == PGC_STRING;
	setting.is_stacked = entry->stack != NULL;
	setting.is_in_file = (entry->status & GUC_IS_IN_FILE) != 0;

	/* what pgraft has set stays as it is after a restart, too */
	setting.is_pending = (entry->status & GUC_PENDING_RESTART) != 0 && entry->source != PGC_S_OVERRIDE;
	return setting;
}

PgraftSetting
pgraft_read_setting(const char *name)
{
	return pgraft_read_entry(pgraft_find_setting(name));
}

const GucSource *
pgraft_source_address(const char *name)
{
	return &pgraft_find_setting(name)->source;
}

void
pgraft_visit_session_settings(void (*visit) (const PgraftSetting *setting))
{
	session_visitor = visit;
	pgraft_guc_visit_changed(visit_session_setting);
}

static void
visit_session_setting(PgraftSettingEntry *entry)
{
	if (entry->source == PGC_S_SESSION)
	{
		PgraftSetting setting = pgraft_read_entry(entry);

		session_visitor(&setting);
	}
}

bool
pgraft_has_pending_restart(void)
{
	int			n;
	PgraftSettingEntry **entries = pgraft_all_settings(&n);

	for (int i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(entries[i]);

		/* no restart applies a value that these override */
		if (setting.is_pending && setting.source != PGC_S_ARGV && setting.source != PGC_S_OVERRIDE)
			return true;
	}
	return false;
}

void
pgraft_set_source(PgraftSettingEntry *entry, GucSource source)
{
	entry->source = source;
}

void
pgraft_set_reset_source(PgraftSettingEntry *entry, GucSource source)
{
	entry->reset_source = source;
}

void
pgraft_replace_source(PgraftSettingEntry *entry, GucSource from, GucSource to)
{
	if (entry->reset_source == from)
		entry->reset_source = to;
	if (entry->source == from)
		entry->source = to;
	for (GucStack *stack = entry->stack; stack != NULL; stack = stack->prev)
		if (stack->source == from)
			stack->source = to;
}

void
pgraft_set_reported(const char *name, bool is_reported)
{
	PgraftSettingEntry *entry = pgraft_find_setting(name);

	entry->flags = is_reported ? entry->flags | GUC_REPORT : entry->flags & ~GUC_REPORT;
}

void
pgraft_forget_withdrawn_changes(void)
{
	int			n;
	PgraftSettingEntry **entries = pgraft_all_settings(&n);

	for (int i = 0; i < n; i++)
		if ((entries[i]->status & GUC_IS_IN_FILE) == 0 && entries[i]->reset_source != PGC_S_FILE)
			entries[i]->status &= ~GUC_PENDING_RESTART;
}

GucStringCheckHook
pgraft_set_check_hook(const char *name, GucStringCheckHook hook)
{
	struct config_string *setting = pgraft_string_part(pgraft_find_setting(name));
	GucStringCheckHook replaced = setting->check_hook;

	setting->check_hook = hook;
	return replaced;
}

void
pgraft_set_show_hook(const char *name, GucShowHook hook)
{
	pgraft_string_part(pgraft_find_setting(name))->show_hook = hook;
}

bool
pgraft_redirect_setting(const char *name, char **present, char **wanted)
{
	struct config_string *setting = pgraft_string_part(pgraft_find_setting(name));

	if (setting->variable != present)
		return false;
	setting->variable = wanted;
	return true;
}
