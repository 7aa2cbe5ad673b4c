/*-------------------------------------------------------------------------
 *
 * test_ctl_units.c
 *	  How pgraftctl finds the systemd service of a data directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_units.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "server/server.h"
#include "tap.h"

static const char *const services =
"ExecStart={ path=/usr/bin/pg_basebackup ; argv[]=/usr/bin/pg_basebackup -D /srv/a ; pid=0 }\n"
"Environment=\nId=backup.service\n\n"
"ExecStart={ path=/bin/pgraftctl ; argv[]=/bin/pgraftctl start -D /srv/a ; pid=0 }\nId=wrapper.service\n\n"
"ExecStart={ path=/bin/pgraftctl ; argv[]=/bin/pgraftctl run -D /srv/ab ; pid=0 }\nId=ab.service\n\n"
"Id=a.service\nExecStart={ path=/bin/pgraftctl ; argv[]=/bin/pgraftctl run --pgdata=/srv/a/ ; pid=0 }\n\n"
"ExecStart={ path=/bin/pgraftctl ; argv[]=/bin/pgraftctl run --cluster 15/main ; pid=0 }\nId=main.service\n\n"
"ExecStart={ path=/usr/pgsql-17/bin/postgres ; argv[]=/usr/pgsql-17/bin/postgres -D ${PGDATA} ; pid=0 }\n"
"Environment=PGDATA=/var/lib/pgsql/17/data/ OLD_PGDATA=/srv/old\nId=postgresql-17.service\nUnitFileState=enabled\n\n"
"ExecStart={ path=/bin/pgraftctl ; argv[]=/bin/pgraftctl run -D ${PGDATA} ; pid=0 }\n"
"Environment=PGDATA=/var/lib/pgsql/17/data\nId=pgraft-17.service\nUnitFileState=enabled\n";

static void
enable(const char *name, const char *file, const char *text)
{
	if (!ctl_write_file(file, text, 0644) || symlink(psprintf("../%s", file), psprintf("multi-user.target.wants/%s", name)) != 0)
		exit(1);
}

static void
test_unit_files(void)
{
	static const char *const cases[][3] = {
		{"/data", "17/main", "pgraft@17-main.service"}, {"/data", "17/my-shop", "pgraft@17-my\\x2dshop.service"},
		{"/data", "17/other", "none"}, {"/srv/it is", NULL, "quoted.service"}, {"/srv/comment", NULL, "none"},
		{"/srv/drop-in/b", NULL, "own@b.service"}, {"/srv/disabled", NULL, "none"},
		{"/srv/overridden", NULL, "none"}, {"/srv/described", NULL, "none"}, {"/srv/100%i", NULL, "unfinished.service"},
		{"/srv/last", NULL, "z.service"}
	};
	const char *template = "[Unit]\n\n[Service]\nExecStart=pgraftctl run --cluster %I\n";
	char		directory[] = "/tmp/pgraft-units.XXXXXX";

	if (mkdtemp(directory) == NULL || chdir(directory) != 0)
		exit(1);
	ok(ctl_enabled_services(directory)[0] == '\0', "an empty directory has no services");
	if (mkdir("multi-user.target.wants", 0700) != 0 || mkdir("own@.service.d", 0700) != 0 ||
		mkfifo("own@.service.d/pipe.conf", 0600) != 0 ||
		!ctl_write_file("own@.service.d/override.conf", "[Service]\nEnvironment='PGDATA=/srv/drop-in/%i'", 0644) ||
		!ctl_write_file("disabled.service", "[Service]\nExecStart=pgraftctl run -D /srv/disabled\n", 0644))
		exit(1);
	enable("pgraft@17-main.service", "pgraft@.service", template);
	enable("pgraft@17-my\\x2dshop.service", "pgraft@.service", template);
	enable("own@b.service", "own@.service",
		   "Description=pgraftctl run -D /srv/described\n"
		   "Environment=PGDATA=/srv/overridden\nExecStart=pgraftctl run -D ${PGDATA}\n");
	enable("unfinished.service", "unfinished.service", "ExecStart=pgraftctl run -D /srv/100%%i \\\n");
	enable("z.service", "z.service", "ExecStart=pgraftctl run -D /srv/overridden\nExecStart=\nExecStart = pgraftctl run -D /srv/last");
	enable("quoted.service", "quoted.service",
		   "[Service]\r\n  # pgraftctl run -D /srv/comment\r\n \r\nExecStart=/bin/pgraftctl \\\r\n\trun  -D \\\r\n \"/srv/it is\"\r\n");
	alarm(60);					/* reading the pipe would block */
	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *enabled = ctl_enabled_services(directory);
		const char *unit = ctl_unit_in(enabled, cases[i][0], cases[i][1], CTL_ENABLED_SUPERVISOR);

		ok(strcmp(unit != NULL ? unit : "none", cases[i][2]) == 0, "by the files, %s has %s",
		   cases[i][1] != NULL ? cases[i][1] : cases[i][0], cases[i][2]);
	}
	alarm(0);
	(void) rmtree(directory, true);
}

