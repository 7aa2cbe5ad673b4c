/*-------------------------------------------------------------------------
 *
 * secret.c
 *	  The secret by which a walreceiver proves which member it belongs to.
 *
 * Commits wait for members, so a client that passes for one would acknowledge what no
 * server has.  Each member generates a random secret of its own and announces the SHA-256
 * of it in the cluster document; whoever reads the document, the log or a snapshot cannot
 * derive the secret from that.  The walreceiver sends the secret itself to the primary, in
 * its startup packet.
 *
 * "pgraft ha" and the walreceiver read the secret, and create it if there is none.  It lies
 * in the consensus directory, which no base backup copies, and outlives restarts: the
 * primary knows a member that comes back at once.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/secret.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>
#include <fcntl.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "miscadmin.h"
#include "utils/builtins.h"

#include "pgraft/hooks.h"

#define SECRET_BYTES 32

static bool read_secret(const char *path, char *secret);
static void make_secret(const char *path);

void
pgraft_ha_own_secret(char *secret)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_SECRET);

	while (!read_secret(path, secret))
		make_secret(path);
	pfree(path);
}

/*
 * Reads the secret.  Returns false if the file is missing, or was incomplete and has been
 * removed.  Raises ERROR if it cannot be read.
 */
static bool
read_secret(const char *path, char *secret)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t		n;

	if (fd < 0 && errno == ENOENT)
		return false;
	n = fd < 0 ? -1 : read(fd, secret, PGRAFT_HA_SECRET_SIZE - 1);
	if (n < 0)
	{
		int			save_errno = errno;

		if (fd >= 0)
			close(fd);
		errno = save_errno;
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\": %m", path)));
	}
	close(fd);
	secret[n] = '\0';
	if (strspn(secret, "0123456789abcdef") == PGRAFT_HA_SECRET_SIZE - 1)
		return true;

	/* an incomplete secret was never used */
	pgraft_ha_remove_file(path);
	return false;
}

/*
 * Creates the file with a random secret.  "pgraft ha" and the walreceiver may both try, so
 * only the first file is linked to the final name.
 */
static void
make_secret(const char *path)
{
	uint8		bytes[SECRET_BYTES];
	char		secret[PGRAFT_HA_SECRET_SIZE];
	char	   *own = psprintf("%s.%d", path, MyProcPid);
	int			result;
	int			save_errno;

	if (!pg_strong_random(bytes, sizeof(bytes)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate random values")));
	secret[hex_encode((const char *) bytes, SECRET_BYTES, secret)] = '\0';
	pgraft_ha_create_file(own, secret);
	result = link(own, path);
	save_errno = errno;
	pgraft_ha_remove_file(own);
	errno = save_errno;
	if (result != 0 && errno != EEXIST)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create file \"%s\": %m", path)));
	pfree(own);
}

/*
 * Calls OpenSSL directly, because PostgreSQL's hash functions need a resource owner, which
 * "pgraft ha" does not have.
 */
void
pgraft_ha_fingerprint(const char *secret, char *fingerprint)
{
	unsigned char hash[EVP_MAX_MD_SIZE];
	unsigned int length;

	fingerprint[0] = '\0';
	if (EVP_Digest(secret, strlen(secret), hash, &length, EVP_sha256(), NULL) == 1)
		fingerprint[hex_encode((const char *) hash, length, fingerprint)] = '\0';
}

void
pgraft_ha_hide_secret(char *conninfo)
{
	char	   *p = strstr(conninfo, PGRAFT_HA_STANDBY "=");

	if (p == NULL || (p = strchr(p, ':')) == NULL)
		return;
	for (p++; isxdigit((unsigned char) *p); p++)
		*p = '*';
}
