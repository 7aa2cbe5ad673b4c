/*-------------------------------------------------------------------------
 *
 * tls.c
 *	  pgraftctl tls: create certificates for an evaluation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/tls.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/certificates.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_tls = {
	.name = "tls",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "DIR NAME...",
	.summary = "create certificates for an evaluation",
	.details = "Creates a CA in `DIR`, and a certificate and a key for each `NAME`.  Use it only for "
	"evaluations.  Give `DIR` to the option `--certificates` of `init` and `join`.\n"
	"`NAME=ADDRESS,...` adds IP addresses or host names to a certificate.  Clients that "
	"compare the certificate with the address need them: `curl`, Prometheus, and libpq with "
	"`sslmode=verify-full`.  A host name must not be the name of another member, because the "
	"certificate would be valid for that member, too.\n"
	"The command never changes an existing file, and a failed call leaves no new one.  A new "
	"certificate needs `ca.crt` and the matching `ca.key`.  To replace a certificate, move its `.crt` and `.key` "
	"files away and run the command again.  Then copy both new files to the member, and "
	"reload its server.",
	.example = "tls /etc/pgraft node1=10.0.0.1,db1.example.com node2 node3",
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_make_certificates(options->arguments[0], options->arguments + 1, options->n_arguments - 1);
}
