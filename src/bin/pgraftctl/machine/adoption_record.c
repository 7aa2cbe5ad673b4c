/*-------------------------------------------------------------------------
 *
 * adoption_record.c
 *	  Records how far "apply --adopt" is, and what an undo must restore.
 *
 * The record is the directory DIR.before-apply.  Its file "state" is written last, so without it nothing has
 * been changed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/adoption_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "datadir/journal.h"
#include "machine/machine.h"

#define ENDING ".before-apply"
#define N_FILES 6
#define MAPS CTL_DEBIAN_CONFIGURATION "/pg_ident.conf"

static CtlAdoption read_state(const char *path, const char *text, CtlApplyJournal *journal);
static const char *system_id_text(const CtlApply *apply);
static const char *bundle_digest(const CtlApply *apply);
static const char *record_file(const CtlApply *apply, const char *name);
static const char *saved_file(const CtlApply *apply, const char *path, const char *suffix);
static const char *changed_file(const CtlApply *apply, int i);

static const char *const states[] = {
	[CTL_ADOPTION_BEGUN] = "begun",[CTL_ADOPTION_DONE] = "done",[CTL_ADOPTION_UNDOING] = "undoing",
	[CTL_ADOPTION_RESTORED] = "restored"
};

void
ctl_read_adoption(const CtlApply *apply, const CtlIdentity *identity)
{
	CtlFacts   *facts = apply->facts;
	CtlApplyJournal journal;
	CtlAdoption state = read_state(record_file(apply, "state"), NULL, &journal);

	facts->adoption = CTL_NO_ADOPTION;
	if (state == CTL_NO_ADOPTION || strcmp(journal.system_id, system_id_text(apply)) != 0 ||
		(state == CTL_ADOPTION_DONE &&
		 (identity->node_id == 0 || strcmp(journal.cluster_uid, identity->cluster_uid) != 0)))
		return;
	facts->adoption = state;
	facts->had_password = journal.had_password;
	facts->had_pgbouncer = journal.had_pgbouncer;
	facts->had_keepalived = journal.had_keepalived;
}

bool
ctl_primary_was_adopted(const CtlApply *apply, PGconn *primary)
{
	const char *path = psprintf("%s" ENDING "/state", ctl_ask(primary, "SHOW data_directory", NULL));
	PGresult   *file = ctl_read(primary, "SELECT pg_read_file($1, 0, 9999, true)", 1, &path, CTL_OR_EXIT);
	CtlApplyJournal journal;
	CtlAdoption state;
	CtlIdentity identity;

	if (PQgetisnull(file, 0, 0))
		return false;
	state = read_state(psprintf("%s:%s", PQhost(primary), path), ctl_value(file), &journal);
	ctl_exit_unless(ctl_read_identity(apply->facts->data_directory, &identity));
	return strcmp(journal.system_id, ctl_ask(primary, "SELECT system_identifier FROM pg_control_system()", NULL)) == 0 &&
		(state != CTL_ADOPTION_DONE || identity.node_id == 0 ||
		 strcmp(journal.cluster_uid, identity.cluster_uid) == 0);
}

bool
ctl_check_same_bundle(const CtlApply *apply)
{
	CtlApplyJournal journal;

	if (apply->facts->adoption != CTL_ADOPTION_BEGUN ||
		(read_state(record_file(apply, "state"), NULL, &journal) != CTL_NO_ADOPTION &&
		 strcmp(journal.bundle, bundle_digest(apply)) == 0))
		return true;
	pg_log_error("the unfinished adoption has begun with another bundle");
	pg_log_error_hint("Finish it with that one, or first use --undo.");
	return false;
}

bool
ctl_begin_adoption(const CtlApply *apply, const char *settings)
{
	if (!ctl_remove_tree(record_file(apply, "")) || !ctl_make_directory(record_file(apply, ""), 0700))
		return ctl_fail("could not create directory \"%s\"", record_file(apply, ""));
	for (int i = 0; i < N_FILES; i++)
	{
		const char *path = changed_file(apply, i);
		char	   *text;

		if ((access(path, F_OK) == 0 || errno != ENOENT) &&
			!(ctl_read_file(path, &text) && ctl_write_file(saved_file(apply, path, ""), text, 0600)))
			return false;
	}
	return ctl_write_file(record_file(apply, CTL_SAVED_SETTINGS), settings, 0600) &&
		ctl_advance_adoption(apply, CTL_ADOPTION_BEGUN);
}

const char *
ctl_saved_text(const CtlApply *apply, const char *name)
{
	return ctl_read_or_empty(record_file(apply, name));
}

bool
ctl_advance_adoption(const CtlApply *apply, CtlAdoption state)
{
	CtlFacts   *facts = apply->facts;
	CtlApplyJournal journal = {
		.state = states[state], .system_id = system_id_text(apply), .bundle = bundle_digest(apply),
		.had_password = facts->had_password, .had_pgbouncer = facts->had_pgbouncer,
		.had_keepalived = facts->had_keepalived
	};
	CtlIdentity identity;

	if (!ctl_read_identity(facts->data_directory, &identity))
		return false;
	journal.cluster_uid = identity.cluster_uid;
	facts->adoption = state;
	return ctl_write_apply_journal(record_file(apply, "state"), &journal);
}

bool
ctl_keep_present_files(const CtlApply *apply)
{
	for (int i = 0; i < N_FILES; i++)
	{
		const char *path = changed_file(apply, i);
		const char *text;

		if (!ctl_read_if_present(path, &text) || !ctl_write_file(saved_file(apply, path, ".at-undo"), text, 0600))
			return false;
	}
	return true;
}

bool
ctl_restore_saved_files(const CtlApply *apply)
{
	for (int i = 0; i < N_FILES; i++)
	{
		const char *path = changed_file(apply, i);
		const char *saved = saved_file(apply, path, "");
		char	   *text;

		/* a record of release 1.6 lacks the maps */
		if (access(saved, F_OK) != 0 && errno == ENOENT ? strcmp(path, MAPS) != 0 && !ctl_remove_file(path) :
			!ctl_read_file(saved, &text) ||
			!(access(path, F_OK) == 0 ? ctl_replace_file(path, text) : ctl_write_file(path, text, 0600)))
			return false;
	}
	return true;
}

