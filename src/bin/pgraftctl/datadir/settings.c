/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  Reads the values with which a server would start.
 *
 * Each value costs a run of "postgres -C", so it is cached while the entries of the configuration stay the
 * same.  They are compared whenever stat() shows a change of any file.  So no writer has to invalidate the
 * cache, and a supervisor notices an administrator's edit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/setting_syntax.h"

#include "conf/conf.h"
#include "datadir/datadir.h"
#include "util/spawn.h"

#define UNDEFINED_OBJECT "42704"	/* a SQLSTATE */

typedef enum Answer
{
	ANSWER_GIVEN,				/* the value, or that there is none */
	ANSWER_REFUSED,
	ANSWER_OVERDUE
} Answer;

/* The configuration that was read last.  In a list, a zero byte ends each item. */
static struct
{
	char		directory[MAXPGPATH];
	bool		has_main_file;
	PQExpBufferData paths;		/* list of what the entries depend on */
	PQExpBufferData status;		/* of these, before they were read */
	PQExpBufferData entries;
	PQExpBufferData obstacle;	/* why some are missing; "" = none is */
	PQExpBufferData answers;	/* list of "name=value", or "name" if unset */
	PQExpBufferData readable;	/* the last complete entries; "" = none */
}			cache;

static const char *read_present_value(const char *data_directory, const char *name, char **value);
static Answer look_up(const char *data_directory, const char *name, char **value);
static void reset_cache(const char *data_directory);
static bool update_status(void);
static void read_entries(const char *data_directory);
static void append_item(PQExpBuffer list, const char *item);
static Answer ask_postgres(const char *data_directory, const char *name, char **value);
static int	find_in_initial_cluster(const char *data_directory, PgraftListedMember *member);

const char *
ctl_why_unreadable(const char *data_directory)
{
	char	   *value;

	return read_present_value(data_directory, "pgraft.data_dir", &value);
}

char *
ctl_read_setting(const char *data_directory, const char *name)
{
	char	   *value;
	const char *obstacle = read_present_value(data_directory, name, &value);

	if (obstacle == NULL)
		return value;
	if (cache.readable.len == 0)
		pg_fatal("%s", obstacle);
	return ctl_conf_get(cache.readable.data, name);
}

char *
ctl_peek_setting(const char *data_directory, const char *name)
{
	char	   *value;

	(void) look_up(data_directory, name, &value);
	return value;
}

/*
 * Sets *value, or returns why the files cannot be read.  PostgreSQL refuses all files for one bad line.  The
 * other lines still say what the administrator means.
 */
static const char *
read_present_value(const char *data_directory, const char *name, char **value)
{
	Answer		answer = look_up(data_directory, name, value);

	if (answer == ANSWER_OVERDUE || (answer == ANSWER_REFUSED && cache.obstacle.len > 0))
		return psprintf("could not read the configuration of the server in \"%s\": %s", data_directory,
						answer == ANSWER_OVERDUE ? "a read from its files hangs" : cache.obstacle.data);
	if (answer == ANSWER_REFUSED)
		*value = ctl_conf_get(cache.entries.data, name);
	printfPQExpBuffer(&cache.readable, "%s\n", cache.entries.data);
	return NULL;
}

/* Like ask_postgres(), through the cache.  A refusal is not cached, because it can have other causes. */
static Answer
look_up(const char *data_directory, const char *name, char **value)
{
	size_t		length = strlen(name);
	Answer		answer;

	if (strcmp(cache.directory, data_directory) != 0)
		reset_cache(data_directory);
	else if (!cache.has_main_file)
		read_entries(data_directory);	/* the main file may appear anywhere */
	while (update_status())
		read_entries(data_directory);
	for (const char *item = cache.answers.data; *item != '\0'; item += strlen(item) + 1)
		if (strcspn(item, "=") == length && strncmp(item, name, length) == 0)
		{
			*value = item[length] == '=' ? pg_strdup(item + length + 1) : NULL;
			return ANSWER_GIVEN;
		}
	*value = NULL;
	answer = cache.has_main_file ? ask_postgres(data_directory, name, value) : ANSWER_REFUSED;
	if (answer == ANSWER_GIVEN)
		append_item(&cache.answers, *value != NULL ? psprintf("%s=%s", name, *value) : name);
	return answer;
}

/* Empties the cache, and assigns it to this directory. */
static void
reset_cache(const char *data_directory)
{
	PQExpBuffer buffers[] = {
		&cache.paths, &cache.status, &cache.entries, &cache.obstacle, &cache.answers, &cache.readable
	};

	for (size_t i = 0; i < lengthof(buffers); i++)
	{
		termPQExpBuffer(buffers[i]);
		initPQExpBuffer(buffers[i]);
	}
	strlcpy(cache.directory, data_directory, sizeof(cache.directory));
	read_entries(data_directory);
}

