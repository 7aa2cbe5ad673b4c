/*-------------------------------------------------------------------------
 *
 * backups.c
 *	  The steps that inspect and prepare the backup repository, and take the first backup.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "pgraft/backup_keys.h"
#include "pgraft/restore_test_keys.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "machine/machine.h"
#include "repository/repository.h"

#define FULL_BACKUP_UNIT "pgraft-backup@full.service"
#define REPOSITORY_ITEM "backup repository"

/* Exists while the cluster file schedules restore tests. */
#define OWNED_TESTS_KEY "pgraft/apply/restore_test"

static const char *planned_config(const CtlApply *apply);
static CtlStanza read_stanza(const CtlApply *apply);
static bool needs_repository(const CtlApply *apply, const char *installed);
static bool check_database(const CtlApply *apply, const CtlStanza *stanza);
static bool check_retention(const CtlApply *apply, const CtlStanza *stanza);
static void locate(const CtlApply *apply, PGconn *primary, CtlRepositoryUser *user);
static void apply_monitoring(const CtlApply *apply, PGconn *primary);
static void expect_restore_tests(const CtlApply *apply, PGconn *primary);
static bool inspect_backups(const CtlApply *apply);
static bool inspect_first_backup(const CtlApply *apply, PGconn *primary, const CtlRepositoryCheck *check);
static bool maintain_contents(const CtlApply *apply, PGconn *primary);

/* Returns a file with the planned options, because the checks come before the real one. */
static const char *
planned_config(const CtlApply *apply)
{
	return ctl_memory_file(psprintf("[global]\n%s", ctl_plan_backup_options(&apply->bundle)));
}

/* Queries the planned repository.  One that hangs delays a run only once. */
static CtlStanza
read_stanza(const CtlApply *apply)
{
	CtlStanza	stanza = apply->facts->repository_hangs ? ctl_silent_stanza() :
		ctl_read_stanza(planned_config(apply));

	apply->facts->repository_hangs = stanza.timed_out;
	return stanza;
}

CtlRepository
ctl_inspect_repository(const CtlApply *apply)
{
	CtlStanza	stanza;

	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS))
		return CTL_REPOSITORY_UNUSED;
	stanza = read_stanza(apply);
	if (!ctl_stanza_is_available(&stanza))
	{
		ctl_explain_repository(PG_LOG_WARNING, PGRAFT_REPOSITORY_UNAVAILABLE, &stanza);
		return CTL_REPOSITORY_UNKNOWN;
	}
	return stanza.has_backup ? CTL_REPOSITORY_HAS_BACKUP : stanza.exists ? CTL_REPOSITORY_PREPARED :
		CTL_REPOSITORY_UNUSED;
}

bool
ctl_check_repository(const CtlApply *apply)
{
	CtlFacts   *facts = apply->facts;
	const char *installed = ctl_read_or_empty(CTL_BACKUP_CONFIGURATION);
	const char *conflict;
	CtlStanza	stanza;

	/* a missing package is reported with the others */
	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS) || !ctl_exists("/usr/bin", "pgbackrest"))
		return true;
	if ((conflict = ctl_find_option_conflict(&apply->bundle, ctl_read_own_options())) != NULL)
	{
		pg_log_error("a file in \"" CTL_BACKUP_INCLUDES "\" sets \"%s\" in [global], and so does the cluster file", conflict);
		pg_log_error_hint("pgBackRest refuses that.  Remove it from that file, or move it to the section [%s] there.",
						  ctl_spec_get(apply->bundle.spec, "backup.stanza"));
		return false;
	}
	facts->changes_repository = facts->database == CTL_DATABASE_MEMBER &&
		strcmp(ctl_repository_location(CTL_BACKUP_CONFIGURATION),
			   ctl_repository_location(planned_config(apply))) != 0;
	stanza = read_stanza(apply);
	if (stanza.warning != NULL)
		stanza.error = stanza.warning;
	else if (ctl_stanza_is_available(&stanza))
		return !facts->changes_repository || check_database(apply, &stanza);
	else if (!needs_repository(apply, installed))
		return true;
	ctl_explain_repository(PG_LOG_ERROR, PGRAFT_REPOSITORY_UNAVAILABLE, &stanza);
	return false;
}

/* Returns whether this run would create the cluster, choose a repository, or replace options that work. */
static bool
needs_repository(const CtlApply *apply, const char *installed)
{
	CtlStanza	present;

	if (apply->facts->database != CTL_DATABASE_MEMBER)
		return (apply->intent != CTL_MAY_JOIN || apply->adopts) && !apply->facts->has_primary;
	if (apply->facts->changes_repository)
		return true;
	if (strstr(installed, psprintf("[global]\n%s\n", ctl_plan_remaining_options(&apply->bundle, ctl_read_own_options()))) != NULL)
		return false;
	present = ctl_read_stanza(NULL);
	return ctl_stanza_is_available(&present);
}

