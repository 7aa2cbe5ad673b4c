/*-------------------------------------------------------------------------
 *
 * turn.c
 *	  Asks the leader for a member's turn to be repaired, and keeps that turn while the repair works.
 *
 * The leader decides (src/policy/repairs.c).  A repair can take hours with the server stopped, so a process
 * of its own tells the leader that it still works.  That process is silent while another one is stopped,
 * or hangs on a disk.  A transfer that receives nothing is ended (transfer.c).
 *
 * The turn of a task is taken by the server (src/policy/tasks.c), and only confirmed from here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/turn.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/wait.h>
#include <unistd.h>

#include "pgraft/member_formats.h"

#include "repair/repair.h"
#include "util/spawn.h"

#define KEEPALIVE_MS 2000

static bool ask_member(CtlRepairer *repairer, int host, PgraftRepairerState state);
static PgraftStopAnswer ask_server(const char *data_directory, const char **reason);
static PgraftStopAnswer read_recorded_answer(const char *data_directory, const char **reason);
static int	send_keepalives(void *argument);

static CtlChild keepalive = {.output = CTL_OUTPUT_LOGGED, .log_file = "/dev/null", .lifetime = CTL_STOPS_WITH_US};

void
ctl_init_repairer(CtlRepairer *repairer, const char *data_directory)
{
	char	   *hosts = ctl_recorded_hosts(ctl_consensus_directory(data_directory));
	CtlIdentity identity;

	memset(repairer, 0, sizeof(*repairer));
	if (hosts == NULL || !ctl_read_identity(data_directory, &identity))
		return;
	repairer->member = (uint32) identity.node_id;
	repairer->cluster = identity.cluster_uid;
	repairer->login = ctl_read_login(data_directory);
	repairer->hosts = ctl_option_of(hosts, "host");
	repairer->ports = ctl_option_of(hosts, "port");
}

int
ctl_tell_leader(CtlRepairer *repairer, PgraftRepairerState state)
{
	int			n = repairer->hosts != NULL &&
		repairer->ports != NULL ? ctl_count_items(repairer->hosts) : 0;

	repairer->turn = PGRAFT_TURN_UNANSWERED;
	for (int i = 0; i < n && !ctl_end_requested; i++)
		if (ask_member(repairer, (repairer->leader + i) % n, state))
			break;
	return repairer->turn;
}

/* Sends the state to one member.  Returns true, with its answer, if that is the leader. */
static bool
ask_member(CtlRepairer *repairer, int host, PgraftRepairerState state)
{
	char	   *conninfo = psprintf("%s %s target_session_attrs=any application_name=" PGRAFT_REPAIRER_SESSION,
									repairer->login,
									ctl_endpoint(ctl_item_of(repairer->hosts, host),
												 ctl_item_of(repairer->ports, host)),
									repairer->member, (int) state);
	PGconn	   *connection = ctl_connect_to_member(conninfo);
	CtlState	answer;
	bool		answers = ctl_query_state(connection, CTL_ANSWER_SECONDS, &answer);

	PQfinish(connection);
	pg_free(conninfo);
	if (!answers || (repairer->cluster != NULL && strcmp(answer.cluster, repairer->cluster) != 0))
		return false;
	for (int turn = PGRAFT_TURN_NONE; turn <= PGRAFT_LAST_TURN; turn++)
		if (strcmp(answer.turn, pgraft_ha_turn_name(turn)) == 0)
		{
			repairer->leader = host;
			repairer->turn = turn;
			repairer->awaits = ctl_number_of(answer.awaits);
			return true;
		}
	return false;
}

int
ctl_await_turn(CtlRepairer *repairer, PgraftRepairerState state, int ms)
{
	CtlWait		wait = ctl_begin_wait(NULL, ms, CTL_TIGHT_POLL_MS);
	int			turn;

	do
		turn = ctl_tell_leader(repairer, state);
	while (turn == PGRAFT_TURN_NONE && ctl_keep_waiting(&wait));
	return turn;
}

PgraftStopAnswer
ctl_ask_to_stop(const char *data_directory, const char **reason)
{
	static bool was_waiting = false;
	PgraftStopAnswer answer = ask_server(data_directory, reason);

	if (answer == PGRAFT_STOP_WAIT && !was_waiting)
		pg_log_info("the task waits: %s", *reason);
	was_waiting = answer == PGRAFT_STOP_WAIT;
	return answer;
}

/* Returns the decision of the member's own server. */
static PgraftStopAnswer
ask_server(const char *data_directory, const char **reason)
{
	PGconn	   *connection = ctl_connect_to_own(data_directory);
	CtlState	state;
	bool		answers = connection != NULL && ctl_query_state(connection, CTL_ANSWER_SECONDS, &state);

	PQfinish(connection);
	if (!answers)
		return read_recorded_answer(data_directory, reason);
	*reason = pgraft_stop_obstacle_text(state.obstacle);
	return state.stop;
}

/* Returns the last answer of a server that admits no session.  The task may be its cure. */
static PgraftStopAnswer
read_recorded_answer(const char *data_directory, const char **reason)
{
	char	   *path =
		pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_TASK_OBSTACLE);
	const char *text;
	PgraftStopDecision decision;

	if (ctl_read_if_present(path, &text) && text[0] == '\0')
		return PGRAFT_STOP_GRANTED;
	if (pgraft_parse_task_obstacle(text, &decision) != PGRAFT_STATE_FILE_GOOD)
		decision.answer = PGRAFT_STOP_CANCELLED;
	*reason = pgraft_stop_obstacle_text((int) decision.obstacle);
	return decision.answer;
}

void
ctl_keep_turn(const char *data_directory)
{
	CtlRepairer repairer;

	if (keepalive.pid != 0)
		return;
	ctl_init_repairer(&repairer, data_directory);
	ctl_spawn_function(&keepalive, send_keepalives, &repairer);
}

/* A supervisor may have collected a process that was killed, and another one may have its id. */
void
ctl_release_turn(void)
{
	if (keepalive.pid != 0 && waitpid(keepalive.pid, NULL, WNOHANG) == 0)
		(void) kill(keepalive.pid, SIGINT);
	keepalive.pid = 0;
}

/* Tells the leader that the parent works, and after a signal or the parent's death that it is done. */
static int
send_keepalives(void *argument)
{
	CtlRepairer *repairer = argument;
	pid_t		parent = getppid();
	uint64		switches = 0;
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, KEEPALIVE_MS);

	while (!ctl_end_requested)
	{
		if (!ctl_tree_hangs(parent, &switches))
			(void) ctl_tell_leader(repairer, PGRAFT_REPAIRER_WORKS);
		(void) ctl_keep_waiting(&wait);
	}

	/* a parent that releases the turn and then exits sends two signals */
	(void) signal(SIGINT, SIG_IGN);
	(void) signal(SIGTERM, SIG_IGN);
	ctl_end_requested = 0;
	wait = ctl_begin_wait(NULL, PGRAFT_REPAIR_PATIENCE_MS, CTL_SLOW_POLL_MS);
	while (ctl_tell_leader(repairer, PGRAFT_REPAIRER_DONE) != PGRAFT_TURN_NONE &&
		   (repairer->turn != PGRAFT_TURN_UNANSWERED || getppid() == parent))
		if (!ctl_keep_waiting(&wait))
			break;
	return CTL_OK;
}
