/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  Takes a member's own files along when its PostgreSQL is upgraded: settings, also those of
 *	  ALTER SYSTEM, pg_hba.conf, certificates, and whatever else an administrator has put there.
 *
 * The files are copied to WORK/own (from the data directory) and WORK/etc (from a directory
 * outside, as on Debian).  The paths in them are changed.  The new PostgreSQL reads the copies,
 * and names each setting that it does not know.  Such a setting becomes a comment.
 *
 * Nothing outside the work directory changes before ctl_install_settings().
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <ctype.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "common/file_utils.h"
#include "pgraft/cluster_settings.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "upgrade/upgrade.h"

#define MAX_CHECKS 5
#define UNKNOWN "unrecognized configuration parameter \""

const char *const ctl_password_files[2] = {"pgpass", "superuser.pgpass"};

static char *replace_path(const char *text, const char *from, const char *to);
static bool is_part_of_name(char c);
static bool carry_common_settings(const CtlUpgrade *upgrade, const char *to);
static bool copy_own_files(const CtlUpgrade *upgrade, const char *from, const char *to);
static bool adapt_tree(const CtlUpgrade *upgrade, const char *directory);
static bool is_settings_file(const char *name);
static bool adapt_file(const CtlUpgrade *upgrade, const char *path);
static bool write_copy(const CtlUpgrade *upgrade, const char *path, const char *text);
static bool carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection);
static bool add_setting(const CtlUpgrade *upgrade, const char *line);
static char *rename_cluster(const CtlUpgrade *upgrade, char *text);
static char *check_copies(const CtlUpgrade *upgrade);
static int	leave_unknown_out(const CtlUpgrade *upgrade, char *answer);
static bool is_copy(const CtlUpgrade *upgrade, const char *path);
static bool comment_out(const char *path, int number, const char *major);

bool
ctl_carry_settings(const CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *own = psprintf("%s/own", upgrade->work);
	char	   *outside = psprintf("%s/etc", upgrade->work);
	char	   *answer;

	(void) ctl_remove_tree(own);
	(void) ctl_remove_tree(outside);
	if (mkdir(own, pg_dir_create_mode) != 0 || mkdir(outside, pg_dir_create_mode) != 0)
		return ctl_fail("could not create a directory in \"%s\": %m", upgrade->work);
	if (!copy_own_files(upgrade, upgrade->directory, own) || !adapt_tree(upgrade, own) ||
		!carry_common_settings(upgrade, own) ||
		(upgrade->configuration[0] != '\0' &&
		 (!copy_own_files(upgrade, upgrade->configuration, outside) || !adapt_tree(upgrade, outside))))
		return false;

	/*
	 * a setting in a file that is included is named by the next check, if at
	 * all
	 */
	for (int attempts = 0; (answer = check_copies(upgrade)) != NULL; attempts++)
		if (attempts == MAX_CHECKS || leave_unknown_out(upgrade, pg_strdup(answer)) == 0)
		{
			pg_log_error("PostgreSQL %s cannot use the settings of this server", upgrade->major);
			pg_log_error_detail("%s", answer);
			pg_log_error_hint("Change or remove these settings, and retry the command.");
			return false;
		}
	return carry_origin_limit(upgrade, connection) && ctl_sync_tree(own) && ctl_sync_tree(outside) &&
		fsync_fname(upgrade->work, true) == 0;
}

/*
 * What "pgraftctl config" has set counts from the first start on.  The server writes that file
 * again from the key-value store, so no line of it can be changed here.
 */
