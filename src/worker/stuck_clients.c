/*-------------------------------------------------------------------------
 *
 * stuck_clients.c
 *	  Ends the connections of sessions that are stuck on a primary that may have been replaced.
 *
 * A session that waits for a hung disk or a blocked server log reacts to no signal, and "pgraft ha" may
 * wait, too.  The kernel keeps the connection alive, so the client would never look for the new primary.
 * The consensus worker therefore has the session's socket shut down (src/shared/client_sockets.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/stuck_clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "pgraft/client_sockets.h"
#include "pgraft/compat.h"
#include "pgraft/processes.h"

#include "internal.h"

#define POLL_MS 200

/*
 * Only on a server whose disk or server log hangs: elsewhere "pgraft ha" ends sessions with a message.  The
 * condition is the same, and does not need the new epoch, which the consensus log on that disk may never
 * deliver.  But this acts again and again, because any session can get stuck later.
 */
void
pgraft_disconnect_stuck_clients(raft_time now)
{
	static raft_time polled_at = 0;
	uint32		fault = pg_atomic_read_u32(&pgraft_ha_shared->fault);
	bool		log_is_blocked = fault == PGRAFT_HA_CAUSE_LOG_BLOCKED;

	if ((fault != PGRAFT_HA_CAUSE_DISK_HANGS && !log_is_blocked) ||
		now - polled_at < POLL_MS || pgraft_ha_admit(NULL) != PGRAFT_ADMIT_DISMISS)
		return;
	polled_at = now;
	for (int i = 0; i < pgraft_process_entries(); i++)
	{
		uint32		wait_class = pgraft_read_wait_event(i) & 0xFF000000;
		PgraftProcess process = pgraft_read_process(i);

		/*
		 * a session that waits for its client gets an error at its next
		 * statement; a write to the server log has no wait event
		 */
		if (process.pid != 0 && OidIsValid(process.database) && wait_class != PG_WAIT_CLIENT &&
			(wait_class != 0 || log_is_blocked))
		{
			pgraft_ha_close_client_socket(i, process.pid);
			(void) kill(process.pid, SIGTERM);
		}
	}
}