/* Resolves process 50, whose parent is 40, from recorded control groups and answers of systemd. */
static void
test_managers(void)
{
	static const char *const rows[][3] = {
		{"0::/system.slice/system-postgresql.slice/postgresql@15-main.service\n", "MainPID=50\n", "postgresql@15-main.service ends"},
		{"0::/system.slice/pgraft.service\n", "MainPID=40\n", "pgraft.service"},
		{"0::/system.slice/forking.service\n", "MainPID=0\n", "forking.service"},
		{"0::/system.slice/cron.service\n", "MainPID=7\n", "none"},
		{"0::/system.slice/patroni.service\n", "MainPID=40\n", "none"},
		{"0::/user.slice/user-1000.slice/session-3.scope\n", "MainPID=50\n", "none"},
		{"0::/user.slice/user-1000.slice/user@1000.service\n", "MainPID=40\n", "none"},
		{"0::/user.slice/user-1000.slice/user@1000.service/app.slice/db.service\n", "MainPID=50\n", "db.service ends user"},
		{"4:memory:/\n1:name=systemd:/system.slice/db.service\n", "MainPID=50\n", "db.service ends"},
		{"0::/system.slice/postgresql-17.service\n", NULL, "postgresql-17.service ends unknown"},
		{"0::/system.slice/db.service\n", NULL, "db.service unknown"},
		{"", NULL, "none"}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		CtlManager	manager = {.unit = ""};
		bool		found = ctl_read_service(rows[i][0], &manager) &&
			ctl_confirm_service(rows[i][1], 50, 40, &manager);
		const char *text = !found ? "none" :
			psprintf("%s%s%s%s", manager.unit, manager.ends_with_process ? " ends" : "", manager.is_users ? " user" : "",
					 manager.kind == CTL_BY_UNKNOWN ? " unknown" : "");

		ok(strcmp(text, rows[i][2]) == 0, "row %d gives \"%s\"", (int) i, rows[i][2]);
	}
}

int
main(void)
{
	static const char *const cases[][3] = {
		{"/srv/a", NULL, "a.service"}, {"/srv/ab", NULL, "ab.service"}, {"/srv", NULL, "none"},
		{"/var/lib/postgresql/15/main", "15/main", "main.service"},
		{"/var/lib/pgsql/17/data", NULL, "postgresql-17.service"}, {"/srv/old", NULL, "none"}
	};
	const char *supervisor;

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *unit = ctl_unit_in(services, cases[i][0], cases[i][1], CTL_ANY_UNIT);

		ok(strcmp(unit != NULL ? unit : "none", cases[i][2]) == 0, "%s has %s", cases[i][0], cases[i][2]);
	}
	supervisor = ctl_unit_in(services, "/var/lib/pgsql/17/data", NULL, CTL_ENABLED_SUPERVISOR);
	ok(supervisor != NULL && strcmp(supervisor, "pgraft-17.service") == 0, "an enabled supervisor is found after another service");
	ok(ctl_unit_in(services, "/srv/a", NULL, CTL_ENABLED_SUPERVISOR) == NULL, "a supervisor that is not enabled does not count");
	test_unit_files();
	test_managers();
	return tap_done();
}
