/*-------------------------------------------------------------------------
 *
 * bundle_format.c
 *	  Packs and unpacks a bundle, which is a tar file.
 *
 * A bundle is never extracted.  The name of an entry only selects one of the known parts, and the plan
 * decides where that goes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/bundle_format.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgtar.h"

#include "bundle/bundle.h"

/* Fields of a tar header */
#define NAME_LENGTH 100
#define SIZE_OFFSET 124
#define SIZE_LENGTH 12
#define CHECKSUM_OFFSET 148
#define CHECKSUM_LENGTH 8
#define TYPE_OFFSET 156

#define SPEC_SUFFIX ".conf"
#define CHECKSUM "checksum"

static int	find_part(const char *name);
static const char *interpret(CtlBundle *bundle);
static char *checksum_of(const CtlBundle *bundle);

static const char zeros[2 * TAR_BLOCK_SIZE] = {0};

/* The cluster file has the name of the cluster before its suffix. */
static const char *const part_names[CTL_N_PARTS] = {
	[CTL_PART_MANIFEST] = "manifest",
	[CTL_PART_SPEC] = SPEC_SUFFIX,
	[CTL_PART_CA] = "ca.crt",
	[CTL_PART_CERTIFICATE] = "member.crt",
	[CTL_PART_KEY] = "member.key",
	[CTL_PART_PASSWORD] = "postgres.password",
	[CTL_PART_PROXY_PASSWORD] = "proxy.password",
	[CTL_PART_PROXY_CA] = "front-ca.crt",
	[CTL_PART_PROXY_CERTIFICATE] = "front.crt",
	[CTL_PART_PROXY_KEY] = "front.key",
	[CTL_PART_APPLICATION_PASSWORD] = "application.password",
	[CTL_PART_BACKUP_SECRETS] = "backup.secrets",
	[CTL_PART_SERVER_CA] = "server-ca.crt",
	[CTL_PART_NAMED_PASSWORDS] = "applications.passwords",
	[CTL_PART_BACKUP_CA] = "backup-ca.crt",
	[CTL_PART_BACKUP_CERTIFICATE] = "backup.crt",
	[CTL_PART_BACKUP_KEY] = "backup.key"
};

/* Before version 2.53, pgBackRest compares even an IP address only with the DNS names of a certificate. */
const char *
ctl_backup_server_name(const CtlMachine *machine)
{
	return strlen(machine->address) < NAMEDATALEN ? machine->address : machine->name;
}

bool
ctl_needs_part(const CtlBundle *bundle, CtlPart part)
{
	if (part < CTL_PART_PROXY_PASSWORD)
		return true;
	if (part == CTL_PART_SERVER_CA)
		return bundle->parts[part] != NULL;
	if (bundle->self->is_witness)
		return false;
	if (part >= CTL_PART_BACKUP_CA)
		return ctl_spec_is_on(bundle->spec, "backup.from_standby");
	if (part == CTL_PART_APPLICATION_PASSWORD)
		return ctl_spec_get(bundle->spec, "application.role") != NULL;
	if (part == CTL_PART_NAMED_PASSWORDS)
		return ctl_spec_section(bundle->spec, "applications.").n > 0;
	if (part == CTL_PART_BACKUP_SECRETS)
		return ctl_spec_has_backups(bundle->spec);
	return ctl_spec_is_on(bundle->spec, "proxy.enabled");
}

const char *
ctl_application_password(const CtlBundle *bundle, const CtlApplication *application)
{
	const char *lines = bundle->parts[CTL_PART_NAMED_PASSWORDS];
	const char *line;

	if (application->name == NULL)
		return bundle->parts[CTL_PART_APPLICATION_PASSWORD];
	if (lines == NULL || (line = strstr(psprintf("\n%s", lines), psprintf("\n%s:", application->name))) == NULL)
		return NULL;
	line = strchr(line, ':') + 1;
	return pnstrdup(line, strcspn(line, "\n"));
}

