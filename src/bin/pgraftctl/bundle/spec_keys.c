/*-------------------------------------------------------------------------
 *
 * spec_keys.c
 *	  The keys of the cluster file, and access to their values.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/bundle.h"
#include "cli/cli.h"

static const char *match_key(const char *pattern, const char *typed, const char **subject);
static const char *match_plain_key(const char *name, const char *typed);
static bool is_prefix(const char *name);
static bool is_same_key(const char *typed, const char *name);
static char *in_lower_case(const char *text);

/* The first row that fits counts. */
static const CtlSpecKey keys[] = {
	{"cluster", CTL_SPEC_NAME, NULL, NULL},
	{"members", CTL_SPEC_TEXT, NULL, NULL},
	{"witnesses", CTL_SPEC_TEXT, NULL, NULL},
	{"members.*.settings.pgraft.primary_candidate", CTL_SPEC_BOOLEAN, "on", NULL},
	{"members.*.settings.", CTL_SPEC_TEXT, NULL, NULL},
	{"members.*.learner", CTL_SPEC_BOOLEAN, "off", NULL},
	{"sites.*.members", CTL_SPEC_TEXT, NULL, NULL},
	{"sites.*.proxy.address", CTL_SPEC_VIRTUAL_IP, NULL, "sites.*.members"},
	{"sites.*.proxy.interface", CTL_SPEC_NAME, NULL, "sites.*.proxy.address"},
	{"sites.*.proxy.router_id", CTL_SPEC_BYTE, NULL, "sites.*.proxy.address"},
	{"locale", CTL_SPEC_IDENTIFIER, "C.UTF-8", NULL},
	{"data_checksums", CTL_SPEC_BOOLEAN, "on", NULL},
	{"disposable", CTL_SPEC_BOOLEAN, "off", NULL},
	{"hba", CTL_SPEC_RULE, NULL, NULL},
	{"ident", CTL_SPEC_MAP, NULL, NULL},
	{"settings.", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.extensions", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.locales", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.directories", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.files", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.archiving", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.gigabytes", CTL_SPEC_NUMBER, NULL, NULL},
	{"application.role", CTL_SPEC_ROLE, NULL, NULL},
	{"application.database", CTL_SPEC_IDENTIFIER, NULL, "application.role"},
	{"application.networks", CTL_SPEC_NETWORKS, NULL, "application.role"},
	{"applications.*.role", CTL_SPEC_ROLE, NULL, NULL},
	{"applications.*.database", CTL_SPEC_IDENTIFIER, NULL, NULL},
	{"applications.*.networks", CTL_SPEC_NETWORKS, NULL, NULL},
	{"applications.*.read_only", CTL_SPEC_BOOLEAN, "off", NULL},
	{"proxy.enabled", CTL_SPEC_BOOLEAN, "on", NULL},
	{"proxy.address", CTL_SPEC_VIRTUAL_IP, NULL, NULL},
	{"proxy.interface", CTL_SPEC_NAME, NULL, "proxy.address"},
	{"proxy.router_id", CTL_SPEC_BYTE, NULL, "proxy.address"},
	{"proxy.advert_interval", CTL_SPEC_SECONDS, "0.5", "proxy.address"},
	{"proxy.host_names", CTL_SPEC_HOSTS, NULL, NULL},
	{"proxy.pool_mode", CTL_SPEC_POOL_MODE, NULL, NULL},
	{"proxy.pool_size", CTL_SPEC_NUMBER, NULL, NULL},
	{"proxy.session_port", CTL_SPEC_NUMBER, NULL, NULL},
	{"proxy.transaction_port", CTL_SPEC_NUMBER, NULL, NULL},
	{"backup", CTL_SPEC_NONE, NULL, NULL},
	{"backup.path", CTL_SPEC_PATH, NULL, NULL},
	{"backup.stanza", CTL_SPEC_NAME, "main", NULL},
	{"backup.s3.bucket", CTL_SPEC_IDENTIFIER, NULL, NULL},
	{"backup.s3.endpoint", CTL_SPEC_ENDPOINT, NULL, "backup.s3.bucket"},
	{"backup.s3.region", CTL_SPEC_NAME, "us-east-1", "backup.s3.bucket"},
	{"backup.schedule", CTL_SPEC_SCHEDULE, "04:00", NULL},
	{"backup.incremental_schedule", CTL_SPEC_SCHEDULE, NULL, NULL},
	{"backup.from_standby", CTL_SPEC_BOOLEAN, "off", NULL},
	{"backup.restore_test_schedule", CTL_SPEC_SCHEDULE_OR_NONE, NULL, NULL},
	{"backup.restore_test_directory", CTL_SPEC_PATH, NULL, NULL},
	{"backup.retention", CTL_SPEC_NUMBER, "7", NULL},
	{"backup.max_age_hours", CTL_SPEC_NUMBER, "26", NULL},
	{"backup.options.", CTL_SPEC_TEXT, NULL, NULL}
};

