/*-------------------------------------------------------------------------
 *
 * certificate.c
 *	  Finds the names in a client's certificate.
 *
 * libmicrohttpd requests a client certificate, but accepts any or none.  The code that
 * verifies members then verifies the chain, in this process.  The worker decides what the names
 * may do.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/certificate.c
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include <gnutls/gnutls.h>

#include "internal.h"

static PgraftHttpIdentify identify = NULL;

void
pgraft_httpd_trust(PgraftHttpIdentify function)
{
	identify = function;
}

size_t
pgraft_httpd_read_names(const PgraftClient *client, char *names)
{
	static unsigned char chain[PGRAFT_HTTP_MAX_CHAIN];
	const union MHD_ConnectionInfo *info;
	const gnutls_datum_t *sent;
	size_t		length = 0;
	unsigned int n = 0;
	unsigned int i;

	/* who the client is matters only if it changes something */
	if (identify == NULL || client->request.method < PGRAFT_HTTP_POST)
		return 0;
	info = MHD_get_connection_info(client->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
	sent = info != NULL ? gnutls_certificate_get_peers((gnutls_session_t) info->tls_session, &n) : NULL;
	for (i = 0; sent != NULL && i < n && sent[i].size <= sizeof(chain) - length; i++)
	{
		memcpy(chain + length, sent[i].data, sent[i].size);
		length += sent[i].size;
	}
	return identify(chain, length, names, PGRAFT_HTTP_MAX_CHAIN);
}
