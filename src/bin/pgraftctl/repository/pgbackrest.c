/*-------------------------------------------------------------------------
 *
 * pgbackrest.c
 *	  Reads and writes the repository through pgBackRest, which knows each kind of storage.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/pgbackrest.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <limits.h>
#include <unistd.h>

#include "repository/repository.h"
#include "util/spawn.h"

#define OWNER_FILE "pgraft.owner"
#define LIMIT_SECONDS 45
#define ALONE_MS 5000			/* until each repository is asked by itself */
#define MAX_REPOSITORIES 256
#define FILE_IS_MISSING 1		/* the exit code of "repo-get" */
#define NO_RESPONSE "The repository does not respond."
#define INFO "pgbackrest", "info", "--output=json", "--log-level-console=warn"
#define ONLY_ERRORS "--log-level-console=off", "--log-level-stderr=error"

static char **repository_keys(const char *config);
static CtlChild *start_parts(const char *config, char *const *keys);
static CtlStanza finish_info(CtlChild *child, int64 deadline);
static CtlStanza join_parts(CtlChild *parts, char *const *keys);
static int	compare_backups(const void *a, const void *b);
static const char *previous_database(const char *listing, int *database);
static bool has_owner_file(const char *config, const char *text);
static CtlChild start(const char *config, char *const *argv);
static CtlChild run(const char *config, char *const *argv);
static const char *failure_of(const CtlChild *child);
static bool is_read_only(const char *config, bool has_stanza);

CtlStanza
ctl_read_stanza(const char *config)
{
	CtlChild	all = start(config, CTL_WORDS(INFO));
	int64		deadline = ctl_deadline(LIMIT_SECONDS);
	CtlChild   *parts = NULL;
	char	  **keys = NULL;
	CtlStanza	stanza;

	/* pgBackRest retries a dead repository for longer than our limit */
	if (!ctl_await_child(&all, ALONE_MS))
		keys = repository_keys(config);
	if (keys != NULL && keys[0] != NULL && keys[1] != NULL)
		parts = start_parts(config, keys);
	stanza = finish_info(&all, deadline);
	if (parts != NULL && stanza.timed_out)
		stanza = join_parts(parts, keys);
	for (int i = 0; parts != NULL && keys[i] != NULL; i++)
		(void) ctl_end_child(&parts[i], SIGKILL);
	if (stanza.error == NULL && stanza.exists)
		ctl_read_owner_file(config, &stanza);
	stanza.is_read_only = stanza.error == NULL && is_read_only(config, stanza.exists);
	return stanza;
}

/* Returns the numbers of the configured repositories, up to a NULL. */
static char **
repository_keys(const char *config)
{
	char	  **keys = pg_malloc0(sizeof(char *) * (MAX_REPOSITORIES + 1));
	int			n = 0;

	for (int key = 1; key <= MAX_REPOSITORIES; key++)
	{
		bool		is_configured = false;

		for (char *const *name = CTL_WORDS("path", "type", "host"); *name != NULL && !is_configured; name++)
			is_configured = ctl_backup_option(config, psprintf("repo%d-%s", key, *name), NULL) != NULL;
		if (is_configured)
			keys[n++] = psprintf("%d", key);
	}
	return keys;
}

/* Asks each of these repositories by itself. */
static CtlChild *
start_parts(const char *config, char *const *keys)
{
	CtlChild   *parts = NULL;
	int			n = 0;

	for (; *keys != NULL; keys++)
		ctl_append(parts, n, start(config, CTL_WORDS(INFO, "--repo", *keys)));
	return parts;
}

/* Waits for "info", and returns what it says. */
static CtlStanza
finish_info(CtlChild *child, int64 deadline)
{
	CtlStanza	stanza;

	child->seconds = (int) Max((deadline - ctl_now_ms() + 999) / 1000, 1);
	(void) ctl_wait_for_child(child);
	stanza = ctl_parse_stanza(child->text.data);
	stanza.timed_out = child->timed_out;
	stanza.lacks_program = child->code == CTL_NOT_EXECUTED;
	if (child->code != 0)
		stanza.error = failure_of(child);
	return stanza;
}

/* Returns what the single repositories have answered by now.  It has an error, because not all have. */
static CtlStanza
join_parts(CtlChild *parts, char *const *keys)
{
	CtlStanza	all = ctl_silent_stanza();

	for (int i = 0; keys[i] != NULL; i++)
	{
		CtlStanza	part = finish_info(&parts[i], 0);
		CtlRepositoryStatus status = {.key = ctl_number_of(keys[i]), .error = part.error};

		ctl_append(all.repositories, all.n_repositories, status);
		if (part.error != NULL)
			all.error = psprintf("repo%s: %s", keys[i], part.error);
		all.has_backup |= part.has_backup;
		for (int j = 0; j < part.n_databases; j++)
			ctl_append(all.databases, all.n_databases, part.databases[j]);
		for (int j = 0; j < part.n_backups; j++)
			ctl_append(all.backups, all.n_backups, part.backups[j]);
	}
	if (all.n_backups > 0)
		qsort(all.backups, all.n_backups, sizeof(CtlBackup), compare_backups);
	return all;
}

/* Sorts backups by their end. */
static int
compare_backups(const void *a, const void *b)
{
	time_t		first = ((const CtlBackup *) a)->stop_time;
	time_t		second = ((const CtlBackup *) b)->stop_time;

	return (first > second) - (first < second);
}

CtlStanza
ctl_silent_stanza(void)
{
	CtlStanza	stanza = ctl_parse_stanza("");

	stanza.error = NO_RESPONSE;
	stanza.timed_out = true;
	return stanza;
}

