/*-------------------------------------------------------------------------
 *
 * archive_module.c
 *	  pgraft is the archiver's module, and passes each file on to the administrator's command or
 *	  library.
 *
 * So one gate (archive_gate.c) covers both.  PostgreSQL has no hook for this.  Its archiver
 * reads the variables XLogArchiveLibrary and XLogArchiveCommand, which say "pgraft" and ""
 * here.  The settings archive_library and archive_command are pointed to variables of this
 * file instead.  They are set, reloaded and shown as usual.
 *
 * PostgreSQL restarts the archiver when archive_library changes, but no longer sees that
 * change.  So the next file shuts the old module down and starts the new one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_module.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/lwlock.h"
#include "utils/guc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/timeout.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/setting_entries.h"

static void take_over(const char *name, char **variable, char **own, char *value);
static void load_module(void);
static bool is_configured(PGRAFT_ARCHIVE_STATE_ONLY);
static bool archive_file(PGRAFT_ARCHIVE_STATE_AND const char *file, const char *path);
static bool pass_on(const char *file, const char *path);
static void clean_up_after_error(void);
static void shut_down(PGRAFT_ARCHIVE_STATE_ONLY);

static char own_name[] = "pgraft";
static char no_command[] = "";

/* The values of the two settings; NULL = this server does not archive in HA mode. */
static char *library = NULL;
static char *command = NULL;

/* In the archiver: the administrator's module, and the value of "library" that named it. */
static PgraftArchiveModule module;
static char *loaded = NULL;

/* The memory context in which PostgreSQL would call that module. */
static MemoryContext module_context = NULL;

void
pgraft_ha_install_archive_module(void)
{
	if (!XLogArchivingActive())
		return;
	take_over("archive_library", &XLogArchiveLibrary, &library, own_name);
	take_over("archive_command", &XLogArchiveCommand, &command, no_command);
}

/*
 * Points a setting to pgraft's variable `own`, and gives PostgreSQL's variable a fixed
 * value.  Raises FATAL if the setting is not stored in `variable`.
 */
static void
take_over(const char *name, char **variable, char **own, char *value)
{
	if (!pgraft_redirect_setting(name, variable, own))
		ereport(FATAL,
				(errmsg("this PostgreSQL stores the setting \"%s\" differently from the one that pgraft was built for", name),
				 errhint("Rebuild pgraft for this server.")));
	*own = *variable;
	*variable = value;

	/* PostgreSQL's hook would show its own variable */
	pgraft_set_show_hook(name, NULL);
}

bool
pgraft_ha_is_set_to_archive(void)
{
	return library != NULL && (library[0] != '\0' || command[0] != '\0');
}

/* ----------------------------------------------------------------
 * In the archiver
 * ----------------------------------------------------------------
 */

PGRAFT_ARCHIVE_MODULE_INIT
{
	static const ArchiveModuleCallbacks own = {
		.check_configured_cb = is_configured,
		.archive_file_cb = archive_file,
		.shutdown_cb = shut_down
	};

	/* true also if the administrator's setting names pgraft itself */
	static bool called = false;

	if (called || library == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("pgraft cannot be used as \"archive_library\""),
				 errhint("Name the library of your backup tool, or use \"archive_command\".")));
	called = true;
	load_module();
	pgraft_return_archive_callbacks(&own);
}

/*
 * Starts the administrator's library, or PostgreSQL's module for shell commands, unless it
 * is already loaded.  Shuts the previous module down first.
 */
static void
load_module(void)
{
	ArchiveModuleInit init = shell_archive_init;
	MemoryContext context;

	if (PGRAFT_ARCHIVE_SETTINGS_EXCLUDE && library[0] != '\0' && command[0] != '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"archive_command\" and \"archive_library\" are both set"),
				 errhint("Set one of them to ''.")));
	if (loaded != NULL && strcmp(loaded, library) == 0)
		return;
	shut_down(PGRAFT_ARCHIVE_STATE_OF(&module));
	context = MemoryContextSwitchTo(TopMemoryContext);
	if (library[0] != '\0')
		init = (ArchiveModuleInit) load_external_function(library, "_PG_archive_module_init", true, NULL);
	pgraft_start_archive_module(&module, init);
	if (module.callbacks.archive_file_cb == NULL)
		ereport(ERROR,
				(errmsg("archive library \"%s\" has no function that archives a file", library)));
	loaded = pstrdup(library);
	MemoryContextSwitchTo(context);
}

/*
 * Returns whether the administrator's module is configured.  PostgreSQL calls this before
 * each file, so it also loads a changed library.
 */
static bool
is_configured(PGRAFT_ARCHIVE_STATE_ONLY)
{
	bool		configured;

	load_module();
	XLogArchiveCommand = command;
	configured = module.callbacks.check_configured_cb == NULL ||
		module.callbacks.check_configured_cb(PGRAFT_ARCHIVE_STATE_OF(&module));
	XLogArchiveCommand = no_command;
	return configured;
}

/*
 * Archives a file if the gate is open, and returns whether PostgreSQL may mark it as done.
 * It uses its own memory context, because PostgreSQL 15 and 16 free nothing between two
 * files.
 */
static bool
archive_file(PGRAFT_ARCHIVE_STATE_AND const char *file, const char *path)
{
	static MemoryContext context = NULL;
	bool		done;

	/* counted first, because a failure can end this process */
	pg_atomic_fetch_add_u32(&pgraft_ha_shared->archive_attempts, 1);
	if (!pgraft_ha_pass_archive_gate(file))
		return false;
	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, "pgraft archiver", ALLOCSET_SMALL_SIZES);
	module_context = MemoryContextSwitchTo(context);
	done = pgraft_ha_may_use_repository(file) && pgraft_ha_archive_or_keep(file, path, pass_on);
	MemoryContextSwitchTo(module_context);
	MemoryContextReset(context);
	if (done)
		pg_atomic_write_u32(&pgraft_ha_shared->archive_attempts, 0);
	return done;
}

/*
 * Gives a file to the administrator's module, and returns whether that has archived it.  From
 * PostgreSQL 17 on, a library refuses with an error, and expects its caller to clean up.
 */
static bool
pass_on(const char *file, const char *path)
{
	MemoryContext context = MemoryContextSwitchTo(module_context);
	volatile bool archived = false;

	XLogArchiveCommand = command;
	PG_TRY();
	{
		archived = pgraft_archive_file(&module, file, path);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(module_context);
		clean_up_after_error();
	}
	PG_END_TRY();
	XLogArchiveCommand = no_command;
	MemoryContextSwitchTo(context);
	return archived;
}

/* Logs a library's error and releases its resources, as PostgreSQL's archiver does. */
static void
clean_up_after_error(void)
{
	HOLD_INTERRUPTS();
	EmitErrorReport();
	FlushErrorState();
	disable_all_timeouts(false);
	LWLockReleaseAll();
	ConditionVariableCancelSleep();
	pgstat_report_wait_end();
	if (AuxProcessResourceOwner != NULL)
		ReleaseAuxProcessResources(false);
	AtEOXact_Files(false);
	AtEOXact_HashTables(false);
	RESUME_INTERRUPTS();
}

/* Shuts the administrator's module down, if one is loaded. */
static void
shut_down(PGRAFT_ARCHIVE_STATE_ONLY)
{
	if (loaded == NULL)
		return;
	pfree(loaded);
	loaded = NULL;
	if (module.callbacks.shutdown_cb != NULL)
		module.callbacks.shutdown_cb(PGRAFT_ARCHIVE_STATE_OF(&module));
}
