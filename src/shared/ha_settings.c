/*-------------------------------------------------------------------------
 *
 * ha_settings.c
 *	  Defines the settings of high availability, and sets the PostgreSQL settings that
 *	  failover needs.
 *
 * Runs in the postmaster while the library is preloaded.  Values that every server needs
 * for a fast failover are set here and override every configuration file.  Values that
 * only the administrator can choose are checked, and a contradiction keeps the server
 * from starting.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/ha_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "storage/fd.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/copy.h"
#include "pgraft/ha.h"
#include "pgraft/member_files.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/slot_sync.h"
#include "pgraft/sync_policy.h"

/* PostgreSQL's launcher for subscriptions comes first, then "pgraft consensus", "pgraft ha" and the probe. */
#define WORKERS 4
#define HTTP_WORKERS 2			/* the service, and a change that it makes */
#define MAX_TIMEOUT_MS (3600 * 1000)
#define MAJORITY (-1)			/* in place of a number of standbys */
#define SLOT_DIR "pg_replslot"

typedef enum PgraftMode
{
	PGRAFT_MODE_CONSENSUS,
	PGRAFT_MODE_HA
} PgraftMode;

static void define_timeouts(void);
static void define_slots(void);
static bool check_slot_names(char **newval, void **extra, GucSource source);
static bool check_permanent_slots(char **newval, void **extra, GucSource source);
static bool parse_standbys(const char *text, int *number);
static bool check_standbys(char **newval, void **extra, GucSource source);
static void assign_standbys(const char *newval, void *extra);
static void forget_withdrawn_changes(const char *newval, void *extra);
static void raise_low_settings(void);
static void raise_to(const char *name, int value, int needed);
static void ignore_left_settings(void);
static void set_defaults(void);
static void set_default_wal_buffers(void);
static void force(const char *name, const char *value);
static void override(const char *name, const char *value);
static bool check_disabled(char **newval, void **extra, GucSource source);
static bool check_pause_at(char **newval, void **extra, GucSource source);
static bool check_known(const char *list, const char *const *known, size_t n_known,
						const char *what);
static bool names(const char *list, const char *name);

bool		pgraft_ha_mode = false;
int			pgraft_synchronous_mode = PGRAFT_HA_QUORUM;
bool		pgraft_commit_alone = false;
int			pgraft_maximum_lag = 1024 * 1024;
int			pgraft_failover_priority = 0;
int			pgraft_failover_timeout = 3000;
int			pgraft_stall_timeout = 10000;
char	   *pgraft_postgres_address = NULL;
char	   *pgraft_on_role_change = NULL;
int			pgraft_on_role_change_timeout = 10000;
int			pgraft_silence_timeout = PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS;

static int	mode = PGRAFT_MODE_CONSENSUS;
static char *standbys_text = NULL;
static int	standbys = 1;
static char *settings_revision = NULL;
static char *local_slots = NULL;
static char *permanent_slots = NULL;
static char *developer_disable = NULL;
static char *developer_pause_at = NULL;

static const struct config_enum_entry modes[] = {
	{"consensus", PGRAFT_MODE_CONSENSUS, false},
	{"ha", PGRAFT_MODE_HA, false},
	{NULL, 0, false}
};

static const struct config_enum_entry synchronous_modes[] = {
	{"quorum", PGRAFT_HA_QUORUM, false},
	{"strict", PGRAFT_HA_STRICT, false},
	{"async", PGRAFT_HA_ASYNC, false},
	{NULL, 0, false}
};

/* What pgraft.developer_disable can name. */
static const char *const mechanisms[] = {"seal", "fence", "guard", "standby", "sync", "floor"};

/* What pgraft.developer_pause_at can name. */
static const char *const pauses[] = {
	"report", "follow", "promote", "promoted", "checkpoint",
	"drain", "drained", "demote", "demoted",
	"sync_begin", "sync_barrier", "sync_end", "takeover"
};

static void
define_timeouts(void)
{
	DefineCustomIntVariable("pgraft.failover_timeout",
							"Sets how long the primary may be silent before another member replaces it.",
							"At least pgraft.election_timeout applies.  If set to zero, a silent primary is replaced as soon as a majority has noticed it.  The primary's setting applies.",
							&pgraft_failover_timeout,
							3000, 0, MAX_TIMEOUT_MS,
							PGC_SIGHUP, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.stall_timeout",
							"Sets how long the primary may be unable to work before another member replaces it.",
							"This covers a hung disk or postmaster, an unreachable PostgreSQL port, a full disk, sessions that cannot start, and a blocked server log.  The primary's setting applies.",
							&pgraft_stall_timeout,
							10000, 1000, MAX_TIMEOUT_MS,
							PGC_SIGHUP, GUC_UNIT_MS,
							NULL, NULL, NULL);
}

