/*-------------------------------------------------------------------------
 *
 * credentials.c
 *	  Reads and parses a member's certificate, key, CA and CRL files.
 *
 * Each file is read once for each load, so its fingerprint describes what is in use.
 *
 * PostgreSQL and libpq read the first three files, too.  So these must be PEM as OpenSSL reads
 * it.  Only pgraft reads the CRL file, which may be any series of lists in PEM or DER.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/credentials.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tls_internal.h"

#define MAX_FILE_BYTES (256 * 1024 * 1024)

static int	read_text(const char *path, PgraftTlsText *text);
static void free_text(PgraftTlsText *text);
static uint64 fingerprint_of(const PgraftTlsText *text);
static PgraftErrorCode check_key_permissions(const char *file, PgraftError *error);
static PgraftTlsFault parse_certificates(PgraftCredentials *credentials, const PgraftTlsText *texts,
										 PgraftTlsFile file, PgraftError *error);
static int	count_certificates(const PgraftTlsText *text);
static PgraftTlsFault parse_key(PgraftCredentials *credentials, const PgraftTlsText *texts,
								PgraftError *error);
static bool parse_lists(PgraftLists *lists, const PgraftTlsText *text);
static bool is_end_of_pem(void);
static bool is_der(const char *data, size_t length);
static PgraftTlsFault refuse_text(const PgraftTlsText *texts, PgraftTlsFile file, PgraftError *error);
static void hint_conversion(const char *path, const char *command, PgraftError *error);
static int	refuse_passphrase(char *buffer, int size, int writing, void *asked);

static const char *const kinds[PGRAFT_TLS_FILES] = {
	"certificate", "private key", "CA", "certificate revocation list"
};

/* ----------------------------------------------------------------
 * Reading
 * ----------------------------------------------------------------
 */

PgraftTlsFault
pgraft_credentials_read(PgraftCredentials *credentials, const PgraftNetOptions *options,
						uint64 *fingerprints, PgraftError *error)
{
	const char *const paths[PGRAFT_TLS_FILES] = {
		options->ssl_cert_file, options->ssl_key_file, options->ssl_ca_file, options->ssl_crl_file
	};
	PgraftTlsText texts[PGRAFT_TLS_FILES];
	PgraftTlsFault fault = PGRAFT_TLS_FINE;
	int			i;

	if (paths[PGRAFT_TLS_CERTIFICATE][0] == '\0' || paths[PGRAFT_TLS_KEY][0] == '\0' ||
		paths[PGRAFT_TLS_CA][0] == '\0')
		fault = TLS_FAULT(error, PGRAFT_TLS_UNUSABLE, "certificate, key and CA file must be set together");
	else if (check_key_permissions(paths[PGRAFT_TLS_KEY], error) != PGRAFT_OK)
		fault = PGRAFT_TLS_UNUSABLE;
	for (i = 0; i < PGRAFT_TLS_FILES; i++)
	{
		int			failure = read_text(paths[i], &texts[i]);

		fingerprints[i] = fingerprint_of(&texts[i]);
		if (failure != 0 && paths[i][0] != '\0' && fault == PGRAFT_TLS_FINE)
			fault = TLS_FAULT(error, PGRAFT_TLS_UNUSABLE, "could not load %s file \"%s\": %s",
							  kinds[i], paths[i], strerror(failure));
	}
	if (fault == PGRAFT_TLS_FINE)
		fault = pgraft_credentials_parse(credentials, texts, error);
	for (i = 0; i < PGRAFT_TLS_FILES; i++)
		free_text(&texts[i]);
	return fault;
}

uint64
pgraft_tls_fingerprint(const char *path)
{
	PgraftTlsText text;
	uint64		fingerprint;

	(void) read_text(path, &text);
	fingerprint = fingerprint_of(&text);
	free_text(&text);
	return fingerprint;
}

