/*-------------------------------------------------------------------------
 *
 * store_mirror.c
 *	  Turns the store's mirror in restored data into a dump.
 *
 * A new cluster overwrites the mirror with its own store, so this happens before that cluster is created.
 * The records are sorted in memory, which takes a few times the size of the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/store_mirror.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/file_utils.h"
#include "common/string.h"
#include "pgraft/command.h"
#include "pgraft/mirror_format.h"

#include "cli/cli.h"
#include "datadir/datadir.h"

#define TEMPORARY "pgsql_tmp.dump"
#define DAMAGED "the mirror of the key-value store in \"%s/global\" is damaged, or was written by a newer release"
#define TIME_FIELD "\"time\": \""
#define REVISION_FIELD "\"revision\":"

typedef struct Mirror
{
	const char *path;			/* of the first segment */
	PgraftMirrorHead head;
	char		time[32];		/* as in a dump */
	char	   *bytes;			/* of the records */
	const char *shared;			/* the last SHARED value */
	const char **records;		/* the others; each points to its kind */
	size_t		n_records;
} Mirror;

/* A deleted prefix that covers the current key */
typedef struct Deletion
{
	const char *prefix;
	const char *last;			/* the last record that deletes it or a
								 * shorter one */
} Deletion;

static bool read_head(const char *directory, Mirror *mirror);
static bool dump_is_newer(const char *path, const Mirror *mirror);
static bool read_records(Mirror *mirror);
static bool read_pages(const char *path, uint64 block, char *to, uint64 length);
static int	compare_records(const void *a, const void *b);
static void keep_live_keys(Mirror *mirror);
static bool write_dump(const Mirror *mirror, const char *path, int mode);
static const char *value_of(const char *record);

bool
ctl_extract_mirror(const char *directory, bool allows_loss)
{
	const char *path = psprintf("%s/" CTL_DUMP_FILE, directory);
	const char *temporary = psprintf("%s/" TEMPORARY, directory);
	enum pg_log_level level = allows_loss ? PG_LOG_WARNING : PG_LOG_ERROR;
	Mirror		mirror = {0};
	bool		is_intact = read_head(directory, &mirror);
	bool		succeeded = true;

	if (mirror.head.generation != 0 && !dump_is_newer(path, &mirror))
	{
		is_intact = read_records(&mirror);
		if (is_intact)
		{
			keep_live_keys(&mirror);
			succeeded = write_dump(&mirror, temporary, ctl_file_mode(ctl_paths(directory)->version_file)) &&
				durable_rename(temporary, path) == 0;
			(void) unlink(temporary);
		}
	}
	if (!is_intact)
	{
		ctl_log(level, PG_LOG_PRIMARY, DAMAGED, directory);
		ctl_log(level, PG_LOG_DETAIL, "Without it, the keys, settings and rules are only as recent as the backup's dump.");
		if (!allows_loss)
			pg_log_error_hint("Restore another backup.  To lose the later changes, add --allow-data-loss.");
	}
	pg_free(mirror.bytes);
	pg_free(mirror.records);
	return succeeded && (is_intact || allows_loss);
}

bool
ctl_check_mirror(const char *directory)
{
	Mirror		mirror = {0};
	bool		is_intact = read_head(directory, &mirror) &&
		(mirror.head.generation == 0 || read_records(&mirror));

	pg_free(mirror.bytes);
	pg_free(mirror.records);
	return is_intact || ctl_fail(DAMAGED, directory);
}

/*
 * Finds the file with the greatest generation, if any.  Returns false if there is none, and a head is
 * damaged.  Beside a complete mirror, the other file holds only an unfinished copy.
 */
