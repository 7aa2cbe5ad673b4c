/*-------------------------------------------------------------------------
 *
 * journal.c
 *	  The journals of init, join, adopt, apply, upgrade and leave: how far a command is.
 *
 * A command writes its journal before it changes anything, and after each step that decides how
 * it is continued or undone.  Each write replaces the whole file, atomically and durably.
 *
 *		DIR.join		the member's options, and whether "init" or "join" is unfinished.  It stays,
 *						because the configuration is lost with the data directory.
 *		DIR.adopt/		the journal "about", the server's three configuration files as they were,
 *						and pgraft.conf as it was written.  It stays until the server leaves.
 *		DIR.before-apply/	the journal "state" of "apply --adopt", and the files that an undo restores.
 *		DIR.upgrade		the step, and the old and new paths.  It stays to say where the server is.
 *		DIR.leave		one word, "standby" or "primary": what the server was when it left.
 *
 * FORMAT: a table of fields describes each journal.  Each field has a line "name value".  A value
 * that would not survive in a line is quoted as in a shell: name=$'a\nb'.  DIR.join is meant to be
 * copied into a command, so it has its fields in one line of options, "--name value".  The rest of
 * --from follows in a line, then "unfinished" and "keeps the data" if they apply.  All releases
 * read and write these forms.  From release 1.4 on, an unfinished "join" adds "joins".
 * The journal of "apply" has lines "name = 'value'", and "on" or "off" for a flag.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/journal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "datadir/journal_format.h"
#include "util/spawn.h"

#define ABOUT "about"
#define UNFINISHED "unfinished"
#define KEEPS_DATA "keeps the data"
#define JOINS "joins"

#define OPTION(member) offsetof(CtlJoinJournal, spec.member)

static const Field member_fields[] = {
	{"pgdata", TEXT, OPTION(data_directory)},
	{"node-id", NUMBER, OPTION(node_id)},
	{"name", TEXT, OPTION(name)},
	{"address", TEXT, OPTION(address)},
	{"port", NUMBER, OPTION(consensus_port)},
	{"pg-address", OPTIONAL_TEXT, OPTION(postgres_address)},
	{"pg-port", NUMBER, OPTION(postgres_port)},
	{"socket-directory", OPTIONAL_TEXT, OPTION(socket_directory)},
	{"cluster-id", OPTIONAL_TEXT, OPTION(cluster_id)},
	{"certificates", OPTIONAL_TEXT, OPTION(certificates)},
	{"role", OPTIONAL_TEXT, OPTION(role)},
	{"site", OPTIONAL_TEXT, OPTION(site)},
	{NULL, TEXT, 0}
};

static const Field adopt_fields[] = {
	{"main_file", TEXT, offsetof(CtlRecord, main_file)},
	{"hba_file", TEXT, offsetof(CtlRecord, hba_file)},
	{"unit", TEXT, offsetof(CtlRecord, unit)},
	{"had_extension", FLAG, offsetof(CtlRecord, had_extension)},
	{"finished", FLAG, offsetof(CtlRecord, finished)},
	{NULL, TEXT, 0}
};

static const Field apply_fields[] = {
	{"state", TEXT, offsetof(CtlApplyJournal, state)},
	{"system_id", TEXT, offsetof(CtlApplyJournal, system_id)},
	{"cluster_uid", TEXT, offsetof(CtlApplyJournal, cluster_uid)},
	{"bundle", TEXT, offsetof(CtlApplyJournal, bundle)},
	{"had_password", SWITCH, offsetof(CtlApplyJournal, had_password)},
	{"had_pgbouncer", SWITCH, offsetof(CtlApplyJournal, had_pgbouncer)},
	{"had_keepalived", SWITCH, offsetof(CtlApplyJournal, had_keepalived)},
	{NULL, TEXT, 0}
};

static const Field upgrade_fields[] = {
	{"state", STEP, offsetof(CtlUpgrade, state)},
	{"follows", FLAG, offsetof(CtlUpgrade, follows)},
	{"paused", FLAG, offsetof(CtlUpgrade, paused)},
	{"new_directory", TEXT, offsetof(CtlUpgrade, new_directory)},
	{"bindir", TEXT, offsetof(CtlUpgrade, bindir)},
	{"old_bindir", TEXT, offsetof(CtlUpgrade, old_bindir)},
	{"old_major", TEXT, offsetof(CtlUpgrade, old_major)},
	{"major", TEXT, offsetof(CtlUpgrade, major)},
	{"mode", TEXT, offsetof(CtlUpgrade, mode)},
	{"user", TEXT, offsetof(CtlUpgrade, user)},
	{"old_unit", TEXT, offsetof(CtlUpgrade, old_unit)},
	{"unit", TEXT, offsetof(CtlUpgrade, unit)},
	{"configuration", TEXT, offsetof(CtlUpgrade, configuration)},
	{"new_configuration", TEXT, offsetof(CtlUpgrade, new_configuration)},
	{"consensus", TEXT, offsetof(CtlUpgrade, consensus)},
	{"new_consensus", TEXT, offsetof(CtlUpgrade, new_consensus)},
	{NULL, TEXT, 0}
};

static const Field no_fields[] = {{NULL, TEXT, 0}};

static bool read_member_line(Reader *reader, char *line);
static bool read_apply_line(Reader *reader, char *line);
static bool read_leave_line(Reader *reader, char *line);
static bool read_options(Reader *reader, char *line);
static bool copy_file(const char *from, const char *directory, const char *name);

/* ----------------------------------------------------------------
 * Lines that are not fields
 * ----------------------------------------------------------------
 */

