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
"Environment=PGDATA=/var/lib/pgsql/17/data/ OLD_PGDATA=/srv/old\nId=postgresql-17.service\n";

int
main(void)
{
	static const char *const cases[][3] = {
		{"/srv/a", NULL, "a.service"}, {"/srv/ab", NULL, "ab.service"}, {"/srv", NULL, "none"},
		{"/var/lib/postgresql/15/main", "15/main", "main.service"},
		{"/var/lib/pgsql/17/data", NULL, "postgresql-17.service"}, {"/srv/old", NULL, "none"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *unit = ctl_unit_in(services, cases[i][0], cases[i][1]);

		ok(strcmp(unit != NULL ? unit : "none", cases[i][2]) == 0, "%s has %s", cases[i][0], cases[i][2]);
	}
	return tap_done();
}
