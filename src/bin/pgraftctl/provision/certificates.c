/*-------------------------------------------------------------------------
 *
 * certificates.c
 *	  pgraftctl tls: creates a CA and the members' certificates.
 *
 * The keys are elliptic-curve keys on P-256, and the certificates are valid for ten years.  The
 * CA's key is written to the same directory.  It must not reach the servers.
 *
 * Everything is checked and generated in memory first.  Then all new files are written, or none.
 * Only a renewal changes existing files.  It keeps the keys, so each file can be replaced on its own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/certificates.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "provision/provision.h"

#define VALID_SECONDS (10L * 365 * 24 * 3600)
#define CA_PREFIX "pgraft "
#define SERIAL_BITS 120
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* A key and its certificate, of the CA or of a member. */
typedef struct Pair
{
	const char *name;
	char	   *key_path;
	char	   *path;			/* of the certificate */
	char	   *addresses;		/* of a member, as given; NULL = none */
	char	   *alternatives;	/* its name and these, for OpenSSL */
	bool		is_new;			/* its files are to be written */
	bool		is_renewed;		/* its certificate is to be replaced */
	bool		follows_addresses;	/* it is renewed if it lacks one */
	EVP_PKEY   *key;
	X509	   *certificate;
} Pair;

/* The certificates of a file. */
typedef STACK_OF(X509) Chain;

static int	run_tls(CtlOptions *options);
static Pair *parse_arguments(const char *directory, char *const *members, int n_members);
static bool make_certificates(const char *directory, Pair *pairs, int n_members, bool renew);
static bool renew_ca(Pair *ca, Chain *trusted);
static bool replace_certificate(const Pair *pair);
static void report_kept(const Pair *member);
static bool parse_member(const char *directory, const char *argument, Pair *pairs, int n);
static bool check_addresses(const Pair *members, int n);
static void name_pair(Pair *pair, const char *directory, const char *name);
static char *alternative_names(const char *name, char *addresses);
static bool prepare_ca(Pair *ca, Chain **trusted);
static bool prepare_member(Pair *member, Pair *ca, Chain *trusted);
static bool check_existing(Pair *member, const Pair *ca, Chain *trusted);
static char **missing_addresses(const Pair *member);
static bool load_ca_key(Pair *ca, Chain *trusted);
static bool load_key(Pair *pair, Chain *candidates);
static Chain *load_certificates(const char *path);
static const char *verify(X509 *certificate, Chain *intermediates, Chain *trusted);
static bool exists(const char *path);
static void generate(Pair *pair, const char *subject_name, const Pair *issuer);
static EVP_PKEY *make_key(void);
static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value);
static bool write_all(const char *directory, const Pair *pairs, int n);
static bool write_pem(const char *path, EVP_PKEY *key, X509 *certificate, const char **created,
					  int *n_created);

const CtlCommand ctl_cmd_tls = {
	.name = "tls",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "DIR NAME...",
	.summary = "create a CA and certificates",
	.details = "Creates a CA in `DIR`, and a certificate and a key for each `NAME`.  They are valid for "
	"ten years, and cannot be revoked with this command.  Give `DIR` to the option `--certificates` of `init` and `join`.\n"
	"`NAME=ADDRESS,...` adds IP addresses or host names to a certificate.  Clients that "
	"compare the certificate with the address need them: `curl`, Prometheus, and libpq with "
	"`sslmode=verify-full`.  A host name must not be the name of another member, because the "
	"certificate would be valid for that member, too.\n"
	"The command never changes an existing file, and a failed call leaves no new one.  A new "
	"certificate needs `ca.crt` and the matching `ca.key`.  To replace a certificate, move its `.crt` and `.key` "
	"files away and run the command again.  Then copy both new files to the member, and "
	"reload its server.",
	.example = "tls /etc/pgraft db1=10.0.0.1,db1.example.com db2 db3",
	.run = run_tls
};

