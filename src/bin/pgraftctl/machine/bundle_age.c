/*-------------------------------------------------------------------------
 *
 * bundle_age.c
 *	  Refuses a bundle that would undo what another one has applied.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/bundle_age.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "machine/machine.h"
#include "server/server.h"

static const char *read_local_record(const CtlApply *apply);
static bool refuse(const CtlApply *apply, const char *applied, const char *owner);

bool
ctl_check_bundle_age(const CtlApply *apply, PGconn *primary)
{
	CtlFacts   *facts = apply->facts;
	const char *of_machine = "";
	const char *of_cluster = primary != NULL ?
		ctl_stored(primary, CTL_MANIFEST_KEY) : read_local_record(apply);
	CtlObjection objection;

	if (facts->database != CTL_DATABASE_UNUSED && !ctl_read_if_present(CTL_APPLIED_MANIFEST, &of_machine))
		return false;
	objection = ctl_find_objection(&apply->bundle, of_machine, of_cluster);
	facts->is_outdated =
		ctl_compare_manifests(apply->bundle.parts[CTL_PART_MANIFEST], of_cluster) == CTL_OLDER;
	if (primary != NULL && of_cluster[0] == '\0' && facts->database != CTL_DATABASE_MEMBER &&
		!ctl_is_local(apply, primary))
	{
		pg_log_error("the running cluster has no record of a bundle, so it is left alone");
		pg_log_error_hint("If it was set up manually, use \"pgraftctl join\".  Otherwise apply the primary's bundle first.");
		return false;
	}
	if (objection == CTL_CLUSTER_OBJECTS)
		return refuse(apply, of_cluster, "the cluster");
	return objection == CTL_NO_OBJECTION || refuse(apply, of_machine, "this machine");
}

/*
 * Returns the manifest in this member's copy of the store, or "".  A stale bundle may have a password that
 * the primary no longer accepts.
 */
static const char *
read_local_record(const CtlApply *apply)
{
	PGconn	   *connection;
	const char *manifest;

	if (apply->facts->database != CTL_DATABASE_MEMBER || !apply->facts->is_running)
		return "";
	connection = ctl_connect_within(ctl_with_option(ctl_own_endpoint(apply->facts->data_directory), "dbname", "postgres"),
									CTL_SLOW_SECONDS);
	manifest = ctl_value_or_empty(ctl_try_query(connection, "SELECT pgraft_kv_get('" CTL_MANIFEST_KEY "', 'local')",
												0, NULL, CTL_SLOW_SECONDS));
	PQfinish(connection);
	return manifest;
}

/* Explains why the bundle cannot follow the manifest that `owner` has.  Returns false. */
static bool
refuse(const CtlApply *apply, const char *applied, const char *owner)
{
	pg_log_error("%s", ctl_describe_age(apply->bundle.parts[CTL_PART_MANIFEST], applied, owner));
	pg_log_error_hint("Run \"pgraftctl bundle\" with the cluster's current file and secrets directory.  Its \"manifest\" contains \"%.12s\".",
					  ctl_manifest_field(applied, "digest"));
	pg_log_error_hint("If that directory is lost, rebuild it from the members: see \"Replace a lost secrets directory\" in the manual.");
	return false;
}