/* Refuses a stanza that the cluster could not even claim. */
static bool
check_database(const CtlApply *apply, const CtlStanza *stanza)
{
	CtlRepositoryUser user = {.version = PG_MAJORVERSION_NUM};
	ControlFileData control;

	if (!stanza->exists || ctl_read_control(apply->facts->data_directory, &control) != CTL_CONTROL_GOOD)
		return true;
	user.system_id = psprintf(UINT64_FORMAT, control.system_identifier);
	return ctl_check_stanza_fits(stanza, &user);
}

bool
ctl_check_adopted_repository(const CtlApply *apply, bool archives_there)
{
	CtlStanza	stanza = read_stanza(apply);

	/* ctl_check_repository() reports one that cannot be read */
	if (!ctl_stanza_is_available(&stanza) || !stanza.exists)
		return true;
	if (stanza.owner[0] == '\0' && archives_there)
		return check_database(apply, &stanza) && check_retention(apply, &stanza);
	pg_log_error(archives_there ? "the backup repository belongs to another cluster" :
				 "the backup repository is not empty, and this server does not archive to it");
	pg_log_error_hint("%s", archives_there ? "If this server is a copy, turn its archiving off." : "Set another \"backup.path\".");
	return false;
}

/* Checks that no backup would expire at once.  The user's job may have had a longer retention. */
static bool
check_retention(const CtlApply *apply, const CtlStanza *stanza)
{
	const char *type = ctl_spec_get(apply->bundle.spec, "backup.options.repo1-retention-full-type");
	int			retention = ctl_number_of(ctl_spec_get(apply->bundle.spec, "backup.retention"));
	int			needed = 0;

	for (int i = 0; i < stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (!backup->is_full || backup->repository != 1)
			continue;

		/*
		 * by days, a backup expires once a later one is older than the
		 * retention
		 */
		if (type == NULL || strcmp(type, "time") != 0)
			needed++;
		else
			needed = needed == 0 ? 1 : Max(needed, (time(NULL) - backup->stop_time) / (24 * 60 * 60) + 1);
	}
	if (needed <= retention)
		return true;
	pg_log_error("backups in the repository would expire at once");
	pg_log_error_hint("In the cluster file, write: backup.retention = %d", needed);
	return false;
}

bool
ctl_release_repository(const CtlApply *apply)
{
	CtlIdentity identity;
	CtlStanza	stanza;

	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS) ||
		!ctl_read_identity(apply->facts->data_directory, &identity) || identity.node_id == 0)
		return true;
	stanza = read_stanza(apply);
	if (!ctl_stanza_is_available(&stanza))
		ctl_explain_repository(PG_LOG_WARNING, PGRAFT_REPOSITORY_UNAVAILABLE, &stanza);
	else if (strcmp(ctl_repository_field(stanza.owner, "cluster"), identity.cluster_id) == 0)
		return ctl_unguard_archiver(apply->facts->data_directory) && ctl_write_owner_file(planned_config(apply), "");
	return true;
}

bool
ctl_apply_archiver_guard(const CtlApply *apply)
{
	const CtlFacts *facts = apply->facts;

	if (apply->options->check || facts->database != CTL_DATABASE_MEMBER)
		return true;
	if (!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS))
		return ctl_unguard_archiver(facts->data_directory);
	return !facts->changes_repository || ctl_guard_archiver(facts->data_directory, PGRAFT_USE_NEW);
}

bool
ctl_lock_out_old_members(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	CtlRepositoryUser successor = {.name = ctl_spec_get(spec, "cluster"), .addresses = ctl_data_addresses(spec), .origin = ""};

	return ctl_write_owner_file(planned_config(apply),
								ctl_format_reservation(&successor, read_stanza(apply).owner));
}

bool
ctl_check_locked_out(const CtlApply *apply)
{
	CtlStanza	stanza = read_stanza(apply);

	if (stanza.owner[0] == '\0')
		return ctl_fail("cannot finish the restore, because the owner of the backup repository cannot be read");
	return ctl_repository_field(stanza.owner, "owners")[0] == '\0' ||
		ctl_fail("a cluster has claimed the backup repository since this restore began; rebuild this machine");
}

