/*-------------------------------------------------------------------------
 *
 * processes.c
 *	  Reads what Linux shows about other processes in /proc.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/processes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>
#include <unistd.h>

#include "util/spawn.h"

#define PF_FORKNOEXEC 0x40		/* a flag of the kernel, see ps(1) */

static FILE *open_file_of(pid_t pid, const char *name);

pid_t *
ctl_all_processes(void)
{
	char	  **names = ctl_list_directory("/proc");
	pid_t	   *pids;
	int			n = 0;

	while (names[n] != NULL)
		n++;
	pids = pg_malloc0(sizeof(pid_t) * (n + 1));
	n = 0;
	for (char **name = names; *name != NULL; name++)
		if (strtol(*name, NULL, 10) > 0)
			pids[n++] = (pid_t) strtol(*name, NULL, 10);
	ctl_free_list(names);
	return pids;
}

pid_t *
ctl_children(pid_t parent)
{
	pid_t	   *pids = ctl_all_processes();
	CtlProcess	process;
	int			n = 0;

	for (int i = 0; pids[i] != 0; i++)
		if (ctl_read_process(pids[i], &process) && process.parent == parent)
			pids[n++] = pids[i];
	pids[n] = 0;
	return pids;
}

bool
ctl_descends_from(pid_t pid, pid_t ancestor)
{
	CtlProcess	process = {.parent = pid};

	while (ctl_read_process(process.parent, &process))
		if (process.parent == ancestor)
			return true;
	return false;
}

bool
ctl_tree_hangs(pid_t root, uint64 *switches)
{
	pid_t	   *pids = ctl_all_processes();
	uint64		before = *switches;
	CtlProcess	process;

	*switches = 0;
	for (pid_t *pid = pids; *pid != 0; pid++)
		if (ctl_read_process(*pid, &process) && (process.state == 'T' || process.state == 'D') &&
			(*pid == root || ctl_descends_from(*pid, root)))
			*switches += ctl_process_counter(*pid, "status", "voluntary_ctxt_switches");
	pg_free(pids);
	return *switches != 0 && *switches == before;
}

CtlWork
ctl_work_of_tree(pid_t root)
{
	pid_t	   *pids = ctl_all_processes();
	CtlWork		work = {0};
	CtlProcess	process;

	for (pid_t *pid = pids; *pid != 0; pid++)
	{
		uint64		bytes;

		if ((*pid != root && !ctl_descends_from(*pid, root)) || !ctl_read_process(*pid, &process))
			continue;
		bytes = ctl_process_counter(*pid, "io", "rchar") + ctl_process_counter(*pid, "io", "wchar");
		work.bytes += bytes;
		work.worker_bytes += *pid != root ? bytes : 0;
		work.cpu_ms += process.cpu_ms;
	}
	pg_free(pids);
	return work;
}

/* All are found first, because an orphan has another parent. */
void
ctl_kill_descendants(pid_t root)
{
	pid_t	   *pids = ctl_all_processes();
	int			n = 0;

	for (int i = 0; pids[i] != 0; i++)
		if (ctl_descends_from(pids[i], root))
			pids[n++] = pids[i];
	for (int i = 0; i < n; i++)
		(void) kill(pids[i], SIGKILL);
	pg_free(pids);
}

bool
ctl_read_process(pid_t pid, CtlProcess *process)
{
	FILE	   *file = open_file_of(pid, "stat");
	char		line[512];
	const char *rest;
	unsigned int flags;
	unsigned long long ticks[5];

	if (file == NULL)
		return false;

	/* the name in parentheses may have any character */
	rest = fgets(line, sizeof(line), file) != NULL ? strrchr(line, ')') : NULL;
	fclose(file);
	if (rest == NULL ||
		sscanf(rest, ") %c %d %*d %*d %*d %*d %u %*u %*u %*u %*u %llu %llu %llu %llu %*d %*d %*d %*d %llu",
			   &process->state, &process->parent, &flags,
			   &ticks[0], &ticks[1], &ticks[2], &ticks[3], &ticks[4]) != 8)
		return false;
	process->started = ticks[4];
	process->cpu_ms = (ticks[0] + ticks[1] + ticks[2] + ticks[3]) * 1000 / sysconf(_SC_CLK_TCK);
	process->only_forked = (flags & PF_FORKNOEXEC) != 0;
	return true;
}

uint64
ctl_process_counter(pid_t pid, const char *name, const char *counter)
{
	FILE	   *file = open_file_of(pid, name);
	size_t		length = strlen(counter);
	char		line[512];
	uint64		value = 0;

	if (file == NULL)
		return 0;
	while (fgets(line, sizeof(line), file) != NULL)
		if (strncmp(line, counter, length) == 0 && line[length] == ':')
			value = strtou64(line + length + 1, NULL, 10);
	fclose(file);
	return value;
}

bool
ctl_has_shared_memory(pid_t pid)
{
	FILE	   *file = open_file_of(pid, "maps");
	char		line[512];
	bool		found = false;

	if (file == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), file) != NULL)
		found = strstr(line, " /SYSV") != NULL;
	fclose(file);
	return found;
}

bool
ctl_is_program(pid_t pid, const char *program)
{
	FILE	   *file = open_file_of(pid, "comm");
	char		line[32];
	bool		same = file != NULL && fgets(line, sizeof(line), file) != NULL && ctl_has_line(line, program);

	if (file != NULL)
		fclose(file);
	return same;
}

bool
ctl_has_argument(pid_t pid, const char *word)
{
	FILE	   *file = open_file_of(pid, "cmdline");
	char	   *argument = NULL;
	size_t		size = 0;
	bool		found = false;

	if (file == NULL)
		return false;
	while (!found && getdelim(&argument, &size, '\0', file) > 0)
		found = strcmp(argument, word) == 0;
	free(argument);
	fclose(file);
	return found;
}

char *
ctl_control_groups(pid_t pid)
{
	return ctl_read_or_empty(psprintf("/proc/%d/cgroup", (int) pid));
}

static FILE *
open_file_of(pid_t pid, const char *name)
{
	char		path[64];

	snprintf(path, sizeof(path), "/proc/%d/%s", (int) pid, name);
	return fopen(path, "r");
}
