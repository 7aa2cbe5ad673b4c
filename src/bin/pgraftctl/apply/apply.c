/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  pgraftctl apply: makes this machine agree with its bundle.
 *
 * This file has the order of the steps.  Each compares before it changes, so a run can be
 * interrupted anywhere.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "adoption/adoption.h"
#include "apply/apply.h"
#include "cli/cli.h"
#include "cluster/note.h"

#define MAX_BUNDLE_BYTES (4 * MEGABYTE)
#define LOCK_FILE "/run/pgraft-apply.lock"

static bool take_format(CtlOptions *options, const char *value);
static int	run_apply(CtlOptions *options);
static int	undo(CtlApply *apply);
static int	run_discard(CtlOptions *options);
static bool read_bundle(const char *path, CtlBundle *bundle);
static void isolate(void);
static bool check(CtlApply *apply);
static bool check_adoptable(const CtlApply *apply);
static bool adopt_database(const CtlApply *apply);
static bool set_up_member(const CtlApply *apply);
static bool provide_database(const CtlApply *apply);
static bool set_up_cluster(const CtlApply *apply);
static bool change_cluster(const CtlApply *apply);
static bool set_up_services(const CtlApply *apply);

static bool create = false;
static bool adopt = false;
static const char *restore_kind = NULL;
static CtlRestore restore;
static int	timeout_seconds = 600;

static const CtlOption create_option = {
	.name = "create",
	.text = "create the cluster if all machines and the backup repository are empty",
	.kind = CTL_VALUE_FLAG, .variable = &create
};

static const CtlOption adopt_option = {
	.name = "adopt",
	.text = "create the cluster from the database that runs on this machine, with one restart",
	.kind = CTL_VALUE_FLAG, .variable = &adopt
};

static const CtlOption undo_option = {
	.name = "undo",
	.text = "undo an adoption: first on the other machines, whose copies it deletes, and then on the adopted one; with --check, list what would go",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, undo)
};

static const CtlOption restore_option = {
	.name = "restore", .argument = "KIND",
	.text = "if all machines are empty, create the cluster from a backup: `replace` a lost cluster, or `copy` another one",
	.kind = CTL_VALUE_TEXT, .variable = &restore_kind, .choices = "replace|copy"
};

static const CtlOption from_option = {
	.name = "from", .argument = "PATH",
	.text = "the repository to copy: its directory, or a configuration file of pgBackRest",
	.kind = CTL_VALUE_PATH, .variable = &restore.from
};

static const CtlOption loss_option = {
	.name = "allow-data-loss",
	.text = "let a restore end at a gap in the archive, or repeat the target of an earlier one",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, allow_data_loss)
};

static const CtlOption yes_option = {
	.name = "yes", .letter = 'y',
	.text = "confirm rules that refuse connected clients, that the members of the cluster to replace are permanently gone, or --undo",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, yes)
};

static const CtlOption restart_option = {
	.name = "restart",
	.text = "restart the members and the proxy that need it, one at a time",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, restart)
};

static const CtlOption format_option = {
	.name = "format", .letter = 'f', .argument = "FORMAT",
	.text = "`pretty` (default) or `json`",
	.choices = "pretty|json", .take = take_format, .is_early = true
};

static const CtlOption timeout_option = {
	.name = "timeout", .letter = 't', .argument = "SECONDS",
	.text = "time limit for each wait for the other machines, or for progress (default 600)",
	.kind = CTL_VALUE_SECONDS, .variable = &timeout_seconds
};

const CtlCommand ctl_cmd_apply = {
	.name = "apply",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "BUNDLE",
	.summary = "set up or update this machine from its bundle",
	.details = "Sets up the member, its supervisor, backups, the proxy and the application's role, as the cluster file in "
	"`BUNDLE` describes them, and reports what has changed.  It needs root, on Debian or Ubuntu with systemd.  "
	"You can interrupt and repeat it at any time; a copy or backup continues in its service.\n"
	"A machine without data joins the cluster.  A new cluster needs `--create` or `--restore`, and the command waits until it is "
	"running on all machines.  With `--adopt`, it begins with this machine's database instead.  Except for `--undo`, it never deletes a database that has been used, or overwrites a file that it has not written.",
	.example = "apply db1.bundle --create",
	.see = "[production setup](../deploy/production.md), [the cluster file](cluster-file.md), "
	"[restore on new machines](../operate/restore.md#restore-on-new-machines)",
	.options = {
		&create_option, &adopt_option, &undo_option, &restore_option, &from_option, CTL_OPTS_TARGET,
		&loss_option, &yes_option,
		&restart_option, &ctl_opt_check, &format_option, &ctl_opt_json, &timeout_option, &ctl_opt_reason
	},
	.run = run_apply
};

