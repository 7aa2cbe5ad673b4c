/*-------------------------------------------------------------------------
 *
 * http_settings.c
 *	  Settings of the HTTP service.
 *
 * Runs in the postmaster while the library is preloaded.  The part that talks to clients is
 * a library of its own, since it needs libmicrohttpd.  It is installed next to this one; a server
 * that is to have a port and lacks that library does not start.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/http_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <unistd.h>

#include "nodes/pg_list.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "pgraft/http.h"
#include "pgraft/setting_syntax.h"
#include "pgraft/settings.h"

static bool check_tags(char **newval, void **extra, GucSource source);
static const char *find_tag_fault(const char *name, const char *value, const List *earlier);

int			pgraft_http_library_fd = -1;

int			pgraft_http_port = 0;
char	   *pgraft_http_listen_addresses = NULL;
bool		pgraft_http_ssl = false;
char	   *pgraft_http_password_file = NULL;
char	   *pgraft_http_tags = NULL;

void
pgraft_define_http_settings(void)
{
	DefineCustomIntVariable("pgraft.http_port",
							"Sets the TCP port for health checks, metrics and administration over HTTP.",
							"If set to zero, there is no HTTP service.",
							&pgraft_http_port,
							0, 0, 65535,
							PGC_POSTMASTER, 0,
							NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.http_listen_addresses",
							   "Sets the addresses on which the HTTP service listens.",
							   "A comma-separated list; \"*\" means all.  If empty, listen_addresses is used.",
							   &pgraft_http_listen_addresses,
							   "",
							   PGC_POSTMASTER, 0,
							   pgraft_check_host_list, NULL, NULL);
	DefineCustomBoolVariable("pgraft.http_ssl",
							 "Encrypts the HTTP service with this member's certificate.",
							 NULL,
							 &pgraft_http_ssl,
							 false,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.http_password_file",
							   "Sets the file with the user and password that may change the cluster over HTTP.",
							   "Its first line is USER:PASSWORD.  If empty, only a member's certificate allows that.",
							   &pgraft_http_password_file,
							   "",
							   PGC_SIGHUP, 0,
							   NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.http_tags",
							   "Lists this member's tags, by which health checks can filter.",
							   "The form is name=value,name=value.  A member with \"noloadbalance\" fails the replica health check.",
							   &pgraft_http_tags,
							   "",
							   PGC_SIGHUP, GUC_LIST_INPUT,
							   check_tags, NULL, NULL);
}

static bool
check_tags(char **newval, void **extra, GucSource source)
{
	char	   *rest = pstrdup(*newval);
	char	   *item;
	List	   *names = NIL;

	(void) extra;
	(void) source;
	while ((item = pgraft_next_item(&rest)) != NULL)
	{
		char	   *name;
		char	   *value;
		const char *fault = pgraft_parse_tag(pstrdup(item), &name, &value);

		if (pg_strcasecmp(name, "nofailover") == 0 || pg_strcasecmp(name, "nosync") == 0)
		{
			GUC_check_errdetail("The tag \"%s\" would be shown, but would have no effect.", name);
			GUC_check_errhint("Set \"pgraft.primary_candidate\" to off instead.");

			/* releases refused only these spellings */
			return strcmp(name, "nofailover") != 0 && strcmp(name, "nosync") != 0 && pgraft_tolerate(*newval);
		}
		if (fault == NULL)
			fault = find_tag_fault(name, value, names);
		if (fault != NULL)
		{
			GUC_check_errdetail("Tag \"%s\" is invalid: %s.", item, fault);
			GUC_check_errhint("The form is name=value,name=value.");
			return pgraft_tolerate(*newval);
		}
		names = lappend(names, name);
	}
	return true;
}

/* Returns why a tag with good syntax cannot work, or NULL. */
static const char *
find_tag_fault(const char *name, const char *value, const List *earlier)
{
	ListCell   *cell;
	bool		flag;

	foreach(cell, earlier)
		if (pg_strcasecmp(lfirst(cell), name) == 0)
		return "an earlier tag has the same name";
	if (strpbrk(name, "\"\\,") != NULL || strpbrk(value, "\"\\") != NULL)
		return "it contains a stray quote or a backslash";
	if (strlen(name) >= PGRAFT_HTTP_NAME_SIZE || strlen(value) >= PGRAFT_HTTP_VALUE_SIZE)
		return "it is too long for a health check";
	if (pg_strcasecmp(name, "noloadbalance") == 0 && !parse_bool(value, &flag))
		return "its value must be true or false";
	return NULL;
}

char *
pgraft_http_library(void)
{
	Dl_info		own;
	char	   *path;

	if (dladdr(&pgraft_http_port, &own) == 0 || own.dli_fname == NULL)
		elog(ERROR, "could not determine where the library pgraft is");
	path = pstrdup(own.dli_fname);
	get_parent_directory(path);
	return psprintf("%s/%s%s", path, PGRAFT_HTTP_LIBRARY, DLSUFFIX);
}

/* A package upgrade replaces or removes the file, and a running server still needs its own release. */
void
pgraft_hold_http_library(void)
{
	char	   *path = pgraft_http_library();

	pgraft_http_library_fd = open(path, O_RDONLY | O_CLOEXEC);
	if (pgraft_http_library_fd < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", path)));
	pfree(path);
}

void
pgraft_check_http(bool ssl, const char *cert)
{
	char	   *path = pgraft_http_library();

	if (access(path, R_OK) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("\"pgraft.http_port\" is set, but the library \"%s\" could not be read: %m", path),
				 errhint("It is built only if libmicrohttpd is available: install the package libmicrohttpd-dev and repeat \"make install\".  Without \"pgraft.http_port\" the server starts without it.")));
	if (ssl && cert[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"pgraft.http_ssl\" is on, but this member has no certificate"),
				 errhint("Set \"pgraft.ssl_cert_file\", \"pgraft.ssl_key_file\" and \"pgraft.ssl_ca_file\".")));
	pfree(path);
}
