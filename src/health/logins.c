/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Explains the failed logins between members (member_logins.h).
 *
 * A finding belongs to the member at which the cause lies, and names all the others that it affects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "parser/scansup.h"
#include "port/pg_bitutils.h"
#include "utils/builtins.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/member_logins.h"

#include "internal.h"

#define AS_PGRAFTCTL "SET application_name = 'pgraftctl'; "
#define CHECK_AGAIN "  Members try again within a minute."

typedef enum Side
{
	AT_CLIENT,
	AT_SERVER,
	AT_EITHER
} Side;

/* In a detail, $1 names the other members.  In a hint, it is the client's role.  $N is the member. */
typedef struct Explanation
{
	Side		side;
	const char *detail;
	const char *hint;			/* NULL = a rule that admits the members */
} Explanation;

static const Explanation explanations[] = {
	[PGRAFT_LOGIN_OTHER] = {AT_CLIENT, "cannot log in to $1 for replication",
	"The server log of $N has the error.  Check its \"primary_conninfo\"." CHECK_AGAIN},
	[PGRAFT_LOGIN_RULE] = {AT_SERVER, "refuses the replication logins of $1, because of its \"pg_hba.conf\"", NULL},
	[PGRAFT_LOGIN_TLS] = {AT_EITHER, "has no working TLS with $1: \"ssl\" is off, or a certificate is not accepted",
		"The server log of the member that connects has the error.  Correct \"ssl\", the certificate files, or those that "
	"\"primary_conninfo\" names, and run \"SELECT pg_reload_conf()\" on $N."},
	[PGRAFT_LOGIN_PORT] = {AT_SERVER, "does not answer $1 on its PostgreSQL port",
	"Check the firewall, \"listen_addresses\" and \"pgraft.postgres_address\" of $N." CHECK_AGAIN},
	[PGRAFT_LOGIN_PACKETS] = {AT_EITHER, "loses large packets on the network path to $1, so replication would stop",
		"Compare the MTU at both ends (\"ip link\") with that of the network, tunnels included, and let firewalls pass "
	"ICMP \"fragmentation needed\".  \"tracepath\" to the other member shows the path's MTU." CHECK_AGAIN},
	[PGRAFT_LOGIN_PASSWORD] = {AT_CLIENT, "cannot log in to $1, because its password is wrong or missing",
		"On $N, remove the password file that \"primary_conninfo\" names, and repeat the \"pgraftctl join\" that created "
	"the member.  That keeps its data.  Or write the password of role $1 into that file." CHECK_AGAIN},
	[PGRAFT_LOGIN_EXPIRED] = {AT_CLIENT, "cannot log in to $1, because its password has expired",
	"Run \"" AS_PGRAFTCTL "ALTER ROLE $1 VALID UNTIL 'infinity'\" on the primary."},
	[PGRAFT_LOGIN_GROUP] = {AT_CLIENT, "cannot log in to $1, because its role does not belong to \"pgraft_replication\"",
	"Run \"GRANT pgraft_replication TO $1\" on the primary."},
	[PGRAFT_LOGIN_PRIVILEGE] = {AT_CLIENT, "cannot log in to $1, because its role is missing, or lacks LOGIN, REPLICATION or CONNECT",
	"Run \"" AS_PGRAFTCTL "ALTER ROLE $1 LOGIN REPLICATION; GRANT CONNECT ON DATABASE postgres TO $1\" on the primary."}
};

StaticAssertDecl(lengthof(explanations) == PGRAFT_LOGIN_UNKNOWN, "each cause needs an explanation");

static void explain_cause(HealthContext *context, PgraftLoginCause cause);
static bool has_failed(const HealthContext *context, int client, int server, PgraftLoginCause cause);
static void explain(HealthContext *context, PgraftLoginCause cause, int member, uint32 others);
static const char *role_of(const char *member);

void
pgraft_explain_failed_logins(HealthContext *context)
{
	/* a dead port has the finding "unreached" */
	for (PgraftLoginCause cause = PGRAFT_LOGIN_OTHER; cause < PGRAFT_LOGIN_UNKNOWN; cause++)
		if (cause != PGRAFT_LOGIN_PORT)
			explain_cause(context, cause);
}