static void
define_synchronous_settings(void)
{
	DefineCustomStringVariable("pgraft.synchronous_standbys",
							   "Sets how many standbys must have a transaction before its commit is acknowledged.",
							   "A number, or \"majority\" for as many standbys as form a majority of the data members with the primary.  The primary's setting applies.",
							   &standbys_text,
							   "1",
							   PGC_SIGHUP, 0,
							   check_standbys, assign_standbys, NULL);
	DefineCustomEnumVariable("pgraft.synchronous_mode",
							 "Sets what happens to commits when too few standbys confirm WAL.",
							 "With \"quorum\", commits wait for fewer standbys, as far as pgraft.commit_alone allows; with \"strict\", commits wait until there are enough; with \"async\", commits never wait, and a failover may lose some.  The primary's setting applies.",
							 &pgraft_synchronous_mode,
							 PGRAFT_HA_QUORUM, synchronous_modes,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.commit_alone",
							 "Lets the primary commit without a standby, although two or more members could be one.",
							 "In quorum mode, commits then continue when no standby confirms WAL, and are lost if the primary's machine is.  The primary's setting applies.",
							 &pgraft_commit_alone,
							 false,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
}

static void
define_slots(void)
{
	DefineCustomStringVariable("pgraft.local_slots",
							   "Lists the logical replication slots that do not move to the next primary.",
							   "All other permanent logical slots move, whatever their option \"failover\" says.  The primary's setting applies.",
							   &local_slots,
							   "",
							   PGC_SIGHUP, GUC_LIST_INPUT,
							   check_slot_names, NULL, NULL);
	DefineCustomStringVariable("pgraft.permanent_slots",
							   "Lists the physical replication slots of other tools that move to the next primary.",
							   "The primary creates them if they are missing, and each standby keeps copies.  The primary's setting applies.",
							   &permanent_slots,
							   "",
							   PGC_SIGHUP, GUC_LIST_INPUT,
							   check_permanent_slots, NULL, NULL);
}

static bool
check_slot_names(char **newval, void **extra pg_attribute_unused(), GucSource source pg_attribute_unused())
{
	List	   *items;
	ListCell   *cell;
	bool		valid = SplitIdentifierString(pstrdup(*newval), ',', &items);

	foreach(cell, items)
		valid = valid && strspn(lfirst(cell), "abcdefghijklmnopqrstuvwxyz0123456789_") == strlen(lfirst(cell));
	if (!valid)
		GUC_check_errdetail("The value must be a list of slot names, separated by commas.");
	return valid;
}

static bool
check_permanent_slots(char **newval, void **extra, GucSource source)
{
	List	   *items;

	if (!check_slot_names(newval, extra, source) || !SplitIdentifierString(pstrdup(*newval), ',', &items))
		return false;
	if (list_length(items) > PGRAFT_MAX_PERMANENT_SLOTS)
	{
		GUC_check_errdetail("At most %d slots can be permanent.", PGRAFT_MAX_PERMANENT_SLOTS);
		return false;
	}
	for (int i = 0; i < list_length(items); i++)
	{
		const char *name = list_nth(items, i);
		int			first = 0;

		while (strcmp(list_nth(items, first), name) != 0)
			first++;
		if (name[0] == '\0')
			GUC_check_errdetail("The name of a slot must not be empty.");
		else if (strstr(name, PGRAFT_OWN_SLOTS) == name)
			GUC_check_errdetail("Names that begin with \"%s\" are reserved for the slots of pgraft.", PGRAFT_OWN_SLOTS);
		else if (first < i)
			GUC_check_errdetail("The slot \"%s\" is listed twice.", name);
		else
			continue;
		return false;
	}
	return true;
}

List *
pgraft_ha_permanent_names(void)
{
	List	   *items;

	return SplitIdentifierString(pstrdup(permanent_slots), ',', &items) ? items : NIL;
}

bool
pgraft_ha_is_permanent_slot(const char *name)
{
	return names(permanent_slots, name);
}

bool
pgraft_ha_is_local_slot(const char *name)
{
	return names(local_slots, name);
}

void
pgraft_ha_define_settings(void)
{
	define_timeouts();
	define_synchronous_settings();
	define_slots();
	DefineCustomEnumVariable("pgraft.mode",
							 "Sets whether pgraft also decides which server is the PostgreSQL primary.",
							 "With \"ha\", every start enters standby mode, and the cluster promotes one server.",
							 &mode,
							 PGRAFT_MODE_CONSENSUS, modes,
							 PGC_POSTMASTER, 0,
							 NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.maximum_lag_on_failover",
							"Sets the maximum lag of a member that may replace the primary in async mode.",
							"The limit applies to the last recorded position of the failed primary.  The primary's setting applies.",
							&pgraft_maximum_lag,
							1024 * 1024, 0, INT_MAX,
							PGC_SIGHUP, GUC_UNIT_BYTE,
							NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.failover_priority",
							"Sets which of several servers with the same WAL is preferred as the primary.",
							"The server with the highest value is preferred.  A server that has more WAL always comes first.",
							&pgraft_failover_priority,
							0, 0, 1000,
							PGC_SIGHUP, 0,
							NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.postgres_address",
							   "Sets the host name or address at which standbys and clients reach this PostgreSQL server.",
							   "If empty, pgraft.address is used.",
							   &pgraft_postgres_address,
							   "",
							   PGC_POSTMASTER, 0,
							   pgraft_check_host, NULL, NULL);
	DefineCustomStringVariable("pgraft.on_role_change",
							   "Sets a shell command that is run when the role of this server changes.",
							   "The environment variable PGRAFT_ROLE contains the role: primary, standby, demoting or rewind.",
							   &pgraft_on_role_change,
							   "",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY,
							   NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.on_role_change_timeout",
							"Sets the time after which the pgraft.on_role_change command is killed.",
							NULL,
							&pgraft_on_role_change_timeout,
							10000, 1, INT_MAX,
							PGC_SIGHUP, GUC_UNIT_MS,
							NULL, NULL, NULL);
	DefineCustomStringVariable(PGRAFT_SETTINGS_REVISION,
							   "Shows which settings of the cluster this server has read.",
							   "pgraft sets it in the file that \"pgraftctl config\" writes.",
							   &settings_revision,
							   "",
							   PGC_SIGHUP, GUC_NOT_IN_SAMPLE | GUC_NO_SHOW_ALL,
							   NULL, forget_withdrawn_changes, NULL);
	DefineCustomStringVariable("pgraft.developer_disable",
							   "Disables mechanisms that keep data safe, to test that each is needed.",
							   "A list of seal, fence, guard, standby, sync, floor.  Never set it where data matters.",
							   &developer_disable,
							   "",
							   PGC_POSTMASTER, GUC_NOT_IN_SAMPLE | GUC_LIST_INPUT,
							   check_disabled, NULL, NULL);
	DefineCustomStringVariable("pgraft.developer_pause_at",
							   "Pauses this server before steps of a failover or of a change of the synchronous standbys, for tests.",
							   "A list of report, follow, promote, promoted, checkpoint, drain, drained, demote, demoted, sync_begin, sync_barrier, sync_end.",
							   &developer_pause_at,
							   "",
							   PGC_SIGHUP, GUC_NOT_IN_SAMPLE | GUC_LIST_INPUT,
							   check_pause_at, NULL, NULL);
	DefineCustomIntVariable("pgraft.developer_silence_timeout",
							"Sets how long a standby may leave WAL unconfirmed before it leaves the sync set, for tests.",
							NULL,
							&pgraft_silence_timeout,
							PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS, 1, INT_MAX,
							PGC_SIGHUP, GUC_NOT_IN_SAMPLE | GUC_UNIT_MS,
							NULL, NULL, NULL);
}

static bool
parse_standbys(const char *text, int *number)
{
	*number = MAJORITY;
	return pg_strcasecmp(text, "majority") == 0 ||
		(parse_int(text, number, 0, NULL) && *number >= 0 && *number < RAFT_MAX_MEMBERS);
}

static bool
check_standbys(char **newval, void **extra, GucSource source)
{
	int			number;

	(void) extra;
	(void) source;
	if (parse_standbys(*newval, &number))
		return true;
	GUC_check_errdetail("The value must be \"majority\" or a number from 0 to %d.", RAFT_MAX_MEMBERS - 1);
	return false;
}

static void
assign_standbys(const char *newval, void *extra)
{
	(void) extra;
	(void) parse_standbys(newval, &standbys);
}

/*
 * A majority leaves out members whose site never counts for commits: the loss of one of the
 * others would stop mode strict.  It requires no member that counts only in need, such as a
 * delayed one.  It is at least one standby, so mode strict never commits alone by it.
 */
int
pgraft_ha_wanted_standbys(const PgraftHaDocument *document)
{
	int			regular = 0;
	int			in_need = 0;
	int			i;

	if (standbys != MAJORITY)
		return standbys;
	for (i = 0; i < document->n_members; i++)
	{
		PgraftHaSyncEligibility eligibility = pgraft_ha_sync_eligibility(document, &document->members[i]);

		if (document->members[i].id == document->primary)
			continue;
		regular += eligibility == PGRAFT_HA_SYNC_ELIGIBLE;
		in_need += eligibility == PGRAFT_HA_SYNC_LAST_RESORT;
	}
	return Max(Min((1 + regular + in_need) / 2, regular), 1);
}

/* After the values are known. */
void
pgraft_ha_apply_settings(void)
{
	pgraft_ha_mode = (mode == PGRAFT_MODE_HA && pgraft_node_id != 0);
	if (mode == PGRAFT_MODE_HA && pgraft_node_id == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.mode\" is \"ha\" but \"pgraft.node_id\" is not set"),
				 errhint("%s", pgraft_no_member_hint())));
	if (pgraft_ha_mode && IsPostmasterEnvironment && !IsUnderPostmaster && !IsBinaryUpgrade)
		pgraft_detect_copy();
	pgraft_ha_mode = pgraft_ha_mode && !pgraft_is_copy;
	if (!pgraft_ha_mode)
		return;
	if (wal_level < WAL_LEVEL_REPLICA || max_wal_senders < 2)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.mode\" = \"ha\" needs \"wal_level\" = \"replica\" or \"logical\" and \"max_wal_senders\" of at least 2"),
				 errhint("Set \"max_wal_senders\" to at least twice the number of members.")));
	if (strlen(pgraft_postgres_address) >= PGRAFT_HA_HOST_SIZE)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.postgres_address\" must be shorter than %d bytes",
						PGRAFT_HA_HOST_SIZE)));
	if (developer_disable[0] != '\0')
		ereport(WARNING,
				(errmsg("\"pgraft.developer_disable\" is set: acknowledged transactions can be lost")));

	/*
	 * demotion in place is a crash from which the server starts again by
	 * itself
	 */
	force("restart_after_crash", "on");
	force("hot_standby", "on");

	set_defaults();
	set_default_wal_buffers();
	raise_low_settings();
	ignore_left_settings();
	pgraft_set_slot_sync_defaults();
}

