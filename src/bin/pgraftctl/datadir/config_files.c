/*-------------------------------------------------------------------------
 *
 * config_files.c
 *	  Reads and edits a server's configuration files.
 *
 * conf/syntax.c handles the text of one file.  Here include directives are followed as PostgreSQL
 * follows them, so pgraft's own lines are found in any spelling and in any file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/config_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/claim.h"
#include "pgraft/cluster_settings.h"
#include "pgraft/text.h"

#include "conf/conf.h"
#include "datadir/datadir.h"
#include "util/spawn.h"

#define MAX_DEPTH 10			/* as in PostgreSQL */
#define COMMON_ENVIRONMENT "/etc/postgresql-common/environment"

typedef struct Reader
{
	CtlConfiguration *result;
	PQExpBuffer settings;
	char	   *member_file;
	const char *auto_file;
	const char *common_file;
	bool		warns;			/* of lines that it skips */
} Reader;

static void read_file(Reader *reader, const char *path, int depth);
static char *without_own_includes(Reader *reader, const char *path, char *text);
static void read_entries(Reader *reader, const char *path, const char *text, int depth);
static void read_directory(Reader *reader, const char *directory, int depth);
static char *included_path(const char *path, const CtlConfLine *line);
static bool is_same_name(const char *path, const char *other);
static void pass_cluster_variables(CtlChild *child, const char *data_directory, const char *path);
static char *variable_value(const CtlConfLine *line);
static bool check_text(const char *path, const char *text);
static bool refuse_files(const char *data_directory);
static bool write_scratch(const char *path, const char *text);

/* ----------------------------------------------------------------
 * Include directives
 * ----------------------------------------------------------------
 */

void
ctl_read_configuration(const char *data_directory, CtlConfiguration *configuration)
{
	const char *automatic = ctl_paths(data_directory)->auto_conf;
	Reader		reader = {
		configuration, createPQExpBuffer(), ctl_member_file(data_directory),
		ctl_paths(data_directory)->pgraft_auto_conf, ctl_paths(data_directory)->cluster_conf, false
	};

	ctl_list_add_text(&configuration->files, reader.member_file);
	ctl_list_add_text(&configuration->files, automatic);
	read_file(&reader, ctl_main_file(data_directory), 0);
	read_entries(&reader, automatic,
				 configuration->automatic != NULL ? configuration->automatic :
				 ctl_read_or_empty(automatic), 0);
	configuration->settings = ctl_finish_buffer(reader.settings);
}

/* PostgreSQL reports a file that is missing, or nested too deeply (ctl_check_configuration). */
static void
read_file(Reader *reader, const char *path, int depth)
{
	char	   *text = ctl_read_or_empty(path);
	char	   *plain = without_own_includes(reader, path, text);

	if (ctl_is_same_file(path, reader->member_file) || ctl_is_same_file(path, reader->auto_file) ||
		ctl_is_same_file(path, reader->common_file))
		reader->result->other_way = pg_strdup(path);
	ctl_list_add_text(&reader->result->files, path);
	if (plain != text)
	{
		ctl_list_add_text(&reader->result->paths, path);
		ctl_list_add_text(&reader->result->texts, plain);
	}
	if (depth <= MAX_DEPTH)
		read_entries(reader, path, plain, depth);
}

/* Returns `text` itself if it has none.  The last line goes first, because it was appended last. */
static char *
without_own_includes(Reader *reader, const char *path, char *text)
{
	CtlConfiguration *result = reader->result;
	int			limit = PG_INT32_MAX;

	for (;;)
	{
		CtlConfLine line = {0};
		CtlConfLine last = {0};
		const char *entries;
		bool		member;

		while (ctl_conf_next(text, &line) && line.number < limit)
			if (ctl_conf_is_include(&line) &&
				(is_same_name(included_path(path, &line), reader->member_file) ||
				 is_same_name(included_path(path, &line), reader->auto_file)))
				last = line;
		if (last.number == 0)
			return text;
		limit = last.number;
		member = is_same_name(included_path(path, &last), reader->member_file);
		result->includes_member |= member;
		result->includes_auto |= !member;
		entries = member ? result->for_member : result->for_common;
		text = entries == NULL || entries[0] == '\0' ? ctl_conf_take_back(text, &last) :
			psprintf("%s%s", ctl_conf_append(pnstrdup(text, last.start - text), entries), last.end);
	}
}

static void
read_entries(Reader *reader, const char *path, const char *text, int depth)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(text, &line))
	{
		if ((ctl_conf_is(&line, "include") || ctl_conf_is(&line, "include_dir")) &&
			access(included_path(path, &line), R_OK) != 0)
			reader->result->obstacle = psprintf("could not open \"%s\": %m", included_path(path, &line));
		if (ctl_conf_is(&line, "include_dir"))
			read_directory(reader, included_path(path, &line), depth + 1);
		else if (ctl_conf_is_include(&line))
			read_file(reader, included_path(path, &line), depth + 1);
		else if (line.name != NULL)
			appendPQExpBuffer(reader->settings, "%.*s = %.*s\n", line.name_length, line.name,
							  line.value_length, line.value);
		else if (line.error != NULL && reader->warns)
			pg_log_warning("ignoring line %d of \"%s\": %s", line.number, path, line.error);
	}
}

