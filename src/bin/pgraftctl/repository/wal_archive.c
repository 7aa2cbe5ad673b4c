/*-------------------------------------------------------------------------
 *
 * wal_archive.c
 *	  Lists the WAL that repositories hold of one database, and finds its gaps.
 *
 * pgBackRest keeps the history files in "archive/STANZA/VERSION-ID", and the segments in a subdirectory for
 * each timeline and 4 GB of WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/wal_archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repository/wal_reader.h"

#define DIRECTORY_LENGTH 16
#define LOG_SHIFT 32			/* a directory has that many bits of the LSN */

/* What is being listed, and where its entries go. */
typedef struct Listing
{
	CtlWalArchive *archive;
	const CtlStanzaDatabase *database;
} Listing;

static bool list_files(CtlWalArchive *archive, const CtlStanzaDatabase *database, const char *subdirectory);
static void take_entry(void *arg, const char *path, const char *value);
static size_t count_digits(const char *name);
static int	compare_files(const void *a, const void *b);

bool
ctl_open_wal_archive(CtlWalArchive *archive, const CtlStanza *stanza, const CtlStanzaDatabase *database,
					 int repository)
{
	*archive = (CtlWalArchive) {0};
	for (int i = 0; i < stanza->n_databases; i++)
	{
		const CtlStanzaDatabase *other = &stanza->databases[i];

		if (ctl_is_same_database(other, database) && (repository == 0 || other->repository == repository) &&
			!list_files(archive, other, ""))
			return false;
	}
	for (int i = 0; i < archive->n_directories; i++)
		archive->last_timeline = Max(archive->last_timeline, ctl_timeline_of(archive->directories[i].name));
	return true;
}

char *
ctl_archive_path(const CtlStanzaDatabase *database)
{
	return psprintf("archive/%s/%d-%d", ctl_stanza_name(NULL), database->version, database->id);
}

const CtlArchivedFile *
ctl_find_history(const CtlWalArchive *archive, uint32 timeline)
{
	for (int i = 0; i < archive->n_histories; i++)
		if (ctl_timeline_of(archive->histories[i].name) == timeline)
			return &archive->histories[i];
	return NULL;
}

const char *
ctl_read_history(const CtlArchivedFile *file)
{
	return ctl_query_repository(file->database->repository,
								CTL_WORDS("repo-get", psprintf("%s/%s", ctl_archive_path(file->database), file->name)));
}

bool
ctl_backup_is_in_history(const CtlBackup *backup, CtlHistory history)
{
	uint32		timeline = ctl_timeline_of(backup->last_segment);

	if (ctl_is_cold(backup))
		return false;

	/* pgBackRest records positions since release 2.38 */
	return backup->stop_lsn != 0 ? ctl_timeline_at(history, backup->stop_lsn - 1) == timeline :
		timeline <= history.timeline;
}

bool
ctl_follow_wal(CtlWalArchive *archive, CtlHistory history, int segment_size, uint64 from, CtlWalRun *run)
{
	const CtlArchivedFile *before_fork = NULL;

	*run = (CtlWalRun) {.end = from};
	if (!ctl_list_segments(archive, history.timeline, from * segment_size))
		return false;
	for (int i = 0; i < archive->n_segments && run->later == NULL; i++)
	{
		const CtlArchivedFile *file = &archive->segments[i];
		uint64		segment = ctl_segment_number(file->name, segment_size);
		uint32		timeline = ctl_timeline_of(file->name);

		if (segment < run->end)
			continue;
		if (timeline != ctl_timeline_at(history, (segment + 1) * segment_size - 1))
		{
			if (segment == run->end && timeline == ctl_timeline_at(history, segment * segment_size))
				before_fork = file;
		}
		else if (segment > run->end)
			run->later = file;
		else
		{
			run->last = file;
			run->end++;
			before_fork = NULL;
		}
	}

	/* recovery reads that file if the next timeline has archived nothing */
	if (before_fork != NULL && run->later == NULL)
		run->last = before_fork;
	return true;
}

