/*-------------------------------------------------------------------------
 *
 * transfer.c
 *	  Runs pg_basebackup or pg_rewind, and aborts it if its connection goes silent.
 *
 * Neither program has a timeout, and TCP keepalives do not notice a stuck proxy or server process.
 * So pgraftctl watches the program: each packet wakes it up.  But a source is also silent during
 * a checkpoint, and while it lists its files.  So after some seconds pgraftctl checks with it, through a
 * new connection, whether it works for the transfer (src/sql/member_state.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/transfer.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>
#include <unistd.h>

#include "pgraft/wal_text.h"

#include "repair/repair.h"
#include "util/spawn.h"

#define UNDEFINED_FILE "58P01"	/* the SQLSTATE of a removed segment */
#define POLL_SECONDS 1
#define ADVANCE_MS 10000

/* How far the transfer with this session's name has received WAL, according to its temporary slot. */
#define RECEIVED_LSN \
	"SELECT min(s.restart_lsn) FROM pg_catalog.pg_replication_slots s" \
	" JOIN pg_catalog.pg_stat_replication r ON r.pid = s.active_pid" \
	" WHERE r.application_name = pg_catalog.current_setting('application_name')"

#define ADVANCE_SLOT \
	"SELECT pg_catalog.pg_replication_slot_advance(slot_name, $2::pg_lsn) FROM pg_catalog.pg_replication_slots" \
	" WHERE slot_name = $1 AND restart_lsn < $2::pg_lsn"

typedef struct Watch
{
	const char *conninfo;
	int64		began;
	int64		moved;
	CtlSilence	silence;
} Watch;

static void advance_slot(const CtlCopySlot *slot, const char *conninfo);
static bool has_moved(pid_t program, const char *last_file, uint64 *activity);
static bool has_stalled(Watch *watch);
static CtlPeer query_peer(const char *conninfo);
static void report_stall(const Watch *watch);

/*
 * Under the member's own name the stream of a base backup would count as that standby.  Commits
 * would be acknowledged that are nowhere but in half a copy.
 */
char *
ctl_name_transfer(const char *conninfo)
{
	return psprintf("%s application_name=" PGRAFT_COPY_SESSION "%d_%lld",
					conninfo, (int) getpid(), (long long) ctl_unix_us());
}

char *
ctl_name_clone(const char *conninfo, const char *node_id)
{
	char	   *named = ctl_name_transfer(conninfo);

	return node_id != NULL ? psprintf("%s" PGRAFT_COPY_FOR "%s", named, node_id) : named;
}

CtlTransfer
ctl_run_transfer(char **argv, const char *option, const char *conninfo, const char *last_file,
				 const char *node_id, const CtlCopySlot *slot, const CtlPlan *plan)
{
	/* the child that streams WAL would outlive a kill -9, and keep the slot */
	CtlChild	child = {.lifetime = CTL_TREE_DIES_WITH_US, .limit = CTL_LONG_WORK};
	Watch		watch = {.conninfo = ctl_name_clone(conninfo, node_id), .began = ctl_now_ms()};
	int64		advanced = watch.began;
	uint64		activity = 0;
	PgraftRoom	room;
	int			n = 0;

	while (argv[n] != NULL)
		n++;
	argv[n++] = psprintf("%s=%s", option, ctl_pass_connection(&child, watch.conninfo));
	argv[n++] = isatty(STDERR_FILENO) ? "--progress" : NULL;
	argv[n] = NULL;
	ctl_spawn(&child, argv);
	watch.moved = watch.began;
	while (!ctl_end_requested && !ctl_await_child(&child, POLL_SECONDS * 1000))
	{
		if (plan != NULL && ctl_find_full_disk(plan, &room) != NULL)
		{
			(void) ctl_end_child(&child, SIGTERM);
			return CTL_TRANSFER_FAILED;
		}
		if (slot != NULL && ctl_now_ms() >= advanced + ADVANCE_MS)
		{
			advance_slot(slot, watch.conninfo);
			advanced = ctl_now_ms();
		}
		if (has_moved(child.pid, last_file, &activity))
		{
			watch.moved = ctl_now_ms();
			watch.silence.denials = 0;
		}
		else if (has_stalled(&watch) && !has_moved(child.pid, last_file, &activity))
		{
			report_stall(&watch);
			(void) ctl_end_child(&child, SIGTERM);
			return CTL_TRANSFER_STALLED;
		}
	}
	return ctl_wait_for_child(&child) == 0 ? CTL_TRANSFER_DONE : CTL_TRANSFER_FAILED;
}