static void
read_directory(Reader *reader, const char *directory, int depth)
{
	char	  **names = ctl_list_directory(directory);
	size_t		n = 0;

	ctl_list_add_text(&reader->result->directories, directory);
	while (names[n] != NULL)
		n++;
	qsort(names, n, sizeof(char *), pg_qsort_strcmp);
	for (size_t i = 0; i < n; i++)
	{
		const char *suffix = strrchr(names[i], '.');

		if (names[i][0] != '.' && suffix != NULL && strcmp(suffix, ".conf") == 0)
			read_file(reader, psprintf("%s/%s", directory, names[i]), depth);
	}
	ctl_free_list(names);
}

/* A relative path begins in the directory of the file that has the directive. */
static char *
included_path(const char *path, const CtlConfLine *line)
{
	char	   *included = ctl_conf_value(line);

	if (is_absolute_path(included))
		return included;
	included = psprintf("%s/../%s", path, included);
	canonicalize_path(included);
	return included;
}

/* Returns whether both are one name in one directory.  The file need not exist. */
static bool
is_same_name(const char *path, const char *other)
{
	const char *name = last_dir_separator(path);
	const char *other_name = last_dir_separator(other);

	return name != NULL && other_name != NULL && strcmp(name, other_name) == 0 &&
		ctl_is_same_file(pnstrdup(path, name + 1 - path), pnstrdup(other, other_name + 1 - other));
}

/* ----------------------------------------------------------------
 * The server's environment
 * ----------------------------------------------------------------
 */

void
ctl_pass_server_environment(CtlChild *child, const char *data_directory)
{
	char	   *directory = ctl_parent(ctl_main_file(data_directory));
	char	   *path = psprintf("%s/environment", directory);

	child->environment = CTL_SERVER_ENVIRONMENT;
	if (ctl_is_same_file(ctl_parent(ctl_parent(directory)), ctl_packaged_directory()))
		pass_cluster_variables(child, data_directory, access(path, F_OK) == 0 ? path : COMMON_ENVIRONMENT);

	/* as pg_ctl does: the arguments need not name the directory */
	ctl_pass_variable(child, "PGDATA", ctl_server_pgdata() != NULL ? ctl_server_pgdata() : data_directory);
}

/* Passes the variables that pg_ctlcluster gives a cluster whose environment file is `path`. */
static void
pass_cluster_variables(CtlChild *child, const char *data_directory, const char *path)
{
	CtlConfiguration configuration = {0};
	Reader		reader = {&configuration, createPQExpBuffer(), "", "", "", true};
	CtlConfLine line = {0};
	const char *language;

	ctl_read_configuration(data_directory, &configuration);
	language = ctl_conf_get(configuration.settings, "lc_messages");
	if (language != NULL && language[0] != '\0')
		ctl_pass_variable(child, "LANG", language);

	if (access(path, R_OK) != 0 && errno != ENOENT)
		pg_log_warning("could not read file \"%s\": %m", path);
	read_file(&reader, path, 0);
	while (ctl_conf_next(reader.settings->data, &line))
		ctl_pass_variable(child, ctl_conf_name(&line), variable_value(&line));
	destroyPQExpBuffer(reader.settings);
}

/* Returns a value as postgresql-common reads it.  Unlike PostgreSQL, it takes "\n" for "n". */
static char *
variable_value(const CtlConfLine *line)
{
	char	   *value = pnstrdup(line->value, line->value_length);
	char	   *to = value;

	if (*value != '\'')
		return value;
	for (int i = 1; i < line->value_length - 1; i++)
	{
		if (line->value[i] == '\\' || line->value[i] == '\'')
			i++;
		*to++ = line->value[i];
	}
	*to = '\0';
	return value;
}

/* ----------------------------------------------------------------
 * Single files
 * ----------------------------------------------------------------
 */

/* Checks the text that was read from a configuration file.  Returns false after an error message. */
static bool
check_text(const char *path, const char *text)
{
	struct stat status;
	PgraftError error;
	size_t		length = strlen(text);
	const char *start;

	/* a text that is shorter than its file ends at a NUL of that file */
	if (stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, R_OK) == 0 &&
		(size_t) status.st_size > length)
		length++;
	start = pgraft_accept_text(text, length, PG_SQL_ASCII, psprintf("file \"%s\"", path), 1, &error);
	if (start == NULL)
		return ctl_file_error(NULL, error.message, error.hint);
	return start == text ||
		ctl_file_error(NULL, psprintf("line 1 of \"%s\" begins with a byte order mark, which PostgreSQL cannot read", path),
					   "Save the file as UTF-8 without a byte order mark, and retry the command.");
}

bool
ctl_add_settings(const char *path, const char *entries)
{
	char	   *text;

	return ctl_read_file(path, &text) &&
		(ctl_has_settings(text, entries) ||
		 ctl_write_file(path, ctl_conf_append(text, entries), ctl_file_mode(path)));
}