static int
run_tls(CtlOptions *options)
{
	const char *directory = ctl_absolute_path(options->arguments[0]);
	int			n_members = options->n_arguments - 1;
	Pair	   *pairs = parse_arguments(directory, options->arguments + 1, n_members);
	int			n_kept = 0;

	if (pairs == NULL)
		return CTL_USAGE;
	if (!make_certificates(directory, pairs, n_members, false))
		return CTL_FAILED;
	for (int i = 1; i <= n_members; i++)
	{
		if (pairs[i].is_new)
			continue;
		report_kept(&pairs[i]);
		n_kept++;
	}
	if (n_kept > 0)
		pg_log_info_hint("To renew a certificate, move its .crt and .key files away, and run the command again.");
	if (n_kept == n_members)
	{
		printf("No certificate was created or renewed: \"%s\" has one for each of these members.\n", directory);
		return CTL_OK;
	}
	printf("Certificates are in \"%s\".  Each member needs ca.crt and its own .crt and .key file;\n"
		   "do not copy ca.key to the servers.\n", directory);
	return CTL_OK;
}

bool
ctl_provide_certificates(const char *directory, char *const *members, int n_members, bool renew)
{
	Pair	   *pairs = parse_arguments(directory, members, n_members);

	if (pairs == NULL)
		return false;
	for (int i = 1; i <= n_members; i++)
		pairs[i].follows_addresses = exists(pairs[0].key_path);
	if (!make_certificates(directory, pairs, n_members, renew))
		return false;
	for (int i = 0; i <= n_members; i++)
		if (pairs[i].is_new || pairs[i].is_renewed)
			printf("%s the certificate \"%s\".\n", pairs[i].is_new ? "Created" : "Renewed", pairs[i].path);
	return true;
}

/*
 * Checks, generates and writes the pairs.  Returns false after an error message, and leaves no new
 * file then.
 */
static bool
make_certificates(const char *directory, Pair *pairs, int n_members, bool renew)
{
	Chain	   *trusted;

	if (!prepare_ca(&pairs[0], &trusted) || (renew && !renew_ca(&pairs[0], trusted)))
		return false;
	for (int i = 1; i <= n_members; i++)
	{
		pairs[i].is_renewed = renew && !pairs[i].is_new;
		if (!prepare_member(&pairs[i], &pairs[0], trusted))
			return false;
	}
	for (int i = 0; i <= n_members; i++)
		if (pairs[i].is_renewed && !replace_certificate(&pairs[i]))
			return false;
	return write_all(directory, pairs, n_members + 1);
}

/* ----------------------------------------------------------------
 * Arguments
 * ----------------------------------------------------------------
 */

/* Returns the CA's pair and then those of the members, or NULL after an error message. */
static Pair *
parse_arguments(const char *directory, char *const *members, int n_members)
{
	Pair	   *pairs = pg_malloc0(sizeof(Pair) * (n_members + 1));

	name_pair(&pairs[0], directory, "ca");
	for (int i = 1; i <= n_members; i++)
		if (!parse_member(directory, members[i - 1], pairs, i))
			return NULL;
	return check_addresses(pairs + 1, n_members) ? pairs : NULL;
}

/* Fills pairs[n].  Returns false after an error message. */
static bool
parse_member(const char *directory, const char *argument, Pair *pairs, int n)
{
	char	   *addresses = pg_strdup(argument);
	char	   *name = strsep(&addresses, "=");
	bool		valid = name[0] != '\0' && strlen(name) <= 63;

	for (const char *at = name; *at != '\0'; at++)
		valid = valid && (unsigned char) *at > ' ' && strchr("/,\x7f", *at) == NULL;
	if (!valid)
	{
		pg_log_error("invalid member name: \"%s\"", name);
		pg_log_error_hint("Use 1 to 63 characters without spaces, slashes, commas and control characters.");
		return false;
	}
	for (int i = 0; i < n; i++)
		if (strcmp(name, pairs[i].name) == 0)
			return ctl_fail(i == 0 ? "member name \"%s\" is reserved for the files of the CA" :
							"member name \"%s\" is given twice", name);
	name_pair(&pairs[n], directory, name);
	pairs[n].addresses = addresses != NULL ? pg_strdup(addresses) : NULL;
	pairs[n].alternatives = alternative_names(name, addresses);
	return pairs[n].alternatives != NULL;
}

