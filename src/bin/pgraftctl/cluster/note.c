/*-------------------------------------------------------------------------
 *
 * note.c
 *	  Tells the server who runs this command and why, for the audit trail.
 *
 * The note is set by the statement that makes the change.  So it also works through a transaction pool, and
 * reaches no other client of the pool.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/note.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <pwd.h>
#include <unistd.h>

#include "pgraft/audit.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/note.h"

/* Servers of release 1.6 lack the setting, and would refuse it. */
#define LACKS_NOTE "pg_catalog.current_setting('pgraft.client_note', true) IS NULL"

static char *make_note(void);
static void warn_of_old_server(PGconn *connection);

static const char *command_name = "";

void
ctl_name_command(const char *name)
{
	command_name = name;
}

/* Describes the user, the command and the reason. */
static char *
make_note(void)
{
	const struct passwd *user = getpwuid(geteuid());
	const char *invoker = getenv("SUDO_USER");
	char		host[256] = "";
	char	   *who;

	(void) gethostname(host, sizeof(host) - 1);
	who = user != NULL ? psprintf("%.32s@%.64s", user->pw_name, host) : psprintf("%u@%.64s", geteuid(), host);
	if (invoker != NULL && invoker[0] != '\0')
		who = psprintf("%s (sudo: %.32s)", who, invoker);
	return pgraft_audit_format_note(who, psprintf("pgraftctl %s", command_name), ctl_given_reason);
}

const char *
ctl_note(void)
{
	return getenv(CTL_NOTE_VARIABLE) != NULL ? pg_strdup(getenv(CTL_NOTE_VARIABLE)) : make_note();
}

const char *
ctl_with_note(PGconn *connection, const char *sql)
{
	const unsigned char *note = (const unsigned char *) ctl_note();
	char	   *hex = pg_malloc0(2 * strlen((const char *) note) + 1);

	warn_of_old_server(connection);
	for (size_t i = 0; note[i] != '\0'; i++)
		snprintf(hex + 2 * i, 3, "%02x", note[i]);
	return psprintf("%s %s CASE WHEN " LACKS_NOTE " THEN true"
					" ELSE pg_catalog.set_config('pgraft.client_note', '%s', true) IS NOT NULL END",
					sql, strstr(sql, " WHERE ") != NULL ? "AND" : "WHERE", hex);
}

/* Warns if the first server cannot record a reason.  A newer one in an old cluster says so itself. */
static void
warn_of_old_server(PGconn *connection)
{
	static bool has_asked = false;

	if (ctl_given_reason[0] == '\0' || has_asked)
		return;
	has_asked = true;
	if (ctl_value(ctl_try_query(connection, "SELECT 1 WHERE " LACKS_NOTE, 0, NULL, CTL_ANSWER_SECONDS)) != NULL)
	{
		pg_log_warning("the reason is not recorded");
		pg_log_warning_detail("Changes are recorded once all members run pgraft 1.7 or later.");
	}
}