static bool
carry_common_settings(const CtlUpgrade *upgrade, const char *to)
{
	const char *path = ctl_paths(upgrade->directory)->cluster_conf;
	char	   *argv[] = {
		ctl_program_of(upgrade->bindir, "postgres"), "-C", "port", "-D", psprintf("%s/data", upgrade->work),
		"-c", psprintf("config_file=%s", path), NULL
	};
	char	   *text;

	if (access(path, F_OK) != 0)
		return true;
	if (ctl_run_quietly(argv, CTL_STEP) != 0)
	{
		pg_log_error("PostgreSQL %s cannot use the settings that all members have in common", upgrade->major);
		pg_log_error_hint("Remove these settings with \"pgraftctl config set --reset NAME\", and retry the command.");
		return false;
	}
	return ctl_read_file(path, &text) && ctl_write_auto(to) &&
		ctl_write_file(ctl_paths(to)->cluster_conf, text, ctl_file_mode(path));
}

/* All that is not data (datadir/own_files.c), but not what the server writes there. */
static bool
copy_own_files(const CtlUpgrade *upgrade, const char *from, const char *to)
{
	bool		is_data_directory = strcmp(from, upgrade->directory) == 0;
	char	   *log_directory = is_data_directory ? ctl_log_directory(from) : pg_strdup("");
	char	  **names = ctl_list_directory(from);
	bool		copied = true;

	for (char **name = names; *name != NULL && copied; name++)
	{
		char	   *file = psprintf("%s/%s", from, *name);
		char	   *argv[] = {"cp", "-a", "--", file, unconstify(char *, to), NULL};

		if (is_data_directory && strcmp(*name, log_directory) == 0)
			copied = mkdir(psprintf("%s/%s", to, *name), pg_dir_create_mode) == 0;
		else if (strcmp(*name, "lost+found") != 0 && strcmp(*name, "pg_upgrade_output.d") != 0 &&
				 !(is_data_directory && ctl_is_data(*name, log_directory)))
			copied = ctl_run_quietly(argv, CTL_LONG_WORK) == 0;
	}
	if (!copied)
		pg_log_error("could not copy the configuration from \"%s\" to \"%s\"", from, to);
	ctl_free_list(names);
	return copied;
}

static bool
adapt_tree(const CtlUpgrade *upgrade, const char *directory)
{
	char	  **names = ctl_list_directory(directory);
	bool		done = true;

	for (char **name = names; *name != NULL && done; name++)
	{
		char	   *path = psprintf("%s/%s", directory, *name);
		struct stat status;

		if (lstat(path, &status) == 0 && S_ISDIR(status.st_mode))
			done = adapt_tree(upgrade, path);
		else if (is_settings_file(*name) && stat(path, &status) == 0 && S_ISREG(status.st_mode))
			done = adapt_file(upgrade, path);
	}
	ctl_free_list(names);
	return done;
}

static bool
is_settings_file(const char *name)
{
	size_t		length = strlen(name);

	return length > 5 && strcmp(name + length - 5, ".conf") == 0;
}

static bool
adapt_file(const CtlUpgrade *upgrade, const char *path)
{
	char	   *text;
	char	   *changed;

	if (!ctl_read_file(path, &text))
		return false;
	changed = ctl_adapt_settings(upgrade, text);
	return strcmp(changed, text) == 0 || write_copy(upgrade, path, changed);
}

/* A link to a file that must change becomes a file, because the old server still reads the target. */
static bool
write_copy(const CtlUpgrade *upgrade, const char *path, const char *text)
{
	return is_copy(upgrade, path) ? ctl_replace_file(path, text) :
		ctl_write_file(path, text, ctl_file_mode(path));
}

/*
 * Raises the limit of replication origins if necessary.  Before version 18 the limit was
 * max_replication_slots.  The new setting has a default of 10, and a server with more origins than that
 * does not start.
 */
static bool
carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *limit;
	int			code;

	if (PQserverVersion(connection) >= 180000 || strtol(upgrade->major, NULL, 10) < 18)
		return true;
	limit = ctl_value(ctl_query(connection, "SELECT n FROM current_setting('max_replication_slots') n"
								" WHERE n::int > 10 AND EXISTS (SELECT FROM pg_replication_origin)", 0, NULL, &code));
	return limit == NULL ? code == CTL_OK :
		add_setting(upgrade, psprintf("max_active_replication_origins = %s", limit));
}