const CtlCommand ctl_cmd_discard = {
	.name = "discard",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "BUNDLE",
	.summary = "delete this machine's member of a disposable cluster",
	.details = "Stops the services that `apply` has set up, and deletes the member with all of its data, so that "
	"`apply --restore=copy` can fill the machine again.  It needs root, and `disposable = on` in the cluster file of `BUNDLE`.",
	.example = "discard db5.bundle --yes",
	.see = "[refresh a copy](../operate/restore.md#refresh-a-copy)",
	.options = {&ctl_opt_yes},
	.run = run_discard
};

static bool
take_format(CtlOptions *options, const char *value)
{
	return ctl_opt_format.take(options, value);
}

static int
run_apply(CtlOptions *options)
{
	CtlApply	apply = {.options = options, .restore = {.from = restore.from, .target = ctl_given_target},
	.facts = ctl_shared_memory(sizeof(CtlFacts))};
	bool		succeeded;

	if (restore_kind != NULL)
		apply.intent = pg_strcasecmp(restore_kind, "copy") == 0 ? CTL_MAY_COPY : CTL_MAY_REPLACE;
	else if (ctl_has_target(&ctl_given_target) || ctl_given_target.is_inclusive ||
			 ctl_given_target.timeline != 0 ||
			 ctl_given_target.backup != NULL || options->allow_data_loss)
		return ctl_wrong_usage("a target, --backup and --allow-data-loss need --restore");
	else
		apply.intent = create ? CTL_MAY_CREATE : CTL_MAY_JOIN;
	if (apply.intent == CTL_MAY_REPLACE && restore.from != NULL)
		return ctl_wrong_usage("option --from is only for a copy; a replacement reads the repository of its cluster file");
	if ((apply.intent == CTL_MAY_COPY) != (restore.from != NULL))
		return ctl_wrong_usage("options --restore=copy and --from must be used together");
	apply.adopts = adopt || options->undo;
	if (apply.adopts && (apply.intent != CTL_MAY_JOIN || options->restart))
		return ctl_wrong_usage("options --adopt and --undo cannot be used together with --create, --restore or --restart");
	options->timeout_seconds = timeout_seconds;
	ctl_exit_unless(read_bundle(options->arguments[0], &apply.bundle) && ctl_check_platform());
	isolate();
	ctl_begin_report(options);
	if (apply.adopts && !ctl_await_adoption_restart(&apply))
	{
		ctl_end_report(&apply, false);
		return CTL_FAILED;
	}
	if (options->undo)
		return undo(&apply);
	succeeded = check(&apply) && set_up_member(&apply) && set_up_cluster(&apply) &&
		ctl_verify_member(&apply) && ctl_begin_delay(&apply) && ctl_retire_former_units(&apply);
	if (succeeded)
	{
		succeeded = set_up_services(&apply);

		/* this can switch over, so it follows the primary's backup */
		succeeded &= ctl_move_member_service(&apply);
	}
	if (succeeded && adopt && !options->check && apply.facts->adoption != CTL_NO_ADOPTION)
		succeeded = ctl_as_postgres(ctl_finish_adoption, &apply);
	ctl_end_report(&apply, succeeded);
	return succeeded ? CTL_OK : CTL_FAILED;
}

static int
undo(CtlApply *apply)
{
	bool		succeeded = ctl_as_postgres(ctl_inspect_database, apply);

	if (succeeded)
	{
		ctl_plan_machine(apply);
		succeeded = ctl_confirm_undo(apply) && ctl_undo_adoption(apply);
	}
	ctl_end_report(apply, succeeded);
	return succeeded ? CTL_OK : CTL_FAILED;
}

static int
run_discard(CtlOptions *options)
{
	CtlApply	apply = {.options = options, .facts = ctl_shared_memory(sizeof(CtlFacts))};

	ctl_exit_unless(read_bundle(options->arguments[0], &apply.bundle) && ctl_check_platform());
	isolate();
	ctl_begin_report(options);
	return ctl_discard_member(&apply) ? CTL_OK : CTL_FAILED;
}

