/*-------------------------------------------------------------------------
 *
 * ownership.c
 *	  Says whose each setting is, and so which lines a member keeps of files that come from elsewhere.
 *
 * This is pure text.  datadir/member_settings.c reads and writes the files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/conf/ownership.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#define OF_STANDBY (1 << CTL_FROM_STANDBY)
#define OF_MEMBER (1 << CTL_FROM_MEMBER)
#define OF_FOREIGN (1 << CTL_FROM_FOREIGN)

typedef enum SettingClass
{
	CLASS_USERS,				/* a copy keeps it */
	CLASS_IDENTITY,				/* of one member */
	CLASS_REPLICATION,			/* pgraft manages it */
	CLASS_ENDPOINT,				/* where one server listens */
	CLASS_CERTIFICATE,			/* TLS, and its files on one machine */
	CLASS_INSTALLATION			/* all members share it, but no other cluster */
} SettingClass;

typedef struct Ownership
{
	const char *pattern;
	SettingClass kind;
} Ownership;

static SettingClass class_of(const CtlConfLine *line);

/* The first match counts.  All other settings are the user's. */
static const Ownership table[] = {
	{"pgraft.*", CLASS_IDENTITY},
	{"cluster_name", CLASS_IDENTITY},
	{"primary_*", CLASS_REPLICATION},
	{"synchronous_standby_names", CLASS_REPLICATION},
	{"port", CLASS_ENDPOINT},
	{"listen_addresses", CLASS_ENDPOINT},
	{"unix_socket_directories", CLASS_ENDPOINT},
	{"ssl", CLASS_CERTIFICATE},
	{"ssl_cert_file", CLASS_CERTIFICATE},
	{"ssl_key_file", CLASS_CERTIFICATE},
	{"ssl_ca_file", CLASS_CERTIFICATE},
	{"ssl_crl_*", CLASS_CERTIFICATE},
	{"ssl_dh_params_file", CLASS_CERTIFICATE},
	{"ssl_passphrase_*", CLASS_CERTIFICATE},
	{"ssl_*", CLASS_INSTALLATION},
	{"unix_socket_*", CLASS_INSTALLATION},
	{"data_directory", CLASS_INSTALLATION},
	{"hba_file", CLASS_INSTALLATION},
	{"ident_file", CLASS_INSTALLATION},
	{"external_pid_file", CLASS_INSTALLATION},
	{"recovery_*", CLASS_INSTALLATION},
	{"archive_*", CLASS_INSTALLATION}
};

/* The origins whose lines of each class a member does not keep. */
static const int dropped_from[] = {
	[CLASS_USERS] = 0,
	[CLASS_IDENTITY] = OF_MEMBER | OF_FOREIGN,
	[CLASS_REPLICATION] = OF_STANDBY | OF_MEMBER | OF_FOREIGN,
	[CLASS_ENDPOINT] = OF_MEMBER | OF_FOREIGN,
	[CLASS_CERTIFICATE] = OF_MEMBER | OF_FOREIGN,
	[CLASS_INSTALLATION] = OF_FOREIGN
};

/* Returns whose setting a line has.  A line without a setting is the user's. */
static SettingClass
class_of(const CtlConfLine *line)
{
	for (size_t i = 0; i < lengthof(table); i++)
		if (ctl_conf_is(line, table[i].pattern))
			return table[i].kind;
	return CLASS_USERS;
}

/* "ssl" goes with the certificate, because a server with only one of them does not start. */
char *
ctl_conf_inherit(const char *text, CtlOrigin origin, bool keeps_certificate)
{
	PQExpBufferData kept;
	CtlConfLine line = {0};

	initPQExpBuffer(&kept);
	while (ctl_conf_next(text, &line))
	{
		SettingClass kind = class_of(&line);

		if ((dropped_from[kind] & (1 << origin)) == 0 || (keeps_certificate && kind == CLASS_CERTIFICATE))
			appendBinaryPQExpBuffer(&kept, line.start, line.end - line.start);
	}
	return kept.data;
}