int64
pgraft_tls_expiry_of_pair(const char *certificate_file, const char *key_file)
{
	PgraftTlsText texts[PGRAFT_TLS_FILES] = {{0}};
	PgraftCredentials credentials = {0};
	int64		earliest = 0;

	(void) read_text(key_file, &texts[PGRAFT_TLS_KEY]);
	if (read_text(certificate_file, &texts[PGRAFT_TLS_CERTIFICATE]) == 0 &&
		parse_certificates(&credentials, texts, PGRAFT_TLS_CERTIFICATE, NULL) == PGRAFT_TLS_FINE &&
		parse_key(&credentials, texts, NULL) != PGRAFT_TLS_OTHER_KEY)
	{
		int			i;

		earliest = PG_INT64_MAX;
		for (i = 0; i < sk_X509_num(credentials.own); i++)
			earliest = Min(earliest,
						   pgraft_expiry_time(X509_get0_notAfter(sk_X509_value(credentials.own, i))));
	}
	free_text(&texts[PGRAFT_TLS_CERTIFICATE]);
	free_text(&texts[PGRAFT_TLS_KEY]);
	pgraft_credentials_free(&credentials);
	return earliest;
}

/* Returns an errno, and then the text has no data.  A FIFO does not block the caller. */
static int
read_text(const char *path, PgraftTlsText *text)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat status;
	ssize_t		n = 0;
	int			failure = 0;

	memset(text, 0, sizeof(*text));
	text->path = path;
	if (fd < 0)
		return errno;
	if (fstat(fd, &status) != 0)
		failure = errno;
	else if (status.st_size > MAX_FILE_BYTES)
		failure = EFBIG;
	else if ((text->data = malloc((size_t) status.st_size + 1)) == NULL)
		failure = ENOMEM;
	else
		while ((n = read(fd, text->data + text->length, (size_t) status.st_size - text->length)) > 0)
			text->length += (size_t) n;
	if (n < 0)
	{
		failure = errno;
		free_text(text);
	}
	close(fd);
	return failure;
}

static void
free_text(PgraftTlsText *text)
{
	if (text->data != NULL)
		OPENSSL_cleanse(text->data, text->length);
	free(text->data);
	text->data = NULL;
	text->length = 0;
}

static uint64
fingerprint_of(const PgraftTlsText *text)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	uint64		fingerprint = 0;

	if (text->data != NULL && EVP_Digest(text->data, text->length, digest, NULL, EVP_sha256(), NULL) == 1)
		memcpy(&fingerprint, digest, sizeof(fingerprint));
	return fingerprint;
}

/*
 * The server's own rule: nobody but the owner can use the key; a key of root
 * may be readable by a group, so that one file can serve several users.
 */
static PgraftErrorCode
check_key_permissions(const char *file, PgraftError *error)
{
	struct stat status;
	mode_t		forbidden;

	if (stat(file, &status) != 0)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"could not access private key file \"%s\": %s",
							file, strerror(errno));
	if (!S_ISREG(status.st_mode))
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"private key file \"%s\" is not a regular file", file);
	if (status.st_uid != geteuid() && status.st_uid != 0)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"private key file \"%s\" must be owned by the database user or root",
							file);
	if (status.st_uid == geteuid())
		forbidden = S_IRWXG | S_IRWXO;
	else
		forbidden = S_IWGRP | S_IXGRP | S_IRWXO;
	if ((status.st_mode & forbidden) != 0)
	{
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "private key file \"%s\" has group or world access", file);
		pgraft_error_detail(error,
							"File must have permissions u=rw (0600) or less if owned by the database user, or permissions u=rw,g=r (0640) or less if owned by root.");
		return PGRAFT_ERR_CONFIG;
	}
	return PGRAFT_OK;
}

/* ----------------------------------------------------------------
 * Parsing
 * ----------------------------------------------------------------
 */

/* The key and the CRL file may have no data. */
PgraftTlsFault
pgraft_credentials_parse(PgraftCredentials *credentials, const PgraftTlsText *texts, PgraftError *error)
{
	PgraftTlsFault fault = parse_certificates(credentials, texts, PGRAFT_TLS_CERTIFICATE, error);

	if (fault == PGRAFT_TLS_FINE && texts[PGRAFT_TLS_KEY].data != NULL)
		fault = parse_key(credentials, texts, error);
	if (fault == PGRAFT_TLS_FINE)
		fault = parse_certificates(credentials, texts, PGRAFT_TLS_CA, error);
	if (fault != PGRAFT_TLS_FINE || texts[PGRAFT_TLS_CRL].data == NULL)
		return fault;
	credentials->lists = sk_X509_CRL_new_null();
	if (!parse_lists(credentials->lists, &texts[PGRAFT_TLS_CRL]) || sk_X509_CRL_num(credentials->lists) < 1)
		return refuse_text(texts, PGRAFT_TLS_CRL, error);

	/* as in PostgreSQL, lists in the CA file count once there is a CRL file */
	if (!parse_lists(credentials->lists, &texts[PGRAFT_TLS_CA]))
		return refuse_text(texts, PGRAFT_TLS_CA, error);
	ERR_clear_error();
	return PGRAFT_TLS_FINE;
}

