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
static bool has_extension(const char *name);
static bool has_library(const char *name);
static bool has_locale(const char *name);
static bool has_directory(const char *path);
static bool is_creatable(const char *path);
static bool create_directory(const char *path);
static bool has_file(const char *path);
static bool check_space(const CtlApply *apply);

#define INSTALL "Install the package that the primary's machine has for it."

static const Requirement requirements[] = {
	{"requires.extensions", "extension", has_extension, INSTALL},
	{"settings.shared_preload_libraries", "library", has_library, INSTALL},
	{"settings.session_preload_libraries", "library", has_library, INSTALL},
	{"requires.locales", "locale", has_locale, "To add it, run: sudo dpkg-reconfigure locales"},
	{"requires.directories", "directory", has_directory, NULL},
	{"requires.files", "file", has_file, "Copy it from the primary's machine, with its owner and mode."}
};

bool
ctl_check_requirements(const CtlApply *apply)
{
	bool		passed = true;

	if (!applies(apply))
		return true;
	for (const Requirement *one = requirements; one < requirements + lengthof(requirements); one++)
		for (char **item = ctl_split_list(ctl_spec_get(apply->bundle.spec, one->key)); *item != NULL; item++)
		{
			/* only an adopted cluster's file promises to be complete */
			if (one->is_met(*item) || (one->is_met == has_library && ctl_spec_section(apply->bundle.spec, "requires.").n == 0))
				continue;
			passed = ctl_fail("this machine lacks the %s \"%s\"", one->what, *item);
			pg_log_error_hint("%s", one->hint != NULL ? one->hint :
							  psprintf("Mount its disk, if it has one, and run: sudo install -d -o postgres -g postgres -m 700 %s", ctl_shell_word(*item)));
		}
	return check_space(apply) && passed;
}

bool
ctl_apply_directories(const CtlApply *apply)
{
	if (!applies(apply))
		return true;
	for (char **path = ctl_split_list(ctl_spec_get(apply->bundle.spec, "requires.directories")); *path != NULL; path++)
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
	return access(psprintf("%s/.", path), W_OK) == 0 || is_creatable(path);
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
