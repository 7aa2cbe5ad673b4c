/*-------------------------------------------------------------------------
 *
 * legacy_members.h
 *	  The query that derives the members' states on a server whose library is older than 1.5.
 *
 * These are the rules of release 1.4.  Do not change them: see src/policy/display_state.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_LEGACY_MEMBERS_H
#define PGRAFTCTL_LEGACY_MEMBERS_H

/* A standby is copied while its old server may still run.  Older libraries lack the setting. */
#define IS_CLONED "current_setting('pgraft.member_clones', true)::json ->> m.node_id::text IS NOT NULL"

/* A standby that "upgrade --keep" has named cannot stream, but needs no repair. */
#define IS_KEPT \
	"m.state = 'reclone' AND 'old_version' = ANY (string_to_array(" \
	"nullif(current_setting('pgraft.member_tags', true), '')::json ->> m.node_id::text, ','))"

/*
 * A standby's recorded state is not current while the primary does not answer.  The view cannot call
 * it "unknown": programs such as the image's preStop hook take that to mean that there is no majority.
 */
#define IS_STALE \
	"m.state = 'streaming' AND bool_or(m.role = 'primary' AND m.state = 'unreachable') OVER ()"

/* The columns are those of MEMBERS in status.c. */
#define CTL_LEGACY_MEMBERS \
	"SELECT m.*, CASE WHEN " IS_CLONED " THEN 'cloning' WHEN c.health = 'unreachable' THEN c.health" \
	" WHEN " IS_KEPT " THEN 'old version' WHEN " IS_STALE " THEN 'unknown'" \
	" WHEN m.state = 'lagging' THEN 'not streaming' ELSE m.state END," \
	" CASE WHEN " IS_CLONED " THEN 'creating replica' WHEN " IS_STALE " THEN 'unknown'" \
	" WHEN m.state IN ('steady', 'draining', 'lagging') THEN 'running' WHEN m.state = 'assigned' THEN 'starting'" \
	" WHEN m.state = 'following' THEN 'streaming' WHEN " IS_KEPT " THEN 'running'" \
	" WHEN m.state IN ('rewind', 'reclone') THEN 'start failed' ELSE m.state END," \
	" CASE WHEN m.state IN ('steady', 'draining') THEN 'Leader' WHEN m.state = 'following' THEN 'Standby Leader' END" \
	" FROM pgraft_ha_members() m LEFT JOIN pg_stat_pgraft_members c ON c.node_id = m.node_id"

#endif							/* PGRAFTCTL_LEGACY_MEMBERS_H */