const CtlSpecKey *
ctl_find_spec_key(const char *typed, CtlSpecEntry *entry)
{
	for (entry->kind = keys; entry->kind < keys + lengthof(keys); entry->kind++)
		if ((entry->key = match_key(entry->kind->name, typed, &entry->subject)) != NULL)
			return entry->kind;
	return NULL;
}

/* Returns the standard spelling of a key that fits a pattern, or NULL.  The subject can contain dots. */
static const char *
match_key(const char *pattern, const char *typed, const char **subject)
{
	size_t		length = strcspn(pattern, "*");
	const char *rest;

	*subject = NULL;
	if (pattern[length] == '\0')
		return match_plain_key(pattern, typed);
	if (pg_strncasecmp(typed, pattern, length) != 0 || typed[length] == '\0')
		return NULL;
	for (const char *dot = typed + length; (dot = strchr(dot + 1, '.')) != NULL;)
		if ((rest = match_plain_key(pattern + length + 1, dot)) != NULL)
		{
			*subject = in_lower_case(pnstrdup(typed + length, dot - typed - length));
			return psprintf("%.*s%s%s", (int) length, pattern, *subject, rest);
		}
	return NULL;
}

/* Does the same for a name without a subject. */
static const char *
match_plain_key(const char *name, const char *typed)
{
	char	   *key;

	if (!is_prefix(name))
		return is_same_key(typed, name) ? name : NULL;
	if (pg_strncasecmp(typed, name, strlen(name)) != 0 || typed[strlen(name)] == '\0')
		return NULL;
	key = in_lower_case(typed);
	for (char *at = key; (at = strchr(at, '-')) != NULL;)
		*at = '_';
	return key;
}

static bool
is_prefix(const char *name)
{
	return name[strlen(name) - 1] == '.';
}

/* Ignores case and word separators, so that the Helm chart's "maxAgeHours" is "max_age_hours". */
static bool
is_same_key(const char *typed, const char *name)
{
	for (; *name != '\0'; name++)
	{
		if (*name == '_')
			typed += *typed == '_' || *typed == '-';
		else if (pg_ascii_tolower((unsigned char) *typed++) != *name)
			return false;
	}
	return *typed == '\0';
}

static char *
in_lower_case(const char *text)
{
	char	   *lower = pg_strdup(text);

	for (char *at = lower; *at != '\0'; at++)
		*at = (char) pg_ascii_tolower((unsigned char) *at);
	return lower;
}

const char *
ctl_key_of(const char *pattern, const char *subject)
{
	const char *star = strchr(pattern, '*');

	return star == NULL ? pattern : psprintf("%.*s%s%s", (int) (star - pattern), pattern, in_lower_case(subject), star + 1);
}

const char *
ctl_setting_of(const CtlSpecEntry *entry)
{
	const char *prefix = entry->subject != NULL ? ctl_key_of("members.*.settings.", entry->subject) : "settings.";

	return strncmp(entry->key, prefix, strlen(prefix)) == 0 ? entry->key + strlen(prefix) : NULL;
}