/* Appends a line to the copy of postgresql.conf. */
static bool
add_setting(const CtlUpgrade *upgrade, const char *line)
{
	char	   *path = psprintf("%s/%s/postgresql.conf", upgrade->work,
								upgrade->configuration[0] != '\0' ? "etc" : "own");
	char	   *text;

	printf("  PostgreSQL %s gets the setting %s.\n", upgrade->major, line);
	return ctl_read_file(path, &text) && write_copy(upgrade, path, ctl_conf_append(text, line));
}

char *
ctl_adapt_settings(const CtlUpgrade *upgrade, const char *text)
{
	char	   *changed = ctl_with_new_paths(upgrade, text);

	return upgrade->configuration[0] != '\0' ? rename_cluster(upgrade, changed) : changed;
}

/* Debian's '15/main' and "15-main.pid".  In other settings such words name things that stay. */
static char *
rename_cluster(const CtlUpgrade *upgrade, char *text)
{
	const char *name = last_dir_separator(upgrade->configuration) + 1;
	char	   *cluster = ctl_conf_get(text, "cluster_name");
	char	   *pid_file = ctl_conf_get(text, "external_pid_file");
	const char *slash = pid_file != NULL ? last_dir_separator(pid_file) : NULL;

	if (cluster != NULL && strcmp(cluster, psprintf("%s/%s", upgrade->old_major, name)) == 0)
		text = ctl_conf_replace(text, "cluster_name", psprintf("%s/%s", upgrade->major, name));
	if (slash != NULL && strcmp(slash, psprintf("/%s-%s.pid", upgrade->old_major, name)) == 0)
		text = ctl_conf_replace(text, "external_pid_file",
								psprintf("%.*s/%s-%s.pid", (int) (slash - pid_file), pid_file, upgrade->major, name));
	return text;
}

/* ----------------------------------------------------------------
 * What the new PostgreSQL says of them
 * ----------------------------------------------------------------
 */

/* NULL when it can read them. */
static char *
check_copies(const CtlUpgrade *upgrade)
{
	char	   *directory = psprintf("%s/%s", upgrade->work, upgrade->configuration[0] != '\0' ? "etc" : "own");
	char	   *argv[] = {
		"sh", "-c", "LC_ALL=C \"$0\" -D \"$1\" -c data_directory=\"$2\" -C port 2>&1 || echo FAILED",
		ctl_program_of(upgrade->bindir, "postgres"), directory, psprintf("%s/own", upgrade->work), NULL
	};
	char	   *answer = ctl_capture(argv);

	return answer != NULL && strstr(answer, "FAILED") == NULL ? NULL :
		answer != NULL ? answer : pg_strdup("The new server's program does not run.");
}

