/*-------------------------------------------------------------------------
 *
 * discard.c
 *	  Deletes the member of a disposable cluster, so that "apply" finds its machine empty again.
 *
 * The Debian cluster stays, because it records the disks.  The files by which "apply" knows a member go last, so
 * another call completes an interrupted one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/discard.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "catalog/catversion.h"
#include "common/relpath.h"

#include "datadir/datadir.h"
#include "machine/machine.h"
#include "server/server.h"

static bool check_cluster_name(const CtlApply *apply);
static bool delete_tablespaces(const char *directory);
static bool delete_own_files(const char *directory);
static bool reset_configuration(const char *directory);

bool
ctl_discard_member(const CtlApply *apply)
{
	const char *cluster = ctl_spec_get(apply->bundle.spec, "cluster");

	if (!ctl_spec_is_on(apply->bundle.spec, "disposable"))
	{
		pg_log_error("cluster \"%s\" is not disposable", cluster);
		pg_log_error_hint("If it is a copy whose data you do not need, write \"disposable = on\" and \"backup = none\" into its cluster file.");
		return false;
	}
	if (!ctl_as_postgres(ctl_inspect_database, apply))
		return false;
	if (apply->facts->database == CTL_DATABASE_UNUSED)
		return ctl_report_change(false, "member");
	return ctl_as_postgres(check_cluster_name, apply) &&
		ctl_confirm(apply->options, psprintf("This deletes all data of cluster \"%s\" on this machine.  Continue?", cluster)) &&
		ctl_disable_unit(apply, ctl_component_unit(CTL_KEEPALIVED)) &&
		ctl_disable_unit(apply, CTL_PROXY_UNIT) &&
		ctl_disable_unit(apply, CTL_MEMBER_UNIT) &&
		(access(CTL_PROXY_MEMBERS, F_OK) != 0 || ctl_remove_file(CTL_PROXY_MEMBERS)) &&
		ctl_as_postgres(ctl_delete_member, apply) &&
		ctl_report_item(CTL_ITEM_CHANGED, "member", "deleted");
}

/* Checks that the machine was set up from this bundle or an earlier one of its cluster. */
static bool
check_cluster_name(const CtlApply *apply)
{
	const char *own = ctl_conf_get(ctl_read_or_exit(CTL_DEBIAN_CONFIGURATION "/pgraft.conf"), "pgraft.cluster_id");

	if (own != NULL && strcmp(own, ctl_spec_get(apply->bundle.spec, "cluster")) != 0)
		return ctl_fail("this machine is a member of cluster \"%s\", which is not that of the bundle", own);
	return ctl_check_bundle_age(apply, NULL);
}

bool
ctl_delete_member(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;

	if (!ctl_lock_supervisor(directory) ||
		(ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK))
		return false;
	ctl_discard_copy(directory, NULL);
	return delete_tablespaces(directory) && ctl_delete_unused_database(directory) &&
		delete_own_files(directory) &&
		reset_configuration(directory);
}

/* The directories themselves belong to the administrator. */
static bool
delete_tablespaces(const char *directory)
{
	for (char **name = ctl_list_directory(ctl_paths(directory)->tablespaces); *name != NULL; name++)
	{
		const char *path = psprintf("%s/%s/" TABLESPACE_VERSION_DIRECTORY, ctl_paths(directory)->tablespaces, *name);

		if (ctl_exists(path, ".") && !ctl_remove_tree(path))
			return ctl_fail("could not remove \"%s\": %m", path);
	}
	return true;
}

/* Deletes the consensus directory, the journals and the password files. */
static bool
delete_own_files(const char *directory)
{
	for (char *const *ending = CTL_WORDS("pgpass", "superuser.pgpass", "restoring", "pgraft-spool", "join", "pgraft");
		 *ending != NULL; ending++)
	{
		const char *path = pgraft_own_path(directory, *ending);

		ctl_empty_disk(path, NULL);
		if (!ctl_remove_tree(path) && !ctl_is_free(path))
			return ctl_fail("could not remove \"%s\": %m", path);
	}
	return true;
}

/* Removes the member's settings, and the shared rules, which a new cluster would inherit. */
static bool
reset_configuration(const char *directory)
{
	const char *hba_file = CTL_DEBIAN_CONFIGURATION "/pg_hba.conf";
	CtlConfiguration plain = {0};
	const CtlListCell *text;
	char	   *rules;

	ctl_read_configuration(directory, &plain);
	text = plain.texts.head;
	for (const CtlListCell *path = plain.paths.head; path != NULL; path = path->next,
		 text = text->next)
		if (!ctl_replace_file(path->text, text->text))
			return false;
	return ctl_read_file(hba_file, &rules) &&
		ctl_replace_file(hba_file, ctl_hba_without_cluster(ctl_hba_without_shared_rules(rules))) &&
		ctl_remove_file(ctl_member_file(directory)) && ctl_remove_file(CTL_DEBIAN_CONFIGURATION "/conf.d/pgraft-defaults.conf");
}
