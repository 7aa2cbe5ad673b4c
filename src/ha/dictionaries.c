/*-------------------------------------------------------------------------
 *
 * dictionaries.c
 *	  Loads the text search dictionaries of a database in the fitness probe, as a session would.
 *
 * A large dictionary takes seconds.  So the outcome of each load is kept in shared memory, and counts for all
 * databases until the options or the files change.  A failure is also tried again after a reload, after a
 * change of another dictionary, and after some minutes, because its cause can be elsewhere.
 *
 * A load can crash the server, and the next probe must not repeat that.  So a marker exists in the data
 * directory during each load, with the postmaster's start time.  One that is left counts as a defect.  If
 * another postmaster has left it, the whole server may have been killed, so there is a second attempt.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/dictionaries.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_ts_template.h"
#include "commands/defrem.h"
#include "common/hashfn.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "pgraft/differences.h"
#include "pgraft/dictionary_files.h"
#include "pgraft/ha.h"
#include "pgraft/shmem.h"

#define RETRY_MS 600000
#define MARKER "pgsql_tmp.dictionary_"	/* base backups skip such names */

typedef struct Dictionary
{
	FormData_pg_ts_dict row;
	List	   *options;		/* of DefElem */
	List	   *files;			/* the paths that its options can mean */
	uint32		definition;		/* a hash that is equal on all members */
	uint64		stamp;			/* changes with the definition and the files */
} Dictionary;

static List *list_dictionaries(void);
static void find_files(Dictionary *dictionary);
static bool recall(uint64 key, PgraftDictionaryLoad *load);
static PgraftDictionaryLoad load_and_remember(Dictionary *dictionary, uint64 failure_key);
static bool begin_load(uint64 stamp);
static void end_load(int code, Datum arg);
static void quit_load(SIGNAL_ARGS);
static void initialize(void *dictionary);

static char marker[sizeof(MARKER) + 16];
static volatile sig_atomic_t is_loading = false;

/* The options that name a file in the templates of PostgreSQL and its contrib modules. */
static const struct
{
	const char *option;
	const char *extension;
}			file_options[] = {
	{"stopwords", "stop"}, {"synonyms", "syn"}, {"dictfile", "dict"}, {"dictfile", "ths"}, {"afffile", "affix"},
	{"rules", "rules"}
};

uint64
pgraft_check_dictionaries(PgraftDefects *defects)
{
	List	   *dictionaries = list_dictionaries();
	uint64		circumstances = (uint64) PgReloadTime + pgraft_monotonic_ms() / RETRY_MS;
	uint32		definitions = 0;
	uint32		contents = 0;
	ListCell   *cell;

	foreach(cell, dictionaries)
		circumstances += ((Dictionary *) lfirst(cell))->stamp;
	foreach(cell, dictionaries)
	{
		Dictionary *dictionary = lfirst(cell);
		uint64		failure_key = hash_combine64(dictionary->stamp, circumstances);
		PgraftDictionaryLoad load;

		if (!recall(dictionary->stamp, &load) && !recall(failure_key, &load))
			load = load_and_remember(dictionary, failure_key);
		if (load.error[0] != '\0')
			pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, dictionary->definition),
							  psprintf("text search dictionary \"%s\": %s", NameStr(dictionary->row.dictname),
									   load.error), NULL);
		else
		{
			definitions += dictionary->definition;
			contents += load.contents;
		}
	}
	return pgraft_profile_of_hash(PGRAFT_FIELD_DICTIONARIES, definitions) |
		pgraft_profile_of_hash(PGRAFT_FIELD_WORDS, contents);
}