const CtlArchivedFile *
ctl_find_segment(const CtlWalArchive *archive, CtlHistory history, int segment_size, uint64 segment)
{
	const uint64 positions[] = {(segment + 1) * segment_size - 1, segment * segment_size};
	const CtlArchivedFile *file = NULL;
	CtlArchivedFile wanted = {0};

	for (size_t i = 0; i < lengthof(positions) && file == NULL && archive->n_segments > 0; i++)
	{
		char	   *name = ctl_segment_name(ctl_timeline_at(history, positions[i]), segment, segment_size);

		strlcpy(wanted.name, name, sizeof(wanted.name));
		pg_free(name);
		file = bsearch(&wanted, archive->segments, archive->n_segments, sizeof(wanted), compare_files);
	}
	return file;
}

bool
ctl_list_segments(CtlWalArchive *archive, uint32 timeline, uint64 from)
{
	for (int i = 0; i < archive->n_directories; i++)
	{
		CtlArchivedFile directory = archive->directories[i];

		if (directory.name[0] == '\0' || ctl_timeline_of(directory.name) > timeline ||
			strtou64(directory.name + DIRECTORY_LENGTH / 2, NULL, 16) < from >> LOG_SHIFT)
			continue;
		if (!list_files(archive, directory.database, psprintf("/%s", directory.name)))
			return false;
		archive->directories[i].name[0] = '\0';
	}
	if (archive->n_segments > 0)
		qsort(archive->segments, archive->n_segments, sizeof(CtlArchivedFile), compare_files);
	return true;
}

/* Adds the entries of one directory.  Returns false after an error message. */
static bool
list_files(CtlWalArchive *archive, const CtlStanzaDatabase *database, const char *subdirectory)
{
	Listing		listing = {.archive = archive, .database = database};
	const char *path = psprintf("%s%s", ctl_archive_path(database), subdirectory);
	const char *json = ctl_query_repository(database->repository, CTL_WORDS("repo-ls", "--output=json", path));

	return json != NULL &&
		(ctl_scan_json(json, take_entry, &listing) || ctl_fail("could not parse the listing of \"%s\"", path));
}

/* Records a directory by its type, and a file by its time, which follows the type. */
static void
take_entry(void *arg, const char *path, const char *value)
{
	const Listing *listing = arg;
	CtlWalArchive *archive = listing->archive;
	const char *name = path + 1;
	const char *rest = name + count_digits(name);
	CtlArchivedFile file = {.database = listing->database, .time = (time_t) strtoi64(value, NULL, 10)};

	strlcpy(file.name, name, Min(strcspn(name, "/") + 1, sizeof(file.name)));
	if (rest - name == DIRECTORY_LENGTH && strcmp(rest, "/type") == 0)
		ctl_append(archive->directories, archive->n_directories, file);
	else if (rest - name == DIRECTORY_LENGTH / 2 && strcmp(rest, ".history/time") == 0)
		ctl_append(archive->histories, archive->n_histories, file);
	else if (rest - name == CTL_SEGMENT_LENGTH && rest[0] == '-' && strstr(rest, "/time") != NULL &&
			 strstr(rest, ".tmp/") == NULL)
		ctl_append(archive->segments, archive->n_segments, file);
}

static size_t
count_digits(const char *name)
{
	return strspn(name, "0123456789ABCDEF");
}

/* Sorts segments by their position, and then by their timeline. */
static int
compare_files(const void *a, const void *b)
{
	const char *first = ((const CtlArchivedFile *) a)->name;
	const char *second = ((const CtlArchivedFile *) b)->name;
	int			order = strcmp(first + DIRECTORY_LENGTH / 2, second + DIRECTORY_LENGTH / 2);

	return order != 0 ? order : strcmp(first, second);
}
