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
#include "cli/cli.h"
#include "provision/provision.h"

#define MAX_MISTAKES 100
#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

typedef struct Key
{
	const char *name;			/* or a prefix that ends with a dot */
	CtlSpecType type;
	const char *by_default;
	const char *needs;			/* another key */
} Key;

static CtlSpec *give_up(CtlSpec *spec, int line);
static void read_line(CtlSpec *spec, int number, const char *text);
static const Key *find_key(const char *name);
static bool is_prefix(const Key *key);
static bool is_same_key(const char *typed, const char *name);
static const char *suggest_key(const char *name);
static void read_machines(CtlSpec *spec, const char *key, bool is_witness);
static void add_machine(CtlSpec *spec, int line, const CtlMachine *machine);
static void check_size(CtlSpec *spec);
static int	compare_machines(const void *a, const void *b);
static void check_combination(CtlSpec *spec, const CtlSpecEntry *entry);
static void check_transaction_port(CtlSpec *spec);
static bool has_prefix(const CtlSpecEntry *entry, const char *prefix);
static const CtlSpecEntry *find_entry(const CtlSpec *spec, const char *key);

static const Key keys[] = {
	{"cluster", CTL_SPEC_NAME, NULL, NULL},
	{"members", CTL_SPEC_TEXT, NULL, NULL},
	{"witnesses", CTL_SPEC_TEXT, NULL, NULL},
	{"locale", CTL_SPEC_IDENTIFIER, "C.UTF-8", NULL},
	{"data_checksums", CTL_SPEC_BOOLEAN, "on", NULL},
	{"disposable", CTL_SPEC_BOOLEAN, "off", NULL},
	{"hba", CTL_SPEC_RULE, NULL, NULL},
	{"settings.", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.extensions", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.locales", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.directories", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.files", CTL_SPEC_TEXT, NULL, NULL},
	{"requires.gigabytes", CTL_SPEC_NUMBER, NULL, NULL},
	{"application.role", CTL_SPEC_ROLE, NULL, NULL},
	{"application.database", CTL_SPEC_IDENTIFIER, NULL, "application.role"},
	{"application.networks", CTL_SPEC_NETWORKS, NULL, "application.role"},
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
	read_machines(spec, "members", false);
	read_machines(spec, "witnesses", true);
	check_size(spec);
	qsort(spec->machines, spec->n_machines, sizeof(CtlMachine), compare_machines);
	for (int i = 0; i < spec->n_entries; i++)
		check_combination(spec, &spec->entries[i]);
	check_transaction_port(spec);
	if (find_entry(spec, "cluster") == NULL)
		ctl_add_mistake(spec, 0, "\"cluster\" is missing", "Name the cluster, as in: cluster = shop");
	if (find_entry(spec, "members") == NULL)
		ctl_add_mistake(spec, 0, "\"members\" is missing", "List them, as in: members = 'db1=10.0.0.1, db2=10.0.0.2, db3=10.0.0.3'");
	if (find_entry(spec, "backup") == NULL && !ctl_spec_has_backups(spec))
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
	const Key  *key = find_key(name);
	CtlSpecEntry entry = {.line = number};
	CtlConfLine rest = {0};
	const CtlSpecEntry *earlier;

	if (length == 0 || strchr(" \t=", text[length]) == NULL)
	{
		ctl_add_mistake(spec, number, "syntax error", "Write: key = 'value'");
		return;
	}
	if (key == NULL)
	{
		ctl_add_mistake(spec, number, psprintf("unknown key \"%s\"", name), suggest_key(name));
		return;
	}
	for (char *at = name; *at != '\0'; at++)
		*at = *at == '-' ? '_' : (char) pg_ascii_tolower((unsigned char) *at);
	entry.key = is_prefix(key) ? name : key->name;
	(void) ctl_conf_next(psprintf("key%s", text + length), &rest);
	if (rest.name == NULL)
		ctl_add_mistake(spec, number, rest.error, psprintf("Write: %s = 'value'", entry.key));
	else if ((entry.value = ctl_read_spec_value(key->type, ctl_conf_value(&rest))) == NULL)
		ctl_add_mistake(spec, number, psprintf("invalid value for \"%s\"", entry.key), ctl_describe_spec_type(key->type));
	if (key->type != CTL_SPEC_RULE && (earlier = find_entry(spec, entry.key)) != NULL)
		ctl_add_mistake(spec, number, psprintf("\"%s\" is already set in line %d", entry.key, earlier->line), NULL);
	spec->entries = pg_realloc(spec->entries, sizeof(CtlSpecEntry) * (spec->n_entries + 1));
	spec->entries[spec->n_entries++] = entry;
	spec->n_keys += key->type != CTL_SPEC_RULE;
}

