/*-------------------------------------------------------------------------
 *
 * spec.c
 *	  Parses the cluster file.  Nothing here does I/O.
 *
 * The syntax is that of postgresql.conf, except that a key can have several dots and hyphens.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/bundle.h"

#define MAX_MISTAKES 100
#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

static CtlSpec *give_up(CtlSpec *spec, int line);
static void read_line(CtlSpec *spec, int number, const char *text);
static void check_combination(CtlSpec *spec, const CtlSpecEntry *entry);
static bool is_given_for_sites(const CtlSpec *spec, const char *key);
static void check_transaction_port(CtlSpec *spec);
static bool has_prefix(const CtlSpecEntry *entry, const char *prefix);

CtlSpec *
ctl_parse_spec(const char *text)
{
	CtlSpec    *spec = pg_malloc0(sizeof(CtlSpec));
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
	{
		if (line.name != NULL || line.error != NULL)
			read_line(spec, line.number, ctl_trim(line.start, line.end - line.start));
		if (spec->n_mistakes > MAX_MISTAKES || spec->n_keys > CTL_MAX_SETTINGS)
			return give_up(spec, line.number);
	}
	ctl_read_machines(spec);
	ctl_read_applications(spec);
	for (int i = 0; i < spec->n_entries; i++)
		check_combination(spec, &spec->entries[i]);
	check_transaction_port(spec);
	if (ctl_spec_entry(spec, "cluster") == NULL)
		ctl_add_mistake(spec, 0, "\"cluster\" is missing", "Name the cluster, as in: cluster = shop");
	if (ctl_spec_entry(spec, "members") == NULL)
		ctl_add_mistake(spec, 0, "\"members\" is missing", "List them, as in: members = 'db1=10.0.0.1, db2=10.0.0.2, db3=10.0.0.3'");
	if (ctl_spec_entry(spec, "backup") == NULL && !ctl_spec_has_backups(spec))
		ctl_add_mistake(spec, 0, "there is no backup repository",
						"Set \"backup.path\" or \"backup.s3.bucket\".  To do without backups, write: backup = none");
	return spec;
}

/* Ends the reading of a file that exceeds a limit, and drops its entries, so that nothing checks them. */
static CtlSpec *
give_up(CtlSpec *spec, int line)
{
	ctl_add_mistake(spec, line, spec->n_mistakes > MAX_MISTAKES ? "too many mistakes" :
					"a file can have at most " CppAsString2(CTL_MAX_SETTINGS) " keys",
					"Check that this is the cluster file.");
	spec->n_entries = 0;
	return spec;
}

/*
 * Adds the entry of a line.  It has no value if that is invalid.  Messages omit values, which may
 * be secret.
 */
static void
read_line(CtlSpec *spec, int number, const char *text)
{
	size_t		length = strspn(text, KEY_LETTERS);
	char	   *name = pnstrdup(text, length);
	CtlSpecEntry entry = {.line = number};
	const CtlSpecKey *key = ctl_find_spec_key(name, &entry);
	CtlConfLine rest = {0};
	const CtlSpecEntry *earlier;

	if (length == 0 || strchr(" \t=", text[length]) == NULL)
	{
		ctl_add_mistake(spec, number, "syntax error", "Write: key = 'value'");
		return;
	}
	if (key == NULL)
	{
		ctl_add_mistake(spec, number, psprintf("unknown key \"%s\"", name), ctl_suggest_spec_key(name));
		return;
	}
	(void) ctl_conf_next(psprintf("key%s", text + length), &rest);
	if (rest.name == NULL)
		ctl_add_mistake(spec, number, rest.error, psprintf("Write: %s = 'value'", entry.key));
	else if ((entry.value = ctl_read_spec_value(key->type, ctl_conf_value(&rest))) == NULL)
		ctl_add_mistake(spec, number, psprintf("invalid value for \"%s\"", entry.key), ctl_describe_spec_type(key->type));
	if (!ctl_spec_repeats(key->type) && (earlier = ctl_spec_entry(spec, entry.key)) != NULL)
		ctl_add_mistake(spec, number, psprintf("\"%s\" is already set in line %d", entry.key, earlier->line), NULL);
	spec->entries = pg_realloc(spec->entries, sizeof(CtlSpecEntry) * (spec->n_entries + 1));
	spec->entries[spec->n_entries++] = entry;
	spec->n_keys += !ctl_spec_repeats(key->type);
}

/* Adds a mistake if other keys leave this one without effect. */
static void
check_combination(CtlSpec *spec, const CtlSpecEntry *entry)
{
	const char *needs = entry->kind->needs != NULL ? ctl_key_of(entry->kind->needs, entry->subject) : NULL;
	const char *conflict = NULL;

	if (needs != NULL && ctl_spec_entry(spec, needs) == NULL && !is_given_for_sites(spec, needs))
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" needs \"%s\"", entry->key, needs), NULL);
	if (has_prefix(entry, "backup.") && ctl_spec_get(spec, "backup") != NULL)
		conflict = "backup = none";
	else if (has_prefix(entry, "backup.") && ctl_spec_is_on(spec, "disposable"))
		conflict = "disposable = on";
	if ((has_prefix(entry, "proxy.") || has_prefix(entry, "sites.*.proxy.")) && !has_prefix(entry, "proxy.enabled") &&
		!ctl_spec_is_on(spec, "proxy.enabled"))
		conflict = "proxy.enabled = off";
	if (conflict != NULL)
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" contradicts \"%s\"", entry->key, conflict), NULL);
}

/* Returns whether any site has a value of its own for this key. */
static bool
is_given_for_sites(const CtlSpec *spec, const char *key)
{
	for (int i = 0; i < spec->n_entries; i++)
		if (strcmp(spec->entries[i].kind->name, psprintf("sites.*.%s", key)) == 0)
			return true;
	return false;
}

/* Refuses a port that the machine uses otherwise.  The proxy would not come back from its restart. */
static void
check_transaction_port(CtlSpec *spec)
{
	const CtlSpecEntry *entry = ctl_spec_entry(spec, "proxy.transaction_port");
	const char *http_port = ctl_spec_get(spec, "settings.pgraft.http_port");
	const char *const taken[] = {
		"5432", "6432", "6433", "7001", "8009", http_port != NULL ? http_port : "8008",
		ctl_spec_get(spec, "proxy.session_port"), ctl_spec_is_on(spec, "backup.from_standby") ? "8432" : NULL
	};

	for (size_t i = 0; i < lengthof(taken) && entry != NULL && entry->value != NULL; i++)
		if (taken[i] != NULL && strcmp(taken[i], entry->value) == 0)
			ctl_add_mistake(spec, entry->line, psprintf("the member or its proxy already uses port %s", taken[i]), NULL);
}

static bool
has_prefix(const CtlSpecEntry *entry, const char *prefix)
{
	return strncmp(entry->kind->name, prefix, strlen(prefix)) == 0;
}
