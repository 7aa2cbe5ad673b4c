/*-------------------------------------------------------------------------
 *
 * hba_meaning.h
 *	  What pg_hba.conf and pg_ident.conf mean, with the files that they include.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HBA_MEANING_H
#define PGRAFT_HBA_MEANING_H

#include "pgraft/cluster_hba.h"

/* ---- src/hba/cluster_hba.c ---- */

/* Returns the text of a file, or NULL with errno set. */
extern char *pgraft_read_auth_file(const char *path);

/* Returns a text that stands for this file as a list of TokenizedAuthLine, with all that it includes. */
extern List *pgraft_tokenize_auth_text(const char *path, const char *text);

/* ---- src/hba/hba_meaning.c ---- */

/* What pg_hba.conf or pg_ident.conf says.  Equal meanings have equal texts, and no text has a secret. */
typedef struct PgraftAuthFile
{
	bool		is_valid;
	List	   *statements;		/* the rules or mappings, as C strings */
	uint32		hash;			/* of these, in their order */
	List	   *harmless;		/* the rules for members, which have their own
								 * check, or the maps that no rule uses */
} PgraftAuthFile;

typedef struct PgraftAuthMeaning
{
	PgraftAuthFile rules;
	PgraftAuthFile maps;
} PgraftAuthMeaning;

/* Describes this server's files as a reload would find them. */
extern PgraftAuthMeaning pgraft_describe_authentication(void);

/* Warns of each map that a shared rule uses and this server lacks. */
extern void pgraft_warn_of_missing_maps(const PgraftHbaPlan *plan);

#endif							/* PGRAFT_HBA_MEANING_H */