bool
ctl_end_adoption(const CtlApply *apply)
{
	const char *directory = record_file(apply, "");
	const char *kept = psprintf("%s." INT64_FORMAT, directory, (int64) time(NULL));

	if (rename(directory, kept) != 0)
		return ctl_fail("could not rename \"%s\": %m", directory);
	ctl_progress("The configuration files from before and after the adoption are in \"%s\".\n", kept);
	return true;
}

/* Reads the journal as ctl_read_apply_journal() does, and returns its state.  Exits if it is unreadable. */
static CtlAdoption
read_state(const char *path, const char *text, CtlApplyJournal *journal)
{
	ctl_exit_unless(ctl_read_apply_journal(path, text, journal));
	if (!journal->exists)
		return CTL_NO_ADOPTION;
	for (CtlAdoption i = CTL_ADOPTION_BEGUN; i < lengthof(states); i++)
		if (strcmp(journal->state, states[i]) == 0)
			return i;
	pg_fatal("file \"%s\" is damaged, or was written by a newer release", path);
}

/* Returns the system identifier as SQL shows it, or "" without data.  Exits if it cannot be read. */
static const char *
system_id_text(const CtlApply *apply)
{
	uint64		id;

	ctl_exit_unless(ctl_read_system_id(ctl_paths(apply->facts->data_directory)->control_file, &id));
	return id != 0 ? psprintf(INT64_FORMAT, (int64) id) : "";
}

static const char *
bundle_digest(const CtlApply *apply)
{
	return ctl_digest(apply->bundle.parts[CTL_PART_MANIFEST]);
}

static const char *
record_file(const CtlApply *apply, const char *name)
{
	return psprintf("%s" ENDING "%s%s", apply->facts->data_directory, name[0] != '\0' ? "/" : "", name);
}

static const char *
saved_file(const CtlApply *apply, const char *path, const char *suffix)
{
	return record_file(apply, psprintf("%s%s", last_dir_separator(path) + 1, suffix));
}

/* Returns one of the user's files that an adoption changes. */
static const char *
changed_file(const CtlApply *apply, int i)
{
	const char *paths[N_FILES] = {
		CTL_DEBIAN_CONFIGURATION "/postgresql.conf", CTL_DEBIAN_CONFIGURATION "/pg_hba.conf",
		CTL_DEBIAN_CONFIGURATION "/start.conf", ctl_paths(apply->facts->data_directory)->auto_conf,
		psprintf("%s/.pgpass", getenv("HOME")), MAPS
	};

	return paths[i];
}
