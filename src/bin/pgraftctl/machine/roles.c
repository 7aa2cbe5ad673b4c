/*-------------------------------------------------------------------------
 *
 * roles.c
 *	  Creates roles and databases, and sets passwords.
 *
 * Setting a password ends the role's sessions at the proxies, even if it is the same.  So each
 * password is first compared with the role's verifier.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "common/saslprep.h"

#include "cluster/cluster.h"
#include "machine/machine.h"

#define MAX_FIELD 128

static void execute(const CtlOptions *options, PGconn *primary, const char *sql);

char *
ctl_verifier_of(PGconn *connection, const char *role)
{
	return ctl_ask(connection, "SELECT rolpassword FROM pg_authid WHERE rolname = $1", role);
}

/* RFC 5802 defines the server key, and RFC 5803 the verifier's format. */
bool
ctl_verifier_matches(const char *verifier, const char *password)
{
	static const unsigned char label[] = "Server Key";
	char		encoded_salt[MAX_FIELD];
	char		stored[MAX_FIELD];
	unsigned char salt[MAX_FIELD];
	unsigned char salted[SHA256_DIGEST_LENGTH];
	unsigned char key[SHA256_DIGEST_LENGTH];
	unsigned char encoded_key[MAX_FIELD];
	char	   *prepared;
	int			iterations;
	int			length;

	if (sscanf(verifier, "SCRAM-SHA-256$%9d:%127[^$]$%*[^:]:%127s", &iterations, encoded_salt, stored) != 3 ||
		EVP_DecodeBlock(salt, (unsigned char *) encoded_salt, (int) strlen(encoded_salt)) < 0)
		return false;
	length = (int) strcspn(encoded_salt, "=") * 3 / 4;
	if (pg_saslprep(password, &prepared) == SASLPREP_SUCCESS)
		password = prepared;
	return PKCS5_PBKDF2_HMAC(password, -1, salt, length, iterations, EVP_sha256(), sizeof(salted),
							 salted) == 1 &&
		HMAC(EVP_sha256(), salted, sizeof(salted), label, sizeof(label) - 1, key, NULL) != NULL &&
		EVP_EncodeBlock(encoded_key, key, sizeof(key)) > 0 && strcmp((char *) encoded_key, stored) == 0;
}

bool
ctl_has_other_password(PGconn *connection, const char *role, const char *password)
{
	const char *verifier = ctl_verifier_of(connection, role);

	return verifier[0] != '\0' && !ctl_verifier_matches(verifier, password);
}

char *
ctl_password_statement(PGconn *connection, const char *role, const char *password, const char *method,
					   bool creates)
{
	const char *verifier = PQencryptPasswordConn(connection, password, role, method);

	if (verifier == NULL)
		pg_fatal("could not encrypt the password of role \"%s\": %s", role, ctl_reason(connection));
	return psprintf("%s ROLE %s LOGIN PASSWORD '%s'", creates ? "CREATE" : "ALTER", ctl_quote_name(role), verifier);
}

void
ctl_apply_role(const CtlOptions *options, PGconn *primary, const char *role, const char *password,
			   const char *method)
{
	bool		differs = !ctl_verifier_matches(ctl_verifier_of(primary, role), password);

	if (differs && !options->check)
	{
		bool		is_new = ctl_ask(primary, "SELECT 1 FROM pg_roles WHERE rolname = $1", role)[0] == '\0';

		ctl_exit_unless(ctl_set_password(primary, role,
										 ctl_password_statement(primary, role, password, method, is_new)));
	}
	(void) ctl_report_change(differs, psprintf("role %s", role));
}

void
ctl_apply_database(const CtlOptions *options, PGconn *primary, const char *database, const char *owner)
{
	bool		is_new = ctl_ask(primary, "SELECT 1 FROM pg_database WHERE datname = $1", database)[0] == '\0';

	if (is_new)
		execute(options, primary, psprintf("CREATE DATABASE %s OWNER %s", ctl_quote_name(database), ctl_quote_name(owner)));
	(void) ctl_report_change(is_new, psprintf("database %s", database));
}

static void
execute(const CtlOptions *options, PGconn *primary, const char *sql)
{
	if (!options->check)
		PQclear(ctl_query(primary, sql, 0, NULL, CTL_OR_EXIT));
}