static bool
read_member_line(Reader *reader, char *line)
{
	CtlJoinJournal *journal = reader->record;
	char	   *end = line + strlen(line);

	while (end[-1] == ' ' || end[-1] == '\t')
		*--end = '\0';
	if (strcmp(line, UNFINISHED) == 0)
		journal->unfinished = true;
	else if (strcmp(line, KEEPS_DATA) == 0 && journal->unfinished)
		journal->keeps_data = true;
	else if (strcmp(line, JOINS) == 0 && journal->unfinished)
		journal->joins = true;
	else if (line[0] != '-' && strchr(line, '=') != NULL && journal->login[0] == '\0')
		return (journal->login = line[0] == '$' ? ctl_take_word(reader, &line) : pg_strdup(line)) != NULL;
	else
		return read_options(reader, line);
	return true;
}

static bool
read_apply_line(Reader *reader, char *line)
{
	char	   *separator = strstr(line, " = ");

	return separator == NULL ? ctl_damaged_journal(reader, "expected a name and its value") :
		ctl_read_field_line(reader, psprintf("%.*s=%s", (int) (separator - line), line, separator + strlen(" = ")));
}

static bool
read_leave_line(Reader *reader, char *line)
{
	CtlLeaving *leaving = reader->record;
	const char *word = ctl_take_word(reader, &line);

	if (word == NULL)
		return false;
	if (*leaving != CTL_LEAVING_NONE || *line != '\0' ||
		(strcmp(word, "standby") != 0 && strcmp(word, "primary") != 0))
		return ctl_damaged_journal(reader, "expected only \"standby\" or \"primary\"");
	*leaving = strcmp(word, "standby") == 0 ? CTL_LEAVING_STANDBY : CTL_LEAVING_PRIMARY;
	return true;
}