/* A certificate with another member's name would let its owner act as that member. */
static bool
check_addresses(const Pair *members, int n)
{
	for (int i = 0; i < n; i++)
		for (int j = 0; j < n; j++)
			if (i != j && strcasestr(psprintf("%s,", members[i].alternatives), psprintf(",DNS:%s,", members[j].name)) != NULL)
				return ctl_fail("address \"%s\" of member \"%s\" is the name of another member", members[j].name,
								members[i].name);
	return true;
}

static void
name_pair(Pair *pair, const char *directory, const char *name)
{
	pair->name = name;
	pair->key_path = psprintf("%s/%s.key", directory, name);
	pair->path = psprintf("%s/%s.crt", directory, name);
	pair->is_new = !exists(pair->key_path) && !exists(pair->path);
}

/*
 * Returns the member's name and its addresses in OpenSSL's notation, or NULL after an error.
 * Members look for the name, and clients for the address that they have connected to.
 */
static char *
alternative_names(const char *name, char *addresses)
{
	char	   *names = psprintf("DNS:%s", name);
	char	   *address;

	while ((address = strsep(&addresses, ",")) != NULL)
	{
		struct in6_addr bytes;
		bool		is_numeric;

		address += strspn(address, " ");
		is_numeric = inet_pton(AF_INET, address, &bytes) == 1 || inet_pton(AF_INET6, address, &bytes) == 1;
		if (!is_numeric && (address[strspn(address, "0123456789.")] == '\0' ||
							address[strspn(address, HOST_LETTERS)] != '\0'))
		{
			pg_log_error("invalid address of member \"%s\": \"%s\"", name, address);
			pg_log_error_hint("Use IP addresses or host names, without a port.");
			return NULL;
		}
		names = psprintf("%s,%s:%s", names, is_numeric ? "IP" : "DNS", address);
	}
	return names;
}

/* ----------------------------------------------------------------
 * What the directory has, and what it needs
 * ----------------------------------------------------------------
 */

/*
 * Generates the CA, or loads the certificates in ca.crt.  Each CA gets its own name, because OpenSSL
 * tells several CAs in one file apart by their names.
 */
static bool
prepare_ca(Pair *ca, Chain **trusted)
{
	uint64		number;

	if (!ca->is_new && !exists(ca->path))
	{
		pg_log_error("there is a CA key \"%s\", but its certificate \"%s\" is missing", ca->key_path, ca->path);
		pg_log_error_hint("Copy ca.crt back from a member, or use an empty directory to create a new CA.");
		return false;
	}
	if (!ca->is_new)
		return (*trusted = load_certificates(ca->path)) != NULL;
	if (!pg_strong_random(&number, sizeof(number)))
		pg_fatal("could not generate a name for the CA");
	generate(ca, psprintf(CA_PREFIX "CA %016llx", (unsigned long long) number), ca);
	*trusted = sk_X509_new_null();
	if (sk_X509_push(*trusted, ca->certificate) <= 0)
		pg_fatal("out of memory");
	return true;
}

/*
 * Extends a CA that pgraftctl has created.  With the same name and key, it is the same CA to all
 * who trust it.
 */
static bool
renew_ca(Pair *ca, Chain *trusted)
{
	char		name[NAMEDATALEN] = "";

	if (!load_ca_key(ca, trusted))
		return false;
	(void) X509_NAME_get_text_by_NID(X509_get_subject_name(ca->certificate), NID_commonName, name,
									 sizeof(name));
	ca->is_renewed = sk_X509_num(trusted) == 1 && strncmp(name, CA_PREFIX, strlen(CA_PREFIX)) == 0 &&
		X509_NAME_entry_count(X509_get_subject_name(ca->certificate)) == 1 &&
		X509_check_issued(ca->certificate, ca->certificate) == X509_V_OK;
	if (ca->is_renewed)
	{
		generate(ca, name, ca);
		(void) sk_X509_set(trusted, 0, ca->certificate);
	}
	return true;
}

