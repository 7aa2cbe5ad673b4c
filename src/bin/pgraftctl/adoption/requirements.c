/*-------------------------------------------------------------------------
 *
 * requirements.c
 *	  Checks that a new machine has what the data and settings need, and creates their directories.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/requirements.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <locale.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "adoption/adoption.h"
#include "datadir/datadir.h"

#define EXTENSIONS "/usr/share/postgresql/" PG_MAJORVERSION "/extension"
#define LIBRARIES "/usr/lib/postgresql/" PG_MAJORVERSION "/lib"
#define GIGABYTE ((uint64) 1024 * MEGABYTE)

typedef struct Requirement
{
	const char *key;
	const char *what;
	bool		(*is_met) (const char *item);
	const char *hint;
} Requirement;

static bool applies(const CtlApply *apply);
static void check_item(const CtlSpec *spec, const Requirement *one, const char *item, CtlList *missing);
static CtlSettings machine_settings(const CtlBundle *bundle);
static const char *value_of(const CtlBundle *bundle, const char *key);
static bool has_program(const char *path);
static const char *log_directory(const CtlBundle *bundle);
static const char *wanted_directories(const CtlBundle *bundle);
static bool has_extension(const char *name);
static bool has_library(const char *name);
static bool has_plugin(const char *name);
static bool has_locale(const char *name);
static bool has_directory(const char *path);
static bool is_creatable(const char *path);
static bool create_directory(const char *path);
static bool has_file(const char *path);
static bool check_space(const CtlApply *apply);

#define INSTALL "Install the package that the primary's machine has for it."
#define GENERATE "To add it, run: sudo dpkg-reconfigure locales"
#define COPY "Copy it from the primary's machine, with its owner and mode."

static const Requirement requirements[] = {
	{"requires.extensions", "extension", has_extension, INSTALL},
	{"settings.shared_preload_libraries", "library", has_library, INSTALL},
	{"settings.session_preload_libraries", "library", has_library, INSTALL},
	{"settings.local_preload_libraries", "library", has_plugin, INSTALL},
	{"settings.archive_library", "library", has_library, INSTALL},
	{"settings.oauth_validator_libraries", "library", has_library, INSTALL},
	{"requires.locales", "locale", has_locale, GENERATE},
	{"settings.lc_messages", "locale", has_locale, GENERATE},
	{"settings.lc_monetary", "locale", has_locale, GENERATE},
	{"settings.lc_numeric", "locale", has_locale, GENERATE},
	{"settings.lc_time", "locale", has_locale, GENERATE},
	{"requires.directories", "directory", has_directory, NULL},
	{"requires.files", "file", has_file, COPY},
	{"requires.archiving", "file or directory", has_file,
		"The archive_command uses it.  Copy a program from the primary's machine.  An archive must be on storage that all members share."
	}
};

bool
ctl_check_requirements(const CtlApply *apply)
{
	static const Requirement program = {"", "program", has_program, COPY};
	static const Requirement logs = {"", "directory", has_directory, NULL};
	const CtlSpec *spec = apply->bundle.spec;
	CtlSettings settings = machine_settings(&apply->bundle);
	CtlList		missing = {0};

	if (!applies(apply))
		return true;
	for (int i = 0; i < settings.n; i++)
		if (ctl_is_command_setting(settings.names[i]))
			check_item(spec, &program, ctl_program_of_command(settings.values[i]), &missing);
	check_item(spec, &logs, log_directory(&apply->bundle), &missing);
	for (const Requirement *one = requirements; one < requirements + lengthof(requirements); one++)
		for (char **item = ctl_split_list(value_of(&apply->bundle, one->key)); *item != NULL; item++)
			check_item(spec, one, *item, &missing);
	return check_space(apply) && missing.head == NULL;
}

/* Reports an item that this machine lacks, unless it is NULL or in the list, and adds it there. */
static void
check_item(const CtlSpec *spec, const Requirement *one, const char *item, CtlList *missing)
{
	if (item == NULL || ctl_list_has_text(missing, item) || one->is_met(item) ||
		(ctl_is_archiving_key(one->key) && ctl_spec_has_backups(spec)))
		return;

	/* only an adopted cluster's file promises to be complete */
	if (strcmp(one->what, "library") == 0 && ctl_spec_section(spec, "requires.").n == 0)
		return;
	ctl_list_add_text(missing, item);
	pg_log_error("this machine lacks the %s \"%s\"", one->what, item);
	pg_log_error_hint("%s", one->hint != NULL ? one->hint :
					  psprintf("Mount its disk, if it has one, and run: sudo install -d -o postgres -g postgres -m 700 %s", ctl_shell_word(item)));
}

/* Returns the shared settings with this member's own in their place. */
static CtlSettings
machine_settings(const CtlBundle *bundle)
{
	CtlSettings settings = ctl_spec_section(bundle->spec, "settings.");
	CtlSettings own = ctl_own_settings(bundle);

	for (int i = 0; i < own.n; i++)
		ctl_put_setting(&settings, own.names[i], own.values[i]);
	return settings;
}

