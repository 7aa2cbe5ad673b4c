/*-------------------------------------------------------------------------
 *
 * test_display_state.c
 *	  Prints and checks each interface's word for each state of a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_display_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/display_state.h"
#include "tap.h"

typedef struct Case
{
	const char *name;
	int			phase;
	const PgraftHaMember *member;
	PgraftDisplayFacts facts;
	const char *words;
} Case;

/* The primary, or the relay of a standby cluster */
static const PgraftHaMember root = {.id = 1, .state = PGRAFT_HA_MEMBER_STREAMING};

static const PgraftHaMember new_member = {.id = 2, .state = PGRAFT_HA_MEMBER_NEW};
static const PgraftHaMember streaming = {.id = 2, .state = PGRAFT_HA_MEMBER_STREAMING};
static const PgraftHaMember cascaded = {.id = 2, .state = PGRAFT_HA_MEMBER_STREAMING, .upstream = 3};
static const PgraftHaMember lagging = {.id = 2, .state = PGRAFT_HA_MEMBER_LAGGING};
static const PgraftHaMember diverged = {.id = 2, .state = PGRAFT_HA_MEMBER_REWIND};
static const PgraftHaMember reclone = {.id = 2, .state = PGRAFT_HA_MEMBER_RECLONE};
static const PgraftHaMember kept = {.id = 2, .state = PGRAFT_HA_MEMBER_RECLONE, .is_kept = true};