void
ctl_prepare_backups(const CtlApply *apply, PGconn *primary)
{
	CtlRepositoryUser user = ctl_read_repository_user(primary);
	bool		is_wanted = ctl_spec_has_backups(apply->bundle.spec);
	bool		is_dry_run = apply->options->check;

	if (is_wanted)
	{
		locate(apply, primary, &user);
		if (!is_dry_run)
			ctl_record_repository(primary, &user);
	}
	else if (!is_dry_run && user.location[0] != '\0')
	{
		/* the record stays, or the cluster would count as new again */
		ctl_locate_repository(&user, "", false);
		(void) ctl_ask(primary, "SELECT pgraft_kv_delete_prefix($1)", PGRAFT_REPOSITORY_REPORT_PREFIX);
		(void) ctl_ask(primary, "SELECT pgraft_kv_delete($1)", PGRAFT_REPOSITORY_CONTENTS_KEY);
		ctl_record_repository(primary, &user);
	}
	apply_monitoring(apply, primary);
	if (is_wanted && ctl_is_local(apply, primary))
	{
		CtlStanza	stanza = read_stanza(apply);
		CtlStanzaPlan plan;

		user.addresses = ctl_data_addresses(apply->bundle.spec);
		user.sees_owner = user.use == PGRAFT_USE_NEW &&
			ctl_owner_answers(&stanza, &user, CppAsString2(CTL_POSTGRES_PORT));

		/*
		 * the adoption has checked that a stanza without an owner is this
		 * server's
		 */
		plan = ctl_plan_stanza(&stanza, &user, apply->facts->adoption == CTL_ADOPTION_BEGUN &&
							   ctl_stanza_is_available(&stanza) && stanza.owner[0] == '\0');

		/* a failure here stops nothing else; the last step finds its effect */
		if ((is_dry_run || ctl_set_up_stanza(primary, &user, &plan)) &&
			(plan.creates || plan.upgrades || plan.writes_owner))
			apply->facts->prepares_repository = ctl_report_change(true, REPOSITORY_ITEM);
	}
}

/* Gives the cluster the planned location.  A maximum age without a record comes from release 1.4. */
static void
locate(const CtlApply *apply, PGconn *primary, CtlRepositoryUser *user)
{
	ctl_locate_repository(user, ctl_repository_location(planned_config(apply)),
						  ctl_stored(primary, PGRAFT_BACKUP_MAX_AGE_KEY)[0] != '\0' &&
						  !apply->facts->changes_repository);
}

/* Tells the health check how old the last backup may be. */
static void
apply_monitoring(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	bool		is_wanted = ctl_spec_has_backups(spec);
	bool		changed;

	/* until the first backup, its age counts from now */
	if (is_wanted && ctl_stored(primary, PGRAFT_BACKUP_LAST_KEY)[0] == '\0')
		(void) ctl_store(apply->options, primary, PGRAFT_BACKUP_LAST_KEY,
						 psprintf(INT64_FORMAT, (int64) time(NULL)));
	if (is_wanted && apply->facts->restore == CTL_MAY_REPLACE)
		(void) ctl_store(apply->options, primary, CTL_RESTORED_KEY,
						 ctl_stored(primary, PGRAFT_BACKUP_LAST_KEY));
	expect_restore_tests(apply, primary);
	changed = ctl_store(apply->options, primary, PGRAFT_BACKUP_MAX_AGE_KEY, is_wanted ? ctl_spec_get(spec, "backup.max_age_hours") : "");
	if (is_wanted || changed)
		(void) ctl_report_change(changed, "backup monitoring");
}

/* Tells health whether restore tests are due.  Without a schedule, the operator may run them elsewhere. */
static void
expect_restore_tests(const CtlApply *apply, PGconn *primary)
{
	const CtlBundle *bundle = &apply->bundle;
	bool		is_wanted = ctl_test_schedule(bundle->spec, bundle->parts[CTL_PART_MANIFEST]) != NULL;

	if (is_wanted && ctl_stored(primary, PGRAFT_TEST_SCHEDULE_KEY)[0] == '\0')
		(void) ctl_store(apply->options, primary, PGRAFT_TEST_SCHEDULE_KEY,
						 psprintf("%d " INT64_FORMAT, PGRAFT_TEST_DEFAULT_DAYS, (int64) time(NULL)));
	if (!is_wanted && !apply->options->check && ctl_stored(primary, OWNED_TESTS_KEY)[0] != '\0')
		(void) ctl_ask(primary, "SELECT pgraft_kv_delete_prefix($1)", PGRAFT_TEST_PREFIX);
	(void) ctl_store(apply->options, primary, OWNED_TESTS_KEY, is_wanted ? "on" : "");
}

