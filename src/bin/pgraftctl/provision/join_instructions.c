/*-------------------------------------------------------------------------
 *
 * join_instructions.c
 *	  Prints the instructions at the end of "pgraftctl init": how the next member joins,
 *	  step by step, with all values that are known.
 *
 * On the same machine, for a test, one command is enough.  On another machine the files
 * must be there first.  The instructions put them in the same paths as on this machine,
 * so that the command finds them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_instructions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "provision/provision.h"
#include "util/spawn.h"

#define DEFAULT_PORT 7001
#define DEFAULT_POSTGRES_PORT 5432

static void print_local(const CtlOptions *options, const char *login);
static void print_remote(const CtlOptions *options, const char *login);
static char *next_directory(const CtlOptions *options);
static void print_command(const CtlOptions *options, const char *directory, const char *address,
						  int port, int postgres_port, const char *from);

void
ctl_print_next(const CtlOptions *options, const char *login)
{
	/* without certificates, even a host name can stand only for this machine */
	if (options->certificates == NULL || ctl_is_loopback(options->address))
		print_local(options, login);
	else
		print_remote(options, login);
}

/* Through the socket, where the user who owns the servers needs no password. */
static void
print_local(const CtlOptions *options, const char *login)
{
	const char *directory = next_directory(options);

	/*
	 * without --pg-port, an existing standby keeps the port that its clients
	 * know
	 */
	printf("\nTo add a member on this machine, run:\n");
	print_command(options, directory, NULL, ctl_free_port(options->consensus_port + 1),
				  ctl_has_data(directory) ? DEFAULT_POSTGRES_PORT : ctl_free_port(options->postgres_port + 1),
				  psprintf("%s %s", ctl_local_endpoint(options), login));
	if (options->certificates == NULL)
		printf("\nIn a cluster on several machines each member, also this one, needs certificates and an --address that\n"
			   "the others can reach.  \"pgraftctl tls\" creates test certificates.\n");
}

static void
print_remote(const CtlOptions *options, const char *login)
{
	const char *certificates = options->certificates;
	const char *passfile = strstr(login, "passfile=") != NULL ?
		pgraft_own_path(options->data_directory, "superuser.pgpass") : NULL;
	char	   *name = psprintf("node%d", options->node_id + 1);
	int			step = 1;

	printf("\nTo add a member on another machine:\n");
	if (access(psprintf("%s/%s.crt", certificates, name), F_OK) != 0)
		printf("%d. Create the new member's certificate on this machine:\n"
			   "  %s tls %s %s\n", step++, ctl_program(), ctl_shell_word(certificates), name);
	if (passfile == NULL)
		printf("%d. Let the superuser log in from the other machine: set a password with \\password in psql, add this\n"
			   "   line to \"%s\" on this machine, and run \"pg_ctl reload\":\n"
			   "  hostssl postgres all ADDRESS/32 scram-sha-256\n"
			   "   On the other machine, put the password into ~/.pgpass or into the variable PGPASSWORD.\n", step++,
			   ctl_hba_file(options->data_directory));
	printf("%d. Copy these files to the same places on the other machine.  The user who will own the server must\n"
		   "   own them, and nobody else may read them:\n", step++);
	if (passfile != NULL)
		printf("  %s\n", passfile);
	printf("  %s/ca.crt\n  %s/%s.crt\n  %s/%s.key\n", certificates, certificates, name,
		   certificates, name);
	printf("%d. On the other machine, run this command as that user, with the machine's address for ADDRESS:\n", step);
	print_command(options, options->data_directory, "ADDRESS", options->consensus_port, options->postgres_port,
				  psprintf("host=%s port=%d %s", options->postgres_address != NULL ? options->postgres_address : options->address,
						   options->postgres_port, login));
}

/* /srv/1 is followed by /srv/2, and /srv/data by /srv/data2. */
static char *
next_directory(const CtlOptions *options)
{
	const char *own = options->data_directory;
	char	   *number = psprintf("%d", options->node_id);
	size_t		length = strlen(own);
	size_t		digits = strlen(number);

	if (length > digits && strcmp(own + length - digits, number) == 0)
		length -= digits;
	return psprintf("%.*s%d", (int) length, own, options->node_id + 1);
}

static void
print_command(const CtlOptions *options, const char *directory, const char *address, int port,
			  int postgres_port, const char *from)
{
	PQExpBuffer text = createPQExpBuffer();

	if (options->packaged != NULL && address != NULL)
		ctl_append_argument(text, "cluster", options->packaged);
	else
		ctl_append_argument(text, "pgdata", directory);
	ctl_append_argument(text, "node-id", psprintf("%d", options->node_id + 1));
	ctl_append_argument(text, "address", address);
	if (port != DEFAULT_PORT)
		ctl_append_argument(text, "port", psprintf("%d", port));
	if (postgres_port != DEFAULT_POSTGRES_PORT)
		ctl_append_argument(text, "pg-port", psprintf("%d", postgres_port));
	if (address == NULL)
		ctl_append_argument(text, "socket-directory", options->socket_directory);
	ctl_append_argument(text, "certificates", options->certificates);
	ctl_append_argument(text, "from", from);
	printf("  %s join%s\n", ctl_program(), text->data);
	destroyPQExpBuffer(text);
}
