/*-------------------------------------------------------------------------
 *
 * components.c
 *	  Writes or removes the planned files of a component, and starts or stops its service.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/components.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/state_file.h"

#include "machine/machine.h"

#define has_prefix(text, prefix) (strncmp(text, prefix, strlen(prefix)) == 0)

static bool apply_file(const CtlApply *apply, CtlPlannedFile *file);
static bool is_current(const CtlPlannedFile *file);
static bool secret_permissions(const CtlPlannedFile *file, struct stat *status);
static bool write_first_file(const CtlApply *apply);

bool
ctl_is_foreign_file(const char *path)
{
	struct stat status;

	return lstat(path, &status) == 0 && !has_prefix(path, CTL_APPLY_DIRECTORY "/") &&
		!has_prefix(ctl_read_or_empty(path), CTL_APPLY_HEADING);
}

bool
ctl_apply_component(const CtlApply *apply, CtlComponent component)
{
	const char *unit = ctl_component_unit(component);
	bool		is_wanted = ctl_has_component(&apply->bundle, component);
	bool		is_stopped = false;

	for (CtlPlannedFile *file = apply->files; file->path != NULL; file++)
	{
		if (file->component != component ||
			(file->text == NULL && (access(file->path, F_OK) != 0 || ctl_is_foreign_file(file->path))))
			continue;

		/* only a file of ours shows that the service is ours */
		if (!is_wanted && !is_stopped && !ctl_disable_unit(apply, unit))
			return false;
		is_stopped = true;
		if (!apply_file(apply, file))
			return false;
	}
	return !is_wanted || component == CTL_CREDENTIALS || ctl_enable_unit(apply, unit);
}

bool
ctl_write_component(const CtlApply *apply, CtlComponent component)
{
	for (CtlPlannedFile *file = apply->files; file->path != NULL; file++)
		if (file->component == component && file->text !=NULL && !apply_file(apply, file))
			return false;
	return true;
}

bool
ctl_remove_component(const CtlApply *apply, CtlComponent component)
{
	bool		is_stopped = false;

	for (const CtlPlannedFile *file = apply->files; file->path != NULL; file++)
	{
		CtlPlannedFile unwanted = {.component = component, .path = file->path};

		if (file->component != component || access(file->path, F_OK) != 0 || ctl_is_foreign_file(file->path))
			continue;
		if (!((is_stopped || ctl_disable_unit(apply, ctl_component_unit(component))) &&
			  apply_file(apply, &unwanted)))
			return false;
		is_stopped = true;
	}
	return true;
}

static bool
apply_file(const CtlApply *apply, CtlPlannedFile *file)
{
	CtlApply	one = *apply;

	if (is_current(file))
		return ctl_report_change(false, file->path);
	if (!ctl_defer_effect(apply, ctl_component_unit(file->component), file->effect))
		return false;
	one.files = file;

	/* root does not write where postgres could have planted a link */
	if (!apply->options->check &&
		!(has_prefix(file->path, CTL_DEBIAN_CONFIGURATION) ?
		  ctl_as_postgres(write_first_file, &one) : write_first_file(&one)))
		return false;
	return ctl_report_item(CTL_ITEM_CHANGED, file->path, file->text == NULL ? "removed" : NULL);
}

static bool
is_current(const CtlPlannedFile *file)
{
	struct stat wanted;
	struct stat status;

	if (file->text == NULL || strcmp(ctl_read_or_empty(file->path), file->text) != 0)
		return false;
	return file->group == NULL || (secret_permissions(file, &wanted) && stat(file->path, &status) == 0 &&
								   status.st_gid == wanted.st_gid &&
								   (status.st_mode & 0777) == wanted.st_mode);
}

/* Fills in the group and mode of a secret.  Returns false if there is no such group. */
static bool
secret_permissions(const CtlPlannedFile *file, struct stat *status)
{
	const struct group *group = getgrnam(file->group);

	memset(status, 0, sizeof(*status));
	status->st_mode = 0440;
	status->st_gid = group != NULL ? group->gr_gid : 0;
	return group != NULL;
}

static bool
write_first_file(const CtlApply *apply)
{
	const CtlPlannedFile *file = apply->files;
	struct stat permissions;
	PgraftFileStyle style = {".pgraft-tmp", 0, &permissions};
	PgraftError error;

	if (file->text == NULL)
		return ctl_remove_file(file->path);
	if (pg_mkdir_p(ctl_parent(file->path), 0755) != 0)
		return ctl_fail("could not create directory \"%s\": %m", ctl_parent(file->path));
	if (file->group == NULL)
		return ctl_write_file(file->path, file->text, 0644);
	if (!secret_permissions(file, &permissions))
		return ctl_fail("group \"%s\" does not exist", file->group);
	return pgraft_write_state_file(file->path, file->text, strlen(file->text), &style, &error) ||
		ctl_fail("%s", error.message);
}
