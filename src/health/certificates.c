/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  Describes the problems with certificates that members report.
 *
 * A report has only numbers.  The server that has the problem adds its paths and its message.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/certificates.h"

#include "internal.h"

static void add_cause(PgraftFinding *finding, const PgraftError *error);
static void add_ca(PgraftFinding *finding, const char *ca);

void
pgraft_check_certificates(HealthContext *context)
{
	PgraftCertificateStatus status;
	ListCell   *cell;

	pgraft_read_certificates(&status);
	foreach(cell, context->findings)
	{
		PgraftFinding *finding = lfirst(cell);
		PgraftCode	code = finding->rule->code;
		const PgraftMemberClock *clock = pgraft_clock_of(&context->members.clocks, finding->member);
		const char *paths;

		if (clock != NULL && clock->state == PGRAFT_CLOCK_DIFFERS && finding->hint != NULL)
			finding->hint = psprintf("First check the clock of %s, which differs from the others.  %s",
									 pgraft_member_name(finding->member), finding->hint);
		if (finding->member != context->self)
			continue;
		if (code == PGRAFT_CODE_TLS_FAULT)
			add_cause(finding, &status.in_use.error);
		else if (code == PGRAFT_CODE_TLS_REFUSED)
			add_cause(finding, &status.refused.error);
		else if (code == PGRAFT_CODE_CERTIFICATE)
			add_ca(finding, status.in_use.ending_ca[PGRAFT_TLS_CERTIFICATE]);
		else if (code == PGRAFT_CODE_AUTHORITY)
			add_ca(finding, status.in_use.ending_ca[PGRAFT_TLS_CA]);
		else if (code == PGRAFT_CODE_CRL)
			add_ca(finding, status.in_use.ending_ca[PGRAFT_TLS_CRL]);
		else if (code == PGRAFT_CODE_TLS_RELOAD &&
				 (paths = pgraft_tls_files_text(pgraft_changed_certificates(&status), true))[0] != '\0')
			finding->detail = psprintf("%s: %s", finding->detail, paths);
	}
}

static void
add_cause(PgraftFinding *finding, const PgraftError *error)
{
	if (error->message[0] != '\0')
		finding->detail = psprintf("%s: %s", finding->detail, error->message);
	if (error->hint[0] != '\0')
		finding->hint = psprintf("%s  %s", error->hint, finding->hint);
}

/* A file can have several certificates or lists, so the hint names the one that expires. */
static void
add_ca(PgraftFinding *finding, const char *ca)
{
	if (ca[0] != '\0')
		finding->hint = psprintf("%s  The one that expires first is that of CA \"%s\".", finding->hint, ca);
}

const char *
pgraft_tls_fault_text(int64 fault)
{
	static const char *const texts[] = {
		[PGRAFT_TLS_UNUSABLE] = "a file is unusable",
		[PGRAFT_TLS_OTHER_KEY] = "the key does not match",
		[PGRAFT_TLS_UNTRUSTED] = "no valid chain to a root CA",
		[PGRAFT_TLS_PURPOSE] = "serverAuth or clientAuth is missing",
		[PGRAFT_TLS_NAME] = "the member's name is missing",
		[PGRAFT_TLS_REVOKED] = "a certificate is revoked",
		[PGRAFT_TLS_EXPIRED] = "a certificate has expired",
		[PGRAFT_TLS_NOT_YET_VALID] = "a certificate is not yet valid",
		[PGRAFT_TLS_NO_BINDING] = "the signature algorithm allows no SCRAM channel binding",
		[PGRAFT_TLS_NO_LIST] = "the revocation list of a CA is missing",
		[PGRAFT_TLS_SWITCHED] = "switching TLS needs a restart",
	};

	return fault > 0 && fault < (int64) lengthof(texts) ? texts[fault] : "see its server log";
}

/* Lists the settings of the files, or this server's paths.  Each appears once. */
const char *
pgraft_tls_files_text(int64 files, bool as_paths)
{
	StringInfoData text;
	int			file;

	initStringInfo(&text);
	for (file = 0; file < PGRAFT_WATCHED_FILES; file++)
	{
		const char *name = as_paths ? pgraft_certificate_path(file) : pgraft_certificate_setting(file);
		char	   *quoted = psprintf("\"%s\"", name);

		if ((files & (1 << file)) != 0 && name[0] != '\0' && strstr(text.data, quoted) == NULL)
			appendStringInfo(&text, "%s%s", text.len > 0 ? ", " : "", quoted);
	}
	return text.data;
}