/*
 * PostgreSQL keeps pending_restart if a line goes that never came into force, until the restart.
 * This assign hook runs in each reload, after the settings that the files have were marked.
 */
static void
forget_withdrawn_changes(const char *newval pg_attribute_unused(), void *extra pg_attribute_unused())
{
	pgraft_forget_withdrawn_changes();
}

/* Better values than PostgreSQL's own.  Whatever an administrator sets, anywhere, counts. */
static void
set_defaults(void)
{
	static const char *const defaults[][2] = {
		/* for pg_rewind */
		{"wal_log_hints", "on"},

		/* each member has a connection and a slot, and two while it is copied */
		{"max_wal_senders", "16"},
		{"max_replication_slots", "16"},
		{"max_worker_processes", "16"},

		/*
		 * the pass over all files after a crash takes as long as there are
		 * files
		 */
		{"recovery_init_sync_method", "syncfs"}
	};
	size_t		i;

	for (i = 0; i < lengthof(defaults); i++)
		SetConfigOption(defaults[i][0], defaults[i][1], PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

/*
 * PostgreSQL takes a 32nd of shared_buffers, but at most one segment, and "pgraftctl init" makes those small.
 * So this lifts the limit to the usual size of a segment.  An explicit -1 keeps PostgreSQL's value: each
 * reload computes that again, and would report a pending restart.
 */
static void
set_default_wal_buffers(void)
{
	int			buffers = Min(NBuffers / 32, DEFAULT_XLOG_SEG_SIZE / XLOG_BLCKSZ);

	if (buffers > wal_segment_size / XLOG_BLCKSZ)
		SetConfigOption("wal_buffers", psprintf("%d", buffers), PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

/*
 * PostgreSQL would start without pgraft's workers, and the server would stay a standby of nobody.
 * With fewer slots than it has on disk it would not start, and pgraft has made some of them.
 */
static void
raise_low_settings(void)
{
	raise_to("max_worker_processes", max_worker_processes, max_worker_processes - pgraft_spare_workers());
	raise_to("max_replication_slots", max_replication_slots, pgraft_count_slots());
}

int
pgraft_spare_workers(void)
{
	return max_worker_processes -
		(WORKERS + (pgraft_http_port != 0 ? HTTP_WORKERS : 0) + (pgraft_poolers[0] != '\0'));
}

static void
raise_to(const char *name, int value, int needed)
{
	if (value >= needed)
		return;
	ereport(LOG,
			(errmsg("pgraft raises \"%s\" from %d to %d, which this server needs", name, value,
					needed)));
	override(name, psprintf("%d", needed));
}

/* Each is a directory; one that was not completed has another name. */
int
pgraft_count_slots(void)
{
	DIR		   *directory = AllocateDir(SLOT_DIR);
	struct dirent *entry;
	int			n = 0;

	while ((entry = ReadDirExtended(directory, SLOT_DIR, LOG)) != NULL)
		if (strchr(entry->d_name, '.') == NULL)
			n++;
	FreeDir(directory);
	return n;
}

/*
 * A primary ignores what an earlier recovery has left in its settings, but here every start is
 * that of a standby, and members share their settings and their archive.  A failover would wait
 * for recovery_end_command, and PostgreSQL ends the server if that command does not exist.
 * archive_cleanup_command would remove WAL that backups need.  A trigger file would promote the
 * server at each start.
 */
static void
ignore_left_settings(void)
{
	static const char *const left[] = {
		"recovery_end_command", "archive_cleanup_command", "promote_trigger_file"
	};
	size_t		i;

	for (i = 0; i < lengthof(left); i++)
	{
		const char *value = GetConfigOption(left[i], true, false);

		if (value == NULL)
			continue;			/* 16 has no trigger file */
		if (value[0] != '\0')
			ereport(LOG,
					(errmsg("pgraft ignores \"%s\" in this server's settings", left[i]),
					 errhint("Remove the setting.  To run a command after a failover, use \"pgraft.on_role_change\".")));
		override(left[i], "");
	}
}

/* Forces a setting that the administrator cannot override, and reports that. */
static void
force(const char *name, const char *value)
{
	const char *wanted = GetConfigOptionByName(name, NULL, false);

	if (pgraft_read_setting(name).source >= PGC_S_FILE && strcmp(wanted, value) != 0)
		ereport(LOG,
				(errmsg("pgraft sets \"%s\" to %s instead of %s, because failovers depend on it",
						name, value, wanted)));
	override(name, value);
}

static void
override(const char *name, const char *value)
{
	SetConfigOption(name, value, PGC_POSTMASTER, PGC_S_OVERRIDE);
}

bool
pgraft_ha_disabled(const char *mechanism)
{
	return names(developer_disable, mechanism);
}

bool
pgraft_ha_pauses_at(const char *step)
{
	static const char *told = NULL;

	if (!names(developer_pause_at, step))
	{
		if (told != NULL && strcmp(told, step) == 0)
			told = NULL;
		return false;
	}
	if (told == NULL || strcmp(told, step) != 0)
		ereport(LOG,
				(errmsg("pgraft pauses before the step \"%s\"", step)));
	told = step;
	return true;
}

static bool
names(const char *list, const char *name)
{
	char	   *copy;
	List	   *items;
	ListCell   *cell;
	bool		found = false;

	if (list == NULL || list[0] == '\0')
		return false;
	copy = pstrdup(list);
	if (SplitIdentifierString(copy, ',', &items))
		foreach(cell, items)
			found = found || strcmp((char *) lfirst(cell), name) == 0;
	pfree(copy);
	return found;
}

static bool
check_disabled(char **newval, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	return check_known(*newval, mechanisms, lengthof(mechanisms), "mechanism");
}

static bool
check_pause_at(char **newval, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	return check_known(*newval, pauses, lengthof(pauses), "step");
}

static bool
check_known(const char *list, const char *const *known, size_t n_known, const char *what)
{
	char	   *copy = pstrdup(list);
	List	   *items;
	ListCell   *cell;

	if (!SplitIdentifierString(copy, ',', &items))
	{
		GUC_check_errdetail("List syntax is invalid.");
		return false;
	}
	foreach(cell, items)
	{
		bool		found = false;
		size_t		i;

		for (i = 0; i < n_known; i++)
			found = found || strcmp(known[i], (char *) lfirst(cell)) == 0;
		if (!found)
		{
			GUC_check_errdetail("Unrecognized %s: \"%s\".", what, (char *) lfirst(cell));
			return false;
		}
	}
	return true;
}
