/*-------------------------------------------------------------------------
 *
 * metrics_health.c
 *	  The result of the health engine as metrics, in both modes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics_health.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

static void append_findings(StringInfo text, const PgraftHttpView *view, const PgraftHealthRow *row);
static void append_own_problems(StringInfo text, const PgraftHttpView *view);
static void append_proof(StringInfo text, const PgraftHealth *health);
static void append_archive_age(StringInfo text);

void
pgraft_http_append_health_metrics(StringInfo text, const PgraftHttpView *view)
{
	const PgraftHealth *health = pgraft_check_health();
	ListCell   *cell;

	pgraft_metric_head(text, "pgraft_health_status", "gauge",
					   "Status of each row of the view pgraft_health: 0 ok, 1 warning, 2 critical.");
	foreach(cell, health->rows)
	{
		const PgraftHealthRow *row = lfirst(cell);

		pgraft_metric_sample(text, "pgraft_health_status", "check", row->check, row->severity);
	}
	pgraft_metric_head(text, "pgraft_health_finding", "gauge",
					   "Each problem that a check has found, with its code and member: 1 warning, 2 critical.");
	foreach(cell, health->rows)
		append_findings(text, view, lfirst(cell));
	if (view->manages)
	{
		append_own_problems(text, view);
		append_archive_age(text);
	}
	append_proof(text, health);
	if (health->replay_ms < 0)
		return;
	pgraft_metric_head(text, "pgraft_failover_estimate_seconds", "gauge",
					   "How long a failover would take if the primary stopped responding: timeout and replay.");
	pgraft_metric_seconds(text, "pgraft_failover_estimate_seconds", NULL, NULL, health->failover_ms * 1000);
	pgraft_metric_head(text, "pgraft_failover_replay_seconds", "gauge",
					   "How long the next primary may have to replay WAL before its promotion.");
	pgraft_metric_seconds(text, "pgraft_failover_replay_seconds", NULL, NULL, health->replay_ms * 1000);
}

/* A series may occur only once, but a code can be found for several settings of one member. */
static void
append_findings(StringInfo text, const PgraftHttpView *view, const PgraftHealthRow *row)
{
	ListCell   *cell;

	foreach(cell, row->findings)
	{
		const PgraftFinding *finding = lfirst(cell);
		const char *const labels[] = {"check", row->check, "code", pgraft_code_name(finding->rule->code),
			finding->member != 0 ? "member" : NULL, pgraft_http_name_of(view, finding->member), NULL
		};
		bool		said = false;
		int			i;

		for (i = 0; i < foreach_current_index(cell); i++)
		{
			const PgraftFinding *earlier = list_nth(row->findings, i);

			said = said || (earlier->rule == finding->rule && earlier->member == finding->member);
		}
		if (!said)
			pgraft_metric_labelled(text, "pgraft_health_finding", labels, finding->severity);
	}
}

static void
append_own_problems(StringInfo text, const PgraftHttpView *view)
{
	ListCell   *cell;

	pgraft_metric_head(text, "pgraft_problem", "gauge",
					   "1 for each problem that this server reports about itself.  The label has its health code.");
	foreach(cell, pgraft_read_problems((uint32) pgraft_node_id, &view->local.problems))
		pgraft_metric_sample(text, "pgraft_problem", "kind",
							 pgraft_code_name(((PgraftFinding *) lfirst(cell))->rule->code), 1);
}

static void
append_proof(StringInfo text, const PgraftHealth *health)
{
	if (health->proven_at == 0)
		return;
	pgraft_metric_gauge(text, "pgraft_restore_test_timestamp_seconds",
						"Unix time of the last restore test that has passed.", health->proven_at);
	pgraft_metric_head(text, "pgraft_restore_test_seconds", "gauge",
					   "How long that test took to restore the backup and replay the archive.");
	pgraft_metric_seconds(text, "pgraft_restore_test_seconds", NULL, NULL, health->restore_ms * 1000);
}

static void
append_archive_age(StringInfo text)
{
	int64		age = pgraft_ha_archive_age();

	pgraft_metric_head(text, "pgraft_archive_age_seconds", "gauge",
					   "The age of the oldest commit that is not archived, or 0.  Only on a server that archives.");
	if (age >= 0)
		pgraft_metric_seconds(text, "pgraft_archive_age_seconds", NULL, NULL, age * 1000);
}
