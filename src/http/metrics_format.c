/*-------------------------------------------------------------------------
 *
 * metrics_format.c
 *	  The text format of Prometheus.
 *
 * Each sample has labels for the cluster and the member, as Patroni's do.  All samples of a
 * name directly follow its header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics_format.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

static void append_label(StringInfo text, const char *name, const char *value);

void
pgraft_metric_head(StringInfo text, const char *name, const char *type, const char *help)
{
	appendStringInfo(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* labels: more names and values in turn, until a name is NULL. */
static void
append_series(StringInfo text, const char *name, const char *const *labels)
{
	char		member[RAFT_NAME_SIZE];

	pgraft_own_name(member);
	appendStringInfo(text, "%s{", name);
	append_label(text, "scope", pgraft_cluster_id);
	appendStringInfoChar(text, ',');
	append_label(text, "name", member);
	for (; labels[0] != NULL; labels += 2)
	{
		appendStringInfoChar(text, ',');
		append_label(text, labels[0], labels[1]);
	}
	appendStringInfoString(text, "} ");
}

static void
append_label(StringInfo text, const char *name, const char *value)
{
	appendStringInfo(text, "%s=\"", name);
	for (; *value != '\0'; value++)
	{
		if (*value == '"' || *value == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *value);
	}
	appendStringInfoChar(text, '"');
}

void
pgraft_metric_sample(StringInfo text, const char *name, const char *label, const char *value,
					 int64 number)
{
	const char *const labels[] = {label, value, NULL};

	pgraft_metric_labelled(text, name, labels, number);
}

void
pgraft_metric_labelled(StringInfo text, const char *name, const char *const *labels, int64 number)
{
	append_series(text, name, labels);
	appendStringInfo(text, INT64_FORMAT "\n", number);
}

void
pgraft_metric_seconds(StringInfo text, const char *name, const char *label, const char *value,
					  int64 microseconds)
{
	const char *const labels[] = {label, value, NULL};

	append_series(text, name, labels);
	appendStringInfo(text, "%.6f\n", (double) microseconds / 1000000);
}

void
pgraft_metric_gauge(StringInfo text, const char *name, const char *help, int64 number)
{
	pgraft_metric_head(text, name, "gauge", help);
	pgraft_metric_sample(text, name, NULL, NULL, number);
}

void
pgraft_metric_counter(StringInfo text, const char *name, const char *help, uint64 number)
{
	pgraft_metric_head(text, name, "counter", help);
	pgraft_metric_sample(text, name, NULL, NULL, (int64) number);
}

/* Of PGRAFT_FSYNC_BUCKETS counts, each below its own bound; here they add up. */
void
pgraft_metric_histogram(StringInfo text, const char *name, const char *help,
						const uint64 *counts, uint64 sum_us)
{
	char	   *bucket = psprintf("%s_bucket", name);
	uint64		count = 0;
	int			i;

	pgraft_metric_head(text, name, "histogram", help);
	for (i = 0; i < PGRAFT_FSYNC_BUCKETS; i++)
	{
		count += counts[i];
		pgraft_metric_sample(text, bucket, "le", i == PGRAFT_FSYNC_BUCKETS - 1 ? "+Inf" :
							 psprintf("%.6f", (double) (UINT64CONST(1) << (i + 5)) / 1000000),
							 (int64) count);
	}
	pgraft_metric_seconds(text, psprintf("%s_sum", name), NULL, NULL, (int64) sum_us);
	pgraft_metric_sample(text, psprintf("%s_count", name), NULL, NULL, (int64) count);
}
