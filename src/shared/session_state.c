/*-------------------------------------------------------------------------
 *
 * session_state.c
 *	  The list of transaction pools in which clients have left session state, in shared memory.
 *
 * Sessions write it, and the health checks read it.  There is no lock, because a frozen session must not
 * hold up "pgraft ha".  If the list is full, further pools go unreported until an entry expires.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/session_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/guc.h"
#include "utils/timestamp.h"
#include "utils/varlena.h"

#include "pgraft/ha_problems.h"
#include "pgraft/session_state.h"

#define N_POOLS 64
#define ALL_KINDS ((1U << PGRAFT_N_STATE_KINDS) - 1)
#define EXPIRY_SECONDS SECS_PER_HOUR

typedef struct Pool
{
	pg_atomic_uint64 key;		/* the database above the role; 0 = free */
	pg_atomic_uint32 expires_at[PGRAFT_N_STATE_KINDS];	/* see now_seconds() */
	char		role_name[NAMEDATALEN];
} Pool;

typedef struct SessionState
{
	pg_atomic_uint32 ignored;	/* by the server's own setting */
	Pool		pools[N_POOLS];
} SessionState;

static bool parse_kinds(const char *text, uint32 *kinds);
static bool check_ignored(char **value, void **extra, GucSource source);
static void assign_ignored(const char *value, void *extra);
static uint64 own_key(void);
static Pool *find_own_pool(void);
static Pool *add_own_pool(const char *role_name);
static uint32 current_kinds(Pool *pool);
static uint32 now_seconds(void);

const PgraftStateText pgraft_state_texts[PGRAFT_N_STATE_KINDS] = {
	{"set", "SET", "SET LOCAL"},
	{"role", "SET ROLE", "SET LOCAL ROLE"},
	{"listen", "LISTEN", NULL},
	{"advisory_lock", "advisory lock", "pg_advisory_xact_lock()"},
	{"temporary_table", "temporary table", "ON COMMIT DROP"},
	{"cursor", "cursor WITH HOLD", "a cursor within one transaction"},
	{"prepare", "PREPARE", "the driver's prepared statements"}
};

static SessionState *state = NULL;
static char *ignored_text = NULL;
static uint32 ignored = 0;

void
pgraft_define_session_state(void)
{
	DefineCustomStringVariable("pgraft.ignore_session_state",
							   "Lists the kinds of session state that are not reported in a proxy's transaction pools.",
							   "The kinds are set, role, listen, advisory_lock, temporary_table, cursor and prepare, or all.  "
							   "The value of a role or database adds to that of the server.",
							   &ignored_text, "",
							   PGC_SUSET, GUC_LIST_INPUT,
							   check_ignored, assign_ignored, NULL);
}

/* Converts a list of keywords to a bit mask.  Returns false if it is invalid. */
static bool
parse_kinds(const char *text, uint32 *kinds)
{
	char	   *copy = pstrdup(text);
	List	   *words;
	bool		is_valid = SplitIdentifierString(copy, ',', &words);
	ListCell   *cell;

	*kinds = 0;
	foreach(cell, words)
	{
		uint32		found = strcmp(lfirst(cell), "all") == 0 ? ALL_KINDS : 0;

		for (int kind = 0; kind < PGRAFT_N_STATE_KINDS; kind++)
			if (strcmp(lfirst(cell), pgraft_state_texts[kind].keyword) == 0)
				found = 1U << kind;
		is_valid = is_valid && found != 0;
		*kinds |= found;
	}
	list_free(words);
	pfree(copy);
	return is_valid;
}

static bool
check_ignored(char **value, void **extra, GucSource source)
{
	uint32		kinds;

	(void) extra;
	(void) source;
	if (parse_kinds(*value, &kinds))
		return true;
	GUC_check_errhint("List any of set, role, listen, advisory_lock, temporary_table, cursor, prepare and all.");
	return false;
}

static void
assign_ignored(const char *value, void *extra)
{
	(void) extra;
	(void) parse_kinds(value, &ignored);
}

Size
pgraft_session_state_shmem_size(void)
{
	return MAXALIGN(sizeof(SessionState));
}

void
pgraft_session_state_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	state = ShmemInitStruct("pgraft session state", pgraft_session_state_shmem_size(), &found);
	if (!found)
	{
		memset(state, 0, sizeof(SessionState));
		pg_atomic_init_u32(&state->ignored, ignored);
		for (int i = 0; i < N_POOLS; i++)
		{
			pg_atomic_init_u64(&state->pools[i].key, 0);
			for (int kind = 0; kind < PGRAFT_N_STATE_KINDS; kind++)
				pg_atomic_init_u32(&state->pools[i].expires_at[kind], 0);
		}
	}
	LWLockRelease(AddinShmemInitLock);
}