static bool
read_bundle(const char *path, CtlBundle *bundle)
{
	FILE	   *file = ctl_open_input(path);
	char	   *data;
	size_t		length;
	const char *fault;

	if (file == NULL)
		return false;
	data = pg_malloc(MAX_BUNDLE_BYTES);
	length = fread(data, 1, MAX_BUNDLE_BYTES, file);
	fault = ferror(file) ? strerror(errno) : ctl_unpack_bundle(data, length, bundle);
	pg_free(data);
	if (file != stdin)
		(void) fclose(file);

	/* once the machine is set up, the primary makes the thorough check */
	if (fault == NULL)
		return ctl_check_spec(bundle->spec, "the bundle's cluster file", access(CTL_APPLIED_MANIFEST, F_OK) != 0);
	pg_log_error("\"%s\" is not a valid bundle: %s", path, fault);
	pg_log_error_hint("Create the bundles with \"pgraftctl bundle FILE DIR\", and copy them unchanged.");
	return false;
}

/* Makes the steps independent of the caller's environment, and keeps a second run off this machine. */
static void
isolate(void)
{
	const char *note = ctl_note();

	/* whoever can open the file can hold the lock */
	int			lock = open(LOCK_FILE, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

	if (lock < 0)
		pg_fatal("could not open file \"%s\": %m", LOCK_FILE);
	if (flock(lock, LOCK_EX | LOCK_NB) != 0)
		pg_fatal("another \"pgraftctl apply\" is running on this machine");
	if (clearenv() != 0 || setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) != 0 ||
		setenv("LC_ALL", "C.UTF-8", 1) != 0 || setenv(CTL_NOTE_VARIABLE, note, 1) != 0 || chdir("/") != 0)
		pg_fatal("could not reset the environment: %m");
	(void) umask(S_IWGRP | S_IWOTH);
	ctl_set_environment_aside();
	ctl_use_programs("/usr/lib/postgresql/" PG_MAJORVERSION "/bin");
}

/* Runs all checks, even after one has failed. */
static bool
check(CtlApply *apply)
{
	bool		passed = ctl_as_postgres(ctl_inspect_database, apply);

	if (apply->facts->adoption >= CTL_ADOPTION_UNDOING)
		return passed && ctl_fail("the undo of the adoption is not complete, so repeat the command with --undo");
	if (adopt && apply->facts->adoption == CTL_NO_ADOPTION && passed)
		passed = check_adoptable(apply);
	passed &= ctl_check_machine(apply);
	passed &= ctl_as_postgres(ctl_check_requirements, apply);
	passed &= ctl_as_postgres(ctl_check_cluster, apply);
	passed &= ctl_as_postgres(ctl_check_repository, apply);
	passed &= ctl_as_postgres(ctl_check_adoption, apply);
	passed = passed && ctl_check_restore(apply) && ctl_confirm_refusals(apply);
	if (!passed)
		pg_log_info("nothing was modified");
	return passed;
}

/* Makes the checks of an adoption that need root. */
static bool
check_adoptable(const CtlApply *apply)
{
	if (apply->facts->database == CTL_DATABASE_MEMBER)
		return true;
	if (apply->facts->database != CTL_DATABASE_TO_ADOPT || apply->bundle.self->is_witness)
	{
		pg_log_error("this machine has no database to adopt");
		pg_log_error_hint("Use --adopt only on the machine with the data, which must be among the \"members\".");
		return false;
	}
	apply->facts->had_pgbouncer = ctl_unit_has("pgbouncer.service", "UnitFileState", "enabled");
	apply->facts->had_keepalived = ctl_unit_has("keepalived.service", "UnitFileState", "enabled");
	if (ctl_spec_has_backups(apply->bundle.spec))
		ctl_warn_of_backup_jobs();
	return true;
}

/* Adopts the database.  A server that does not come back as a member gets its old configuration at once. */
static bool
adopt_database(const CtlApply *apply)
{
	CtlAdoptionResult result = ctl_adopt_database(apply);

	if (result == CTL_ADOPTION_BROKEN)
		(void) ctl_undo_adoption(apply);
	else if (result == CTL_ADOPTION_FAILED)
		pg_log_info("to continue, repeat the command; to go back, use --undo");
	return result == CTL_ADOPTION_WORKS;
}