static bool
read_head(const char *directory, Mirror *mirror)
{
	bool		is_intact = true;
	time_t		seconds;

	for (int file = 0; file < PGRAFT_MIRROR_FILES; file++)
	{
		const char *path = psprintf("%s/global/%d", directory, PGRAFT_MIRROR_FIRST_FILE + file);
		PgraftMirrorHead head;
		struct stat status;

		if (stat(path, &status) == 0 ? status.st_size == 0 : errno == ENOENT)
			continue;
		if (!read_pages(path, 0, (char *) &head, sizeof(head)) || head.version != PGRAFT_MIRROR_VERSION ||
			head.own_checksum != pgraft_mirror_head_checksum(&head))
			is_intact = false;
		else if (head.generation > mirror->head.generation)
		{
			mirror->path = path;
			mirror->head = head;
		}
	}
	seconds = (time_t) mirror->head.time;
	(void) strftime(mirror->time, sizeof(mirror->time), "%Y-%m-%d %H:%M:%S+00", gmtime(&seconds));
	return is_intact || mirror->head.generation != 0;
}

/*
 * Returns whether a dump has at least the mirror's revision and time.  The mirror stands still while the
 * primary does not archive.  The revision alone could be that of another cluster.
 */
static bool
dump_is_newer(const char *path, const Mirror *mirror)
{
	FILE	   *file = fopen(path, "r");
	const char *header = file != NULL ? pg_get_line(file, NULL) : NULL;
	const char *saved_at = header != NULL ? strstr(header, TIME_FIELD) : NULL;
	const char *revision = NULL;
	char		end[41] = {0};

	if (saved_at != NULL && fseeko(file, 1 - (off_t) sizeof(end), SEEK_END) == 0 &&
		fread(end, sizeof(end) - 1, 1, file) == 1)
		revision = strstr(end, REVISION_FIELD);
	if (file != NULL)
		(void) fclose(file);
	return revision != NULL &&
		strtou64(revision + strlen(REVISION_FIELD), NULL, 10) >= mirror->head.revision &&
		strncmp(saved_at + strlen(TIME_FIELD), mirror->time, strlen(mirror->time)) >= 0;
}

/* Reads and lists the records.  Returns false if they are damaged. */
static bool
read_records(Mirror *mirror)
{
	size_t		length = mirror->head.length;
	size_t		capacity = 0;
	pg_crc32c	checksum;

	mirror->bytes = pg_malloc(length);
	if (!read_pages(mirror->path, 1, mirror->bytes, length))
		return false;
	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, mirror->bytes, length);
	if (checksum != mirror->head.checksum)
		return false;
	for (const char *at = mirror->bytes; at < mirror->bytes + length; at = strchr(value_of(at), '\0') + 1)
	{
		if (mirror->n_records == capacity)
		{
			capacity = 2 * capacity + 1024;
			mirror->records = pg_realloc(mirror->records, capacity * sizeof(char *));
		}
		if (at[0] == PGRAFT_MIRROR_SHARED)
			mirror->shared = value_of(at);
		else
			mirror->records[mirror->n_records++] = at;
	}
	return mirror->shared != NULL;
}

/* Reads the contents of a relation's pages.  Returns false if there are too few.  Exits on an I/O error. */
static bool
read_pages(const char *path, uint64 block, char *to, uint64 length)
{
	FILE	   *file = NULL;
	const char *segment = path;

	for (; length > 0; block++)
	{
		size_t		n = Min(length, PGRAFT_MIRROR_PAGE_BYTES);

		if (file != NULL && block % RELSEG_SIZE == 0)
			(void) fclose(file);
		if (file == NULL || block % RELSEG_SIZE == 0)
		{
			segment = block < RELSEG_SIZE ? path : psprintf("%s.%d", path, (int) (block / RELSEG_SIZE));
			file = fopen(segment, "r");
		}
		if (file == NULL ||
			fseeko(file, (off_t) (block % RELSEG_SIZE * BLCKSZ + PGRAFT_MIRROR_PAGE_START), SEEK_SET) != 0 ||
			fread(to, n, 1, file) != 1)
			break;
		to += n;
		length -= n;
	}
	if (length > 0 && (file != NULL ? !feof(file) : errno != ENOENT))
		pg_fatal("could not read file \"%s\": %m", segment);
	if (file != NULL)
		(void) fclose(file);
	return length == 0;
}