/*
 * Advances the primary's slot to the WAL that the transfer with this conninfo has received.  After a
 * failure the slot only keeps more WAL until the next call.
 */
static void
advance_slot(const CtlCopySlot *slot, const char *conninfo)
{
	PGconn	   *connection = ctl_connect_to_member(conninfo);
	char	   *lsn = ctl_value(ctl_try_query(connection, RECEIVED_LSN, 0, NULL, CTL_ANSWER_SECONDS));
	const char *params[] = {slot->name, lsn};

	PQfinish(connection);
	if (lsn == NULL)
		return;
	connection = ctl_connect_to_member(slot->conninfo);
	PQclear(ctl_try_query(connection, ADVANCE_SLOT, lengthof(params), params, CTL_ANSWER_SECONDS));
	PQfinish(connection);
	pg_free(lsn);
}

/*
 * A program that does not sleep is held up by this machine.  WAL may flow beside a stalled copy,
 * so it counts only when nothing else is left to come.
 */
static bool
has_moved(pid_t program, const char *last_file, uint64 *activity)
{
	uint64		before = *activity;
	CtlProcess	process;
	bool		sleeps = ctl_read_process(program, &process) && process.state == 'S';

	*activity = ctl_process_counter(program, "status", "voluntary_ctxt_switches");
	if (last_file != NULL && access(last_file, F_OK) == 0)
	{
		pid_t	   *children = ctl_children(program);

		for (pid_t *child = children; *child != 0; child++)
		{
			*activity += ctl_process_counter(*child, "io", "wchar");
			sleeps = sleeps && !(ctl_read_process(*child, &process) && process.state == 'D');
		}
		pg_free(children);
	}
	return !sleeps || *activity != before;
}

PGresult *
ctl_await_transfer(PGconn *connection, const char *conninfo)
{
	Watch		watch = {.conninfo = conninfo, .began = ctl_now_ms()};
	PGresult   *result;

	watch.moved = watch.began;
	while ((result = ctl_next_result(connection, POLL_SECONDS)) == NULL && !ctl_end_requested &&
		   PQstatus(connection) == CONNECTION_OK && ctl_is_silent(connection))
		if (has_stalled(&watch))
		{
			report_stall(&watch);
			break;
		}
	return result;
}

static bool
has_stalled(Watch *watch)
{
	watch->silence.moving_ms = watch->moved - watch->began;
	watch->silence.quiet_ms = ctl_now_ms() - watch->moved;
	return ctl_is_overdue(&watch->silence) && ctl_is_stalled(&watch->silence, query_peer(watch->conninfo));
}

static CtlPeer
query_peer(const char *conninfo)
{
	PGconn	   *connection = ctl_connect_to_member(conninfo);
	CtlPeer		answer = CTL_PEER_IDLE;
	CtlState	state;

	if (ctl_query_state(connection, CTL_ANSWER_SECONDS, &state))
		answer = state.working[0] == '\0' ? CTL_PEER_UNKNOWN :
			strcmp(state.working, "on") == 0 ? CTL_PEER_WORKS : CTL_PEER_IDLE;
	else if (!ctl_is_silent(connection) && ctl_member_is_busy(conninfo))
		answer = CTL_PEER_UNKNOWN;
	PQfinish(connection);
	return answer;
}

static void
report_stall(const Watch *watch)
{
	pg_log_warning("the connection to the primary has been silent for %d s, aborting this attempt",
				   (int) (watch->silence.quiet_ms / 1000));
}