static bool
read_options(Reader *reader, char *line)
{
	while (*line != '\0')
	{
		char	   *name = ctl_take_word(reader, &line);
		char	   *value;

		if (name == NULL)
			return false;
		if (strncmp(name, "--", 2) != 0 || *line == '\0')
			return ctl_damaged_journal(reader, "expected an option and its value");
		value = ctl_take_word(reader, &line);

		/* an older "upgrade" wrote a new path with spaces without quotes */
		while (value != NULL && strcmp(name, "--pgdata") == 0 && *line != '\0' && strncmp(line, "--", 2) != 0)
		{
			char	   *more = ctl_take_word(reader, &line);

			value = more != NULL ? psprintf("%s %s", value, more) : NULL;
		}
		if (value == NULL || !ctl_set_field(reader, name + 2, value))
			return false;
	}
	return true;
}

/* ----------------------------------------------------------------
 * init and join
 * ----------------------------------------------------------------
 */

bool
ctl_read_join_journal(const char *data_directory, CtlJoinJournal *journal, CtlFileError *error)
{
	Reader		reader = {
		.path = pgraft_own_path(data_directory, "join"),
		.fields = member_fields,
		.record = journal,
		.read_line = read_member_line,
		.allows_repeats = true,
		.error = error,
		.hint = "If the last \"init\" or \"join\" here has finished, you can remove it instead."
	};

	memset(journal, 0, sizeof(*journal));
	journal->login = "";
	if (!ctl_read_journal(&reader, &journal->exists))
		return false;
	journal->unfinished = journal->unfinished || ctl_has_old_join_marker(data_directory);
	return true;
}

bool
ctl_has_old_join_marker(const char *data_directory)
{
	return access(psprintf("%s.joining", data_directory), F_OK) == 0 &&
		access(ctl_paths(data_directory)->start_options, F_OK) != 0;
}

char *
ctl_recorded_arguments(const CtlJoinJournal *journal)
{
	PQExpBuffer text = createPQExpBuffer();

	for (const Field *field = member_fields; field->name != NULL; field++)
		ctl_append_argument(text, field->name, ctl_field_value(field, journal));
	return ctl_finish_buffer(text);
}

bool
ctl_write_join_journal(const char *data_directory, const CtlJoinJournal *journal)
{
	char	   *text = psprintf("%s\n%s\n%s%s%s", ctl_recorded_arguments(journal),
								strpbrk(journal->login, "\r\n") != NULL ? ctl_shell_word(journal->login) : journal->login,
								journal->unfinished ? UNFINISHED "\n" : "", journal->keeps_data ? KEEPS_DATA "\n" : "",
								journal->joins ? JOINS "\n" : "");

	return ctl_write_file(pgraft_own_path(data_directory, "join"), text, 0600) &&
		(journal->unfinished || ctl_remove_file(psprintf("%s.joining", data_directory)));
}

/* Release 1.3 could leave the marker beside a member that it went on to complete. */
bool
ctl_has_half_restore(const char *data_directory)
{
	CtlJoinJournal journal;

	return access(psprintf(CTL_FILLING, data_directory), F_OK) == 0 &&
		ctl_read_join_journal(data_directory, &journal, NULL) && journal.unfinished;
}

bool
ctl_remove_join_journal(const char *data_directory)
{
	return ctl_remove_file(pgraft_own_path(data_directory, "join"));
}

/*
 * Nobody may copy over a database that the first of several unfinished calls found.  What a later
 * call finds may be the work of an earlier one.
 */
bool
ctl_record_progress(const CtlMemberSpec *spec, const char *login, bool finished)
{
	const char *directory = spec->data_directory;
	CtlJoinJournal journal = {.spec = *spec, .login = login, .unfinished = !finished};
	CtlJoinJournal before;

	if (!finished)
	{
		if (!ctl_read_join_journal(directory, &before, NULL))
			return false;
		journal.keeps_data = before.unfinished ? before.keeps_data : ctl_exists(directory, CTL_CONTROL_FILE);
		journal.joins = spec->joins;

		/* the journals of removed data must not stop the new member */
		if (!ctl_exists(directory, "PG_VERSION") &&
			!(ctl_forget_leaving(directory) && ctl_remove_file(psprintf("%s.upgrade", directory))))
			return false;
	}

	/*
	 * the cluster knows any other role, which may have changed when the
	 * journal is needed
	 */
	if (spec->role != NULL && strcmp(spec->role, "witness") != 0)
		journal.spec.role = NULL;

	/* an interrupted "leave" was about an earlier membership */
	return (!finished || ctl_forget_leaving(directory)) && ctl_write_join_journal(directory, &journal);
}