static bool
prepare_member(Pair *member, Pair *ca, Chain *trusted)
{
	const char *fault;

	if (member->is_renewed)
	{
		Chain	   *chain = load_certificates(member->path);

		if (chain == NULL || !load_key(member, chain))
			return false;
	}
	else if (!member->is_new)
	{
		if (!check_existing(member, ca, trusted))
		{
			pg_log_error_hint("Leave out \"%s\", or move its .crt and .key files away to get new ones.", member->name);
			return false;
		}
		member->is_renewed = member->follows_addresses && missing_addresses(member)[0] != NULL;
		if (!member->is_renewed)
			return true;
	}
	if (ca->key == NULL && !load_ca_key(ca, trusted))
		return false;
	generate(member, member->name, ca);
	fault = verify(member->certificate, NULL, trusted);
	if (fault == NULL)
		return true;
	pg_log_error("the CA in \"%s\" cannot issue a valid certificate: %s", ca->path, fault);
	pg_log_error_hint("Use an empty directory to create a new CA.");
	return false;
}

/* Success means that each named member has usable files, so those that are kept are checked. */
static bool
check_existing(Pair *member, const Pair *ca, Chain *trusted)
{
	Chain	   *chain;
	const char *fault;

	if (ca->is_new || !exists(member->path) || !exists(member->key_path))
		return ctl_fail("file \"%s\" exists, but \"%s\" is missing", exists(member->path) ? member->path : member->key_path,
						ca->is_new ? ca->path : exists(member->path) ? member->key_path : member->path);
	if ((chain = load_certificates(member->path)) == NULL || !load_key(member, chain))
		return false;
	if ((fault = verify(member->certificate, chain, trusted)) != NULL)
		return ctl_fail("certificate \"%s\" is not valid with \"%s\": %s", member->path, ca->path, fault);
	return true;
}

static void
report_kept(const Pair *member)
{
	struct tm	end = {0};

	(void) ASN1_TIME_to_tm(X509_get0_notAfter(member->certificate), &end);
	pg_log_info("keeping the existing certificate \"%s\", which expires on %04d-%02d-%02d, and its key", member->path,
				end.tm_year + 1900, end.tm_mon + 1, end.tm_mday);
	for (char **address = missing_addresses(member); *address != NULL; address++)
	{
		pg_log_warning("the existing certificate \"%s\" is not valid for \"%s\"", member->path, *address);
		pg_log_warning_hint("To get a new one, move it and \"%s\" away, and run the command again.", member->key_path);
	}
}

/* Returns the member's addresses for which its certificate is not valid.  NULL ends the list. */
static char **
missing_addresses(const Pair *member)
{
	char	  **addresses = ctl_split_list(member->addresses);
	int			n = 0;

	for (char **address = addresses; *address != NULL; address++)
		if (X509_check_ip_asc(member->certificate, *address, 0) != 1 &&
			X509_check_host(member->certificate, *address, 0, 0, NULL) != 1)
			addresses[n++] = *address;
	addresses[n] = NULL;
	return addresses;
}

static bool
load_ca_key(Pair *ca, Chain *trusted)
{
	if (load_key(ca, trusted))
		return true;
	pg_log_error_hint("A new certificate needs the key of the CA.  Copy it to \"%s\", or use an empty directory to create a new CA.",
					  ca->key_path);
	return false;
}

