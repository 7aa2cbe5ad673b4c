/*-------------------------------------------------------------------------
 *
 * restored_data.c
 *	  Adapts a restored backup to the bundle, and separates a copy from its source.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/restored_data.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "dump/dump.h"

#define LIBRARIES "shared_preload_libraries"

static void separate_copy(const CtlApply *apply, PGconn *connection);
static bool check_new_password(PGconn *connection, const char *role, const char *password);

/* The old cluster's other settings may not fit this machine. */
bool
ctl_configure_recovery(const CtlApply *apply, const char *directory)
{
	const CtlSpec *spec = apply->bundle.spec;
	const CtlPaths *paths = ctl_paths(directory);
	const char *libraries = ctl_spec_get(spec, "settings." LIBRARIES);
	CtlSettings settings = ctl_spec_section(spec, "settings.");
	char	   *automatic;

	if (!ctl_read_file(paths->auto_conf, &automatic))
		return false;

	/* ALTER SYSTEM would override the cluster file */
	for (int i = 0; i < settings.n; i++)
		if (strcmp(settings.names[i], "restore_command") != 0)
			automatic = ctl_conf_remove(automatic, (const char *[]) {settings.names[i], NULL});

	/* a library may have WAL records of its own */
	if (libraries == NULL)
		libraries = ctl_conf_get(ctl_read_or_empty(paths->cluster_conf), LIBRARIES);
	return ctl_replace_file(paths->auto_conf, automatic) &&
		ctl_write_file(psprintf("%s/pg_ident.conf", directory), "", 0600) &&
		ctl_write_file(psprintf("%s/postgresql.conf", directory),
					   ctl_conf_entry(LIBRARIES, ctl_without_pgraft(libraries != NULL ? libraries : "")), 0600);
}

void
ctl_adapt_catalogs(const CtlApply *apply, PGconn *connection)
{
	const CtlSpec *spec = apply->bundle.spec;

	ctl_revoke_member_logins(connection);
	if (apply->intent == CTL_MAY_COPY)
		separate_copy(apply, connection);
	foreach_application(one, spec)
	{
		if (!ctl_has_other_password(connection, one->role, ctl_application_password(&apply->bundle, one)))
			continue;
		pg_log_warning("role \"%s\" gets the password of the bundle, which is not the one in the backup", one->role);
		pg_log_warning_hint("Give the applications \"%s\" from the secrets directory.", one->password_file);
		PQclear(ctl_query(connection, "UPDATE pg_authid SET rolpassword = NULL WHERE rolname = $1", 1, &one->role, CTL_OR_EXIT));
	}
}

/* Disables what reaches other servers, and removes the source's passwords.  Exits if that fails. */
static void
separate_copy(const CtlApply *apply, PGconn *connection)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *roles = "";
	const char *const *parts = apply->bundle.parts;
	bool		is_separate = check_new_password(connection, "postgres", parts[CTL_PART_PASSWORD]);
	const char *names = ctl_detach_subscriptions(connection);

	is_separate &= check_new_password(connection, "pgraft_proxy", parts[CTL_PART_PROXY_PASSWORD]);
	foreach_application(one, spec)
	{
		is_separate &= check_new_password(connection, one->role,
										  ctl_application_password(&apply->bundle, one));
		roles = psprintf("%s%s\n", roles, one->role);
	}
	ctl_exit_unless(is_separate);
	if (names != NULL)
		(void) ctl_report_item(CTL_ITEM_CHANGED, "subscriptions", psprintf("disabled %.1000s", names));
	names = ctl_isolate_databases(connection);
	if (names != NULL)
		(void) ctl_report_item(CTL_ITEM_CHANGED, "isolation", psprintf("disabled %.1000s.  " CTL_CONNECT_COPY_HINT, names));
	names = ctl_remove_passwords(connection, roles);
	if (names != NULL)
		(void) ctl_report_item(CTL_ITEM_CHANGED, "passwords", psprintf("removed from %.1000s", names));
}

/* Checks that the bundle's password for a role, which may be NULL, is not the source's. */
static bool
check_new_password(PGconn *connection, const char *role, const char *password)
{
	if (password == NULL || !ctl_verifier_matches(ctl_verifier_of(connection, role), password))
		return true;
	pg_log_error("the bundle gives role \"%s\" the same password as in the source", role);
	pg_log_error_hint("Delete that password from the copy's secrets directory, and retry the command with new bundles.");
	return false;
}

bool
ctl_install_restored_data(const CtlApply *apply, const CtlReplay *replay)
{
	const char *directory = replay->directory;
	const char *data_directory = apply->facts->data_directory;
	bool		is_copy = apply->intent == CTL_MAY_COPY;
	char	   *automatic;

	if (!ctl_read_file(ctl_paths(directory)->auto_conf, &automatic) ||
		(replay->required[0] != '\0' && !ctl_add_settings(ctl_main_file(data_directory), replay->required)))
		return false;
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if (strncmp(*name, "pgraft.", strlen("pgraft.")) == 0 && strcmp(*name, CTL_DUMP_FILE) != 0 &&
			!ctl_remove_tree(psprintf("%s/%s", directory, *name)))
			return ctl_fail("could not remove \"%s/%s\": %m", directory, *name);

	/*
	 * The servers of "init" keep their WAL for the archive, so that older
	 * backups can reach the new timeline.  The planned file replaces this
	 * one.
	 */
	if (!(is_copy ? ctl_renew_system_identifier(directory) :
		  ctl_write_file(CTL_ARCHIVING_CONFIGURATION, CTL_APPLY_HEADING "archive_mode = on\n", 0644)))
		return false;

	/* the WAL may have a disk of its own, here or in the source */
	(void) ctl_remove_tree(psprintf("%s/lost+found", ctl_paths(directory)->wal));
	return (ctl_exists(data_directory, "pg_wal") ? ctl_turn_into_copy(data_directory) : ctl_flush_data(directory)) &&
		ctl_write_file(ctl_paths(directory)->auto_conf,
					   ctl_conf_inherit(automatic, CTL_FROM_FOREIGN, false), 0600) &&
		ctl_accept_copy(data_directory, pgraft_own_path(data_directory, "pgraft"));
}
