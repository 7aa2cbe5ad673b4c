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
#include "machine/machine.h"

#define ENDING ".before-apply"
#define N_FILES 5

static CtlAdoption state_of(const char *text);
static bool fits_cluster(const char *text, const CtlIdentity *identity);
static const char *read_system_id(const CtlApply *apply);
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
	const char *path = record_file(apply, "state");
	const char *text = ctl_read_or_empty(path);
	CtlAdoption state = state_of(text);

	if (state == CTL_NO_ADOPTION && access(path, F_OK) == 0)
		pg_fatal("file \"%s\" is damaged, or was written by a newer release", path);
	facts->adoption = CTL_NO_ADOPTION;
	if (state == CTL_NO_ADOPTION || strcmp(ctl_manifest_field(text, "system_id"), read_system_id(apply)) != 0 ||
		(state == CTL_ADOPTION_DONE && (identity->node_id == 0 || !fits_cluster(text, identity))))
		return;
	facts->adoption = state;
	facts->had_password = strcmp(ctl_manifest_field(text, "had_password"), "off") != 0;
	facts->had_pgbouncer = strcmp(ctl_manifest_field(text, "had_pgbouncer"), "on") == 0;
	facts->had_keepalived = strcmp(ctl_manifest_field(text, "had_keepalived"), "on") == 0;
}

bool
ctl_primary_was_adopted(const CtlApply *apply, PGconn *primary)
{
	const char *text = ctl_ask(primary, "SELECT pg_read_file(current_setting('data_directory') || '" ENDING "/state', 0, 9999, true)", NULL);
	CtlIdentity identity;

	ctl_exit_unless(ctl_read_identity(apply->facts->data_directory, &identity));
	return strcmp(ctl_manifest_field(text, "system_id"), ctl_ask(primary, "SELECT system_identifier FROM pg_control_system()", NULL)) == 0 &&
		(state_of(text) != CTL_ADOPTION_DONE || identity.node_id == 0 || fits_cluster(text, &identity));
}

bool
ctl_check_same_bundle(const CtlApply *apply)
{
	if (apply->facts->adoption != CTL_ADOPTION_BEGUN ||
		strcmp(ctl_manifest_field(ctl_read_or_empty(record_file(apply, "state")), "bundle"), bundle_digest(apply)) == 0)
		return true;
	pg_log_error("the unfinished adoption has begun with another bundle");
	pg_log_error_hint("Finish it with that one, or first use --undo.");
	return false;
}

bool
ctl_begin_adoption(const CtlApply *apply)
{
	if (apply->facts->adoption != CTL_NO_ADOPTION)
		return true;
	if (!ctl_remove_tree(record_file(apply, "")) || !ctl_make_directory(record_file(apply, ""), 0700))
		return ctl_fail("could not create directory \"%s\"", record_file(apply, ""));
	for (int i = 0; i < N_FILES; i++)
	{
		const char *path = changed_file(apply, i);
		char	   *text;

		if (access(path, F_OK) == 0 &&
			!(ctl_read_file(path, &text) && ctl_write_file(saved_file(apply, path, ""), text, 0600)))
			return false;
	}
	return ctl_advance_adoption(apply, CTL_ADOPTION_BEGUN);
}

bool
ctl_advance_adoption(const CtlApply *apply, CtlAdoption state)
{
	CtlFacts   *facts = apply->facts;
	PQExpBuffer text = createPQExpBuffer();
	CtlIdentity identity;

	if (!ctl_read_identity(facts->data_directory, &identity))
		return false;
	appendPQExpBufferStr(text, ctl_conf_entry("state", states[state]));
	appendPQExpBufferStr(text, ctl_conf_entry("system_id", read_system_id(apply)));
	appendPQExpBufferStr(text, ctl_conf_entry("cluster_uid", identity.node_id != 0 ? identity.cluster_uid : ""));
	appendPQExpBufferStr(text, ctl_conf_entry("bundle", bundle_digest(apply)));
	appendPQExpBufferStr(text, ctl_conf_entry("had_password", facts->had_password ? "on" : "off"));
	appendPQExpBufferStr(text, ctl_conf_entry("had_pgbouncer", facts->had_pgbouncer ? "on" : "off"));
	appendPQExpBufferStr(text, ctl_conf_entry("had_keepalived", facts->had_keepalived ? "on" : "off"));
	facts->adoption = state;
	return ctl_write_file(record_file(apply, "state"), text->data, 0600);
}

bool
ctl_keep_present_files(const CtlApply *apply)
{
	for (int i = 0; i < N_FILES; i++)
	{
		const char *path = changed_file(apply, i);

		if (!ctl_write_file(saved_file(apply, path, ".at-undo"), ctl_read_or_empty(path), 0600))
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

		if (access(saved, F_OK) != 0 ? !ctl_remove_file(path) :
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

static CtlAdoption
state_of(const char *text)
{
	for (CtlAdoption i = CTL_ADOPTION_BEGUN; i < lengthof(states); i++)
		if (strcmp(ctl_manifest_field(text, "state"), states[i]) == 0)
			return i;
	return CTL_NO_ADOPTION;
}

static bool
fits_cluster(const char *text, const CtlIdentity *identity)
{
	return strcmp(ctl_manifest_field(text, "cluster_uid"), identity->cluster_uid) == 0;
}

/* Returns the system identifier, or "" without data.  It comes first in pg_control, and never changes. */
static const char *
read_system_id(const CtlApply *apply)
{
	FILE	   *file = fopen(psprintf("%s/global/pg_control", apply->facts->data_directory), "r");
	uint64		id;
	bool		is_known = file != NULL && fread(&id, sizeof(id), 1, file) == 1;

	if (file != NULL)
		fclose(file);
	return is_known ? psprintf(INT64_FORMAT, (int64) id) : "";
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
		psprintf("%s/.pgpass", getenv("HOME"))
	};

	return paths[i];
}