bool
ctl_comment_out_settings(const char *data_directory, const char *pattern)
{
	CtlConfiguration configuration = {0};
	const CtlListCell *file;
	bool		done = true;

	ctl_read_configuration(data_directory, &configuration);
	for (file = configuration.files.head; file != NULL; file = file->next)
	{
		const char *text = ctl_read_or_empty(file->text);
		const char *edited = text;
		CtlConfLine line = {0};

		while (ctl_conf_next(text, &line))
			if (ctl_conf_is(&line, pattern))
				edited = ctl_conf_comment_out(edited, line.number, "");
		if (edited == text)
			continue;
		if (check_text(file->text, text) && ctl_replace_file(file->text, edited))
			pg_log_info("commented out the settings \"%s\" in \"%s\"", pattern, file->text);
		else
			done = false;
	}
	return done;
}

/* ----------------------------------------------------------------
 * What PostgreSQL says of them
 * ----------------------------------------------------------------
 */

bool
ctl_check_readable(const char *data_directory)
{
	char	  **argv = ctl_more_arguments(ctl_postgres_command(data_directory), (char *[]) {"-C", "port", NULL});
	CtlConfiguration configuration = {0};
	const CtlListCell *file;

	fflush(stdout);
	ctl_read_configuration(data_directory, &configuration);
	for (file = configuration.files.head; file != NULL; file = file->next)
		if (!check_text(file->text, ctl_read_or_empty(file->text)))
			return false;
	return ctl_run_quietly(argv, CTL_QUERY) == 0 || refuse_files(data_directory);
}

bool
ctl_check_configuration(const char *data_directory, const CtlConfiguration *configuration)
{
	const char *fault;

	if (!ctl_check_readable(data_directory))
		return false;
	fault = ctl_try_start(data_directory, NULL, configuration);
	if (fault == NULL)
		return true;
	fputs(fault, stderr);
	return refuse_files(data_directory);
}

/* Returns false. */
static bool
refuse_files(const char *data_directory)
{
	pg_log_error("the server in \"%s\" would not start again with its configuration files", data_directory);
	pg_log_error_hint("Fix what PostgreSQL reports above, and retry the command.");
	return false;
}

/*
 * For "-C shared_memory_size", PostgreSQL goes through its start until it would create shared
 * memory: it compares settings, and loads libraries and certificates.  It locks the data
 * directory for that, so it gets a directory of links, in which relative paths still work.
 * A container may have nowhere to put that directory.  Then PostgreSQL only reads its files.
 */
char *
ctl_try_start(const char *data_directory, char *const *command, const CtlConfiguration *configuration)
{
	const char *settings = configuration != NULL ? configuration->settings : NULL;
	char	   *directory = ctl_temporary_template("start");
	char	   *program[] = {command == NULL ? ctl_postgres_command(data_directory)[0] : NULL, NULL};
	char	   *more[] = {"-C", "shared_memory_size", "-c", NULL, settings != NULL ? "-D" : NULL, directory, NULL};
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};
	char	   *fault = NULL;
	char	  **names;

	if (command == NULL)
		command = program;
	ctl_pass_server_environment(&child, data_directory);
	if (mkdtemp(directory) == NULL)
	{
		if (settings != NULL)
			return psprintf("could not create directory \"%s\": %m\n", directory);
		return ctl_run_child(&child, ctl_more_arguments(command, (char *[]) {"-C", "port", NULL})) == 0 ?
			NULL : child.text.data;
	}
	if (settings != NULL && (!write_scratch(psprintf("%s/postgresql.conf", directory), settings) ||
							 !write_scratch(ctl_paths(directory)->auto_conf, "")))
		fault = psprintf("could not write a file in \"%s\": %m\n", directory);

	/* pgraft reads this file itself if no other one includes it */
	if (settings != NULL && configuration->for_common != NULL &&
		!write_scratch(ctl_paths(directory)->cluster_conf, configuration->for_common))
		fault = psprintf("could not write a file in \"%s\": %m\n", directory);
	names = ctl_list_directory(data_directory);
	for (char **name = names; *name != NULL && fault == NULL; name++)
		if (strcmp(*name, "postmaster.pid") != 0 && strcmp(*name, PGRAFT_CLAIM_FILE) != 0 &&
			symlink(psprintf("%s/%s", data_directory, *name), psprintf("%s/%s", directory, *name)) != 0 && errno != EEXIST)
			fault = psprintf("could not create a link in \"%s\": %m\n", directory);
	ctl_free_list(names);
	more[3] = psprintf("data_directory=%s", directory);
	if (fault == NULL && ctl_run_child(&child, ctl_more_arguments(command, more)) != 0)
		fault = child.text.data;
	(void) ctl_remove_tree(directory);
	return fault;
}

/* Such a file need not survive a crash. */
static bool
write_scratch(const char *path, const char *text)
{
	FILE	   *file = fopen(path, "w");
	bool		written = file != NULL && fputs(text, file) >= 0;

	return file != NULL && fclose(file) == 0 && written;
}
