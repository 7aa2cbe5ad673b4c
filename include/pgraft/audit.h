/*-------------------------------------------------------------------------
 *
 * audit.h
 *	  The audit trail: who has changed the cluster, when, from where and why.
 *
 * src/state/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_AUDIT_H
#define PGRAFT_AUDIT_H

#include "pgraft/platform.h"

#define PGRAFT_AUDIT_REASON_MAX 500 /* bytes of UTF-8 */
#define PGRAFT_AUDIT_DETAILS_MAX 1000
#define PGRAFT_AUDIT_RECORD_MAX 2200	/* encoded */
#define PGRAFT_AUDIT_TRAIL_ENTRIES 1000
#define PGRAFT_AUDIT_TRAIL_BYTES (256 * 1024)

/* The texts of a record.  This order is in the log. */
typedef enum PgraftAuditText
{
	PGRAFT_AUDIT_ACTION,
	PGRAFT_AUDIT_MEMBER_NAME,
	PGRAFT_AUDIT_DETAILS,
	PGRAFT_AUDIT_ROLE,
	PGRAFT_AUDIT_INTERFACE,
	PGRAFT_AUDIT_ADDRESS,
	PGRAFT_AUDIT_VIA_NAME,
	PGRAFT_AUDIT_CLAIMED_USER,
	PGRAFT_AUDIT_CLAIMED_COMMAND,
	PGRAFT_AUDIT_REASON
} PgraftAuditText;

#define PGRAFT_AUDIT_TEXTS (PGRAFT_AUDIT_REASON + 1)

/* One change by a person. */
typedef struct PgraftAuditRecord
{
	uint64		id;				/* random; it reveals a duplicate */
	int64		time;			/* microseconds since the Unix epoch */
	uint64		epoch;			/* the newest that member `via` knew */
	uint32		member;			/* that the change is about; 0 = none */
	uint32		via;			/* the member that took the request */
	bool		is_takeover;	/* it counts only if a takeover has followed */
	const char *texts[PGRAFT_AUDIT_TEXTS];	/* UTF-8; NULL or "" = none */
} PgraftAuditRecord;

/* ---- src/common/audit_record.c ---- */

/*
 * Writes a record to PGRAFT_AUDIT_RECORD_MAX bytes, and returns its length.  It cuts texts at their limits,
 * and replaces control characters and invalid bytes.
 */
extern size_t pgraft_audit_encode(const PgraftAuditRecord *record, unsigned char *buffer);

/* Decodes a record, which then points into data.  Returns false if it is malformed. */
extern bool pgraft_audit_decode(PgraftAuditRecord *record, const unsigned char *data, size_t length);

/* Returns a note, which is what pgraftctl says of itself.  The arguments are UTF-8.  The caller owns it. */
extern char *pgraft_audit_format_note(const char *user, const char *command, const char *reason);

/* Puts the claims and any reason of a note into the record, which then points into the changed note. */
extern void pgraft_audit_read_note(PgraftAuditRecord *record, char *note);

#ifndef FRONTEND

#include "pgraft/ha_document.h"

/* ---- src/shared/audit_new.c ---- */

/*
 * Returns a record with all that this server knows by itself, or NULL if the cluster's format version has no
 * audit trail.  `member` and `details` may be 0 and NULL.
 */
extern PgraftAuditRecord *pgraft_audit_new(const char *action, uint32 member, const char *details);

/* ---- src/state/audit_trail.c ---- */

/* A record in the trail. */
typedef struct PgraftAuditEntry
{
	uint64		number;			/* counts from 1 */
	uint64		epoch;			/* the newest before the change */
	uint64		began_epoch;	/* 0 = the change has begun none */
	PgraftAuditRecord record;
} PgraftAuditEntry;

/* Returns the size of the trail's shared memory. */
extern size_t pgraft_audit_shmem_size(void);

/* Creates that shared memory. */
extern void pgraft_audit_create_shmem(void);

/* Returns this member's entries, oldest first, and their number in *n.  For any backend. */
extern PgraftAuditEntry *pgraft_audit_read(int *n);

/* ---- src/sql/audit.c ---- */

/* Defines pgraft.reason and pgraft.client_note. */
extern void pgraft_define_audit_settings(void);

/* Like pgraft_audit_new(), for a change by this process's client.  Warns if a reason is not recorded. */
extern PgraftAuditRecord *pgraft_audit(const char *action, uint32 member, const char *details);

/* Names the client of a process that has no session.  Only the texts count, and a reason must not be NULL. */
extern void pgraft_audit_set_client(const PgraftAuditRecord *client);

#endif

#endif							/* PGRAFT_AUDIT_H */