bool
ctl_wait_while_busy(CtlSource *source, bool (*is_busy) (const char *conninfo), int seconds)
{
	CtlWait		wait = ctl_begin_wait("a free connection to the primary",
									  CTL_SECONDS(seconds), POLL_SECONDS * 1000);

	/*
	 * it may take the last free connection, and a switchover need not wait
	 * for it
	 */
	PQfinish(source->connection);
	source->connection = NULL;
	while ((source->busy = is_busy(source->conninfo)))
		if (!ctl_keep_waiting(&wait))
			break;
	if (source->busy && seconds > 0 && !ctl_end_requested)
	{
		pg_log_error("the primary has had no free connection for %d s", seconds);
		pg_log_error_hint("Retry later, or raise \"max_connections\" or \"max_wal_senders\".");
	}
	return !source->busy && !ctl_end_requested;
}

PGconn *
ctl_connect_sender(const char *conninfo)
{
	return ctl_connect_within(psprintf("%s replication=true", ctl_name_transfer(conninfo)), CTL_SLOW_SECONDS);
}

bool
ctl_identify_source(const char *conninfo, CtlSourceWal *wal)
{
	PGconn	   *connection = ctl_connect_sender(conninfo);
	PGresult   *result = ctl_try_query(connection, "IDENTIFY_SYSTEM", 0, NULL, CTL_LONG_SECONDS);

	memset(wal, 0, sizeof(*wal));
	if (PQntuples(result) == 1 && (wal->end = pgraft_parse_lsn(PQgetvalue(result, 0, 2))) != 0)
	{
		wal->system_identifier = strtou64(PQgetvalue(result, 0, 0), NULL, 10);
		wal->history.timeline = (uint32) strtoul(PQgetvalue(result, 0, 1), NULL, 10);
	}
	else
		pg_log_warning("could not query the WAL position of the primary: %s", ctl_reason(connection));
	PQclear(result);
	if (wal->history.timeline == 1)
		wal->history.text = "";
	else if (wal->end != 0)
	{
		result = ctl_try_query(connection, psprintf("TIMELINE_HISTORY %u", wal->history.timeline), 0, NULL, CTL_LONG_SECONDS);
		wal->history.text = PQntuples(result) == 1 ? pg_strdup(PQgetvalue(result, 0, 1)) : NULL;
		PQclear(result);
	}
	PQfinish(connection);
	return wal->end != 0;
}

/* The server fails as soon as it reads a missing segment, even if it would hold that WAL back. */
bool
ctl_has_recycled_wal(const char *conninfo, uint64 lsn)
{
	int64		deadline;
	CtlSourceWal wal;
	PGconn	   *connection;
	PGresult   *result;
	const char *code;
	bool		is_recycled;

	if (!ctl_identify_source(conninfo, &wal) || wal.history.text == NULL || wal.end <= lsn)
		return false;
	connection = ctl_connect_sender(conninfo);
	result = PQsendQuery(connection, psprintf("START_REPLICATION PHYSICAL %X/%X TIMELINE %u",
											  LSN_FORMAT_ARGS(lsn), ctl_timeline_at(wal.history, lsn))) ?
		ctl_next_result(connection, CTL_SLOW_SECONDS) : NULL;
	deadline = ctl_deadline(CTL_ANSWER_SECONDS);
	while (PQresultStatus(result) == PGRES_COPY_BOTH)
	{
		char	   *message = NULL;
		int			length = PQgetCopyData(connection, &message, true);
		bool		is_wal = length > 0 && message[0] == 'w';

		PQfreemem(message);
		if (length < 0)
		{
			PQclear(result);
			result = ctl_next_result(connection, CTL_ANSWER_SECONDS);
		}
		if (length < 0 || is_wal ||
			(length == 0 && !(ctl_await_socket(connection, POLLIN, deadline) && PQconsumeInput(connection))))
			break;
	}
	code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	is_recycled = code != NULL && strcmp(code, UNDEFINED_FILE) == 0;
	PQclear(result);
	PQfinish(connection);
	return is_recycled;
}
