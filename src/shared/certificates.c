/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  Reports certificates that expire soon as a problem of this server.
 *
 * Called by "pgraft ha", and by sessions on a server that is not in HA mode.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "lib/stringinfo.h"
#include "postmaster/postmaster.h"
#include "utils/guc.h"

#include "pgraft/ha_problems.h"
#include "pgraft/net.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define LOOK_AT_FILES_MS 30000
#define WARN_DAYS 30

static void find_expiry_of(StringInfo text, const char *name, const char *path,
						   PgraftExpiryKind kind);

void
pgraft_find_expiry(StringInfo text)
{
	static char found[PGRAFT_HA_REASON_SIZE] = "";
	static raft_time looked = 0;
	StringInfoData fresh;
	const char *own;

	if (looked == 0 || pgraft_monotonic_ms() - looked >= LOOK_AT_FILES_MS)
	{
		looked = pgraft_monotonic_ms();
		initStringInfo(&fresh);
		find_expiry_of(&fresh, "certificate", pgraft_ssl_cert_file, PGRAFT_EXPIRY_CERTIFICATE);
		find_expiry_of(&fresh, "authority", pgraft_ssl_ca_file, PGRAFT_EXPIRY_AUTHORITY);
		find_expiry_of(&fresh, "crl", pgraft_ssl_crl_file, PGRAFT_EXPIRY_CRL);
		own = GetConfigOption("ssl_cert_file", true, false);
		if (EnableSSL && own != NULL && strcmp(own, pgraft_ssl_cert_file) != 0)
			find_expiry_of(&fresh, "server_certificate", own, PGRAFT_EXPIRY_CERTIFICATE);
		strlcpy(found, fresh.data, sizeof(found));
		pfree(fresh.data);
	}
	if (found[0] != '\0' && text->len + strlen(found) + 1 < PGRAFT_HA_REASON_SIZE)
		appendStringInfo(text, "%s%s", text->len > 0 ? " " : "", found);
}

static void
find_expiry_of(StringInfo text, const char *name, const char *path, PgraftExpiryKind kind)
{
	long long	seconds;

	if (path == NULL || path[0] == '\0' || !pgraft_expiry_of_file(path, kind, &seconds) ||
		seconds >= WARN_DAYS * 86400)
		return;

	/* whole minutes: it is computed anew each time */
	pgraft_add_problem(text, name, (uint64) (time(NULL) + seconds + 30) / 60 * 60);
}
