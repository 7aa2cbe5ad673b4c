/*-------------------------------------------------------------------------
 *
 * members_file.c
 *	  Remembers a proxy's cluster and its members for the next start.
 *
 * The file "members" has a line "PORT HOST" for each member.  Before these, a line "from HOSTS PORTS" has the
 * option --from of that run, and a line "cluster UID SYSTEM_IDENTIFIER" the identity.  Release 1.2 wrote only
 * the members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/members_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

#define MEMBERS_FILE "members"

/* The servers of --from get this head start over members whose cluster is not known. */
#define SEEDS_FIRST_MS 3000

static char *from_line(const char *from);

/* The servers of --from may all have been replaced since it was written. */
void
ctl_watch_first_servers(const CtlProxy *proxy, const char *from)
{
	const char *hosts = ctl_option_of(from, "host");
	const char *ports = ctl_option_of(from, "port");
	char	   *rest = ctl_read_optional(psprintf("%s/" MEMBERS_FILE, proxy->directory));
	const char *line;

	for (int i = 0; i < ctl_count_items(hosts); i++)
	{
		int			port = ports != NULL ? ctl_number_of(ctl_item_of(ports, i)) : 0;

		ctl_watch_server(ctl_item_of(hosts, i), port != 0 ? port : DEF_PGPORT, true, 0);
	}
	if (rest != NULL && strncmp(rest, "from ", strlen("from ")) == 0 && !ctl_has_line(rest, from_line(from)))
	{
		pg_log_info("option --from has changed, so the proxy forgets its former cluster");
		return;
	}
	while ((line = strsep(&rest, "\n")) != NULL)
	{
		unsigned long long uid;
		unsigned long long system_identifier;

		if (sscanf(line, "cluster %16llx %20llu", &uid, &system_identifier) == 2)
			ctl_cluster_identity = (CtlClusterIdentity) {uid, system_identifier};
		else if (strchr(line, ' ') != NULL && ctl_number_of(line) > 0)
			ctl_watch_server(strchr(line, ' ') + 1, ctl_number_of(line), false,
							 ctl_cluster_identity.uid == 0 ? ctl_now_ms() + SEEDS_FIRST_MS : 0);
	}
}

void
ctl_remember_members(const CtlProxy *proxy, const char *from)
{
	static char *first_line = NULL;
	static char *file = NULL;
	PQExpBuffer text = createPQExpBuffer();

	if (file == NULL)
	{
		file = psprintf("%s/" MEMBERS_FILE, proxy->directory);
		first_line = from_line(from);
	}
	appendPQExpBuffer(text, "%s\ncluster %016llx %llu\n", first_line, (unsigned long long) ctl_cluster_identity.uid,
					  (unsigned long long) ctl_cluster_identity.system_identifier);
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (ctl_servers[i].is_member)
			appendPQExpBuffer(text, "%d %s\n", ctl_watches[i].port, ctl_watches[i].host);
	(void) ctl_write_file(file, text->data, 0600);
	destroyPQExpBuffer(text);
}

static char *
from_line(const char *from)
{
	const char *ports = ctl_option_of(from, "port");

	return psprintf("from %s %s", ctl_option_of(from, "host"), ports != NULL ? ports : DEF_PGPORT_STR);
}
