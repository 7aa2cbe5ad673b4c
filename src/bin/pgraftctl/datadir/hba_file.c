/*-------------------------------------------------------------------------
 *
 * hba_file.c
 *	  Reads and writes a member's pg_hba.conf.  conf/hba.c edits the text.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/hba_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/username.h"

#include "conf/conf.h"
#include "datadir/datadir.h"

static const char *host_type(const CtlMemberSpec *spec);

char *
ctl_hba_file(const char *data_directory)
{
	char	   *path = ctl_read_setting(data_directory, "hba_file");

	return path != NULL && path[0] != '\0' ? path : psprintf("%s/pg_hba.conf", data_directory);
}

/* Where there are certificates, nobody logs in without TLS. */
static const char *
host_type(const CtlMemberSpec *spec)
{
	return spec->certificates != NULL ? "hostssl" : "host";
}

bool
ctl_admit_members(const CtlMemberSpec *spec)
{
	char	   *path = ctl_hba_file(spec->data_directory);
	char	   *text;
	char	   *wanted;

	if (!ctl_read_file(path, &text))
		return false;
	wanted = ctl_hba_with_members(text, host_type(spec));
	return strcmp(wanted, text) == 0 || ctl_write_file(path, wanted, ctl_file_mode(path));
}

bool
ctl_check_networks(const char *networks)
{
	for (int i = 0; i < ctl_count_items(networks); i++)
		if (!ctl_hba_is_network(ctl_item_of(networks, i)))
		{
			pg_log_error("not a network: \"%s\"", ctl_item_of(networks, i));
			pg_log_error_hint("Use networks like 10.0.0.0/8 or fd00::/8, separated by commas, or \"samenet\" or \"all\".");
			return false;
		}
	return true;
}

bool
ctl_admit_clients(const CtlMemberSpec *spec, const char *directory, const char *superuser)
{
	char	   *hba_path = psprintf("%s/pg_hba.conf", directory);
	char	   *ident_path = psprintf("%s/pg_ident.conf", directory);
	const char *user = get_user_name_or_exit("pgraftctl");
	const char *type = host_type(spec);
	char	   *role = ctl_quote_name(superuser);
	char	   *hba;
	char	   *ident;

	if (!ctl_read_file(hba_path, &hba) || !ctl_read_file(ident_path, &ident))
		return false;
	if (strcmp(user, superuser) != 0)
	{
		ident = ctl_hba_append(ident, psprintf("pgraft %s %s", ctl_quote_name(user), role));
		hba = ctl_hba_insert(hba, psprintf("local all %s peer map=pgraft", role), 1);
	}
	if (spec->certificates != NULL)
		hba = ctl_hba_with_tls(hba);
	hba = ctl_hba_append(hba, psprintf("%s postgres %s samenet scram-sha-256", type, role));
	for (int i = 0; spec->networks != NULL && i < ctl_count_items(spec->networks); i++)
		hba = ctl_hba_append(hba, psprintf("%s all all %s scram-sha-256", type, ctl_item_of(spec->networks, i)));
	return ctl_write_file(ident_path, ident, ctl_file_mode(ident_path)) &&
		ctl_write_file(hba_path, hba, ctl_file_mode(hba_path));
}