const char *
ctl_suggest_spec_key(const char *name)
{
	const char *names[lengthof(keys) + 1] = {NULL};
	const char *first_dot = strchr(name, '.');
	const char *dot = strrchr(name, '.');
	const char *subject = first_dot != dot ? pnstrdup(first_dot + 1, strcspn(first_dot + 1, ".")) : "name";
	const char *hint;

	if (pg_strncasecmp(name, "backup.s3.key", strlen("backup.s3.key")) == 0)
		return "Put \"repo1-s3-key=...\" and \"repo1-s3-key-secret=...\" into \"backup.secrets\" in the secrets directory.";
	if (pg_strcasecmp(dot != NULL ? dot + 1 : name, "password") == 0)
		return psprintf("Passwords are files in the secrets directory, such as \"application.%s%spassword\".",
						first_dot != dot ? subject : "", first_dot != dot ? "." : "");
	for (size_t i = 0; i < lengthof(keys); i++)
		names[i] = psprintf("%s%s", ctl_key_of(keys[i].name, subject), is_prefix(keys[i].name) && dot != NULL ? dot + 1 : "");
	if (pg_strncasecmp(name, "members.", strlen("members.")) == 0)
		return psprintf("A member has \"members.%s.learner\" and \"members.%s.settings.NAME\".  Use the settings \"pgraft.failover_priority\" "
						"and \"recovery_min_apply_delay\" for a priority and a delay, and \"sites.NAME.members\" for its site.", subject, subject);
	hint = ctl_suggest_word(names, name);
	return hint != NULL ? hint : "A setting of PostgreSQL needs the prefix \"settings.\".  The manual lists all other keys.";
}

const CtlSpecEntry *
ctl_spec_entry(const CtlSpec *spec, const char *key)
{
	for (int i = 0; i < spec->n_entries; i++)
		if (strcmp(spec->entries[i].key, key) == 0)
			return &spec->entries[i];
	return NULL;
}

const char *
ctl_spec_get(const CtlSpec *spec, const char *key)
{
	const CtlSpecEntry *entry = ctl_spec_entry(spec, key);
	CtlSpecEntry known;

	if (ctl_find_spec_key(key, &known) == NULL ||
		(!is_prefix(known.kind->name) && strcmp(known.key, key) != 0))
		pg_fatal("internal error: the cluster file has no key \"%s\"", key);
	return entry != NULL && entry->value != NULL ? entry->value : known.kind->by_default;
}

const char *
ctl_spec_get_for(const CtlSpec *spec, const CtlMachine *machine, const char *key)
{
	const CtlSpecEntry *entry = ctl_spec_entry(spec, psprintf("%s%s", ctl_key_of("members.*.", machine->name), key));

	if (entry == NULL && machine->site != NULL)
		entry = ctl_spec_entry(spec, psprintf("sites.%s.%s", machine->site, key));
	return entry != NULL && entry->value != NULL ? entry->value : ctl_spec_get(spec, key);
}

bool
ctl_spec_is_on(const CtlSpec *spec, const char *key)
{
	const char *value = ctl_spec_get(spec, key);

	return value != NULL && strcmp(value, "on") == 0;
}

bool
ctl_spec_has_backups(const CtlSpec *spec)
{
	return ctl_spec_entry(spec, "backup.path") != NULL || ctl_spec_entry(spec, "backup.s3.bucket") != NULL;
}

CtlSettings
ctl_spec_section(const CtlSpec *spec, const char *prefix)
{
	CtlSettings section = {0};

	for (int i = 0; i < spec->n_entries; i++)
		if (strncmp(spec->entries[i].key, prefix, strlen(prefix)) == 0)
			ctl_put_setting(&section, spec->entries[i].key + strlen(prefix), spec->entries[i].value);
	return section;
}

void
ctl_add_mistake(CtlSpec *spec, int line, const char *message, const char *hint)
{
	int			i = spec->n_mistakes++;

	spec->mistakes = pg_realloc(spec->mistakes, sizeof(CtlMistake) * spec->n_mistakes);
	for (; i > 0 && spec->mistakes[i - 1].line > line; i--)
		spec->mistakes[i] = spec->mistakes[i - 1];
	spec->mistakes[i].line = line;
	spec->mistakes[i].message = message;
	spec->mistakes[i].hint = hint;
}