/* ----------------------------------------------------------------
 * adopt
 * ----------------------------------------------------------------
 */

char *
ctl_record_directory(const char *data_directory)
{
	return psprintf("%s.adopt", data_directory);
}

bool
ctl_read_record(const char *data_directory, CtlRecord *record, CtlFileError *error)
{
	Reader		reader = {
		.path = psprintf("%s/" ABOUT, ctl_record_directory(data_directory)),
		.fields = adopt_fields,
		.record = record,
		.read_line = ctl_read_field_line,
		.error = error,
		.hint = "The files next to it are the server's configuration from before \"pgraftctl adopt\"."
	};

	memset(record, 0, sizeof(*record));
	record->directory = ctl_record_directory(data_directory);
	return ctl_read_journal(&reader, &record->exists);
}

/* The directory is filled under another name, and then renamed. */
bool
ctl_begin_record(const char *data_directory, CtlRecord *record, const char *settings)
{
	const char *automatic = ctl_paths(data_directory)->auto_conf;
	char	   *fresh = psprintf("%s.new", record->directory);

	(void) ctl_remove_tree(fresh);
	if (mkdir(fresh, S_IRWXU) != 0)
		return ctl_fail("could not create directory \"%s\": %m", fresh);
	if (!copy_file(record->main_file, fresh, "postgresql.conf") ||
		!copy_file(record->hba_file, fresh, "pg_hba.conf") ||
		(access(automatic, F_OK) == 0 && !copy_file(automatic, fresh, "postgresql.auto.conf")) ||
		!ctl_write_file(psprintf("%s/pgraft.conf", fresh), settings, 0600) ||
		!ctl_write_journal(psprintf("%s/" ABOUT, fresh), adopt_fields, record))
	{
		(void) ctl_remove_tree(fresh);
		return false;
	}

	/* what is left of one that was removed has no "about" */
	(void) ctl_remove_tree(record->directory);
	if (fsync_fname(fresh, true) != 0 || rename(fresh, record->directory) != 0 ||
		fsync_parent_path(record->directory) != 0)
		return ctl_fail("could not rename \"%s\" to \"%s\": %m", fresh, record->directory);
	record->exists = true;
	return true;
}

static bool
copy_file(const char *from, const char *directory, const char *name)
{
	char	   *text;

	return ctl_read_file(from, &text) && ctl_write_file(psprintf("%s/%s", directory, name), text, 0600);
}

bool
ctl_finish_record(CtlRecord *record)
{
	record->finished = true;
	return ctl_write_journal(psprintf("%s/" ABOUT, record->directory), adopt_fields, record);
}

/* The journal goes first: without it there is no record. */
bool
ctl_remove_record(CtlRecord *record)
{
	if (!record->exists)
		return true;
	record->exists = false;
	if (!ctl_remove_file(psprintf("%s/" ABOUT, record->directory)))
		return false;
	if (ctl_remove_tree(record->directory))
		return true;
	return ctl_fail("could not remove directory \"%s\": %m", record->directory);
}

char *
ctl_recorded_file(const CtlRecord *record, const char *name)
{
	const char *path = record->exists ? psprintf("%s/%s", record->directory, name) : NULL;

	return path != NULL && (access(path, F_OK) == 0 || errno != ENOENT) ? ctl_read_or_exit(path) : NULL;
}

/* ----------------------------------------------------------------
 * apply --adopt
 * ----------------------------------------------------------------
 */