static const Key *
find_key(const char *name)
{
	for (const Key *key = keys; key < keys + lengthof(keys); key++)
	{
		size_t		length = strlen(key->name);

		if (is_prefix(key) ? strlen(name) > length && pg_strncasecmp(name, key->name, length) == 0 :
			is_same_key(name, key->name))
			return key;
	}
	return NULL;
}

static bool
is_prefix(const Key *key)
{
	return key->name[strlen(key->name) - 1] == '.';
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

static const char *
suggest_key(const char *name)
{
	const char *names[lengthof(keys) + 1] = {NULL};
	const char *dot = strrchr(name, '.');
	const char *hint;

	if (pg_strncasecmp(name, "backup.s3.key", strlen("backup.s3.key")) == 0)
		return "Put \"repo1-s3-key=...\" and \"repo1-s3-key-secret=...\" into \"backup.secrets\" in the secrets directory.";
	if (pg_strcasecmp(dot != NULL ? dot + 1 : name, "password") == 0)
		return "Passwords are files in the secrets directory, such as \"application.password\".";
	for (size_t i = 0; i < lengthof(keys); i++)
		names[i] = psprintf("%s%s", keys[i].name, is_prefix(&keys[i]) && dot != NULL ? dot + 1 : "");
	hint = ctl_suggest_word(names, name);
	return hint != NULL ? hint : "A setting of PostgreSQL needs the prefix \"settings.\".  The manual lists all other keys.";
}

static void
read_machines(CtlSpec *spec, const char *key, bool is_witness)
{
	const CtlSpecEntry *entry = find_entry(spec, key);
	char	  **item;

	if (entry == NULL || entry->value == NULL)
		return;
	item = ctl_split_list(entry->value);
	if (*item == NULL && !is_witness)
		ctl_add_mistake(spec, entry->line, "\"members\" is empty", NULL);
	for (; *item != NULL; item++)
	{
		size_t		length = strcspn(*item, "=");
		CtlMachine	machine = {.is_witness = is_witness};

		if ((*item)[length] != '=')
			ctl_add_mistake(spec, entry->line, psprintf("invalid member \"%s\"", *item), "Write each member as NAME=ADDRESS.");
		else if ((machine.name = ctl_read_spec_value(CTL_SPEC_NAME, pnstrdup(*item, length))) == NULL)
			ctl_add_mistake(spec, entry->line, psprintf("invalid name in \"%s\"", *item), ctl_describe_spec_type(CTL_SPEC_NAME));
		else if ((machine.address = ctl_read_spec_value(CTL_SPEC_HOST, *item + length + 1)) == NULL)
			ctl_add_mistake(spec, entry->line, psprintf("invalid address in \"%s\"", *item), ctl_describe_spec_type(CTL_SPEC_HOST));
		else
			add_machine(spec, entry->line, &machine);
	}
}

static void
add_machine(CtlSpec *spec, int line, const CtlMachine *machine)
{
	const char *virtual_ip = ctl_spec_get(spec, "proxy.address");

	if (strcmp(machine->name, "ca") == 0 || ctl_is_reserved_name(machine->name))
		ctl_add_mistake(spec, line, psprintf("member name \"%s\" is reserved", machine->name), NULL);
	if (virtual_ip != NULL && strcmp(pnstrdup(virtual_ip, strcspn(virtual_ip, "/")), machine->address) == 0)
		ctl_add_mistake(spec, line, psprintf("member \"%s\" has the address in \"proxy.address\"", machine->name), NULL);
	for (const CtlMachine *other = spec->machines; other < spec->machines + spec->n_machines; other++)
	{
		if (pg_strcasecmp(other->name, machine->name) == 0)
			ctl_add_mistake(spec, line, psprintf("member \"%s\" is listed twice", machine->name), NULL);
		else if (pg_strcasecmp(other->address, machine->address) == 0)
			ctl_add_mistake(spec, line, psprintf("members \"%s\" and \"%s\" have the same address", other->name, machine->name), NULL);
	}
	if (spec->n_machines < RAFT_MAX_MEMBERS)
		spec->machines[spec->n_machines++] = *machine;
}

/*
 * Refuses too many voters, and a single machine: after a rebuild, it could ask nobody whether its cluster
 * exists.
 */
static void
check_size(CtlSpec *spec)
{
	const CtlSpecEntry *members = find_entry(spec, "members");
	char	  **listed = ctl_split_list(ctl_spec_get(spec, "members"));

	if (members != NULL && listed[0] != NULL && listed[1] == NULL && ctl_split_list(ctl_spec_get(spec, "witnesses"))[0] == NULL)
		ctl_add_mistake(spec, members->line, "a cluster file needs at least two machines",
						"Add a member or a witness.  To begin with a single machine, use \"pgraftctl init\".");
	if (members != NULL && spec->n_machines > RAFT_MAX_VOTERS)
		ctl_add_mistake(spec, members->line, psprintf("a cluster file can have at most %d machines", RAFT_MAX_VOTERS),
						"Each member and witness votes.  Add further standbys with \"pgraftctl join --role learner\".");
}

static int
compare_machines(const void *a, const void *b)
{
	return strcmp(((const CtlMachine *) a)->name, ((const CtlMachine *) b)->name);
}

/* Adds a mistake if other keys leave this one without effect. */
static void
check_combination(CtlSpec *spec, const CtlSpecEntry *entry)
{
	const char *needs = find_key(entry->key)->needs;
	const char *conflict = NULL;

	if (needs != NULL && find_entry(spec, needs) == NULL)
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" needs \"%s\"", entry->key, needs), NULL);
	if (has_prefix(entry, "backup.") && ctl_spec_get(spec, "backup") != NULL)
		conflict = "backup = none";
	else if (has_prefix(entry, "backup.") && ctl_spec_is_on(spec, "disposable"))
		conflict = "disposable = on";
	if (has_prefix(entry, "proxy.") && !has_prefix(entry, "proxy.enabled") && !ctl_spec_is_on(spec, "proxy.enabled"))
		conflict = "proxy.enabled = off";
	if (conflict != NULL)
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" contradicts \"%s\"", entry->key, conflict), NULL);
}

