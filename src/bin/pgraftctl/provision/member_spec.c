/*-------------------------------------------------------------------------
 *
 * member_spec.c
 *	  Derives the description of a new member from the command line.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/member_spec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/username.h"

#include "provision/provision.h"

const CtlMemberSpec *
ctl_member_spec(const CtlOptions *options)
{
	CtlMemberSpec *spec = pg_malloc(sizeof(*spec));

	spec->data_directory = options->data_directory;
	spec->node_id = options->node_id;
	spec->name = ctl_member_name(options);
	spec->cluster_id = options->cluster_id;
	spec->role = options->role;
	spec->site = options->site;
	spec->address = options->address;
	spec->consensus_port = options->consensus_port;
	spec->postgres_address = options->postgres_address;
	spec->postgres_port = options->postgres_port;
	spec->socket_directory = options->socket_directory;
	spec->listen_addresses = options->listen_addresses;
	spec->limits = options->limits;
	spec->networks = options->networks;
	spec->certificates = options->certificates;
	spec->server_certificate = options->server_certificate;
	spec->binds_channel = options->binds_channel;
	spec->joins = options->from != NULL;
	return spec;
}

char *
ctl_member_name(const CtlOptions *options)
{
	if (options->name != NULL)
		return pg_strdup(options->name);
	return psprintf("node%d", options->node_id);
}

const char *
ctl_superuser(const CtlOptions *options)
{
	return options->user != NULL ? options->user : pg_strdup(get_user_name_or_exit("pgraftctl"));
}
