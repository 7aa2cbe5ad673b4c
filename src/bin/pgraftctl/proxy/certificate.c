/*-------------------------------------------------------------------------
 *
 * certificate.c
 *	  Finds out when clients will stop accepting the proxy's certificate.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/certificate.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "internal.h"

static int64 chain_expiry(const CtlProxy *proxy, SSL_CTX *context);
static int64 issuer_expiry(const char *path, X509 *certificate);
static int64 expiry_of(const X509 *certificate);

static int64 expiry = 0;

void
ctl_read_proxy_certificate(const CtlProxy *proxy)
{
	SSL_CTX    *context;

	if (proxy->certificate == NULL || (context = SSL_CTX_new(TLS_server_method())) == NULL)
		return;

	/* an encrypted key must not lead to a prompt */
	SSL_CTX_set_default_passwd_cb_userdata(context, "");
	if (SSL_CTX_use_certificate_chain_file(context, proxy->certificate) == 1 &&
		SSL_CTX_use_PrivateKey_file(context, proxy->key, SSL_FILETYPE_PEM) == 1 &&
		SSL_CTX_check_private_key(context) == 1)
		expiry = chain_expiry(proxy, context);
	else
		pg_log_warning("could not load certificate \"%s\" with key \"%s\"", proxy->certificate, proxy->key);
	SSL_CTX_free(context);
	ERR_clear_error();
}

int64
ctl_proxy_certificate_expiry(void)
{
	return expiry;
}

/* Returns the first expiry in the chain.  Its CA counts if it is in NAME-ca.crt or the members' CA file. */
static int64
chain_expiry(const CtlProxy *proxy, SSL_CTX *context)
{
	char	   *ca_file = psprintf("%.*s-ca.crt", (int) (strlen(proxy->certificate) - strlen(".crt")), proxy->certificate);
	X509	   *link = SSL_CTX_get0_certificate(context);
	int64		first = expiry_of(link);
	int64		of_ca;

	STACK_OF(X509) *chain = NULL;

	(void) SSL_CTX_get0_chain_certs(context, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++)
	{
		link = sk_X509_value(chain, i);
		first = Min(first, expiry_of(link));
	}
	of_ca = issuer_expiry(ca_file, link);
	if (of_ca == 0)
		of_ca = issuer_expiry(proxy->ca_file, link);
	pg_free(ca_file);
	return of_ca != 0 ? Min(first, of_ca) : first;
}

/* Returns the expiry of the certificate's issuer in a file, or 0.  A renewed CA can be there twice. */
static int64
issuer_expiry(const char *path, X509 *certificate)
{
	BIO		   *file = BIO_new_file(path, "r");
	int64		last = 0;
	X509	   *ca;

	while (file != NULL && (ca = PEM_read_bio_X509(file, NULL, NULL, NULL)) != NULL)
	{
		if (X509_check_issued(ca, certificate) == X509_V_OK)
			last = Max(last, expiry_of(ca));
		X509_free(ca);
	}
	BIO_free(file);
	return last;
}

static int64
expiry_of(const X509 *certificate)
{
	struct tm	end;

	return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? (int64) timegm(&end) : 0;
}