/* Adds the findings of one cause.  A path or its TLS counts for the end that has the most broken ones. */
static void
explain_cause(HealthContext *context, PgraftLoginCause cause)
{
	uint32		others[PGRAFT_HA_MAX_MEMBERS] = {0};
	Side		side = explanations[cause].side;
	int			n = context->document.n_members;

	for (int i = 0; i < n; i++)
		for (int j = 0; j < n; j++)
			if ((side != AT_SERVER && has_failed(context, i, j, cause)) ||
				(side != AT_CLIENT && has_failed(context, j, i, cause)))
				others[i] |= 1u << j;
	for (;;)
	{
		int			worst = 0;

		for (int i = 1; i < n; i++)
			if (pg_popcount32(others[i]) > pg_popcount32(others[worst]))
				worst = i;
		if (others[worst] == 0)
			return;
		explain(context, cause, worst, others[worst]);
		others[worst] = 0;
		for (int i = 0; i < n && side == AT_EITHER; i++)
			others[i] &= ~(1u << worst);
	}
}

/* Returns whether a login between the members at these positions has failed, and both still answer. */
static bool
has_failed(const HealthContext *context, int client, int server, PgraftLoginCause cause)
{
	const PgraftHaMember *members = context->document.members;
	const PgraftProblems *report = pgraft_health_problems_of(context, members[client].id);

	return client != server &&
		pgraft_decode_failed_login(report->values[PGRAFT_CODE_FAILED_LOGINS], server) == cause &&
		pgraft_health_answers(context, members[client].id) &&
		pgraft_health_answers(context, members[server].id);
}

/* Adds a finding for the member at a position.  `others` has a bit for each position that it affects. */
static void
explain(HealthContext *context, PgraftLoginCause cause, int member, uint32 others)
{
	const Explanation *explanation = &explanations[cause];
	const PgraftLoginResult *own = &context->local.failed_login;
	uint32		id = context->document.members[member].id;
	const char *name = pgraft_member_name(id);
	PgraftFinding *finding = FIND(context, PGRAFT_CODE_LOGINS_REFUSED, id, "");
	bool		is_own = false;
	StringInfoData names;

	initStringInfo(&names);
	for (int i = 0; i < context->document.n_members; i++)
	{
		uint32		other = context->document.members[i].id;

		if ((others & 1u << i) == 0)
			continue;
		appendStringInfo(&names, "%s%s", names.len == 0 ? "" : others >> i == 1 ? " and " : ", ",
						 pgraft_member_name(other));
		is_own |= (explanation->side != AT_CLIENT && other == context->self && id == own->member) ||
			(explanation->side != AT_SERVER && id == context->self && other == own->member);
	}

	/* equal findings have one line in the summary */
	if (cause == PGRAFT_LOGIN_RULE && pg_popcount32(others) == Max(context->document.n_members - 1, 2))
	{
		names.data = "the other members";
		is_own = false;
	}
	finding->detail = pgraft_health_expand(explanation->detail, id, (const char *const[3]) {names.data});
	if (is_own && own->cause == cause && own->message[0] != '\0')
		finding->detail = psprintf("%s (%s)", finding->detail, own->message);
	finding->hint = explanation->hint != NULL ?
		pgraft_health_expand(explanation->hint, id, (const char *const[3]) {role_of(name)}) :
		psprintf("%s  If an earlier line of \"pg_hba.conf\" on that member rejects the login or asks for something else, "
				 "remove it, and run \"SELECT pg_reload_conf()\" there.", pgraft_admit_members_hint());
}

/* Returns the quoted role of a member.  Without roles of pgraftctl, all are assumed to log in as this one. */
static const char *
role_of(const char *member)
{
	char	   *role = psprintf(PGRAFT_HA_LOGIN_PREFIX "%s", member);
	const char *own = pgraft_standby_option("user");

	truncate_identifier(role, (int) strlen(role), false);
	return quote_identifier(PGRAFT_IS_OWN_ROLE(own) ? role : own);
}

PgraftFinding *
pgraft_explain_locked_out(const PgraftHaDocument *document, const PgraftHaMember *server)
{
	HealthContext *context = palloc0(sizeof(HealthContext));
	const PgraftHaMember *client = pgraft_ha_find_locked_out(document, server);
	PgraftLoginCause cause = pgraft_ha_login_failure(document, client, server);

	if (cause == PGRAFT_LOGIN_WORKS)
		cause = PGRAFT_LOGIN_PACKETS;
	context->self = (uint32) pgraft_node_id;
	context->document = *document;
	pgraft_ha_read_local(&context->local);
	if (explanations[cause].side == AT_CLIENT)
		explain(context, cause, (int) (client - document->members), 1u << (server - document->members));
	else
		explain(context, cause, (int) (server - document->members), 1u << (client - document->members));
	return linitial(context->findings);
}