/* Loads the key, and chooses the certificate that belongs to it.  Returns false after an error message. */
static bool
load_key(Pair *pair, Chain *candidates)
{
	FILE	   *file = fopen(pair->key_path, "r");

	if (file == NULL)
		return ctl_fail("could not open file \"%s\": %m", pair->key_path);
	pair->key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
	fclose(file);
	if (pair->key == NULL)
		return ctl_fail("could not read a private key in PEM format from file \"%s\"", pair->key_path);
	for (int i = 0; i < sk_X509_num(candidates); i++)
	{
		pair->certificate = sk_X509_value(candidates, i);
		if (X509_check_private_key(pair->certificate, pair->key) == 1)
			return true;
	}
	return ctl_fail("key \"%s\" does not match certificate \"%s\"", pair->key_path, pair->path);
}

/* Returns all certificates of a file, or NULL after an error message. */
static Chain *
load_certificates(const char *path)
{
	FILE	   *file = fopen(path, "r");
	Chain	   *chain;
	X509	   *certificate;

	if (file == NULL)
	{
		pg_log_error("could not open file \"%s\": %m", path);
		return NULL;
	}
	chain = sk_X509_new_null();
	while ((certificate = PEM_read_X509(file, NULL, NULL, NULL)) != NULL)
		if (sk_X509_push(chain, certificate) <= 0)
			pg_fatal("out of memory");
	fclose(file);
	if (sk_X509_num(chain) > 0)
		return chain;
	pg_log_error("could not read a certificate in PEM format from file \"%s\"", path);
	return NULL;
}

/* Returns why the certificate is not valid, or NULL if it is. */
static const char *
verify(X509 *certificate, Chain *intermediates, Chain *trusted)
{
	X509_STORE_CTX *context = X509_STORE_CTX_new();
	const char *fault = NULL;

	if (context == NULL || !X509_STORE_CTX_init(context, NULL, certificate, intermediates))
		pg_fatal("out of memory");
	X509_STORE_CTX_set0_trusted_stack(context, trusted);
	X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
	if (X509_verify_cert(context) != 1)
		fault = X509_verify_cert_error_string(X509_STORE_CTX_get_error(context));
	X509_STORE_CTX_free(context);
	return fault;
}

/* A link that leads nowhere exists, too. */
static bool
exists(const char *path)
{
	struct stat status;

	return lstat(path, &status) == 0;
}

/* ----------------------------------------------------------------
 * Generating
 * ----------------------------------------------------------------
 */

/* Generates the certificate, and the key of a new pair.  A CA is its own issuer. */
static void
generate(Pair *pair, const char *subject_name, const Pair *issuer)
{
	X509	   *certificate = X509_new();
	BIGNUM	   *serial = BN_new();
	X509	   *parent;
	bool		has_own_digest;
	bool		good;

	if (certificate == NULL || serial == NULL)
		pg_fatal("out of memory");
	if (!pair->is_renewed)
		pair->key = make_key();
	pair->certificate = certificate;
	parent = issuer->certificate;
	ERR_clear_error();
	good = X509_set_version(certificate, 2) &&
		BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
		BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != NULL &&
		X509_gmtime_adj(X509_getm_notBefore(certificate), -3600) != NULL &&
		X509_gmtime_adj(X509_getm_notAfter(certificate), VALID_SECONDS) != NULL &&
		X509_set_pubkey(certificate, pair->key) &&
		X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
								   (const unsigned char *) subject_name, -1, -1, 0) &&
		X509_set_issuer_name(certificate, X509_get_subject_name(parent)) &&
		add_extension(certificate, parent, NID_subject_key_identifier, "hash") &&
		add_extension(certificate, parent, NID_authority_key_identifier, issuer == pair ? "keyid:always" : "keyid,issuer");
	if (good && issuer == pair)
		good = add_extension(certificate, parent, NID_basic_constraints, "critical,CA:TRUE") &&
			add_extension(certificate, parent, NID_key_usage, "critical,keyCertSign,cRLSign");
	else if (good)
		good = add_extension(certificate, parent, NID_basic_constraints, "critical,CA:FALSE") &&
			add_extension(certificate, parent, NID_key_usage, "critical,digitalSignature") &&
			add_extension(certificate, parent, NID_ext_key_usage, "serverAuth,clientAuth") &&
			add_extension(certificate, parent, NID_subject_alt_name, pair->alternatives);
	has_own_digest = EVP_PKEY_id(issuer->key) == EVP_PKEY_ED25519 ||
		EVP_PKEY_id(issuer->key) == EVP_PKEY_ED448;
	if (!good || X509_sign(certificate, issuer->key, has_own_digest ? NULL : EVP_sha256()) == 0)
		pg_fatal("could not generate the certificate of \"%s\": %s", pair->name, ERR_error_string(ERR_get_error(), NULL));
	BN_free(serial);
}

