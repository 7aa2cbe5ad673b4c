/*-------------------------------------------------------------------------
 *
 * wal_fetch.c
 *	  Fetches archived segments into a temporary directory, for a reader of their records.
 *
 * Only "archive-get" decompresses them.  It chooses the database by the control file of a data directory, so
 * the temporary directory gets one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/wal_fetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/controldata_utils.h"

#include "repository/wal_reader.h"

#define AHEAD_BYTES (64 * 1024 * 1024)

static void catch_signals(CtlFetcher *fetcher);
static void note_signal(int signal_number);
static bool write_control_file(const CtlFetcher *fetcher, const CtlStanzaDatabase *database);
static bool request(CtlFetcher *fetcher);
static CtlReadResult map_segment(CtlFetcher *fetcher, const char *path);
static void release_segment(CtlFetcher *fetcher);

static const int signals[] = {SIGINT, SIGTERM};
static volatile sig_atomic_t caught_signal = 0;

void
ctl_begin_fetching(CtlFetcher *fetcher, const CtlArchivedWal *wal, uint64 segment)
{
	*fetcher = (CtlFetcher) {.wal = wal, .next = segment, .requested = segment};
}

CtlReadResult
ctl_fetch_segment(CtlFetcher *fetcher)
{
	const CtlArchivedWal *wal = fetcher->wal;
	const CtlArchivedFile *file = ctl_find_segment(wal->archive, wal->history, wal->segment_size,
												   fetcher->next);
	CtlChild   *child = &fetcher->children[fetcher->next % CTL_MAX_FETCHES];
	uint64		ahead = Max(Min(AHEAD_BYTES / wal->segment_size, CTL_MAX_FETCHES), 1);

	release_segment(fetcher);
	if (file == NULL)
		return CTL_WAL_ENDS;
	fetcher->file = *file;
	if (fetcher->directory == NULL)
	{
		catch_signals(fetcher);
		fetcher->directory = ctl_temporary_template("wal");
		if (mkdtemp(fetcher->directory) == NULL)
		{
			pg_log_error("could not create directory \"%s\": %m", fetcher->directory);
			return CTL_WAL_IS_UNREADABLE;
		}
		if (!write_control_file(fetcher, file->database))
			return CTL_WAL_IS_UNREADABLE;
	}
	while (fetcher->requested < fetcher->next + ahead && request(fetcher))
		fetcher->requested++;
	fetcher->next++;
	if (ctl_wait_for_child(child) != 0)
	{
		if (!ctl_end_requested)
		{
			pg_log_error("could not fetch %s from the archive", file->name);
			pg_log_error_detail("%s", ctl_trim(child->text.data, child->text.len));
		}
		return CTL_WAL_IS_UNREADABLE;
	}
	termPQExpBuffer(&child->text);
	return map_segment(fetcher, psprintf("%s/%s", fetcher->directory, file->name));
}

void
ctl_end_fetching(CtlFetcher *fetcher)
{
	release_segment(fetcher);
	for (; fetcher->next < fetcher->requested; fetcher->next++)
		(void) ctl_end_child(&fetcher->children[fetcher->next % CTL_MAX_FETCHES], SIGKILL);
	if (fetcher->directory != NULL)
		(void) ctl_remove_tree(fetcher->directory);
	for (size_t i = 0; i < lengthof(signals); i++)
		if (fetcher->catches[i])
			(void) signal(signals[i], SIG_DFL);
	if (caught_signal != 0)
		(void) raise(caught_signal);
}

/* Defers the signals that would end the program, until the temporary files are removed. */
static void
catch_signals(CtlFetcher *fetcher)
{
	struct sigaction action = {.sa_handler = note_signal};
	struct sigaction before;

	for (size_t i = 0; i < lengthof(signals); i++)
		fetcher->catches[i] = sigaction(signals[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL &&
			sigaction(signals[i], &action, NULL) == 0;
}

static void
note_signal(int signal_number)
{
	caught_signal = signal_number;
	ctl_end_requested = true;
}

/* Writes the fields that pgBackRest checks.  The database has this program's major version. */
static bool
write_control_file(const CtlFetcher *fetcher, const CtlStanzaDatabase *database)
{
	ControlFileData control = {
		.system_identifier = strtou64(database->system_id, NULL, 10),
		.pg_control_version = PG_CONTROL_VERSION,
		.catalog_version_no = CATALOG_VERSION_NO, .blcksz = BLCKSZ, .xlog_blcksz = XLOG_BLCKSZ,
		.xlog_seg_size = (uint32) fetcher->wal->segment_size
	};

	if (!ctl_make_directory(psprintf("%s/global", fetcher->directory), 0700) ||
		!ctl_write_file(psprintf("%s/" CTL_CONTROL_FILE, fetcher->directory), "", 0600))
		return false;
	update_controlfile(fetcher->directory, &control, false);
	return true;
}

/* Starts the child for the first segment that has none.  Returns false if the archive lacks that. */
static bool
request(CtlFetcher *fetcher)
{
	const CtlArchivedWal *wal = fetcher->wal;
	const CtlArchivedFile *file = ctl_find_segment(wal->archive, wal->history, wal->segment_size,
												   fetcher->requested);
	CtlChild   *child = &fetcher->children[fetcher->requested % CTL_MAX_FETCHES];

	if (file == NULL)
		return false;
	*child = (CtlChild) {.output = CTL_OUTPUT_KEPT, .limit = CTL_LONG_WORK};
	ctl_spawn(child, ctl_pgbackrest(wal->names_repository ? file->database->repository : 0,
									CTL_WORDS("--pg1-path", fetcher->directory, "--no-archive-async", "--log-level-console=off",
											  "--log-level-stderr=warn", "archive-get", file->name,
											  psprintf("%s/%s", fetcher->directory, file->name))));
	return true;
}

/* Makes a fetched file the current segment. */
static CtlReadResult
map_segment(CtlFetcher *fetcher, const char *path)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	void	   *bytes = MAP_FAILED;
	struct stat status;
	bool		is_open = fd >= 0 && fstat(fd, &status) == 0;
	bool		has_other_size = is_open && status.st_size != fetcher->wal->segment_size;

	if (is_open && !has_other_size)
		bytes = mmap(NULL, fetcher->wal->segment_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (bytes == MAP_FAILED && !has_other_size)
		pg_log_error("could not read file \"%s\": %m", path);
	if (fd >= 0)
		(void) close(fd);
	(void) unlink(path);
	if (bytes == MAP_FAILED)
		return has_other_size ? CTL_WAL_IS_DAMAGED : CTL_WAL_IS_UNREADABLE;
	fetcher->bytes = bytes;
	return CTL_WAL_CONTINUES;
}

static void
release_segment(CtlFetcher *fetcher)
{
	if (fetcher->bytes != NULL)
		(void) munmap(unconstify(char *, fetcher->bytes), fetcher->wal->segment_size);
	fetcher->bytes = NULL;
}
