/*-------------------------------------------------------------------------
 *
 * spec_applications.c
 *	  Reads the applications of a cluster file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_applications.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/hba_text.h"

#include "bundle/bundle.h"

static void add_application(CtlSpec *spec, int line, const char *name);
static void check_application(CtlSpec *spec, const CtlApplication *application);
static void check_rules(CtlSpec *spec);

void
ctl_read_applications(CtlSpec *spec)
{
	const CtlSpecEntry *unnamed = ctl_spec_entry(spec, "application.role");

	if (unnamed != NULL && unnamed->value != NULL)
		add_application(spec, unnamed->line, NULL);
	for (const CtlSpecEntry *entry = spec->entries; entry < spec->entries + spec->n_entries; entry++)
	{
		bool		is_new = strncmp(entry->key, "applications.", strlen("applications.")) == 0;

		for (int i = 0; is_new && i < spec->n_applications; i++)
			is_new = spec->applications[i].name == NULL ||
				strcmp(spec->applications[i].name, entry->subject) != 0;
		if (!is_new)
			continue;
		if (spec->n_applications == CTL_MAX_APPLICATIONS)
		{
			ctl_add_mistake(spec, entry->line, "a cluster file can have at most " CppAsString2(CTL_MAX_APPLICATIONS) " applications", NULL);
			return;
		}
		add_application(spec, entry->line, entry->subject);
	}
	for (int i = 0; i < spec->n_applications; i++)
		check_application(spec, &spec->applications[i]);
	check_rules(spec);
}

/* Adds the application of that name, or with NULL the one of the keys "application.*". */
static void
add_application(CtlSpec *spec, int line, const char *name)
{
	CtlApplication *application = &spec->applications[spec->n_applications++];
	const char *prefix = name != NULL ? ctl_key_of("applications.*.", name) : "application.";
	const char *role = ctl_spec_get(spec, psprintf("%srole", prefix));
	const char *database = ctl_spec_get(spec, psprintf("%sdatabase", prefix));

	application->line = line;
	application->name = name;
	application->role = role != NULL ? role : name;
	application->database = database != NULL ? database : application->role;
	application->networks = ctl_spec_get(spec, psprintf("%snetworks", prefix));
	application->is_read_only = name != NULL && ctl_spec_is_on(spec, psprintf("%sread_only", prefix));
	application->password_file = name != NULL ? psprintf("application.%s.password", name) : "application.password";
}

/* Records what is wrong with an application, alone or beside the others. */
static void
check_application(CtlSpec *spec, const CtlApplication *application)
{
	const char *name = application->name;
	bool		has_writer = false;

	if (name != NULL && ctl_read_spec_value(CTL_SPEC_NAME, name) == NULL)
		ctl_add_mistake(spec, application->line, psprintf("invalid name of an application: \"%s\"", name),
						ctl_describe_spec_type(CTL_SPEC_NAME));
	else if (ctl_read_spec_value(CTL_SPEC_ROLE, application->role) == NULL)
		ctl_add_mistake(spec, application->line, psprintf("application \"%s\" cannot have a role of that name", name),
						psprintf("Choose another one in \"applications.%s.role\".", name));
	if (name != NULL && ctl_split_list(application->networks)[0] == NULL)
		ctl_add_mistake(spec, application->line, psprintf("application \"%s\" has no networks", name),
						psprintf("List those of its clients in \"applications.%s.networks\", or write \"all\" there.", name));
	foreach_application(other, spec)
	{
		if (other < application && strcmp(other->role, application->role) == 0)
			ctl_add_mistake(spec, application->line,
							psprintf("role \"%s\" belongs to the application in line %d", other->role, other->line),
							"Each application has a role of its own.");
		has_writer |= ctl_writes_to(other, application->database);
	}
	if (!has_writer)
		ctl_add_mistake(spec, application->line,
						psprintf("application \"%s\" is read-only, and no application writes to database \"%s\"", name, application->database),
						psprintf("Name the database of another application in \"applications.%s.database\".", name));
}

/*
 * Records each "hba" entry for all roles that would override an application's networks.  The entries must
 * precede the applications' rules, because they can reject a client or demand more than a password.
 */
static void
check_rules(CtlSpec *spec)
{
	PgraftHbaRule *rules = pg_malloc(sizeof(PgraftHbaRule) * spec->n_entries);
	int			n = 0;

	for (const CtlSpecEntry *entry = spec->entries; entry < spec->entries + spec->n_entries; entry++)
	{
		if (strcmp(entry->key, "hba") != 0 || entry->value == NULL)
			continue;
		rules[n] = pgraft_hba_split(entry->value);
		foreach_application(one, spec)
		{
			if (one->networks == NULL || !ctl_hba_admits_outside(rules, n, one->role, one->networks) ||
				ctl_split_list(one->networks)[0] == NULL)
				continue;
			ctl_add_mistake(spec, entry->line,
							psprintf("this rule for all roles admits role \"%s\" from outside its networks", one->role),
							psprintf("Name the roles or groups for which the rule is meant, or widen \"%snetworks\".",
									 one->name != NULL ? ctl_key_of("applications.*.", one->name) : "application."));
			break;
		}
		n++;
	}
	pg_free(rules);
}

bool
ctl_writes_to(const CtlApplication *application, const char *database)
{
	return !application->is_read_only && strcmp(application->database, database) == 0;
}