/* Refuses a port that the machine uses otherwise.  The proxy would not come back from its restart. */
static void
check_transaction_port(CtlSpec *spec)
{
	const CtlSpecEntry *entry = find_entry(spec, "proxy.transaction_port");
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
	return strncmp(entry->key, prefix, strlen(prefix)) == 0;
}

static const CtlSpecEntry *
find_entry(const CtlSpec *spec, const char *key)
{
	for (int i = 0; i < spec->n_entries; i++)
		if (strcmp(spec->entries[i].key, key) == 0)
			return &spec->entries[i];
	return NULL;
}

const char *
ctl_spec_get(const CtlSpec *spec, const char *key)
{
	const CtlSpecEntry *entry = find_entry(spec, key);
	const Key  *known = find_key(key);

	if (known == NULL || (!is_prefix(known) && strcmp(known->name, key) != 0))
		pg_fatal("internal error: the cluster file has no key \"%s\"", key);
	return entry != NULL && entry->value != NULL ? entry->value : known->by_default;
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
	return find_entry(spec, "backup.path") != NULL || find_entry(spec, "backup.s3.bucket") != NULL;
}

const char *
ctl_spec_database(const CtlSpec *spec)
{
	const char *database = ctl_spec_get(spec, "application.database");

	return database != NULL ? database : ctl_spec_get(spec, "application.role");
}

CtlSettings
ctl_spec_section(const CtlSpec *spec, const char *prefix)
{
	CtlSettings section = {0};

	for (int i = 0; i < spec->n_entries; i++)
		if (has_prefix(&spec->entries[i], prefix))
			ctl_put_setting(&section, spec->entries[i].key + strlen(prefix), spec->entries[i].value);
	return section;
}

const CtlMachine *
ctl_find_machine(const CtlSpec *spec, const char *name)
{
	for (int i = 0; i < spec->n_machines; i++)
		if (strcmp(spec->machines[i].name, name) == 0)
			return &spec->machines[i];
	return NULL;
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
