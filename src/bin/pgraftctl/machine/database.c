/*-------------------------------------------------------------------------
 *
 * database.c
 *	  Inspects the machine's Debian cluster, and replaces the database that PostgreSQL's package creates.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/database.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"
#include "machine/machine.h"
#include "repair/repair.h"
#include "server/gate.h"

static bool is_to_adopt(const CtlApply *apply, const CtlLocalMember *member);
static bool check_other_versions(void);
static bool refuse_version(const char *version);
static bool check_member(const CtlApply *apply);
static bool has_partial_restore(const CtlApply *apply);
static bool hand_over_restored_data(const CtlApply *apply);

bool
ctl_inspect_database(const CtlApply *apply)
{
	CtlFacts   *facts = apply->facts;
	const char *directory = ctl_is_packaged(CTL_DEBIAN_CLUSTER) ?
		ctl_packaged_data(CTL_DEBIAN_CONFIGURATION) : "/var/lib/postgresql/" CTL_DEBIAN_CLUSTER;
	CtlLocalMember member;

	if (directory == NULL)
		return ctl_fail("could not read the configuration in \"" CTL_DEBIAN_CONFIGURATION "\"");
	strlcpy(facts->data_directory, directory, sizeof(facts->data_directory));
	if (!ctl_admit_command(directory, PGRAFT_FOR_JOIN, &member))
		return false;
	facts->restore = ctl_unfinished_restore(apply);
	facts->cluster[0] = '\0';
	facts->is_running = member.facts.is_running;
	if (member.facts.has[PGRAFT_HAS_FINISHED_UPGRADE] && ctl_has_data(member.upgrade.new_directory))
		return refuse_version(member.upgrade.major);

	ctl_read_adoption(apply, &member.identity);
	if (!apply->adopts && facts->adoption != CTL_NO_ADOPTION && facts->adoption != CTL_ADOPTION_DONE)
	{
		pg_log_error("the adoption of this machine's database is not complete");
		pg_log_error_hint("Repeat the command with %s--undo.", facts->adoption == CTL_ADOPTION_BEGUN ? "--adopt or " : "");
		return false;
	}
	if (is_to_adopt(apply, &member))
	{
		facts->database = CTL_DATABASE_TO_ADOPT;
		return facts->adoption != CTL_NO_ADOPTION || check_other_versions();
	}

	/* a restore was interrupted before "init" */
	if (ctl_restores(facts->restore) && ctl_has_data(directory) && !member.join.exists)
	{
		facts->database = CTL_DATABASE_FOUNDING;
		return check_member(apply);
	}

	/* a member that has lost its disk is not a new machine */
	if (member.identity.node_id == 0 && !member.join.unfinished && !ctl_exists(CTL_DEBIAN_CONFIGURATION, "pgraft.conf"))
	{
		facts->database = !ctl_has_data(directory) && ctl_exists(CTL_DEBIAN_CONFIGURATION, "conf.d/pgraft-defaults.conf") ?
			CTL_DATABASE_JOINING : CTL_DATABASE_UNUSED;
		return check_other_versions() && ctl_check_unused(apply);
	}
	facts->database = member.join.unfinished && !member.join.joins ? CTL_DATABASE_FOUNDING :
		member.join.unfinished || !ctl_has_data(directory) ? CTL_DATABASE_JOINING : CTL_DATABASE_MEMBER;
	if (facts->database == CTL_DATABASE_MEMBER && member.identity.node_id != 0)
		strlcpy(facts->cluster, member.identity.cluster_uid, sizeof(facts->cluster));
	return check_member(apply) && ctl_check_wal_disk(directory);
}

/* Returns whether the database belongs to an adoption, and is not a complete member. */
static bool
is_to_adopt(const CtlApply *apply, const CtlLocalMember *member)
{
	CtlAdoption state = apply->facts->adoption;

	if (state != CTL_NO_ADOPTION)
		return state >= CTL_ADOPTION_UNDOING || (state == CTL_ADOPTION_BEGUN && !member->adoption.finished);
	return apply->adopts && member->identity.node_id == 0 && !member->join.exists &&
		ctl_has_data(apply->facts->data_directory) && access(CTL_APPLIED_MANIFEST, F_OK) != 0;
}

/* The search path leads to the newest pgraftctl, which is not the member's before a major upgrade. */
static bool
check_other_versions(void)
{
	for (char **version = ctl_list_directory("/etc/postgresql"); *version != NULL; version++)
		if (ctl_exists("/etc/postgresql", psprintf("%s/main/pgraft.conf", *version)))
			return refuse_version(*version);
	return true;
}

/* Reports that the member has another major version.  Returns false. */
static bool
refuse_version(const char *version)
{
	pg_log_error("this machine has a member with PostgreSQL %s, but this pgraftctl belongs to PostgreSQL " PG_MAJORVERSION, version);
	pg_log_error_hint("Use \"/usr/lib/postgresql/%s/bin/pgraftctl\".", version);
	return false;
}