/* Each major upgrade adds a directory, such as "18-2".  The newest one that has the file counts. */
void
ctl_read_owner_file(const char *config, CtlStanza *stanza)
{
	const char *archive = psprintf("archive/%s", ctl_stanza_name(config));
	CtlChild	child = run(config, CTL_WORDS("pgbackrest", "repo-ls", ONLY_ERRORS, archive));
	const char *listing = child.code == 0 ? child.text.data : "";
	bool		has_failed = child.code != 0;
	int			database = INT_MAX;
	const char *directory;

	stanza->owner = "";
	for (int n = 0; !has_failed && (directory = previous_database(listing, &database)) != NULL; n++)
	{
		child = run(config, CTL_WORDS("pgbackrest", "repo-get", "--ignore-missing", ONLY_ERRORS,
									  psprintf("%s/%s/" OWNER_FILE, archive, directory)));
		if (child.code == 0)
		{
			stanza->owner = child.text.data;
			stanza->owner_will_expire = n > 0;
			break;
		}
		has_failed = child.code != FILE_IS_MISSING;
	}
	stanza->timed_out = child.timed_out;
	if (has_failed)
		stanza->error = failure_of(&child);
}

/* Returns the listed directory with the highest number below *database, or NULL, and stores that number. */
static const char *
previous_database(const char *listing, int *database)
{
	char	   *rest = pg_strdup(listing);
	const char *found = NULL;
	const char *name;
	int			limit = *database;

	*database = 0;
	while ((name = strsep(&rest, "\n")) != NULL)
	{
		int			number;

		if (sscanf(name, "%*[0-9.]-%9d", &number) == 1 && number < limit && number > *database)
		{
			*database = number;
			found = name;
		}
	}
	return found;
}

/* A restore has no database of the stanza's version yet, so pgBackRest must not look for one. */
bool
ctl_write_owner_file(const char *config, const char *text)
{
	char	   *directory = ctl_temporary_template("owner");
	const char *path;
	bool		is_written;

	if (mkdtemp(directory) == NULL)
		return ctl_fail("could not create directory \"%s\": %m", directory);
	path = psprintf("%s/" OWNER_FILE, directory);
	is_written = ctl_write_file(path, text, 0600);
	if (is_written)
	{
		CtlChild	child = run(config, CTL_WORDS("pgbackrest", CTL_PUSH_ONE_FILE, "--reset-pg1-path",
												  ONLY_ERRORS, path));

		is_written = child.code == 0 || (!child.timed_out && has_owner_file(config, text)) ||
			ctl_fail("could not record the owner of the backup repository: %s", failure_of(&child));
	}
	(void) ctl_remove_tree(directory);
	return is_written;
}

/* Returns whether the first repository has this owner file.  A push fails if any repository fails. */
static bool
has_owner_file(const char *config, const char *text)
{
	CtlStanza	stanza = {0};

	ctl_read_owner_file(config, &stanza);
	return strcmp(stanza.owner, text) == 0 && !stanza.owner_will_expire;
}

bool
ctl_change_stanza(const char *command)
{
	CtlChild	child = run(NULL, CTL_WORDS("pgbackrest", command, ONLY_ERRORS));

	return child.code == 0 || ctl_fail("command \"pgbackrest %s\" failed: %s", command, failure_of(&child));
}

const char *
ctl_query_repository(int repository, char *const *arguments)
{
	CtlChild	child = run(NULL, ctl_more_arguments(CTL_WORDS("pgbackrest", ONLY_ERRORS, psprintf("--repo=%d", repository)),
													 arguments));

	if (child.code == 0)
		return child.text.data;
	pg_log_error("could not read backup repository %d", repository);
	pg_log_error_detail("%s", failure_of(&child));
	return NULL;
}

char	  **
ctl_pgbackrest(int repository, char *const *arguments)
{
	return ctl_more_arguments(CTL_WORDS("pgbackrest", "--stanza", ctl_stanza_name(NULL),
										repository != 0 ? psprintf("--repo=%d", repository) : NULL), arguments);
}

/* Starts pgBackRest for our stanza.  As a query, it is abandoned if a hung mount keeps it from dying. */
static CtlChild
start(const char *config, char *const *argv)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_QUERY, .seconds = LIMIT_SECONDS};

	ctl_spawn(&child, ctl_more_arguments(argv, CTL_WORDS("--stanza", ctl_stanza_name(config),
														 config != NULL ? "--config" : NULL, config)));
	return child;
}

/* Does that, and waits for it. */
static CtlChild
run(const char *config, char *const *argv)
{
	CtlChild	child = start(config, argv);

	(void) ctl_wait_for_child(&child);
	return child;
}

static const char *
failure_of(const CtlChild *child)
{
	return child->timed_out ? NO_RESPONSE : ctl_trim(child->text.data, child->text.len);
}

/* Returns true for a local directory in which we cannot write to the stanza, or create it. */
static bool
is_read_only(const char *config, bool has_stanza)
{
	const char *path = ctl_repository_directory(config, 1);

	if (path == NULL)
		return false;
	if (has_stanza)
		return access(psprintf("%s/archive/%s", path, ctl_stanza_name(config)), W_OK) != 0 ||
			access(psprintf("%s/backup/%s", path, ctl_stanza_name(config)), W_OK) != 0;
	while (path[0] == '/' && access(path, F_OK) != 0 && errno == ENOENT)
		path = ctl_parent(path);
	return access(path, W_OK | X_OK) != 0;
}
