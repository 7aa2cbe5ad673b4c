/*-------------------------------------------------------------------------
 *
 * adopt_record.c
 *	  Keeps what a server was before "pgraftctl adopt" changed it.
 *
 * The record is the directory DIR.adopt, beside the data directory and the consensus
 * directory:
 *
 *		about					lines "name value": see write_about()
 *		postgresql.conf			the files as they were
 *		pg_hba.conf
 *		postgresql.auto.conf
 *		pgraft.conf				the member's settings as they were written
 *
 * The record is made under another name, flushed and renamed before anything else is
 * changed.  It stays until the server leaves the cluster, or until the adoption is undone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/adopt_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "datadir/adopt_record.h"
#include "util/trees.h"

#define ABOUT "about"

static bool write_about(const char *directory, const CtlRecord *record);
static bool copy_file(const char *from, const char *directory, const char *name);

char *
ctl_record_directory(const char *data_directory)
{
	return psprintf("%s.adopt", data_directory);
}

/* False after a message; record->exists says whether there is one. */
bool
ctl_read_record(const char *data_directory, CtlRecord *record)
{
	char	   *path;
	char	   *text;

	memset(record, 0, sizeof(*record));
	record->directory = ctl_record_directory(data_directory);
	path = psprintf("%s/" ABOUT, record->directory);
	if (access(path, F_OK) != 0)
		return true;
	if (!ctl_read_file(path, &text))
		return false;
	record->exists = true;
	record->main_file = ctl_noted_value(text, "main_file");
	record->hba_file = ctl_noted_value(text, "hba_file");
	record->unit = ctl_noted_value(text, "unit");
	record->had_extension = strcmp(ctl_noted_value(text, "had_extension"), "yes") == 0;
	record->finished = strcmp(ctl_noted_value(text, "finished"), "yes") == 0;
	return true;
}

/* "" when there is none */
char *
ctl_noted_value(const char *text, const char *name)
{
	size_t		length = strlen(name);

	while (*text != '\0')
	{
		size_t		part = strcspn(text, "\n");

		if (part > length && text[length] == ' ' && strncmp(text, name, length) == 0)
			return pnstrdup(text + length + 1, part - length - 1);
		text += part + (text[part] == '\n');
	}
	return pg_strdup("");
}

static bool
write_about(const char *directory, const CtlRecord *record)
{
	return ctl_write_file(psprintf("%s/" ABOUT, directory),
						  psprintf("main_file %s\nhba_file %s\nunit %s\nhad_extension %s\nfinished %s\n",
								   record->main_file, record->hba_file, record->unit,
								   record->had_extension ? "yes" : "no", record->finished ? "yes" : "no"),
						  0600);
}

static bool
copy_file(const char *from, const char *directory, const char *name)
{
	char	   *text;

	return ctl_read_file(from, &text) &&
		ctl_write_file(psprintf("%s/%s", directory, name), text, 0600);
}

/* False after a message, with nothing changed. */
bool
ctl_begin_record(const char *data_directory, CtlRecord *record, const char *settings)
{
	char	   *fresh = psprintf("%s.new", record->directory);
	char	   *automatic = psprintf("%s/postgresql.auto.conf", data_directory);

	(void) ctl_remove_tree(fresh);
	if (mkdir(fresh, S_IRWXU) != 0)
	{
		pg_log_error("could not create directory \"%s\": %m", fresh);
		return false;
	}
	if (!copy_file(record->main_file, fresh, "postgresql.conf") ||
		!copy_file(record->hba_file, fresh, "pg_hba.conf") ||
		(access(automatic, F_OK) == 0 && !copy_file(automatic, fresh, "postgresql.auto.conf")) ||
		!ctl_write_file(psprintf("%s/pgraft.conf", fresh), settings, 0600) ||
		!write_about(fresh, record))
	{
		(void) ctl_remove_tree(fresh);
		return false;
	}

	/* what is left of one that was removed has no "about" */
	(void) ctl_remove_tree(record->directory);
	if (fsync_fname(fresh, true) != 0 || rename(fresh, record->directory) != 0 ||
		fsync_parent_path(record->directory) != 0)
	{
		pg_log_error("could not rename \"%s\" to \"%s\": %m", fresh, record->directory);
		return false;
	}
	record->exists = true;
	return true;
}

bool
ctl_finish_record(CtlRecord *record)
{
	record->finished = true;
	return write_about(record->directory, record);
}

/* "about" goes first: without it there is no record. */
bool
ctl_remove_record(CtlRecord *record)
{
	if (!record->exists)
		return true;
	record->exists = false;
	if (unlink(psprintf("%s/" ABOUT, record->directory)) == 0 &&
		fsync_fname(record->directory, true) == 0 && ctl_remove_tree(record->directory))
		return true;
	pg_log_error("could not remove directory \"%s\": %m", record->directory);
	return false;
}

char *
ctl_recorded_file(const CtlRecord *record, const char *name)
{
	char	   *path = psprintf("%s/%s", record->directory, name);
	char	   *text;

	return record->exists && access(path, F_OK) == 0 && ctl_read_file(path, &text) ? text : NULL;
}