/* Records the status of all paths.  Returns whether it has changed. */
static bool
update_status(void)
{
	PQExpBufferData before = cache.status;
	bool		has_changed;

	initPQExpBuffer(&cache.status);
	for (const char *path = cache.paths.data; *path != '\0'; path += strlen(path) + 1)
	{
		struct stat file;

		if (stat(path, &file) != 0)
			appendPQExpBuffer(&cache.status, "%d\n", errno);
		else
			appendPQExpBuffer(&cache.status, "%llu %o %lld %lld.%ld\n", (unsigned long long) file.st_ino,
							  (unsigned int) file.st_mode, (long long) file.st_size,
							  (long long) file.st_ctime, file.st_ctim.tv_nsec);
	}
	has_changed = strcmp(before.data, cache.status.data) != 0;
	termPQExpBuffer(&before);
	return has_changed;
}

/* Reads all files into the cache, and drops its answers unless they still apply. */
static void
read_entries(const char *data_directory)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	CtlConfiguration configuration = {
		.for_member = ctl_read_or_empty(ctl_member_file(data_directory)),
		.for_common = ctl_read_or_empty(paths->cluster_conf)
	};
	const CtlListCell *cell;

	ctl_read_configuration(data_directory, &configuration);
	cache.has_main_file = access(ctl_main_file(data_directory), F_OK) == 0;
	resetPQExpBuffer(&cache.paths);
	for (cell = configuration.files.head; cell != NULL; cell = cell->next)
	{
		if (access(cell->text, R_OK) != 0 && errno != ENOENT && errno != ENOTDIR)
			configuration.obstacle = psprintf("could not open file \"%s\": %m", cell->text);
		append_item(&cache.paths, cell->text);
	}
	for (cell = configuration.directories.head; cell != NULL; cell = cell->next)
		append_item(&cache.paths, cell->text);
	append_item(&cache.paths, paths->cluster_conf);

	/* ctl_main_file() may find another file after a change of these */
	append_item(&cache.paths, psprintf("%s/postgresql.conf", data_directory));
	append_item(&cache.paths, paths->start_options);

	if (configuration.obstacle != NULL || strcmp(cache.entries.data, configuration.settings) != 0)
		resetPQExpBuffer(&cache.answers);
	printfPQExpBuffer(&cache.entries, "%s", configuration.settings);
	printfPQExpBuffer(&cache.obstacle, "%s", configuration.obstacle != NULL ? configuration.obstacle : "");
}

static void
append_item(PQExpBuffer list, const char *item)
{
	appendBinaryPQExpBuffer(list, item, strlen(item) + 1);
}

/*
 * Asks PostgreSQL for a setting.  *value is NULL unless it is set.  A name that no file sets has the
 * same exit code as any error, so the SQLSTATE is requested, and all other messages are suppressed.
 */
static Answer
ask_postgres(const char *data_directory, const char *name, char **value)
{
	char	   *question[] = {
		"-C", unconstify(char *, name), "-c", "log_min_messages=fatal", "-c", "log_error_verbosity=verbose", NULL
	};
	CtlChild	child = {.output = CTL_OUTPUT_KEPT};
	int			code = ctl_run_child(&child,
									 ctl_more_arguments(ctl_postgres_command(data_directory), question));
	bool		is_given = code == 0 || strstr(child.text.data, " " UNDEFINED_OBJECT ": ") != NULL;
	const char *last;

	/* the dynamic linker may have printed warnings first */
	if (child.text.len > 0)
		child.text.data[child.text.len - 1] = '\0';
	last = strrchr(child.text.data, '\n');
	*value = code == 0 ? pg_strdup(last != NULL ? last + 1 : child.text.data) : NULL;
	termPQExpBuffer(&child.text);
	return is_given ? ANSWER_GIVEN : child.timed_out ? ANSWER_OVERDUE : ANSWER_REFUSED;
}

char *
ctl_read_member_id(const char *data_directory)
{
	PgraftListedMember member;
	int			position = find_in_initial_cluster(data_directory, &member);

	return position != 0 ? psprintf("%d", position) : ctl_read_setting(data_directory, "pgraft.node_id");
}

char *
ctl_read_postgres_host(const char *data_directory)
{
	PgraftListedMember member;
	char	   *host = ctl_read_setting(data_directory, "pgraft.postgres_address");

	if (host == NULL || host[0] == '\0')
		host = ctl_read_setting(data_directory, "pgraft.address");
	if (host == NULL)
		return pg_strdup(find_in_initial_cluster(data_directory, &member) != 0 ? member.host : "127.0.0.1");
	(void) pgraft_parse_host(&host);
	return host;
}

/*
 * Returns the position of a server without pgraft.node_id in pgraft.initial_cluster, or 0.
 * "postgres -C" does not load pgraft, so it does not know the defaults that follow from that.
 */
static int
find_in_initial_cluster(const char *data_directory, PgraftListedMember *member)
{
	char	   *id = ctl_read_setting(data_directory, "pgraft.node_id");
	char	   *name;

	if (id != NULL && strcmp(id, "0") != 0)
		return 0;
	name = ctl_read_setting(data_directory, "pgraft.name");
	return name == NULL ? 0 :
		pgraft_find_listed_member(ctl_read_setting(data_directory, "pgraft.initial_cluster"), name, member);
}
