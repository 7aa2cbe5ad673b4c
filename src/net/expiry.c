/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Finds when a member's chain and its revocation lists are valid.
 *
 * A chain ends with its first link that expires.  Other certificates in the files do not count,
 * such as the old root during a CA rotation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/expiry.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <time.h>

#include "tls_internal.h"

static int64 end_in_ca_file(const PgraftCertificates *authorities, X509 *link);
static void take_earlier(int64 *earliest, int64 end);

void
pgraft_expiry_describe(const PgraftTls *tls, PgraftTlsReport *report)
{
	const PgraftCredentials *credentials = &tls->credentials;
	int			i;

	for (i = 0; i < sk_X509_num(tls->chain); i++)
	{
		X509	   *link = sk_X509_value(tls->chain, i);
		int64		trusted_until = end_in_ca_file(credentials->authorities, link);

		report->begins = Max(report->begins, pgraft_expiry_time(X509_get0_notBefore(link)));
		take_earlier(&report->ends[PGRAFT_TLS_CA], trusted_until);
		if (i == 0 || trusted_until == 0)
			take_earlier(&report->ends[PGRAFT_TLS_CERTIFICATE], pgraft_expiry_time(X509_get0_notAfter(link)));
	}
	for (i = 0; i < sk_X509_CRL_num(credentials->lists); i++)
		take_earlier(&report->ends[PGRAFT_TLS_CRL],
					 pgraft_expiry_time(X509_CRL_get0_nextUpdate(sk_X509_CRL_value(credentials->lists, i))));
}

int64
pgraft_expiry_time(const ASN1_TIME *time)
{
	struct tm	fields;

	return time != NULL && ASN1_TIME_to_tm(time, &fields) == 1 ? (int64) timegm(&fields) : 0;
}

/*
 * Returns 0 if the CA file does not have the link.  A CA that was renewed with the same name and
 * key may be there twice, and then the later certificate takes over.
 */
static int64
end_in_ca_file(const PgraftCertificates *authorities, X509 *link)
{
	int64		latest = 0;
	int			i;

	for (i = 0; i < sk_X509_num(authorities); i++)
	{
		X509	   *authority = sk_X509_value(authorities, i);

		if (X509_subject_name_cmp(authority, link) == 0 &&
			ASN1_STRING_cmp(X509_get0_pubkey_bitstr(authority), X509_get0_pubkey_bitstr(link)) == 0)
			latest = Max(latest, pgraft_expiry_time(X509_get0_notAfter(authority)));
	}
	return latest;
}

static void
take_earlier(int64 *earliest, int64 end)
{
	if (end != 0 && (*earliest == 0 || end < *earliest))
		*earliest = end;
}
