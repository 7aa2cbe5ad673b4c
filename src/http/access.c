/*-------------------------------------------------------------------------
 *
 * access.c
 *	  Who may change the cluster by HTTP.
 *
 * Everybody may read, as with Patroni.  Whoever changes something has a certificate that the
 * members' CA has signed and that bears a member's name, or knows the password.  The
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

#include <ctype.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/settings.h"
#include "pgraft/text.h"

#include "internal.h"

#define SECRET_SIZE (PGRAFT_HTTP_NAME_SIZE + PGRAFT_HTTP_VALUE_SIZE)
#define FORBIDDEN 403
#define UNAUTHORIZED 401

static const char *find_member_name(const PgraftHttpRequest *request);
static bool read_secret(char *secret);
static bool take_line(const char *path, char *content, size_t length, char *secret);
static bool is_equal(const char *a, const char *b);

bool
pgraft_http_admit(const PgraftHttpRequest *request, PgraftHttpAnswer *answer, StringInfo text)
{
	char		secret[SECRET_SIZE];
	char		given[SECRET_SIZE];
	bool		correct;

	if (find_member_name(request) != NULL)
		return true;
	answer->status = FORBIDDEN;
	answer->type = PGRAFT_HTTP_TEXT;
	if (!request->encrypted && !request->local)
	{
		appendStringInfoString(text, "changes are accepted only over HTTPS or on a loopback address: see \"pgraft.http_ssl\"\n");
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
	if (!correct && (isblank((unsigned char) secret[strlen(secret) - 1]) ||
					 strstr(secret, " :") != NULL || strstr(secret, ": ") != NULL))
		ereport(LOG,
				(errmsg("the line in password file \"%s\" has a space at its end or next to the colon",
						pgraft_http_password_file),
				 errdetail("Such a space is part of the user name or the password.")));
	explicit_bzero(secret, sizeof(secret));
	explicit_bzero(given, sizeof(given));
	if (correct)
		return true;
	answer->status = UNAUTHORIZED;
	appendStringInfoString(text, "user or password is wrong\n");
	return false;
}

const char *
pgraft_http_login(const PgraftHttpRequest *request)
{
	const char *name = find_member_name(request);

	return name != NULL ? name : request->user;
}

/* Returns the name of a member that the client's certificate has, or NULL. */
static const char *
find_member_name(const PgraftHttpRequest *request)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	const char *name;
	int			j;

	pgraft_read_members(members);
	for (name = request->names; name < request->names + request->names_length; name += strlen(name) + 1)
		for (j = 0; j < members->n_members; j++)
			if (strcmp(name, members->members[j].member.name) == 0)
				return name;
	return NULL;
}

/* The first line; the rest of SECRET_SIZE bytes is zero.  False: there is none. */
static bool
read_secret(char *secret)
{
	const char *path = pgraft_http_password_file;
	struct stat status;
	char		content[4 * SECRET_SIZE] = "";
	bool		good = false;
	ssize_t		length;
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
	if (!S_ISREG(status.st_mode) || (status.st_mode & (S_IRWXO | S_IWGRP | S_IXGRP)) != 0)
		ereport(LOG,
				(errmsg("password file \"%s\" is not used because others have access to it", path),
				 errhint("\"chmod 0600\" on it fixes that.")));
	else if ((length = read(fd, content, sizeof(content) - 1)) < 0)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not read password file \"%s\": %m", path)));
	else
		good = take_line(path, content, (size_t) length, secret);
	close(fd);
	explicit_bzero(content, sizeof(content));
	return good;
}

/* Copies the first line that is not empty, without a byte order mark or indentation. */
static bool
take_line(const char *path, char *content, size_t length, char *secret)
{
	PgraftError error;
	const char *start = pgraft_accept_text(content, length, PG_SQL_ASCII, psprintf("password file \"%s\"", path), 1, &error);
	char	   *line = unconstify(char *, start);
	char	   *colon;

	if (start == NULL)
	{
		ereport(LOG,
				(errmsg("%s", error.message),
				 errhint("%s", error.hint)));
		return false;
	}
	line += strspn(line, " \t\r\n");
	line[strcspn(line, "\r\n")] = '\0';
	colon = strchr(line, ':');
	if (colon == NULL || colon == line || colon[1] == '\0')
		ereport(LOG,
				(errmsg("password file \"%s\" does not begin with USER:PASSWORD", path),
				 errhint("Write a first line like \"admin:secret\".")));
	else if (colon - line >= PGRAFT_HTTP_NAME_SIZE || strlen(colon + 1) >= PGRAFT_HTTP_VALUE_SIZE)
		ereport(LOG,
				(errmsg("the user or the password in file \"%s\" is too long", path),
				 errdetail("The limits are %d and %d bytes.", PGRAFT_HTTP_NAME_SIZE - 1,
						   PGRAFT_HTTP_VALUE_SIZE - 1)));
	else
		strlcpy(secret, line, SECRET_SIZE);
	return secret[0] != '\0';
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
