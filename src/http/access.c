/*-------------------------------------------------------------------------
 *
 * access.c
 *	  Who may change the cluster by HTTP.
 *
 * Everybody may read, as with Patroni.  Whoever changes something has a certificate that the
 * members' authority has signed and that bears a member's name, or knows the password.  The
 * password lies in a file, since settings can be read by many, and is taken only where
 * nobody can listen: from this machine, or encrypted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/settings.h"

#include "internal.h"

#define SECRET_SIZE (PGRAFT_HTTP_NAME_SIZE + PGRAFT_HTTP_VALUE_SIZE)
#define FORBIDDEN 403
#define UNAUTHORIZED 401

static bool is_member(const PgraftHttpRequest *request);
static bool read_secret(char *secret);
static bool is_equal(const char *a, const char *b);

bool
pgraft_http_admit(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text)
{
	char		secret[SECRET_SIZE];
	char		given[SECRET_SIZE];
	bool		correct;

	if (is_member(request))
		return true;
	answer->status = FORBIDDEN;
	answer->type = PGRAFT_HTTP_TEXT;
	if (!request->encrypted && !request->local)
	{
		appendStringInfoString(text, "changes are accepted by https, or at a loopback address: see \"pgraft.http_ssl\"\n");
		return false;
	}
	if (!read_secret(secret))
	{
		appendStringInfoString(text, pgraft_http_password_file[0] == '\0' ?
							   "changes need the certificate of a member, or a password: see \"pgraft.http_password_file\"\n" :
							   "the password file of the server cannot be used; its log says why\n");
		return false;
	}
	memset(given, 0, sizeof(given));
	snprintf(given, sizeof(given), "%s:%s", request->user, request->password);
	correct = is_equal(secret, given);
	explicit_bzero(secret, sizeof(secret));
	explicit_bzero(given, sizeof(given));
	if (correct)
		return true;
	answer->status = UNAUTHORIZED;
	appendStringInfoString(text, "user or password is wrong\n");
	return false;
}

static bool
is_member(const PgraftHttpRequest *request)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	const char *name;
	int			j;

	pgraft_read_members(members);
	for (name = request->names; name < request->names + request->names_length; name += strlen(name) + 1)
		for (j = 0; j < members->n_members; j++)
			if (strcmp(name, members->members[j].member.name) == 0)
				return true;
	return false;
}

/* The first line; the rest of SECRET_SIZE bytes is zero.  False: there is none. */
static bool
read_secret(char *secret)
{
	const char *path = pgraft_http_password_file;
	struct stat status;
	ssize_t		n;
	int			fd;

	memset(secret, 0, SECRET_SIZE);
	if (path[0] == '\0')
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &status) != 0)
	{
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not open password file \"%s\": %m", path)));
		if (fd >= 0)
			close(fd);
		return false;
	}
	n = read(fd, secret, SECRET_SIZE - 1);
	close(fd);
	secret[strcspn(secret, "\r\n")] = '\0';
	memset(secret + strlen(secret), 0, SECRET_SIZE - strlen(secret));
	if (!S_ISREG(status.st_mode) || (status.st_mode & (S_IRWXO | S_IWGRP | S_IXGRP)) != 0)
		ereport(LOG,
				(errmsg("password file \"%s\" is not used, since others have access to it", path),
				 errhint("\"chmod 0600\" on it mends that.")));
	else if (n <= 0 || secret[0] == ':' || strchr(secret, ':') == NULL ||
			 strchr(secret, ':')[1] == '\0')
		ereport(LOG,
				(errmsg("password file \"%s\" does not begin with USER:PASSWORD", path)));
	else
		return true;
	return false;
}

/* Of SECRET_SIZE bytes each.  Takes as long whatever differs. */
static bool
is_equal(const char *a, const char *b)
{
	unsigned char difference = 0;
	int			i;

	for (i = 0; i < SECRET_SIZE; i++)
		difference |= (unsigned char) (a[i] ^ b[i]);
	return difference == 0;
}