void
pgraft_credentials_free(PgraftCredentials *credentials)
{
	sk_X509_pop_free(credentials->own, X509_free);
	EVP_PKEY_free(credentials->key);
	sk_X509_pop_free(credentials->ca_certificates, X509_free);
	sk_X509_CRL_pop_free(credentials->lists, X509_CRL_free);
	ERR_clear_error();
}

static PgraftTlsFault
parse_certificates(PgraftCredentials *credentials, const PgraftTlsText *texts, PgraftTlsFile file,
				   PgraftError *error)
{
	const PgraftTlsText *text = &texts[file];
	PgraftCertificates *all = sk_X509_new_null();
	BIO		   *input = BIO_new_mem_buf(text->data, (int) text->length);
	X509	   *certificate;

	*(file == PGRAFT_TLS_CA ? &credentials->ca_certificates : &credentials->own) = all;
	ERR_clear_error();
	while (input != NULL &&
		   (certificate = PEM_read_bio_X509_AUX(input, NULL, refuse_passphrase, NULL)) != NULL)
	{
		if (sk_X509_push(all, certificate) < 1)
			X509_free(certificate);
	}
	BIO_free(input);
	if (sk_X509_num(all) < 1 || !is_end_of_pem())
		return refuse_text(texts, file, error);
	ERR_clear_error();
	credentials->has_unread_certificate[file] = count_certificates(text) > sk_X509_num(all);
	return PGRAFT_TLS_FINE;
}

/*
 * Counts the certificates in a text, except those that are commented out.  OpenSSL silently skips one that
 * has anything before its first dash, such as indentation or the byte order mark of a concatenated file.
 */
static int
count_certificates(const PgraftTlsText *text)
{
	static const char begin[] = "-----BEGIN CERTIFICATE-----";
	const char *end = text->data + text->length;
	const char *at = text->data;
	int			n = 0;

	for (; (at = memmem(at, (size_t) (end - at), begin, strlen(begin))) != NULL; at++)
	{
		const char *newline = memrchr(text->data, '\n', (size_t) (at - text->data));

		n += (newline != NULL ? newline[1] : text->data[0]) != '#';
	}
	return n;
}

static PgraftTlsFault
parse_key(PgraftCredentials *credentials, const PgraftTlsText *texts, PgraftError *error)
{
	const PgraftTlsText *text = &texts[PGRAFT_TLS_KEY];
	BIO		   *input = BIO_new_mem_buf(text->data, (int) text->length);
	bool		asked = false;
	int			position = 0;

	ERR_clear_error();
	if (input != NULL)
		credentials->key = PEM_read_bio_PrivateKey(input, NULL, refuse_passphrase, &asked);
	BIO_free(input);
	if (credentials->key == NULL && !asked)
		return refuse_text(texts, PGRAFT_TLS_KEY, error);
	if (credentials->key == NULL)
	{
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "could not load private key file \"%s\": it is protected by a passphrase", text->path);
		pgraft_error_hint(error, "Remove the passphrase from the key; it cannot be entered at startup.");
		return PGRAFT_TLS_UNUSABLE;
	}
	while (position < sk_X509_num(credentials->own) &&
		   X509_check_private_key(sk_X509_value(credentials->own, position), credentials->key) != 1)
		position++;
	if (position == 0)
		return PGRAFT_TLS_FINE;
	pgraft_error(error, PGRAFT_ERR_CONFIG, "private key file \"%s\" does not match certificate file \"%s\"",
				 text->path, texts[PGRAFT_TLS_CERTIFICATE].path);
	pgraft_error_hint(error, position < sk_X509_num(credentials->own) ?
					  "Put the member's certificate first in the file, before the intermediate CAs." :
					  "Replace the certificate and its key together.");
	return PGRAFT_TLS_OTHER_KEY;
}

