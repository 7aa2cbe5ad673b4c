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

#include "tls_internal.h"

static int64 end_in_ca_file(const PgraftCertificates *ca_certificates, X509 *link);
static void take_earlier(PgraftTlsReport *report, PgraftTlsFile file, int64 end, const X509_NAME *ca);

void
pgraft_expiry_describe(const PgraftTls *tls, PgraftTlsReport *report)
{
	const PgraftCredentials *credentials = &tls->credentials;
	int			i;

	for (i = 0; i < sk_X509_num(tls->chain); i++)
	{
		X509	   *link = sk_X509_value(tls->chain, i);
		int64		trusted_until = end_in_ca_file(credentials->ca_certificates, link);

		report->begins = Max(report->begins, pgraft_expiry_time(X509_get0_notBefore(link)));
		take_earlier(report, PGRAFT_TLS_CA, trusted_until, X509_get_subject_name(link));
		if (i == 0 || trusted_until == 0)
			take_earlier(report, PGRAFT_TLS_CERTIFICATE, pgraft_expiry_time(X509_get0_notAfter(link)),
						 i > 0 ? X509_get_subject_name(link) : NULL);
	}
	for (i = 0; i < sk_X509_CRL_num(credentials->lists); i++)
	{
		X509_CRL   *list = sk_X509_CRL_value(credentials->lists, i);

		take_earlier(report, PGRAFT_TLS_CRL, pgraft_expiry_time(X509_CRL_get0_nextUpdate(list)),
					 X509_CRL_get_issuer(list));
	}
}

/*
 * Returns 0 if the CA file does not have the link.  A CA that was renewed with the same name and
 * key may be there twice, and then the later certificate takes over.
 */
static int64
end_in_ca_file(const PgraftCertificates *ca_certificates, X509 *link)
{
	int64		latest = 0;
	int			i;

	for (i = 0; i < sk_X509_num(ca_certificates); i++)
	{
		X509	   *ca_certificate = sk_X509_value(ca_certificates, i);

		if (X509_subject_name_cmp(ca_certificate, link) == 0 &&
			ASN1_STRING_cmp(X509_get0_pubkey_bitstr(ca_certificate), X509_get0_pubkey_bitstr(link)) == 0)
			latest = Max(latest, pgraft_expiry_time(X509_get0_notAfter(ca_certificate)));
	}
	return latest;
}

/* The member's own certificate comes first, and has no `ca`. */
static void
take_earlier(PgraftTlsReport *report, PgraftTlsFile file, int64 end, const X509_NAME *ca)
{
	if (end == 0 || (report->ends[file] != 0 && report->ends[file] <= end))
		return;
	report->ends[file] = end;
	if (ca != NULL)
		(void) pgraft_verify_label(ca, report->ending_ca[file]);
}