bool
ctl_finish_backups(const CtlApply *apply)
{
	bool		is_dry_run = apply->options->check;
	const char *unit;

	/* an unchanged timer does not reload the file of its service */
	if (!is_dry_run && ctl_unit_has(FULL_BACKUP_UNIT, "NeedDaemonReload", "yes") &&
		!ctl_run_tool(CTL_WORDS("systemctl", "daemon-reload")))
		return false;
	if (!ctl_as_postgres(inspect_backups, apply))
		return false;
	if (!apply->facts->needs_backup)
		return true;
	unit = apply->facts->needs_increment ? "pgraft-backup@incr.service" : FULL_BACKUP_UNIT;
	if (!is_dry_run)
		ctl_progress("Taking the first backup; \"journalctl -fu %s\" shows its progress ...\n", unit);
	return (is_dry_run || ctl_run_tool(CTL_WORDS("systemctl", "start", unit))) &&
		ctl_report_change(true, CTL_FIRST_BACKUP);
}

/*
 * Checks the repository as the timer does.  Fails if this member cannot use it, and no later run is to
 * change that.
 */
static bool
inspect_backups(const CtlApply *apply)
{
	PGconn	   *primary = ctl_await_primary(apply, NULL);
	CtlRepositoryCheck check = ctl_begin_repository_check(primary, apply->bundle.self->id);
	PgraftRepositoryState state;
	bool		is_tolerated;

	check.stanza = read_stanza(apply);
	if (apply->options->check)
		locate(apply, primary, &check.user);
	else
		ctl_report_repository(primary, &check, apply->facts->data_directory);
	state = ctl_judge_repository(&check);
	if (state == PGRAFT_REPOSITORY_OK || (apply->options->check && apply->facts->prepares_repository) ||
		(!ctl_is_local(apply, primary) && ctl_plan_stanza(&check.stanza, &check.user, false).creates))
		return inspect_first_backup(apply, primary, &check);
	is_tolerated = (state == PGRAFT_REPOSITORY_UNCLAIMED &&
					ctl_stanza_is_current(&check.stanza, &check.user)) ||
		(state == PGRAFT_REPOSITORY_MISSING && !ctl_is_local(apply, primary));
	ctl_explain_repository(is_tolerated ? PG_LOG_WARNING : PG_LOG_ERROR, state, &check.stanza);
	apply->facts->needs_backup = false;
	return ctl_report_item(CTL_ITEM_PENDING, REPOSITORY_ITEM, pgraft_repository_states[state]) &&
		is_tolerated;
}

/*
 * Reports the first backup of the present database, or records in the facts that this machine must
 * take it.
 */
static bool
inspect_first_backup(const CtlApply *apply, PGconn *primary, const CtlRepositoryCheck *check)
{
	bool		has_backup = check->stanza.has_current_backup &&
		ctl_stanza_is_current(&check->stanza, &check->user);
	const char *restored = ctl_stored(primary, CTL_RESTORED_KEY);

	/* the newest backup of a replaced cluster may be on an abandoned timeline */
	if (restored[0] != '\0' && strcmp(restored, ctl_stored(primary, PGRAFT_BACKUP_LAST_KEY)) == 0)
		has_backup = false;
	if (!ctl_is_local(apply, primary))
		return has_backup ? ctl_report_change(false, CTL_FIRST_BACKUP) :
			ctl_report_item(CTL_ITEM_PENDING, CTL_FIRST_BACKUP, "\"apply\" takes it on the primary's machine");
	if (strcmp(ctl_ask(primary, "SHOW archive_mode", NULL), "off") == 0)
		return ctl_report_item(CTL_ITEM_PENDING, CTL_FIRST_BACKUP, "archiving needs --restart");

	/*
	 * New members need a backup with the shared settings, and a full one
	 * could expire one of the user's.
	 */
	apply->facts->needs_increment = has_backup && apply->facts->adoption == CTL_ADOPTION_BEGUN;
	apply->facts->needs_backup |= !has_backup || apply->facts->needs_increment ||
		!maintain_contents(apply, primary);
	return apply->facts->needs_backup ||
		((apply->options->check || ctl_run_tool(CTL_WORDS("pgbackrest", "check", "--stanza", ctl_stanza_name(NULL)))) &&
		 ctl_report_change(false, CTL_FIRST_BACKUP));
}

/*
 * Applies a lowered retention.  Returns false if a repository cannot recover the cluster up to the
 * present.
 */
static bool
maintain_contents(const CtlApply *apply, PGconn *primary)
{
	CtlPrimaryWal wal = ctl_read_primary_wal(primary);
	CtlStanza	stanza = ctl_read_stanza(NULL);
	CtlContents contents;

	if (!apply->options->check && ctl_expire_surplus(primary, &stanza, &wal))
	{
		(void) ctl_report_item(CTL_ITEM_CHANGED, "old backups", "expired");
		stanza = ctl_read_stanza(NULL);
	}
	contents = ctl_check_contents(&stanza, &wal);
	if (!apply->options->check)
		ctl_report_contents(primary, &contents, wal.report);
	return contents.unrecoverable == 0;
}