/* Creates the cluster or prepares to join it, and starts the supervisor, which does the rest. */
static bool
set_up_member(const CtlApply *apply)
{
	const CtlFacts *facts = apply->facts;
	bool		is_new = facts->database != CTL_DATABASE_MEMBER;

	if (facts->database == CTL_DATABASE_TO_ADOPT)
		return adopt_database(apply);
	if (!ctl_apply_component(apply, CTL_CREDENTIALS) || !ctl_apply_disks(apply) ||
		!ctl_apply_directories(apply) ||
		!(apply->options->check ? ctl_apply_tuning(apply) : provide_database(apply)))
		return false;
	if (is_new)
		(void) ctl_report_change(true, psprintf("member %s", apply->bundle.self->name));
	return (!is_new || ctl_as_postgres(ctl_apply_passfile, apply)) &&
		ctl_as_postgres(ctl_apply_archiver_guard, apply) && ctl_include_own_settings(apply) &&
		ctl_apply_maps(apply) && ctl_apply_component(apply, CTL_MEMBER);
}

static bool
provide_database(const CtlApply *apply)
{
	if (apply->facts->database == CTL_DATABASE_UNUSED &&
		!(ctl_as_postgres(ctl_call_roll, apply) && ctl_as_postgres(ctl_check_cluster, apply) &&
		  ctl_as_postgres(ctl_check_unused, apply) && ctl_disable_unit(apply, CTL_DEBIAN_UNIT) &&
		  ctl_as_postgres(ctl_clear_database, apply) &&
		  (!ctl_founds_from_backup(apply) || ctl_restore_database(apply))))
		return false;
	if (apply->facts->database == CTL_DATABASE_JOINING && !ctl_as_postgres(ctl_await_standby_sites, apply))
		return false;
	if (!ctl_apply_tuning(apply) || !ctl_as_postgres(ctl_follow_primary_rules, apply))
		return false;
	return apply->facts->database != CTL_DATABASE_FOUNDING || ctl_as_postgres(ctl_found_cluster, apply);
}

/*
 * Applies what the members share.  The password file follows, because the old password may be
 * needed for it.
 */
static bool
set_up_cluster(const CtlApply *apply)
{
	bool		is_dry_run = apply->options->check;

	if (is_dry_run && apply->facts->database == CTL_DATABASE_TO_ADOPT)
		return ctl_report_item(CTL_ITEM_CHANGED, CTL_SHARED_ITEMS, "the server's values become the shared ones");
	if (is_dry_run && !apply->facts->has_primary)
		return ctl_report_item(CTL_ITEM_SKIPPED, CTL_SHARED_ITEMS, "unknown, because no primary answers");
	if (!apply->bundle.self->is_witness &&
		!(is_dry_run ? ctl_as_postgres(ctl_apply_cluster, apply) :
		  ctl_as_postgres(ctl_await_cluster, apply) && change_cluster(apply)))
		return false;
	return apply->facts->database != CTL_DATABASE_MEMBER || ctl_as_postgres(ctl_apply_passfile, apply);
}

/*
 * Changes what the members share, under the lock.  A restored member is still alone, and its restart can
 * outlast the lock's lease, because it waits for the archiver.
 */
static bool
change_cluster(const CtlApply *apply)
{
	if (!ctl_restores(apply->facts->restore))
		return ctl_run_locked(ctl_apply_cluster, apply, true);
	return ctl_as_postgres(ctl_apply_cluster, apply) && ctl_as_postgres(ctl_forget_restore, apply);
}

static bool
set_up_services(const CtlApply *apply)
{
	const CtlOptions *options = apply->options;

	if (!ctl_apply_proxy(apply) || !ctl_apply_component(apply, CTL_KEEPALIVED) ||
		!ctl_apply_component(apply, CTL_BACKUP_SERVER) ||
		!ctl_apply_component(apply, CTL_FULL_BACKUPS) ||
		!ctl_apply_component(apply, CTL_INCREMENTAL_BACKUPS) ||
		!ctl_apply_component(apply, CTL_RESTORE_TESTS) ||
		!ctl_apply_component(apply, CTL_REPOSITORY_CHECKS))
		return false;
	if (apply->bundle.self->is_witness || (options->check && !apply->facts->has_primary))
		return true;
	return (options->restart && !options->check ? ctl_run_locked(ctl_apply_restarts, apply, true) :
			ctl_as_postgres(ctl_apply_restarts, apply)) &&
		ctl_as_postgres(ctl_check_effective_settings, apply) &&
		(!ctl_has_component(&apply->bundle, CTL_FULL_BACKUPS) || ctl_finish_backups(apply));
}