/* Returns the value that a key has for this machine, or NULL. */
static const char *
value_of(const CtlBundle *bundle, const char *key)
{
	CtlSettings settings = machine_settings(bundle);
	int			i = strncmp(key, "settings.", strlen("settings.")) == 0 ? ctl_find_setting(&settings, key + strlen("settings.")) : -1;

	return i >= 0 ? settings.values[i] : ctl_spec_get(bundle->spec, key);
}

/* Returns the directory of the logging collector if it is outside the data, or else NULL. */
static const char *
log_directory(const CtlBundle *bundle)
{
	const char *path = value_of(bundle, "settings.log_directory");

	return path != NULL && is_absolute_path(path) && strchr(path, ',') == NULL ? path : NULL;
}

/* Returns the list of the directories that "apply" creates. */
static const char *
wanted_directories(const CtlBundle *bundle)
{
	const char *listed = value_of(bundle, "requires.directories");
	const char *logs = log_directory(bundle);

	return logs == NULL || ctl_has_item(listed, logs) ? listed : psprintf("%s,%s", listed != NULL ? listed : "", logs);
}

bool
ctl_apply_directories(const CtlApply *apply)
{
	if (!applies(apply))
		return true;
	for (char **path = ctl_split_list(wanted_directories(&apply->bundle)); *path != NULL; path++)
	{
		canonicalize_path(*path);
		if (is_creatable(*path) &&
			!((apply->options->check || create_directory(*path)) &&
			  ctl_report_item(CTL_ITEM_CHANGED, *path, psprintf("created on the disk of %s", ctl_parent(*path)))))
			return false;
	}
	return true;
}

static bool
applies(const CtlApply *apply)
{
	return apply->facts->database == CTL_DATABASE_UNUSED && !apply->bundle.self->is_witness;
}

static bool
has_extension(const char *name)
{
	return ctl_exists(EXTENSIONS, psprintf("%s.control", name));
}

static bool
has_library(const char *name)
{
	const char *path;

	if (name[0] == '"')
		name = pnstrdup(name + 1, strcspn(name + 1, "\""));
	if (strncmp(name, "$libdir/", strlen("$libdir/")) == 0)
		name += strlen("$libdir/");
	path = is_absolute_path(name) ? name : psprintf(LIBRARIES "/%s", name);
	return has_file(path) || has_file(psprintf("%s.so", path));
}

static bool
has_plugin(const char *name)
{
	return has_library(strchr(name, '/') == NULL ? psprintf("plugins/%s", name) : name);
}

static bool
has_program(const char *path)
{
	return access(path, X_OK) == 0;
}

static bool
has_locale(const char *name)
{
	locale_t	locale = newlocale(LC_ALL_MASK, name, NULL);

	if (locale != NULL)
		freelocale(locale);
	return locale != NULL;
}

static bool
has_directory(const char *path)
{
	char	   *plain = pg_strdup(path);

	canonicalize_path(plain);
	return access(psprintf("%s/.", plain), W_OK) == 0 || is_creatable(plain);
}

/*
 * Returns whether only the last component of a path is missing.  A missing parent may be a disk that is not
 * mounted, and a symbolic link may be one with which postgres directs root elsewhere.
 */
static bool
is_creatable(const char *path)
{
	char		parent[PATH_MAX];
	struct stat status;

	return lstat(path, &status) != 0 && errno == ENOENT && realpath(ctl_parent(path), parent) != NULL &&
		strcmp(parent, ctl_parent(path)) == 0;
}

/* Creates a directory for postgres.  It gets its name last, so that an interruption leaves none of root's. */
static bool
create_directory(const char *path)
{
	const struct passwd *user = getpwnam("postgres");
	int			parent = open(ctl_parent(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const char *opened = ctl_read_link(psprintf("/proc/self/fd/%d", parent));
	const char *name = strrchr(path, '/') + 1;
	const char *temporary = psprintf("%s.pgraft-tmp", name);
	int			fd = -1;
	bool		done;

	if (user != NULL && opened != NULL && strcmp(opened, ctl_parent(path)) == 0 &&
		(mkdirat(parent, temporary, S_IRWXU) == 0 || errno == EEXIST))
		fd = openat(parent, temporary, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	done = (fd >= 0 && fchown(fd, user->pw_uid, user->pw_gid) == 0 &&
			renameat(parent, temporary, parent, name) == 0) ||
		ctl_fail("could not create directory \"%s\": %m", path);
	(void) close(fd);
	(void) close(parent);
	return done;
}

static bool
has_file(const char *path)
{
	return access(path, R_OK) == 0;
}

static bool
check_space(const CtlApply *apply)
{
	const char *wanted = ctl_spec_get(apply->bundle.spec, "requires.gigabytes");
	char	   *directory = pg_strdup(apply->facts->data_directory);
	uint64		bytes = 0;

	while (wanted != NULL && !ctl_free_space(directory, &bytes) && strlen(directory) > 1)
		get_parent_directory(directory);
	return wanted == NULL || bytes >= ctl_number_of(wanted) * GIGABYTE ||
		ctl_fail("the data needs %s GB, but the disk of \"%s\" has " UINT64_FORMAT " GB free", wanted, directory, bytes / GIGABYTE);
}
