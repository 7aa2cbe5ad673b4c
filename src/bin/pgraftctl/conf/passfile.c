/*-------------------------------------------------------------------------
 *
 * passfile.c
 *	  The text of libpq's password files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/passfile.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/passfile.h"

char *
ctl_passfile_line(const char *user, const char *password)
{
	char	   *escaped_user = ctl_escape(user, ":\\*");
	char	   *escaped_password = ctl_escape(password, ":\\");
	char	   *line = psprintf("*:*:*:%s:%s\n", escaped_user, escaped_password);

	pg_free(escaped_user);
	pg_free(escaped_password);
	return line;
}
