/*-------------------------------------------------------------------------
 *
 * pgraft_plain_passwords.c
 *	  Refuses passwords that arrive encrypted, as password checkers do.
 *
 * Loaded with shared_preload_libraries.  It has credcheck's setting for an exception, unless
 * plain_passwords.strict is on.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/user.h"
#include "fmgr.h"
#include "utils/guc.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

static check_password_hook_type previous = NULL;
static bool is_allowed = false;
static bool is_strict = false;

static void
check_password(const char *role, const char *password, PasswordType type, Datum until, bool is_unlimited)
{
	if (type != PASSWORD_TYPE_PLAINTEXT && (is_strict || !is_allowed))
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("only plain text is accepted")));
	if (previous != NULL)
		previous(role, password, type, until, is_unlimited);
}

void
_PG_init(void)
{
	DefineCustomBoolVariable("credcheck.encrypted_password_allowed", "Accepts encrypted passwords.", NULL,
							 &is_allowed, false, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("plain_passwords.strict", "Makes no exception.", NULL,
							 &is_strict, false, PGC_SIGHUP, 0, NULL, NULL, NULL);
	previous = check_password_hook;
	check_password_hook = check_password;
}