/* Returns a Dictionary for each row of pg_ts_dict. */
static List *
list_dictionaries(void)
{
	Relation	relation = table_open(TSDictionaryRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	List	   *dictionaries = NIL;
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Dictionary *dictionary = palloc0(sizeof(Dictionary));
		bool		is_null;
		Datum		options = heap_getattr(row, Anum_pg_ts_dict_dictinitoption, RelationGetDescr(relation),
										   &is_null);
		const char *definition;

		memcpy(&dictionary->row, GETSTRUCT(row), sizeof(dictionary->row));
		definition = psprintf("%u %s", dictionary->row.dicttemplate, is_null ? "" : TextDatumGetCString(options));
		dictionary->options = is_null ? NIL : deserialize_deflist(options);
		dictionary->definition = hash_bytes((const unsigned char *) definition, (int) strlen(definition));
		dictionary->stamp = hash_bytes_extended((const unsigned char *) definition, (int) strlen(definition),
												(uint64) GetDatabaseEncoding());
		find_files(dictionary);
		dictionaries = lappend(dictionaries, dictionary);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return dictionaries;
}

/* Lists the existing files of a dictionary, and adds their state to its stamp. */
static void
find_files(Dictionary *dictionary)
{
	ListCell   *cell;

	foreach(cell, dictionary->options)
	{
		DefElem    *option = lfirst(cell);

		for (size_t i = 0; i < lengthof(file_options); i++)
		{
			struct stat file;
			char	   *path;

			if (pg_strcasecmp(option->defname, file_options[i].option) != 0)
				continue;
			path = psprintf("%s/%s.%s", pgraft_dictionary_directory(), defGetString(option), file_options[i].extension);
			if (first_dir_separator(defGetString(option)) != NULL || stat(path, &file) != 0)
				continue;
			dictionary->files = lappend(dictionary->files, path);
			dictionary->stamp = hash_combine64(dictionary->stamp, file.st_ino + (uint64) file.st_size);
			dictionary->stamp = hash_bytes_extended((unsigned char *) &file.st_ctim, sizeof(file.st_ctim),
													dictionary->stamp);
		}
	}
}

/* Finds the outcome of an earlier load.  Returns false if there is none. */
static bool
recall(uint64 key, PgraftDictionaryLoad *load)
{
	PgraftFitnessShared *shared = &pgraft_ha_shared->fitness;
	bool		is_found = false;

	SpinLockAcquire(&shared->lock);
	for (uint64 i = 0; i < Min(shared->n_loads, lengthof(shared->loads)) && !is_found; i++)
		if ((is_found = shared->loads[i].key == key))
			*load = shared->loads[i];
	SpinLockRelease(&shared->lock);
	return is_found;
}

/*
 * Loads a dictionary, and returns the outcome.  A missing library has its own check.  initdb creates
 * dictionaries for all languages, whatever the encoding, so of those only a file that is missing counts.
 * A thesaurus may find its subdictionary through the search_path of the roles that use it.
 */
static PgraftDictionaryLoad
load_and_remember(Dictionary *dictionary, uint64 failure_key)
{
	PgraftFitnessShared *shared = &pgraft_ha_shared->fitness;
	PgraftDictionaryLoad load = {.key = dictionary->stamp};
	const ErrorData *error;
	ListCell   *cell;

	if (!begin_load(dictionary->stamp))
	{
		snprintf(load.error, sizeof(load.error),
				 "loading it has crashed the server; to try again, remove \"%s\" from the data directory", marker);
		return load;
	}
	error = pgraft_attempt(initialize, dictionary);
	end_load(0, (Datum) 0);
	foreach(cell, dictionary->files)
		load.contents = hash_combine(load.contents, pgraft_hash_file(lfirst(cell)));
	if (error != NULL && error->sqlerrcode == ERRCODE_UNDEFINED_FILE)
		return load;
	if (error != NULL && error->sqlerrcode != ERRCODE_UNDEFINED_OBJECT &&
		(dictionary->row.oid >= FirstNormalObjectId || error->sqlerrcode == ERRCODE_CONFIG_FILE_ERROR))
	{
		load.key = failure_key;
		strlcpy(load.error, error->context != NULL ? psprintf("%s (%s)", error->message, error->context) :
				error->message, sizeof(load.error));
	}
	SpinLockAcquire(&shared->lock);
	shared->loads[shared->n_loads++ % lengthof(shared->loads)] = load;
	SpinLockRelease(&shared->lock);
	return load;
}

/* Records the attempt in the dictionary's marker.  Returns false instead if an earlier one has crashed. */
static bool
begin_load(uint64 stamp)
{
	static bool has_handlers = false;
	TimestampTz starts[2];
	ssize_t		length;
	int			fd;

	if (!has_handlers)
	{
		on_proc_exit(end_load, (Datum) 0);
		pqsignal(SIGQUIT, quit_load);
		has_handlers = true;
	}
	snprintf(marker, sizeof(marker), MARKER "%016llx", (unsigned long long) stamp);
	fd = OpenTransientFile(marker, O_RDWR | O_CREAT | O_APPEND);
	length = fd >= 0 ? read(fd, starts, sizeof(starts)) : -1;
	is_loading = length != sizeof(starts) && (length != sizeof(starts[0]) || starts[0] != PgStartTime);

	/* with this code the probe is inconclusive */
	if (is_loading && (length < 0 || write(fd, &PgStartTime, sizeof(PgStartTime)) != sizeof(PgStartTime)))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				 errmsg("could not write file \"%s\": %m", marker)));
	CloseTransientFile(fd);
	return is_loading;
}

/* Removes the marker of the load that is under way.  This also runs at an exit, and in a signal handler. */
static void
end_load(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (is_loading)
		(void) unlink(marker);
	is_loading = false;
}

/* Handles an immediate shutdown or the crash of another process, for which the dictionary is not to blame. */
static void
quit_load(SIGNAL_ARGS)
{
	end_load(0, (Datum) 0);
	SignalHandlerForCrashExit(postgres_signal_arg);
}

/* Calls the function of a dictionary's template that reads the files, with the rights of its owner. */
static void
initialize(void *dictionary)
{
	const Dictionary *own = dictionary;
	HeapTuple	row = SearchSysCacheCopy1(TSTEMPLATEOID, ObjectIdGetDatum(own->row.dicttemplate));
	Oid			function = row != NULL ? ((Form_pg_ts_template) GETSTRUCT(row))->tmplinit : InvalidOid;

	if (!OidIsValid(function))
		return;
	SetUserIdAndSecContext(own->row.dictowner, SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION);
	PushActiveSnapshot(GetTransactionSnapshot());
	(void) OidFunctionCall1(function, PointerGetDatum(own->options));
	PopActiveSnapshot();
}
