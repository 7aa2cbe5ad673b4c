/*-------------------------------------------------------------------------
 *
 * backups.c
 *	  Inspects and prepares the repository of pgBackRest.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "pgraft/backup_keys.h"

#include "apply/apply.h"

/* The status codes of "pgbackrest info" */
#define INFO_OK 0
#define INFO_NO_STANZA 1
#define INFO_NO_BACKUP 2
#define INFO_NO_STANZA_DATA 3
#define INFO_MIXED 4

static int	stanza_status(const char *json);

/* Uses the planned options, because the checks come before the file. */
CtlRepository
ctl_inspect_repository(const CtlApply *apply)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};
	const char *file;

	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS))
		return CTL_REPOSITORY_UNUSED;
	file = ctl_memory_file(psprintf("[global]\n%s", ctl_plan_backup_options(&apply->bundle)));
	(void) ctl_run_child(&child, CTL_WORDS("pgbackrest", "info", "--config", file, "--stanza=main", "--output=json",
										   "--log-level-console=warn"));

	/* a warning before the JSON is about an option that it does not know */
	switch (child.code == 0 && child.text.data[0] == '[' ? stanza_status(child.text.data) : -1)
	{
		case INFO_OK:
		case INFO_MIXED:
			return CTL_REPOSITORY_HAS_BACKUP;
		case INFO_NO_BACKUP:
			return CTL_REPOSITORY_PREPARED;
		case INFO_NO_STANZA:
		case INFO_NO_STANZA_DATA:
			return CTL_REPOSITORY_UNUSED;
		default:
			pg_log_error("could not read the backup repository");
			pg_log_error_detail("%.1000s", ctl_trim(child.text.data, child.text.len));
			pg_log_error_hint("Check the keys \"backup.*\" in the cluster file, and \"backup.secrets\" in the secrets directory.");
			return CTL_REPOSITORY_UNKNOWN;
	}
}

/* Returns the status code of the stanza, which follows those of its repositories, or -1. */
static int
stanza_status(const char *json)
{
	static const char field[] = "\"status\":{\"code\":";
	int			code = -1;

	while ((json = strstr(json, field)) != NULL)
		code = ctl_number_of(json += strlen(field));
	return code;
}

bool
ctl_check_repository(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *path = ctl_spec_get(spec, "backup.path");

	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS))
		return true;
	if (ctl_spec_get(spec, "backup.s3.bucket") == NULL && ctl_spec_get(spec, "backup.options.repo1_type") == NULL &&
		access(path, W_OK | X_OK) != 0 && (errno != ENOENT || access(ctl_parent(path), W_OK) != 0))
	{
		pg_log_error("the user \"postgres\" cannot write to the backup repository \"%s\"", path);
		pg_log_error_hint("Mount a file system there that all members share, and make \"postgres\" its owner.");
		return false;
	}

	/* a missing package is reported with the others */
	return ctl_exists("/usr/bin", "pgbackrest") && ctl_inspect_repository(apply) != CTL_REPOSITORY_UNKNOWN;
}

bool
ctl_prepare_backups(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	bool		is_wanted = ctl_spec_has_backups(spec);
	bool		changed;

	/* until the first backup, its age counts from now */
	if (is_wanted && ctl_stored(primary, PGRAFT_BACKUP_LAST_KEY)[0] == '\0')
		(void) ctl_store(apply, primary, PGRAFT_BACKUP_LAST_KEY, psprintf(INT64_FORMAT, (int64) time(NULL)));
	changed = ctl_store(apply, primary, PGRAFT_BACKUP_MAX_AGE_KEY, is_wanted ? ctl_spec_get(spec, "backup.max_age_hours") : "");
	if (is_wanted || changed)
		(void) ctl_report_change(changed, "backup monitoring");
	if (!is_wanted || !ctl_is_local(apply, primary) || ctl_inspect_repository(apply) != CTL_REPOSITORY_UNUSED)
		return true;
	return (apply->options->check || ctl_run_tool(CTL_WORDS("pgbackrest", "stanza-create", "--stanza=main"))) &&
		ctl_report_change(true, "backup repository");
}

bool
ctl_inspect_first_backup(const CtlApply *apply)
{
	CtlRepository repository = ctl_inspect_repository(apply);
	PGconn	   *primary;

	if (repository == CTL_REPOSITORY_UNKNOWN)
		return false;
	if (repository == CTL_REPOSITORY_HAS_BACKUP)
		return ctl_report_change(false, CTL_FIRST_BACKUP);
	primary = ctl_await_primary(apply, NULL);
	if (repository == CTL_REPOSITORY_UNUSED && !ctl_is_local(apply, primary))
	{
		pg_log_warning("the backup repository is empty, as seen from this machine");
		pg_log_warning_hint("If the primary's machine already has this bundle, the repository is not shared, and a failover would interrupt archiving.");
	}
	if (!ctl_is_local(apply, primary))
		return ctl_report_item(CTL_ITEM_PENDING, CTL_FIRST_BACKUP, "\"apply\" takes it on the primary's machine");
	if (strcmp(ctl_ask(primary, "SHOW archive_mode", NULL), "off") == 0)
		return ctl_report_item(CTL_ITEM_PENDING, CTL_FIRST_BACKUP, "archiving needs --restart");
	apply->facts->needs_backup = true;
	return true;
}