/* Returns how many.  A line is: ... unrecognized configuration parameter "NAME" in file "FILE" line N */
static int
leave_unknown_out(const CtlUpgrade *upgrade, char *answer)
{
	char	   *line;
	char	   *rest = NULL;
	int			n = 0;

	for (line = strtok_r(answer, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
	{
		char	   *name = strstr(line, UNKNOWN);
		char	   *file = name != NULL ? strstr(name, "\" in file \"") : NULL;
		char	   *number = file != NULL ? strstr(file, "\" line ") : NULL;

		if (number == NULL)
			continue;
		name = pnstrdup(name + strlen(UNKNOWN), file - name - strlen(UNKNOWN));
		file += strlen("\" in file \"");
		file = pnstrdup(file, number - file);
		if (!is_absolute_path(file))
			file = psprintf("%s/own/%s", upgrade->work, file);
		if (!is_copy(upgrade, file) ||
			!comment_out(file, (int) strtol(number + strlen("\" line "), NULL, 10), upgrade->major))
			return 0;
		printf("  PostgreSQL %s does not know the setting \"%s\".  It is commented out.\n", upgrade->major, name);
		n++;
	}
	return n;
}

/* An absolute path or a link can lead to a file that the running server reads. */
static bool
is_copy(const CtlUpgrade *upgrade, const char *path)
{
	char		work[PATH_MAX];
	char		real[PATH_MAX];

	return realpath(upgrade->work, work) != NULL && realpath(path, real) != NULL &&
		path_is_prefix_of_path(work, real);
}

/* One line stays one line, because PostgreSQL names the others by their numbers. */
static bool
comment_out(const char *path, int number, const char *major)
{
	char	   *text;

	return ctl_read_file(path, &text) &&
		ctl_replace_file(path, ctl_conf_comment_out(text, number, psprintf(" not a setting of PostgreSQL %s: ", major)));
}

/* ----------------------------------------------------------------
 * Installing the copies
 * ----------------------------------------------------------------
 */

/* Replaces the files of the same names that initdb has written.  Can be repeated after an interruption. */
bool
ctl_install_settings(const CtlUpgrade *upgrade, const char *data_directory)
{
	char	   *own = psprintf("%s/own", upgrade->work);
	char	  **names = ctl_list_directory(own);
	bool		done = true;

	if (upgrade->configuration[0] != '\0')
	{
		char	   *outside = psprintf("%s/etc", upgrade->work);
		char	   *argv[] = {"cp", "-a", "--", outside, upgrade->new_configuration, NULL};
		char	   *parent = pg_strdup(upgrade->new_configuration);

		get_parent_directory(parent);
		(void) rmdir(upgrade->new_configuration);
		done = (pg_mkdir_p(parent, 0755) == 0 || errno == EEXIST) && ctl_run_quietly(argv, CTL_STEP) == 0 &&
			ctl_sync_tree(upgrade->new_configuration) && fsync_fname(parent, true) == 0 &&
			fsync_parent_path(parent) == 0;

		/* the server reads the others */
		(void) unlink(psprintf("%s/postgresql.conf", data_directory));
		(void) unlink(psprintf("%s/pg_hba.conf", data_directory));
		(void) unlink(psprintf("%s/pg_ident.conf", data_directory));
	}
	for (char **name = names; *name != NULL && done; name++)
	{
		char	   *target = psprintf("%s/%s", data_directory, *name);

		done = ctl_remove_tree(target) && ctl_move_tree(psprintf("%s/%s", own, *name), target) &&
			ctl_sync_tree(target);
	}
	ctl_free_list(names);
	done = done && fsync_fname(data_directory, true) == 0;
	if (!done)
		pg_log_error("could not put the configuration into \"%s\"", data_directory);
	return done;
}

char *
ctl_with_new_paths(const CtlUpgrade *upgrade, const char *text)
{
	char	   *changed = replace_path(text, upgrade->directory, upgrade->new_directory);

	changed = replace_path(changed, psprintf("%s.pgraft", upgrade->directory),
						   psprintf("%s.pgraft", upgrade->new_directory));
	for (size_t i = 0; i < lengthof(ctl_password_files); i++)
		changed = replace_path(changed, psprintf("%s.%s", upgrade->directory, ctl_password_files[i]),
							   psprintf("%s.%s", upgrade->new_directory, ctl_password_files[i]));
	return upgrade->configuration[0] == '\0' ? changed :
		replace_path(changed, upgrade->configuration, upgrade->new_configuration);
}

/* Not where a longer name continues, or has begun. */
static char *
replace_path(const char *text, const char *from, const char *to)
{
	PQExpBuffer changed = createPQExpBuffer();
	size_t		length = strlen(from);
	const char *begin = text;
	const char *found;

	while ((found = strstr(text, from)) != NULL)
	{
		bool		whole = !is_part_of_name(found[length]) &&
			(found == begin || !is_part_of_name(found[-1]));

		appendBinaryPQExpBuffer(changed, text, found - text);
		appendPQExpBufferStr(changed, whole ? to : from);
		text = found + length;
	}
	appendPQExpBufferStr(changed, text);
	return changed->data;
}

static bool
is_part_of_name(char c)
{
	return isalnum((unsigned char) c) || IS_HIGHBIT_SET(c) || c == '_' || c == '-' || c == '.';
}
