/*-------------------------------------------------------------------------
 *
 * revoked.c
 *	  Publishes to this server's other processes which members have a revoked certificate.
 *
 * The network layer checks the chain that each member has last shown (src/net/revocation.c).  A
 * stolen machine need not show it again after a restart of this server.  So the chain is kept in the
 * consensus directory, as "certificate.ID": a line with the member's incarnation, and then PEM.  The
 * file is written only when the chain changes.
 *
 * In HA mode only.  src/hooks/member_roles.c refuses the logins of these members, and
 * src/hooks/sender_slots.c ends their walsenders.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/revoked.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "storage/fd.h"

#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"

#include "internal.h"

static char *path_of(raft_id id);
static char *first_line(const struct raft_member *member);
static void save_chain(const struct raft_member *member, const char *chain);
static void publish(const raft_id *revoked);

void
pgraft_revoked_restore(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			i;

	for (i = 0; pgraft_ha_shared != NULL && i < config->n_members; i++)
	{
		FILE	   *file = AllocateFile(path_of(config->members[i].id), "r");
		StringInfoData text;
		char		line[128];

		if (file == NULL && errno != ENOENT)
			ereport(WARNING,
					(errcode_for_file_access(),
					 errmsg("could not read the certificate of member %u: %m", config->members[i].id),
					 errdetail("Its revocation is noticed only when it connects.")));
		if (file == NULL)
			continue;
		if (fgets(line, sizeof(line), file) != NULL && strcmp(line, first_line(&config->members[i])) == 0)
		{
			initStringInfo(&text);
			while (fgets(line, sizeof(line), file) != NULL)
				appendStringInfoString(&text, line);
			pgraft_net_restore_chain(node->net, config->members[i].id, text.data);
		}
		FreeFile(file);
	}
}

void
pgraft_revoked_step(PgraftNode *node)
{
	const struct raft_config *config;
	raft_id		revoked[PGRAFT_HA_MAX_MEMBERS] = {0};
	int			i;

	if (pgraft_ha_shared == NULL || node->net == NULL || node->raft == NULL)
		return;
	config = raft_get_config(node->raft);
	for (i = 0; i < config->n_members; i++)
		if (pgraft_net_is_revoked(node->net, config->members[i].id))
			revoked[i] = config->members[i].id;
	publish(revoked);
	for (i = 0; i < config->n_members; i++)
	{
		const char *chain = pgraft_net_take_new_chain(node->net, config->members[i].id);

		if (chain != NULL)
			save_chain(&config->members[i], chain);
	}
}

static char *
path_of(raft_id id)
{
	return psprintf("%s.%u", pgraft_ha_path(PGRAFT_FILE_CERTIFICATE), id);
}

static char *
first_line(const struct raft_member *member)
{
	return psprintf("incarnation %llu\n", (unsigned long long) member->incarnation);
}

/* Writes a member's file.  A full disk must not end the worker, so an error is only logged. */
static void
save_chain(const struct raft_member *member, const char *chain)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		pgraft_ha_create_file(path_of(member->id), psprintf("%s%s", first_line(member), chain));
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		EmitErrorReport();
		FlushErrorState();

		/* the older chain must not be taken for the present one */
		(void) unlink(path_of(member->id));
	}
	PG_END_TRY();
}

/* Publishes the revoked members, and wakes "pgraft ha" to end their walsenders. */
static void
publish(const raft_id *revoked)
{
	const Size	size = sizeof(pgraft_ha_shared->revoked);
	int			i;

	if (memcmp(pgraft_ha_shared->revoked, revoked, size) == 0)
		return;
	for (i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		if (revoked[i] != 0 && !pgraft_ha_is_revoked(revoked[i]))
			ereport(LOG,
					(errmsg("pgraft: member %u gets no WAL from this server because its certificate is revoked",
							revoked[i]),
					 errhint("Give that member a new certificate, or remove it with \"pgraftctl remove %u\".",
							 revoked[i])));
	pgraft_write_block(&pgraft_ha_shared->revoked_version, pgraft_ha_shared->revoked, revoked, size);
	pgraft_ha_wake_executor();
}
