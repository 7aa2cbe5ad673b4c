/*-------------------------------------------------------------------------
 *
 * limits.c
 *	  Gives a recovery the limits of the cluster that wrote its WAL.
 *
 * The control file has most of them, and replay updates it where the cluster has changed one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/limits.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "restore/restore.h"

#define DEFAULT_ORIGINS 10
#define DEFAULT_LOCKS 64

bool
ctl_raise_limits(CtlLimits *limits, const char *directory)
{
	CtlLimits	before = *limits;
	ControlFileData control;

	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD)
		return false;
	limits->connections = Max(limits->connections, control.MaxConnections);
	limits->prepared = Max(limits->prepared, control.max_prepared_xacts);
	limits->locks = Max(limits->locks, control.max_locks_per_xact);
	limits->tracks_commits |= control.track_commit_timestamp;
	return limits->connections > before.connections || limits->prepared > before.prepared ||
		limits->locks > before.locks;
}

/* No file records the limit of origins.  Their ids have 16 bits, and room for all costs a few megabytes. */
void
ctl_put_limits(CtlSettings *settings, const CtlLimits *limits)
{
	ctl_put_setting(settings, "max_connections", psprintf("%d", limits->connections));
	ctl_put_setting(settings, "max_prepared_transactions", psprintf("%d", limits->prepared));
	ctl_put_setting(settings, "max_locks_per_transaction", psprintf("%d", limits->locks));
	ctl_put_setting(settings, "track_commit_timestamp", limits->tracks_commits ? "on" : "off");
	ctl_put_setting(settings, CTL_ORIGINS_SETTING, psprintf("%d", PG_UINT16_MAX));
}

char *
ctl_required_settings(const CtlLimits *limits, PGconn *recovered, const char *directory)
{
	int			origins = ctl_number_of(ctl_value_or_empty(ctl_query(recovered, "SELECT count(*) FROM pg_replication_origin",
																	 0, NULL, CTL_OR_EXIT)));
	const char *shared = ctl_conf_get(ctl_read_or_empty(ctl_paths(directory)->cluster_conf),
									  CTL_ORIGINS_SETTING);
	PQExpBuffer text = createPQExpBuffer();

	if (limits->prepared > 0)
		appendPQExpBuffer(text, "max_prepared_transactions = %d\n", limits->prepared);
	if (limits->prepared > 0 && limits->locks > DEFAULT_LOCKS)
		appendPQExpBuffer(text, "max_locks_per_transaction = %d\n", limits->locks);
	if (limits->tracks_commits)
		appendPQExpBufferStr(text, "track_commit_timestamp = on\n");
	if (origins > DEFAULT_ORIGINS)
		appendPQExpBuffer(text, "%s = %d\n", CTL_ORIGINS_SETTING, Max(origins + DEFAULT_ORIGINS, ctl_number_of(shared != NULL ? shared : "")));
	return ctl_finish_buffer(text);
}
