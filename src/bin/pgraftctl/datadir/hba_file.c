/*-------------------------------------------------------------------------
 *
 * hba_file.c
 *	  Edits pg_hba.conf: members can log in to each other, clients from the networks that
 *	  "pgraftctl init" was given, too, and clients of a server with certificates need TLS
 *	  unless they connect through its socket.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/hba_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>

#include "cli/options.h"
#include "cluster/primary.h"
#include "datadir/hba_file.h"
#include "datadir/member_settings.h"

static bool is_network(const char *text);

/* Of a file that initdb has made: its lines keep their columns. */
bool
ctl_require_tls(const char *hba)
{
	static const char with_or_without[] = "\nhost    ";
	static const char only_with[] = "\nhostssl ";
	char	   *text;
	char	   *line;

	if (!ctl_read_file(hba, &text))
		return false;
	for (line = text; (line = strstr(line, with_or_without)) != NULL; line++)
		memcpy(line, only_with, strlen(only_with));
	return ctl_write_file(hba, text, 0600);
}

/* A server does not start with a line that it cannot read. */
bool
ctl_check_networks(const char *networks)
{
	int			i;

	for (i = 0; i < ctl_count_items(networks); i++)
		if (!is_network(ctl_item_of(networks, i)))
		{
			pg_log_error("not a network: \"%s\"", ctl_item_of(networks, i));
			pg_log_error_hint("Use networks like 10.0.0.0/8 or fd00::/8, separated by commas, or \"samenet\" or \"all\".");
			return false;
		}
	return true;
}

static bool
is_network(const char *text)
{
	const char *slash = strchr(text, '/');
	unsigned char address[16];
	char	   *end;
	long		bits;

	if (slash == NULL)
		return strcmp(text, "all") == 0 || strcmp(text, "samenet") == 0;
	bits = strtol(slash + 1, &end, 10);
	text = pnstrdup(text, slash - text);
	return slash[1] >= '0' && slash[1] <= '9' && *end == '\0' &&
		((inet_pton(AF_INET, text, address) == 1 && bits <= 32) ||
		 (inet_pton(AF_INET6, text, address) == 1 && bits <= 128));
}

bool
ctl_admit_networks(const CtlOptions *options, const char *hba)
{
	bool		admitted = true;
	int			i;

	for (i = 0; options->networks != NULL && admitted && i < ctl_count_items(options->networks); i++)
		admitted = ctl_append_once(hba, psprintf("%s all all %s scram-sha-256", ctl_host_type(options),
												 ctl_item_of(options->networks, i)));
	return admitted;
}

char *
ctl_quote_name(const char *name)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferChar(text, '"');
	for (; *name != '\0'; name++)
		appendPQExpBuffer(text, *name == '"' ? "%c\"" : "%c", *name);
	appendPQExpBufferChar(text, '"');
	return text->data;
}

char *
ctl_hba_file(const char *data_directory)
{
	char	   *path = ctl_read_setting(data_directory, "hba_file");

	return path != NULL && path[0] != '\0' ? path : psprintf("%s/pg_hba.conf", data_directory);
}

/*
 * Members log in to each other with passwords.  The first line that fits decides, and a line
 * of the administrator for all roles may want LDAP or a certificate, or refuse them.  So
 * these come first.  They concern no other role.
 */
bool
ctl_admit_members(const CtlOptions *options)
{
	char	   *path = ctl_hba_file(options->data_directory);
	char	   *replication = psprintf("%s replication +pgraft_replication all scram-sha-256",
									   ctl_host_type(options));
	char	   *queries = psprintf("%s all +pgraft_replication all scram-sha-256",
								   ctl_host_type(options));
	char	   *text;

	if (!ctl_read_file(path, &text))
		return false;
	if (ctl_has_line(text, replication) && ctl_has_line(text, queries))
		return true;
	return ctl_write_file(path, psprintf("%s\n%s\n%s", replication, queries, text), ctl_file_mode(path));
}
