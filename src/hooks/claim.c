/*-------------------------------------------------------------------------
 *
 * claim.c
 *	  Prevents a member's data directory from being started without pgraft in HA mode.
 *
 * A server that starts without the library knows nothing about the cluster.  Whatever stops
 * it must lie in the data directory, and must not travel with a copy, since a backup
 * belongs to no member.  The file "backup_label" meets both conditions.  PostgreSQL refuses
 * to start if it cannot parse that file, and pg_basebackup, pg_rewind and other backup
 * tools leave it out.  So "pgraft ha" writes a text there that tells the administrator what
 * to do.  This is the claim.
 *
 * The claim exists while the server runs and after it has stopped.  The postmaster removes
 * it at each start, once standby.signal is durable, and "pgraft ha" writes it again when
 * recovery has begun.  In between, a start without pgraft is that of a standby.  A real
 * backup label is never touched.
 *
 * Some backup tools do copy the file, in addition to the real label that pg_backup_stop()
 * returns, and a restore may end up with either.  So the claim is removed while a session
 * takes a backup.  Only if the primary crashes in that time could it start without pgraft.
 *
 * Single-user mode, which pg_rewind needs, and the servers of pg_upgrade remove the claim
 * while they run.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/claim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "pgraft/claim.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"

static void write_claim(void);
static void restore_claim(int code, Datum arg);
static void check_backup_end(XactEvent event, void *arg);
static void end_backup(int code, Datum arg);

/* This session is counted in shared memory. */
static bool backs_up = false;

bool
pgraft_ha_data_is_claimed(void)
{
	char		words[sizeof(PGRAFT_CLAIM_WORDS)] = "";
	int			fd = open(PGRAFT_CLAIM_FILE, O_RDONLY | O_CLOEXEC);
	bool		claimed;

	if (fd < 0)
		return false;
	claimed = read(fd, words, sizeof(words) - 1) == (ssize_t) sizeof(words) - 1 &&
		strcmp(words, PGRAFT_CLAIM_WORDS) == 0;
	close(fd);
	return claimed;
}

void
pgraft_ha_claim_data(void)
{
	static bool claimed = false;
	static bool registered = false;

	if (pg_atomic_read_u32(&pgraft_ha_shared->backups) != 0)
	{
		/* the server may be stopped during the backup */
		if (!registered)
			on_proc_exit(restore_claim, (Datum) 0);
		registered = true;
		claimed = false;
		pgraft_ha_release_data();
		return;
	}
	if (claimed && pg_atomic_exchange_u32(&pgraft_ha_shared->claim_removed, 0) == 0)
		return;
	if (!pgraft_ha_data_is_claimed())
		write_claim();
	claimed = true;
}

/* Durably writes the claim, with instructions for the administrator. */
static void
write_claim(void)
{
	char	   *text = psprintf(PGRAFT_CLAIM_WORDS "\n\n"
								"The data in this directory belongs to member %d of cluster \"%s\", where another server\n"
								"may be the primary by now.  PostgreSQL starts here with these settings only:\n\n"
								"    shared_preload_libraries = 'pgraft'\n"
								"    pgraft.mode = 'ha'\n"
								"    pgraft.node_id = %d\n\n"
								"pgraftctl writes them to \"pgraft.conf\", which \"postgresql.conf\" must include.\n\n"
								"To use the data for an independent server, outside the cluster, remove this file.\n"
								"But if the data was restored from a backup, put the label of that backup here instead:\n"
								"without it the data would be damaged.\n",
								pgraft_node_id, pgraft_cluster_id, pgraft_node_id);

	pgraft_ha_create_file(PGRAFT_CLAIM_FILE, text);
	pfree(text);
}

void
pgraft_ha_release_data(void)
{
	if (pgraft_ha_data_is_claimed() && unlink(PGRAFT_CLAIM_FILE) != 0 && errno != ENOENT)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", PGRAFT_CLAIM_FILE)));
}

void
pgraft_ha_record_backup(void)
{
	static bool registered = false;

	if (backs_up)
		return;
	if (!registered)
	{
		RegisterXactCallback(check_backup_end, NULL);
		before_shmem_exit(end_backup, (Datum) 0);
	}
	registered = true;
	backs_up = true;
	pg_atomic_fetch_add_u32(&pgraft_ha_shared->backups, 1);
	pgraft_ha_release_data();
	pg_atomic_write_u32(&pgraft_ha_shared->claim_removed, 1);
}

/*
 * Checks at the end of each transaction whether this session's backup is over.
 * pg_backup_stop() ends a backup, and a failed pg_backup_start() has not begun one.
 */
static void
check_backup_end(XactEvent event, void *arg)
{
	(void) arg;
	if ((event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) &&
		get_backup_status() == SESSION_BACKUP_NONE)
		end_backup(0, (Datum) 0);
}

/* Removes this session from the count of backups. */
static void
end_backup(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (backs_up)
		pg_atomic_fetch_sub_u32(&pgraft_ha_shared->backups, 1);
	backs_up = false;
}

void
pgraft_ha_lend_data(void)
{
	if (!pgraft_ha_data_is_claimed())
		return;
	pgraft_ha_release_data();
	on_proc_exit(restore_claim, (Datum) 0);
}

/* Writes the claim at process exit, unless a file of that name exists. */
static void
restore_claim(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (access(PGRAFT_CLAIM_FILE, F_OK) != 0)
		write_claim();
}

void
pgraft_ha_refuse_claimed_data(void)
{
	if (!pgraft_ha_data_is_claimed())
		return;
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("data directory \"%s\" belongs to a member of an HA cluster, but the settings of this server do not match",
					DataDir),
			 errdetail("\"pgraft.mode\" is \"%s\" and \"pgraft.node_id\" is %d.",
					   GetConfigOption("pgraft.mode", false, false), pgraft_node_id),
			 errhint("Set \"pgraft.mode\" to \"ha\" and \"pgraft.node_id\" to the member's number.  The file \"%s/%s\" says more.",
					 DataDir, PGRAFT_CLAIM_FILE)));
}