bool
pgraft_ignores_state(PgraftStateKind kind)
{
	return ((ignored | pg_atomic_read_u32(&state->ignored)) & 1U << kind) != 0;
}

bool
pgraft_record_state(PgraftStateKind kind, const char *role_name)
{
	Pool	   *pool = find_own_pool();
	uint32		now = now_seconds();

	if (pool == NULL)
		pool = add_own_pool(role_name);

	/* write once a second at most, because all backends share the line */
	return pool != NULL && pg_atomic_read_u32(&pool->expires_at[kind]) != now + EXPIRY_SECONDS &&
		pg_atomic_exchange_u32(&pool->expires_at[kind], now + EXPIRY_SECONDS) <= now;
}

void
pgraft_forget_ignored_state(void)
{
	Pool	   *pool = find_own_pool();

	for (int kind = 0; pool != NULL && kind < PGRAFT_N_STATE_KINDS; kind++)
		if (pgraft_ignores_state(kind))
			pg_atomic_write_u32(&pool->expires_at[kind], 0);
}

static uint64
own_key(void)
{
	return (uint64) MyDatabaseId << 32 | GetAuthenticatedUserId();
}

/* Returns the entry of this session's database and role, or NULL. */
static Pool *
find_own_pool(void)
{
	uint64		key = own_key();

	for (int i = 0; i < N_POOLS; i++)
		if (pg_atomic_read_u64(&state->pools[i].key) == key)
			return &state->pools[i];
	return NULL;
}

/*
 * Takes an entry that has nothing to report, or returns NULL.  The search starts at a position that
 * depends on the pool, so that different pools seldom race for an entry.
 */
static Pool *
add_own_pool(const char *role_name)
{
	for (uint32 i = 0; i < N_POOLS; i++)
	{
		Pool	   *pool = &state->pools[(MyDatabaseId + GetAuthenticatedUserId() + i) % N_POOLS];
		uint64		key = pg_atomic_read_u64(&pool->key);

		if (key != own_key() && current_kinds(pool) == 0 &&
			pg_atomic_compare_exchange_u64(&pool->key, &key, own_key()))
		{
			strlcpy(pool->role_name, role_name, sizeof(pool->role_name));
			return pool;
		}
		if (key == own_key())
			return pool;
	}
	return NULL;
}

/* Returns the bit mask of a pool's kinds that have not expired. */
static uint32
current_kinds(Pool *pool)
{
	uint32		now = now_seconds();
	uint32		kinds = 0;

	for (int kind = 0; kind < PGRAFT_N_STATE_KINDS; kind++)
		if (pg_atomic_read_u32(&pool->expires_at[kind]) > now)
			kinds |= 1U << kind;
	return kinds;
}

/* Returns the seconds since PostgreSQL's epoch. */
static uint32
now_seconds(void)
{
	return (uint32) (GetCurrentTimestamp() / USECS_PER_SEC);
}

void
pgraft_find_session_state(PgraftProblems *problems)
{
	pg_atomic_write_u32(&state->ignored, ignored);
	for (int i = 0; i < N_POOLS; i++)
	{
		uint32		kinds = current_kinds(&state->pools[i]) & ~ignored;
		Oid			role = (Oid) pg_atomic_read_u64(&state->pools[i].key);

		if (kinds != 0)
		{
			pgraft_add_problem(problems, PGRAFT_CODE_SESSION_STATE,
							   (uint64) role << PGRAFT_STATE_KIND_BITS | kinds);
			return;
		}
	}
}

char *
pgraft_describe_state(const char *role_name, uint32 kinds)
{
	const char *separator = "";
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfo(&text, "role \"%s\" (", role_name);
	for (int kind = 0; kind < PGRAFT_N_STATE_KINDS; kind++)
	{
		if ((kinds & 1U << kind) == 0)
			continue;
		appendStringInfo(&text, "%s%s", separator, pgraft_state_texts[kind].name);
		separator = ", ";
	}
	appendStringInfoChar(&text, ')');
	return text.data;
}

char *
pgraft_describe_own_state(void)
{
	char	   *text = NULL;

	for (int i = 0; i < N_POOLS; i++)
	{
		uint32		kinds = current_kinds(&state->pools[i]) & ~pg_atomic_read_u32(&state->ignored);
		char	   *one;

		if (kinds == 0)
			continue;
		one = pgraft_describe_state(state->pools[i].role_name, kinds);
		if (text == NULL)
			text = one;
		else if (strstr(text, one) == NULL)
			text = psprintf("%s, %s", text, one);
	}
	return text;
}