/* Returns false if a list is damaged.  Other text is skipped. */
static bool
parse_lists(PgraftLists *lists, const PgraftTlsText *text)
{
	static const char begin[] = "-----BEGIN X509 CRL";
	const char *at = text->data;
	const char *end = at + text->length;

	ERR_clear_error();
	while (at < end)
	{
		X509_CRL   *list;

		if (is_der(at, (size_t) (end - at)))
			list = d2i_X509_CRL(NULL, (const unsigned char **) &at, end - at);
		else if ((at = memmem(at, (size_t) (end - at), begin, strlen(begin))) == NULL)
			break;
		else
		{
			BIO		   *input = BIO_new_mem_buf(at, (int) (end - at));

			if (input == NULL)
				return false;
			list = PEM_read_bio_X509_CRL(input, NULL, refuse_passphrase, NULL);
			at = end - BIO_pending(input);
			BIO_free(input);
		}
		if (list == NULL || sk_X509_CRL_push(lists, list) < 1)
		{
			X509_CRL_free(list);
			return false;
		}
	}
	return true;
}

static bool
is_end_of_pem(void)
{
	unsigned long code = ERR_peek_error();

	return ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE;
}

/* DER begins with a sequence and its length, which is followed by bytes that no text has. */
static bool
is_der(const char *data, size_t length)
{
	return length > 2 && data[0] == 0x30 &&
		(((unsigned char) data[1] >= 0x81 && (unsigned char) data[1] <= 0x84) || data[2] == 0x02);
}

static PgraftTlsFault
refuse_text(const PgraftTlsText *texts, PgraftTlsFile file, PgraftError *error)
{
	const PgraftTlsText *text = &texts[file];
	bool		needs_pem = file != PGRAFT_TLS_CRL && is_der(text->data, text->length);
	const char *reason = ERR_peek_error() != 0 && !is_end_of_pem() ? pgraft_tls_queued_error() :
		file == PGRAFT_TLS_CRL ? "it has no list in PEM or DER format" : "it has no certificate in PEM format";

	pgraft_error(error, PGRAFT_ERR_CONFIG, "could not load %s file \"%s\": %s", kinds[file], text->path,
				 needs_pem ? "it is in DER format, and PostgreSQL needs PEM" : reason);
	if (needs_pem)
		hint_conversion(text->path, file == PGRAFT_TLS_KEY ? "pkey" : "x509", error);
	ERR_clear_error();
	return PGRAFT_TLS_UNUSABLE;
}

static void
hint_conversion(const char *path, const char *command, PgraftError *error)
{
	char		word[MAXPGPATH];
	size_t		length = 0;

	for (; *path != '\0' && length + 5 < sizeof(word); path++)
		length += (size_t) snprintf(word + length, 5, *path == '\'' ? "'\\'%c" : "%c", *path);
	pgraft_error_hint(error, "\"openssl %s -inform DER -in '%.*s'\" prints the file in PEM format.",
					  command, (int) length, word);
}

/* Nobody is there to answer, and a prompt would stop the loop. */
static int
refuse_passphrase(char *buffer, int size, int writing, void *asked)
{
	(void) writing;
	if (size > 0)
		buffer[0] = '\0';
	if (asked != NULL)
		*(bool *) asked = true;
	return 0;
}

const char *
pgraft_tls_queued_error(void)
{
	unsigned long code = ERR_peek_error();
	const char *reason = ERR_reason_error_string(code);

	if (code == 0)
		reason = "no error reported";
#ifdef ERR_SYSTEM_ERROR
	else if (ERR_SYSTEM_ERROR(code))
		reason = strerror(ERR_GET_REASON(code));
#else
	else if (ERR_GET_LIB(code) == ERR_LIB_SYS)
		reason = strerror(ERR_GET_REASON(code));
#endif
	ERR_clear_error();
	return reason != NULL ? reason : "unrecognized TLS error";
}

int64
pgraft_expiry_time(const ASN1_TIME *time)
{
	struct tm	fields;

	return time != NULL && ASN1_TIME_to_tm(time, &fields) == 1 ? (int64) timegm(&fields) : 0;
}
