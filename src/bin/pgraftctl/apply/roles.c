/*-------------------------------------------------------------------------
 *
 * roles.c
 *	  Creates the application's role and database, and applies the bundle's passwords.
 *
 * Setting a password ends the role's sessions at the proxies, even if it is the same.  So each
 * password is first
 * compared with the role's verifier.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "common/saslprep.h"

#include "apply/apply.h"
#include "cluster/cluster.h"

#define MAX_FIELD 128

static void apply_role(const CtlApply *apply, PGconn *primary, const char *role, const char *password);
static void execute(const CtlApply *apply, PGconn *primary, const char *sql);
static const char *quote(PGconn *primary, const char *name);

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
ctl_check_application(const CtlApply *apply, PGconn *primary)
{
	const char *role = ctl_spec_get(apply->bundle.spec, "application.role");
	const char *verifier = role != NULL ? ctl_verifier_of(primary, role) : "";

	if (verifier[0] == '\0' || strcmp(ctl_stored(primary, CTL_OWNED_ROLE_KEY), role) == 0 ||
		ctl_verifier_matches(verifier, apply->bundle.parts[CTL_PART_APPLICATION_PASSWORD]))
		return true;
	pg_log_error("role \"%s\" already has a password, and the bundle's would lock its clients out", role);
	pg_log_error_hint("Write its password into \"application.password\" in the secrets directory, and create new bundles.");
	return false;
}

void
ctl_apply_roles(const CtlApply *apply, PGconn *primary)
{
	const CtlBundle *bundle = &apply->bundle;
	const char *role = ctl_spec_get(bundle->spec, "application.role");
	const char *database = ctl_spec_database(bundle->spec);
	bool		is_new;

	/* keeps the verifiers out of the server's log and statistics */
	execute(apply, primary, "SELECT set_config(name, value, false) FROM (VALUES ('log_statement', 'none'),"
			" ('log_min_duration_statement', '-1'), ('log_min_duration_sample', '-1'), ('log_transaction_sample_rate', '0'),"
			" ('log_min_error_statement', 'panic'), ('pg_stat_statements.track_utility', 'off')) s (name, value)");
	apply_role(apply, primary, "postgres", bundle->parts[CTL_PART_PASSWORD]);
	if (ctl_has_component(bundle, CTL_PROXY))
		apply_role(apply, primary, "pgraft_proxy", bundle->parts[CTL_PART_PROXY_PASSWORD]);
	(void) ctl_store(apply, primary, CTL_OWNED_ROLE_KEY, role != NULL ? role : "");
	if (role == NULL)
		return;
	apply_role(apply, primary, role, bundle->parts[CTL_PART_APPLICATION_PASSWORD]);
	is_new = ctl_ask(primary, "SELECT 1 FROM pg_database WHERE datname = $1", database)[0] == '\0';
	if (is_new)
		execute(apply, primary, psprintf("CREATE DATABASE %s OWNER %s", quote(primary, database), quote(primary, role)));
	(void) ctl_report_change(is_new, psprintf("database %s", database));
}

static void
apply_role(const CtlApply *apply, PGconn *primary, const char *role, const char *password)
{
	bool		differs = !ctl_verifier_matches(ctl_verifier_of(primary, role), password);

	if (differs)
	{
		bool		exists = ctl_ask(primary, "SELECT 1 FROM pg_roles WHERE rolname = $1", role)[0] != '\0';
		const char *verifier = PQencryptPasswordConn(primary, password, role, "scram-sha-256");

		if (verifier == NULL)
			pg_fatal("could not encrypt the password of role \"%s\": %s", role, ctl_reason(primary));
		execute(apply, primary, psprintf("%s ROLE %s LOGIN PASSWORD '%s'", exists ? "ALTER" : "CREATE", quote(primary, role), verifier));
	}
	(void) ctl_report_change(differs, psprintf("role %s", role));
}

static void
execute(const CtlApply *apply, PGconn *primary, const char *sql)
{
	if (!apply->options->check)
		PQclear(ctl_query(primary, sql, 0, NULL, CTL_OR_EXIT));
}

static const char *
quote(PGconn *primary, const char *name)
{
	const char *quoted = PQescapeIdentifier(primary, name, strlen(name));

	if (quoted == NULL)
		pg_fatal("invalid name \"%s\": %s", name, ctl_reason(primary));
	return quoted;
}
