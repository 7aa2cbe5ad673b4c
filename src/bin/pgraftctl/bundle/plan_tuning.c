/*-------------------------------------------------------------------------
 *
 * plan_tuning.c
 *	  Chooses the settings that fit a machine of a new cluster.
 *
 * None of them has to be equal on a primary and its standbys, so the machines may differ in size.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_tuning.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/plan.h"
#include "repository/repository.h"

#define DEFAULT_CONNECTIONS 100
#define SORTS_PER_CONNECTION 4

static const char *size_between(uint64 megabytes, uint64 least, uint64 most);

char *
ctl_plan_tuning(const CtlSpec *spec, uint64 megabytes, const char *main_file)
{
	const char *limit = ctl_spec_get(spec, "settings.max_connections");
	int			connections = limit != NULL ? ctl_number_of(limit) : 0;
	uint64		per_sort = megabytes / 4 / Max(connections, DEFAULT_CONNECTIONS) / SORTS_PER_CONNECTION;

	/* the name, the value, and what initdb writes */
	const char *const settings[][3] = {
		{"shared_buffers", size_between(megabytes / 4, 32, 65536), "128MB"},
		{"effective_cache_size", size_between(megabytes * 3 / 4, 96, 8388608), ""},
		{"maintenance_work_mem", size_between(megabytes / 16, 16, 1024), ""},
		{"work_mem", size_between(per_sort, 4, 64), ""},
		{"wal_compression", "lz4", ""},
		{"log_lock_waits", "on", ""},
		{"log_recovery_conflict_waits", "on", ""},
		{"log_temp_files", "10MB", ""},
		{"log_autovacuum_min_duration", "10s", ""}
	};
	PQExpBuffer text = createPQExpBuffer();

	for (size_t i = 0; i < lengthof(settings); i++)
	{
		const char *present = ctl_conf_get(main_file, settings[i][0]);

		if (present == NULL || strcmp(present, settings[i][2]) == 0)
			appendPQExpBuffer(text, "%s = %s\n", settings[i][0], settings[i][1]);
	}
	return text->data;
}

/* Returns a size with its unit, raised or lowered to those bounds. */
static const char *
size_between(uint64 megabytes, uint64 least, uint64 most)
{
	return psprintf(UINT64_FORMAT "MB", Min(Max(megabytes, least), most));
}

/*
 * Archiving stays synchronous.  An asynchronous batch would bypass the archiver's checks of each file, and
 * pgraft uses archive-get to ask what the archive has right now.
 */
char *
ctl_plan_backup_tuning(const CtlBundle *bundle, int processors, const char *own)
{
	PQExpBuffer text = createPQExpBuffer();
	CtlSettings given = {0};

	(void) ctl_read_backup_options(ctl_plan_backup_options(bundle), &given);
	if (ctl_find_setting(&given, "process-max") >= 0)
		return text->data;
	if (!ctl_sets_process_limit(own, "backup"))
		appendPQExpBuffer(text, "[global:backup]\nprocess-max=%d\n", Min(Max(processors / 4, 1), 8));
	if (!ctl_sets_process_limit(own, "restore"))
		appendPQExpBuffer(text, "[global:restore]\nprocess-max=%d\n", Min(processors, 16));
	return text->data;
}