static EVP_PKEY *
make_key(void)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
	EVP_PKEY   *key = NULL;

	if (context == NULL || EVP_PKEY_keygen_init(context) <= 0 ||
		EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) <= 0 ||
		EVP_PKEY_keygen(context, &key) <= 0)
		pg_fatal("could not generate a key: %s", ERR_error_string(ERR_get_error(), NULL));
	EVP_PKEY_CTX_free(context);
	return key;
}

static bool
add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
	X509V3_CTX	context;
	X509_EXTENSION *extension;
	bool		added;

	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	if (extension == NULL)
		return false;
	added = X509_add_ext(certificate, extension, -1) != 0;
	X509_EXTENSION_free(extension);
	return added;
}

/* ----------------------------------------------------------------
 * Writing
 * ----------------------------------------------------------------
 */

/* Writes the files of all new pairs, or none.  Signals wait until that is done. */
static bool
write_all(const char *directory, const Pair *pairs, int n)
{
	const char **created = pg_malloc(sizeof(char *) * 2 * n);
	int			n_created = 0;
	sigset_t	all;
	sigset_t	before;
	bool		is_new_directory;
	bool		written;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &before);
	is_new_directory = mkdir(directory, 0700) == 0;
	written = is_new_directory || errno == EEXIST;
	if (!written)
		pg_log_error("could not create directory \"%s\": %m", directory);
	for (int i = 0; i < n && written; i++)
		written = !pairs[i].is_new ||
			(write_pem(pairs[i].key_path, pairs[i].key, NULL, created, &n_created) &&
			 write_pem(pairs[i].path, NULL, pairs[i].certificate, created, &n_created));
	written = written && (n_created == 0 || fsync_fname(directory, true) == 0);
	while (!written && n_created > 0)
		(void) unlink(created[--n_created]);
	if (!written && is_new_directory)
		(void) rmdir(directory);
	sigprocmask(SIG_SETMASK, &before, NULL);
	pg_free(created);
	return written;
}

/* Creates a file, and adds it to the list.  A key is readable by its owner alone from the first moment. */
static bool
write_pem(const char *path, EVP_PKEY *key, X509 *certificate, const char **created, int *n_created)
{
	int			fd = open(path, O_CREAT | O_EXCL | O_WRONLY, key != NULL ? 0600 : 0644);
	FILE	   *file = fd >= 0 ? fdopen(fd, "w") : NULL;
	bool		written;

	if (fd >= 0)
		created[(*n_created)++] = path;
	if (file == NULL)
		return ctl_fail("could not create file \"%s\": %m", path);
	written = (key != NULL ? PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) :
			   PEM_write_X509(file, certificate)) != 0 && fflush(file) == 0 && fsync(fd) == 0;
	if (fclose(file) == 0 && written)
		return true;
	return ctl_fail("could not write file \"%s\": %m", path);
}

static bool
replace_certificate(const Pair *pair)
{
	BIO		   *memory = BIO_new(BIO_s_mem());
	char	   *text = NULL;
	bool		replaced;

	if (memory == NULL || !PEM_write_bio_X509(memory, pair->certificate) || BIO_write(memory, "", 1) != 1)
		pg_fatal("out of memory");
	(void) BIO_get_mem_data(memory, &text);
	replaced = ctl_replace_file(pair->path, text);
	BIO_free(memory);
	return replaced;
}