/* Orders records by key, and those of one key as they were written. */
static int
compare_records(const void *a, const void *b)
{
	const char *left = *(const char *const *) a;
	const char *right = *(const char *const *) b;
	int			order = strcmp(left + 1, right + 1);

	return order != 0 ? order : (left > right) - (left < right);
}

/*
 * Keeps the last record of each key, if that is a put and no prefix of the key was deleted later.  A prefix
 * sorts right before the keys that it covers, so a stack has those that cover the current key.
 */
static void
keep_live_keys(Mirror *mirror)
{
	Deletion	stack[PGRAFT_KEY_MAX + 2] = {{"", mirror->bytes}};
	Deletion   *top = stack;
	size_t		n_live = 0;

	qsort(mirror->records, mirror->n_records, sizeof(char *), compare_records);
	for (size_t i = 0; i < mirror->n_records; i++)
	{
		const char *record = mirror->records[i];
		const char *key = record + 1;

		while (strncmp(key, top->prefix, strlen(top->prefix)) != 0)
			top--;
		if (record[0] == PGRAFT_MIRROR_DELETE_PREFIX)
		{
			Deletion	deletion = {key, Max(record, top->last)};

			top += strcmp(key, top->prefix) != 0;
			*top = deletion;
		}
		else if (record[0] == PGRAFT_MIRROR_PUT && record >= top->last &&
				 (i + 1 == mirror->n_records || strcmp(key, mirror->records[i + 1] + 1) != 0))
			mirror->records[n_live++] = record;
	}
	mirror->n_records = n_live;
}

/* Writes the live keys in the format of dump/save.c.  Returns false after an error message. */
static bool
write_dump(const Mirror *mirror, const char *path, int mode)
{
	PQExpBuffer line = createPQExpBuffer();
	const char *owned = "";
	FILE	   *file;
	bool		is_written;

	for (size_t i = 0; i < mirror->n_records; i++)
		if (strcmp(mirror->records[i] + 1, CTL_OWNED_SETTINGS_KEY) == 0)
			owned = value_of(mirror->records[i]);
	printfPQExpBuffer(line, "{" TIME_FIELD "%s\", \"pgraft_dump\": 1, \"cluster\": ", mirror->time);
	ctl_append_json_string(line, mirror->head.cluster);
	appendPQExpBufferStr(line, ", \"file_settings\": [");
	for (char *names = pg_strdup(owned), *name; (name = strsep(&names, ",")) != NULL;)
	{
		for (char *at = name; *at != '\0'; at++)
			*at = (char) pg_ascii_tolower((unsigned char) *at);
		ctl_append_json_string(line, name + strspn(name, " "));
		appendPQExpBufferStr(line, names != NULL ? ", " : "");
	}
	appendPQExpBuffer(line, "], %s}\n{\"pgraft_kv_dump\":1,\"prefix\":\"\"}\n", mirror->shared);
	if (!ctl_write_file(path, line->data, mode))
		return false;
	file = fopen(path, "a");
	for (size_t i = 0; i < mirror->n_records && file != NULL; i++)
	{
		printfPQExpBuffer(line, "{\"key\" : ");
		ctl_append_json_string(line, mirror->records[i] + 1);
		appendPQExpBufferStr(line, ", \"value\" : ");
		ctl_append_json_string(line, value_of(mirror->records[i]));
		if (PQExpBufferBroken(line))
			pg_fatal("out of memory");
		fprintf(file, "%s}\n", line->data);
	}
	destroyPQExpBuffer(line);
	is_written = file != NULL &&
		fprintf(file, "{\"keys\":%zu," REVISION_FIELD UINT64_FORMAT "}\n", mirror->n_records, mirror->head.revision) > 0 &&
		!ferror(file);
	return (file != NULL && fclose(file) == 0 && is_written) ||
		ctl_fail("could not write file \"%s\": %m", path);
}

static const char *
value_of(const char *record)
{
	return strchr(record + 1, '\0') + 1;
}