/* Checks that an existing member is the one of the bundle. */
static bool
check_member(const CtlApply *apply)
{
	const CtlMachine *self = apply->bundle.self;
	const char *own = ctl_read_or_empty(CTL_DEBIAN_CONFIGURATION "/pgraft.conf");

	if (access(CTL_APPLIED_MANIFEST, F_OK) != 0 ||
		(own[0] != '\0' && !ctl_has_settings(own, "pgraft.ssl_ca_file = '" CTL_MEMBER_CERTIFICATES "/ca.crt'")))
	{
		pg_log_error("the member in \"%s\" was not set up by this command, so it is left alone", apply->facts->data_directory);
		pg_log_error_hint("Manage it with \"pgraftctl config\" and \"pgraftctl hba\".");
		return false;
	}
	if (apply->facts->database != CTL_DATABASE_MEMBER ||
		(ctl_has_settings(own, psprintf("pgraft.node_id = %d\npgraft.address = '%s'\n", self->id, self->address)) &&
		 ctl_is_witness(apply->facts->data_directory) == self->is_witness))
		return true;
	pg_log_error("this machine's member has another name, address or role than \"%s\" in the bundle", self->name);
	pg_log_error_hint("Check that this is the bundle of this machine.  To change any of these, add a new machine to the cluster file, and then use \"pgraftctl remove\".");
	return false;
}

static bool
has_partial_restore(const CtlApply *apply)
{
	return ctl_restores(apply->facts->restore) && !ctl_has_data(apply->facts->data_directory);
}

bool
ctl_check_unused(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;

	if (has_partial_restore(apply))
		return true;
	if (!ctl_check_disks(directory))
		return false;
	if (ctl_is_unused_database(directory))
		return true;
	pg_log_error("the database in \"%s\" may have data, so it is left alone", directory);
	pg_log_error_hint("To make it the database of a new cluster, use --adopt.");
	pg_log_error_hint("If you do not need it, delete it with \"sudo pg_dropcluster --stop " PG_MAJORVERSION " main\".");
	return false;
}

bool
ctl_clear_database(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;

	if (has_partial_restore(apply))
	{
		ctl_empty_directory(ctl_paths(directory)->wal, "lost+found");

		/* the next attempt reuses the other files */
		if (ctl_founds_from_backup(apply) && ctl_is_packaged(CTL_DEBIAN_CLUSTER))
			return true;
		ctl_discard_copy(directory, NULL);
		if (!ctl_forget_restore(apply))
			return false;
	}
	if (!ctl_is_packaged(CTL_DEBIAN_CLUSTER) &&
		(!ctl_check_unused(apply) || !ctl_create_unused_database(directory)))
		return ctl_fail("could not create the Debian cluster " CTL_DEBIAN_CLUSTER);
	if ((ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK) ||
		!ctl_check_unused(apply) || !ctl_make_parent(directory) || !ctl_make_directory(directory, 0700) ||
		!ctl_keep_stopped(directory))
		return false;
	return ctl_delete_unused_database(directory);
}

bool
ctl_found_cluster(const CtlApply *apply)
{
	const CtlSpec *spec = apply->bundle.spec;
	const CtlMachine *self = apply->bundle.self;
	const char *directory = apply->facts->data_directory;

	/* an interrupted creation may be resumed much later */
	if (apply->facts->restore == CTL_MAY_REPLACE && !ctl_check_locked_out(apply))
		return false;
	if (apply->facts->restore != CTL_MAY_REPLACE && ctl_inspect_repository(apply) != CTL_REPOSITORY_UNUSED)
		return ctl_fail("cannot create the cluster, because the backup repository is no longer known to be empty");
	if (ctl_restores(apply->facts->restore) && !hand_over_restored_data(apply))
		return false;
	ctl_progress("Creating cluster \"%s\" ...\n", ctl_spec_get(spec, "cluster"));
	return ctl_run_tool(CTL_WORDS(ctl_find_program("pgraftctl"), "init", "--no-start", "-D", directory,
								  "--timeout", psprintf("%d", apply->options->timeout_seconds),
								  "--cluster-id", ctl_spec_get(spec, "cluster"), "--node-id", psprintf("%d", self->id),
								  "--name", self->name, "--address", self->address, "--pg-port", CppAsString2(CTL_POSTGRES_PORT),
								  psprintf("--certificates=%s", CTL_MEMBER_CERTIFICATES), "--server-certificate=replace",
								  "--password-file", ctl_memory_file(apply->bundle.parts[CTL_PART_PASSWORD]),
								  "--locale", ctl_spec_get(spec, "locale"),
								  ctl_spec_is_on(spec, "data_checksums") ? "--data-checksums" : "--no-data-checksums"));
}

/*
 * Stages the dump, and begins the journal of "init", which otherwise refuses data whose configuration is
 * elsewhere.
 */
static bool
hand_over_restored_data(const CtlApply *apply)
{
	const CtlMachine *self = apply->bundle.self;
	CtlMemberSpec spec = {
		.data_directory = apply->facts->data_directory, .node_id = self->id, .name = self->name,
		.address = self->address, .consensus_port = CTL_CONSENSUS_PORT, .postgres_port = CTL_POSTGRES_PORT
	};

	if (!ctl_has_data(spec.data_directory))
		return ctl_fail("the restored data in \"%s\" is missing; mount its disk, or rebuild this machine", spec.data_directory);
	return ctl_stage_dump(spec.data_directory, apply->facts->restore == CTL_MAY_COPY) &&
		ctl_record_progress(&spec, "", false);
}