bool
ctl_read_apply_journal(const char *path, const char *text, CtlApplyJournal *journal)
{
	Reader		reader = {
		.path = path,
		.text = text,
		.fields = apply_fields,
		.record = journal,
		.read_line = read_apply_line,
		.hint = "The files next to it are the server's configuration from before \"pgraftctl apply --adopt\"."
	};

	memset(journal, 0, sizeof(*journal));
	return ctl_read_journal(&reader, &journal->exists);
}

bool
ctl_write_apply_journal(const char *path, const CtlApplyJournal *journal)
{
	const char *text = "";

	for (const Field *field = apply_fields; field->name != NULL; field++)
		text = psprintf("%s%s = '%s'\n", text, field->name, ctl_field_value(field, journal));
	return ctl_write_file(path, text, 0600);
}

/* ----------------------------------------------------------------
 * upgrade
 * ----------------------------------------------------------------
 */

bool
ctl_read_upgrade(const char *data_directory, CtlUpgrade *upgrade, CtlFileError *error)
{
	Reader		reader = {
		.path = psprintf("%s.upgrade", data_directory),
		.fields = upgrade_fields,
		.record = upgrade,
		.read_line = ctl_read_field_line,
		.error = error,
		.hint = "Remove it only if the last \"pgraftctl upgrade\" here has finished or was undone."
	};
	bool		exists = false;

	memset(upgrade, 0, sizeof(*upgrade));
	upgrade->directory = pg_strdup(data_directory);
	if (!ctl_read_journal(&reader, &exists))
		return false;
	if (exists && upgrade->state == CTL_UPGRADE_DONE && ctl_exists(data_directory, CTL_CONTROL_FILE))
	{
		*upgrade = (CtlUpgrade) {.directory = upgrade->directory};
		return ctl_forget_upgrade(upgrade);
	}
	upgrade->exists = exists && upgrade->state != CTL_UPGRADE_KEPT;
	if (exists)
		upgrade->work = psprintf("%s.upgrade-work", upgrade->new_directory);
	return true;
}

bool
ctl_record_upgrade(CtlUpgrade *upgrade, CtlUpgradeState state)
{
	CtlUpgradeState former = upgrade->state;

	upgrade->state = state;
	upgrade->exists = true;
	if (ctl_write_journal(psprintf("%s.upgrade", upgrade->directory), upgrade_fields, upgrade))
		return true;

	/* the caller undoes what belongs to that state */
	upgrade->state = former;
	return false;
}

bool
ctl_forget_upgrade(CtlUpgrade *upgrade)
{
	upgrade->exists = false;
	return ctl_remove_file(psprintf("%s.upgrade", upgrade->directory));
}

/* ----------------------------------------------------------------
 * leave
 * ----------------------------------------------------------------
 */

char *
ctl_leave_journal(const char *data_directory)
{
	return psprintf("%s.leave", data_directory);
}

bool
ctl_read_leaving(const char *data_directory, CtlLeaving *leaving, CtlFileError *error)
{
	Reader		reader = {
		.path = ctl_leave_journal(data_directory),
		.fields = no_fields,
		.record = leaving,
		.read_line = read_leave_line,
		.error = error,
		.hint = "It has the word \"primary\" if this server was the last member, and else \"standby\"."
	};
	bool		exists = false;

	*leaving = CTL_LEAVING_NONE;
	return ctl_read_journal(&reader, &exists) &&
		(!exists || *leaving != CTL_LEAVING_NONE || ctl_damaged_journal(&reader, "the server's role is missing"));
}

bool
ctl_record_leaving(const char *data_directory, CtlLeaving leaving)
{
	return ctl_write_file(ctl_leave_journal(data_directory),
						  leaving == CTL_LEAVING_STANDBY ? "standby\n" : "primary\n", 0600);
}

bool
ctl_forget_leaving(const char *data_directory)
{
	return ctl_remove_file(ctl_leave_journal(data_directory));
}