PQExpBuffer
ctl_pack_bundle(const CtlBundle *bundle)
{
	PQExpBuffer tar = createPQExpBuffer();
	CtlBundle	packed = *bundle;
	const char **manifest = &packed.parts[CTL_PART_MANIFEST];

	*manifest = psprintf("%s%s", *manifest, ctl_conf_entry("member", bundle->self->name));
	*manifest = psprintf("%s%s", *manifest, ctl_conf_entry(CHECKSUM, checksum_of(&packed)));
	for (int part = 0; part < CTL_N_PARTS; part++)
	{
		const char *text = packed.parts[part];
		const char *stem = part == CTL_PART_SPEC ? ctl_spec_get(bundle->spec, "cluster") : "";
		char		header[TAR_BLOCK_SIZE];

		if (text == NULL)
			continue;

		/* a fixed time, so that equal contents give an equal file */
		(void) tarCreateHeader(header, psprintf("%s%s", stem, part_names[part]), NULL, strlen(text), 0600, 0, 0, 1);
		appendBinaryPQExpBuffer(tar, header, sizeof(header));
		appendPQExpBufferStr(tar, text);
		appendBinaryPQExpBuffer(tar, zeros, tarPaddingBytesRequired(strlen(text)));
	}
	appendBinaryPQExpBuffer(tar, zeros, sizeof(zeros));
	return tar;
}

const char *
ctl_unpack_bundle(const char *data, size_t length, CtlBundle *bundle)
{
	size_t		position = 0;

	memset(bundle, 0, sizeof(*bundle));
	while (position + TAR_BLOCK_SIZE <= length)
	{
		const char *header = data + position;
		uint64		size = read_tar_number(header + SIZE_OFFSET, SIZE_LENGTH);
		int			part = find_part(pnstrdup(header, NAME_LENGTH));

		if (memcmp(header, zeros, TAR_BLOCK_SIZE) == 0)
			return interpret(bundle);
		position += TAR_BLOCK_SIZE;
		if (read_tar_number(header + CHECKSUM_OFFSET, CHECKSUM_LENGTH) !=
			(uint64) tarChecksum(unconstify(char *, header)) || size > length - position)
			break;
		if (part < 0 || header[TYPE_OFFSET] != '0' || bundle->parts[part] != NULL)
			return "it has an unexpected entry";
		bundle->parts[part] = pnstrdup(data + position, size);
		position += size + tarPaddingBytesRequired(size);
	}
	return "it is not a complete tar file";
}

/* Returns the part that has this name, or -1. */
static int
find_part(const char *name)
{
	const char *suffix = strrchr(name, '.');

	if (suffix != NULL && strcmp(suffix, SPEC_SUFFIX) == 0 && strchr(name, '/') == NULL)
		return CTL_PART_SPEC;
	for (int part = 0; part < CTL_N_PARTS; part++)
		if (strcmp(name, part_names[part]) == 0)
			return part;
	return -1;
}

/* Parses the cluster file, and finds this machine in it.  Returns what is wrong, or NULL. */
static const char *
interpret(CtlBundle *bundle)
{
	const char *manifest = bundle->parts[CTL_PART_MANIFEST];

	if (manifest == NULL || bundle->parts[CTL_PART_SPEC] == NULL)
		return "it lacks the manifest or the cluster file";
	if (strcmp(ctl_manifest_field(manifest, CHECKSUM), checksum_of(bundle)) != 0)
		return "it was damaged or edited";
	bundle->spec = ctl_parse_spec(bundle->parts[CTL_PART_SPEC]);
	ctl_assign_ids(bundle->spec, manifest);
	bundle->self = ctl_find_machine(bundle->spec, ctl_manifest_field(manifest, "member"));
	if (bundle->self == NULL)
		return "its member is not in its cluster file";
	for (int part = 0; part < CTL_N_PARTS; part++)
		if (ctl_needs_part(bundle, part) != (bundle->parts[part] != NULL))
			return "its entries do not match its cluster file";
	return NULL;
}

/* Returns the digest of all parts, without the line that records it. */
static char *
checksum_of(const CtlBundle *bundle)
{
	static const char *const own_line[] = {CHECKSUM, NULL};
	char	   *digest = ctl_digest(ctl_conf_remove(bundle->parts[CTL_PART_MANIFEST], own_line));

	/* earlier releases do not know the last parts */
	for (int part = CTL_PART_SPEC; part < CTL_N_PARTS; part++)
		if (part < CTL_PART_SERVER_CA || bundle->parts[part] != NULL)
			digest = ctl_digest(psprintf("%s%s", digest, bundle->parts[part] != NULL ? bundle->parts[part] : ""));
	return digest;
}
