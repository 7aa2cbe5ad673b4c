/*-------------------------------------------------------------------------
 *
 * tar.c
 *	  Keeps the files of a report in memory, and writes them as one tar archive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/report/tar.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "pgtar.h"

#include "cli/cli.h"
#include "report/report.h"

static bool refuse_existing(const char *path);
static bool write_files(const CtlReport *report, FILE *out);

PQExpBuffer
ctl_report_file(CtlReport *report, const char *name)
{
	for (CtlListCell *cell = report->files.head; cell != NULL; cell = cell->next)
		if (strcmp(cell->text, name) == 0)
			return cell->pointer;
	ctl_list_add_text(&report->files, name);
	report->files.tail->pointer = createPQExpBuffer();
	return report->files.tail->pointer;
}

bool
ctl_check_report_path(const char *path)
{
	static const char *const compressed[] = {".gz", ".tgz", ".bz2", ".xz", ".zst", ".zip"};
	const char *suffix = strrchr(path, '.');
	struct stat status;

	if (ctl_is_stream(path))
		return !isatty(STDOUT_FILENO) || ctl_fail("the report is an archive, and is not written to a terminal");
	for (size_t i = 0; suffix != NULL && i < lengthof(compressed); i++)
		if (pg_strcasecmp(suffix, compressed[i]) == 0)
			return ctl_file_error(NULL, psprintf("the report is an uncompressed tar archive, so its name must not end with \"%s\"", suffix),
								  "Use a name that ends with \".tar\", and compress the file afterwards.");
	if (lstat(path, &status) == 0)
		return refuse_existing(path);
	if (errno == ENOENT && path[0] != '\0' && access(ctl_parent(ctl_absolute_path(path)), W_OK | X_OK) == 0)
		return true;
	return ctl_file_error(NULL, psprintf("could not create file \"%s\": %m", path),
						  "Name a file in a directory in which this user may write.");
}

static bool
refuse_existing(const char *path)
{
	return ctl_file_error(NULL, psprintf("\"%s\" already exists", path), "Name a file that does not exist.");
}

/* Signals stay blocked until the program exits, so that none leaves half of the file. */
bool
ctl_write_report(const CtlReport *report, const char *path)
{
	sigset_t	all;
	int			fd;
	FILE	   *out;

	if (ctl_is_stream(path))
		return write_files(report, stdout) || ctl_fail("could not write to standard output: %m");
	sigfillset(&all);
	(void) sigprocmask(SIG_BLOCK, &all, NULL);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return errno == EEXIST ? refuse_existing(path) : ctl_fail("could not create file \"%s\": %m", path);
	out = fdopen(fd, "wb");
	if (out != NULL && write_files(report, out) && fsync(fd) == 0 && fclose(out) == 0)
		return true;
	pg_log_error("could not write file \"%s\": %m", path);
	(void) unlink(path);
	return false;
}

/* Writes each file with its header, and the end of the archive.  Returns false with errno. */
static bool
write_files(const CtlReport *report, FILE *out)
{
	static const char zeros[2 * TAR_BLOCK_SIZE];

	for (const CtlListCell *cell = report->files.head; cell != NULL; cell = cell->next)
	{
		const PQExpBufferData *text = cell->pointer;
		char		header[TAR_BLOCK_SIZE];

		if (PQExpBufferBroken(text))
		{
			errno = ENOMEM;
			return false;
		}
		if (tarCreateHeader(header, psprintf("%s/%s", report->name, cell->text), NULL, (pgoff_t) text->len,
							S_IRUSR | S_IWUSR, geteuid(), getegid(), time(NULL)) != TAR_OK)
		{
			errno = ENAMETOOLONG;
			return false;
		}
		(void) fwrite(header, 1, sizeof(header), out);
		(void) fwrite(text->data, 1, text->len, out);
		(void) fwrite(zeros, 1, tarPaddingBytesRequired(text->len), out);
	}
	(void) fwrite(zeros, 1, sizeof(zeros), out);
	return fflush(out) == 0 && !ferror(out);
}