/* These words are released.  Add cases, but change none. */
static const Case cases[] = {
	{"seen from a minority, and silent", PGRAFT_HA_STEADY, &streaming,
		{.lacks_majority = 1, .is_unreachable = 1},
		"unknown | unreachable | unknown | - | does not answer | -"
	},
	{"stopped for a clone", PGRAFT_HA_STEADY, &reclone, {.is_unreachable = 1, .is_cloning = 1},
	"unreachable | cloning | creating replica | - | does not answer | -"
	},
	{"silent", PGRAFT_HA_STEADY, &streaming, {.is_unreachable = 1},
	"unreachable | unreachable | unreachable | - | does not answer | -"
	},
	{"a witness", PGRAFT_HA_STEADY, NULL, {.lacks_majority = 1},
	"- | - | - | - | answers | -"
	},
	{"starting", PGRAFT_HA_STEADY, &streaming, {.lacks_majority = 1, .own.is_starting = 1},
	"unknown | unknown | starting | starting | is not streaming | -"
	},
	{"broken, seen from a minority", PGRAFT_HA_STEADY, &diverged, {.lacks_majority = 1},
	"unknown | unknown | unknown | start failed | cannot stream from the primary | -"
	},
	{"primary in a minority", PGRAFT_HA_STEADY, &root, {.lacks_majority = 1, .own.refuses_writes = 1},
	"unknown | unknown | unknown | running | unknown | -"
	},
	{"reading the archive in a minority", PGRAFT_HA_STEADY, &streaming,
		{.lacks_majority = 1, .own.lacks_stream = 1, .own.reads_archive = 1},
		"unknown | unknown | unknown | in archive recovery | unknown | -"
	},
	{"standby in a minority", PGRAFT_HA_STEADY, &streaming, {.lacks_majority = 1, .is_seen_streaming = 1},
	"unknown | unknown | unknown | running | unknown | -"
	},
	{"replaying the archive before its promotion", PGRAFT_HA_ASSIGNED, &root,
		{.own.refuses_writes = 1, .own.lacks_stream = 1, .own.reads_archive = 1},
		"assigned | assigned | starting | in archive recovery | does not accept writes | -"
	},
	{"being promoted", PGRAFT_HA_ASSIGNED, &root, {.own.refuses_writes = 1},
	"assigned | assigned | starting | running | does not accept writes | -"
	},
	{"handing over, without a lease", PGRAFT_HA_DRAINING, &root, {.own.refuses_writes = 1},
	"draining | draining | running | running | does not accept writes | Leader"
	},
	{"handing over", PGRAFT_HA_DRAINING, &root, {0},
	"draining | draining | running | running | accepts writes | Leader"
	},
	{"primary without a lease", PGRAFT_HA_STEADY, &root, {.own.refuses_writes = 1},
	"fenced | fenced | fenced | running | does not accept writes | -"
	},
	{"primary", PGRAFT_HA_STEADY, &root, {0},
	"steady | steady | running | running | accepts writes | Leader"
	},
	{"relay that reads the archive", PGRAFT_HA_FOLLOWING, &root,
		{.own.lacks_stream = 1, .own.reads_archive = 1},
		"following | following | streaming | in archive recovery | streams from the primary | Standby Leader"
	},
	{"relay of a standby cluster", PGRAFT_HA_FOLLOWING, &root, {0},
	"following | following | streaming | running | streams from the primary | Standby Leader"
	},
	{"cloned beside broken data", PGRAFT_HA_STEADY, &diverged, {.is_cloning = 1},
	"rewind | cloning | creating replica | start failed | cannot stream from the primary | -"
	},
	{"cloned while it streams", PGRAFT_HA_STEADY, &streaming, {.is_cloning = 1},
	"streaming | cloning | creating replica | streaming | streams from the primary | -"
	},
	{"cloned while it lags", PGRAFT_HA_STEADY, &lagging, {.is_cloning = 1},
	"lagging | cloning | creating replica | running | is not streaming | -"
	},
	{"kept by an upgrade", PGRAFT_HA_STEADY, &kept, {0},
	"reclone | old version | running | start failed | is kept on the old version | -"
	},
	{"diverged", PGRAFT_HA_STEADY, &diverged, {.is_seen_streaming = 1},
	"rewind | rewind | start failed | start failed | cannot stream from the primary | -"
	},
	{"too far behind", PGRAFT_HA_STEADY, &reclone, {0},
	"reclone | reclone | start failed | start failed | cannot stream from the primary | -"
	},
	{"failed, but not recorded yet", PGRAFT_HA_STEADY, &lagging, {.own.has_failed = 1},
	"lagging | not streaming | start failed | start failed | cannot stream from the primary | -"
	},
	{"reading the archive without a primary", PGRAFT_HA_STEADY, &streaming,
		{.upstream_is_unreachable = 1, .own.lacks_stream = 1, .own.reads_archive = 1},
		"streaming | unknown | unknown | in archive recovery | unknown | -"
	},
	{"connected to a frozen primary", PGRAFT_HA_STEADY, &streaming,
		{.upstream_is_unreachable = 1, .is_seen_streaming = 1},
		"streaming | unknown | unknown | running | unknown | -"
	},
	{"cascaded", PGRAFT_HA_STEADY, &cascaded, {0},
	"streaming | streaming | streaming | streaming | streams from the relay of its site | -"
	},
	{"streaming", PGRAFT_HA_STEADY, &streaming, {0},
	"streaming | streaming | streaming | streaming | streams from the primary | -"
	},
	{"new, and reading the archive", PGRAFT_HA_STEADY, &new_member,
		{.own.lacks_stream = 1, .own.reads_archive = 1},
		"new | new | new | in archive recovery | is not streaming | -"
	},
	{"new", PGRAFT_HA_STEADY, &new_member, {0},
	"new | new | new | running | is not streaming | -"
	},
	{"reading the archive", PGRAFT_HA_STEADY, &lagging, {.own.lacks_stream = 1, .own.reads_archive = 1},
	"lagging | not streaming | running | in archive recovery | is not streaming | -"
	},
	{"lagging", PGRAFT_HA_STEADY, &lagging, {0},
	"lagging | not streaming | running | running | is not streaming | -"
	},
	{"disconnected from a dead primary", PGRAFT_HA_STEADY, &streaming,
		{.upstream_is_unreachable = 1, .own.lacks_stream = 1},
		"streaming | unknown | unknown | running | unknown | -"
	},
	{"behind a frozen relay", PGRAFT_HA_STEADY, &cascaded, {.upstream_is_unreachable = 1},
	"streaming | unknown | unknown | running | unknown | -"
	},
	{"streaming when the epoch ended", PGRAFT_HA_SEALING, &streaming, {0},
	"streaming | unknown | unknown | running | unknown | -"
	},
	{"reconnected a moment ago", PGRAFT_HA_STEADY, &lagging, {.is_seen_streaming = 1},
	"streaming | streaming | streaming | streaming | streams from the primary | -"
	},
	{"connected before the promotion", PGRAFT_HA_ASSIGNED, &lagging, {.is_seen_streaming = 1},
	"lagging | not streaming | running | running | is not streaming | -"
	},
	{"disconnected a moment ago", PGRAFT_HA_STEADY, &streaming, {.own.lacks_stream = 1},
	"lagging | not streaming | running | running | is not streaming | -"
	}
};

int
main(void)
{
	static PgraftHaDocument document;
	bool		is_covered[PGRAFT_DISPLAY_STATES] = {false};

	printf("# view | status | list | /cluster | page | role in list\n");
	for (const Case *one = cases; one < cases + lengthof(cases); one++)
	{
		PgraftDisplayState state;
		char		words[256] = "";

		document.phase = one->phase;
		document.relay = one->phase == PGRAFT_HA_FOLLOWING ? root.id : 0;
		document.primary = document.relay == 0 && one->phase != PGRAFT_HA_SEALING ? root.id : 0;
		state = pgraft_display_state(&document, one->member, &one->facts);
		is_covered[state] = true;
		for (int i = 0; i < PGRAFT_INTERFACES; i++)
		{
			const char *word = pgraft_display_word(state, one->member, (PgraftInterface) i);

			strlcat(words, i > 0 ? " | " : "", sizeof(words));
			strlcat(words, word != NULL ? word : "-", sizeof(words));
		}
		ok(strcmp(words, one->words) == 0, "%s: %s", one->name, words);
	}
	ok(memchr(is_covered, false, sizeof(is_covered)) == NULL, "each state has a case");
	return tap_done();
}
