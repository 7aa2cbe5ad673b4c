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
	return tap_done();
}
