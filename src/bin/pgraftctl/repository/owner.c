/*-------------------------------------------------------------------------
 *
 * owner.c
 *	  The format of a repository's owner file, and what it means for a cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/owner.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/time.h>

#include "pgraft/takeover.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "repository/repository.h"

static bool fits(const CtlStanza *stanza, const CtlRepositoryUser *user);
static bool is_reserved_for(const char *owner, const CtlRepositoryUser *user);
static bool lists(const char *list, const char *item);

char *
ctl_cluster_family(const char *cluster_uid)
{
	return psprintf("%06llx", strtoull(cluster_uid, NULL, 16) >> PGRAFT_FAMILY_SHIFT);
}

const char *
ctl_repository_field(const char *text, const char *name)
{
	const char *value = ctl_conf_get(text, name);

	return value != NULL ? value : "";
}

char *
ctl_format_owner(const CtlRepositoryUser *user, const char *id, const char *owners, bool is_presumed)
{
	return psprintf("# The cluster that may write here.  \"pgraftctl repository claim\" changes it.\n%s%s%s%s%s%s",
					ctl_conf_entry("id", id[0] != '\0' ? id : psprintf("%.16s", ctl_random_password())),
					user->name != NULL ? ctl_conf_entry("cluster", user->name) : "",
					ctl_conf_entry("origin", user->origin), ctl_conf_entry("addresses", user->addresses),
					ctl_conf_entry("owners", owners), ctl_conf_entry("presumed", is_presumed ? "on" : "off"));
}

/* The field "replaced" is a list of "family:date". */
char *
ctl_with_replaced(const char *owner, const char *former, bool replaces)
{
	const char *owners = ctl_repository_field(former, "owners");
	const char *all = ctl_repository_field(former, "replaced");
	const char *kept = "";
	struct timeval now;

	gettimeofday(&now, NULL);
	if (replaces && owners[0] != '\0' && ctl_count_items(owners) == 1)
		all = psprintf("%s:%lld%s%s", owners, now.tv_sec * 1000LL + now.tv_usec / 1000, all[0] != '\0' ? "," : "", all);
	for (char **item = ctl_split_list(all); *item != NULL; item++)
		if (!lists(ctl_repository_field(owner, "owners"), pnstrdup(*item, strcspn(*item, ":"))))
			kept = psprintf("%s,%s", kept, *item);
	return psprintf("%s%s", owner, kept[0] != '\0' ? ctl_conf_entry("replaced", kept + 1) : "");
}

int64
ctl_replaced_at(const char *owner, const char *family)
{
	const char *item = strstr(psprintf(",%s", ctl_repository_field(owner, "replaced")), psprintf(",%s:", family));

	return item != NULL ? strtoll(strchr(item, ':') + 1, NULL, 10) : 0;
}

char *
ctl_format_reservation(const CtlRepositoryUser *successor, const char *former)
{
	return ctl_with_replaced(ctl_format_owner(successor, "", "", false), former, true);
}

PgraftStanzaKind
ctl_classify_owner(const char *owner, const char *family)
{
	const char *owners = ctl_repository_field(owner, "owners");

	if (owner[0] == '\0')
		return PGRAFT_STANZA_UNCLAIMED;
	if (lists(owners, family))
		return ctl_count_items(owners) == 1 ? PGRAFT_STANZA_OURS : PGRAFT_STANZA_SHARED;
	return strcmp(ctl_repository_field(owner, "presumed"), "on") == 0 ? PGRAFT_STANZA_PRESUMED : PGRAFT_STANZA_FOREIGN;
}

PgraftStanzaKind
ctl_classify_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	PgraftStanzaKind kind = ctl_classify_owner(stanza->owner, user->family);

	if (!ctl_stanza_is_available(stanza))
		return PGRAFT_STANZA_UNAVAILABLE;
	if (!stanza->exists)
		return PGRAFT_STANZA_ABSENT;
	if (kind == PGRAFT_STANZA_PRESUMED && !fits(stanza, user))
		return PGRAFT_STANZA_FOREIGN;
	if (kind != PGRAFT_STANZA_UNCLAIMED)
		return kind;
	if (!stanza->has_backup && strcmp(stanza->system_id, user->system_id) == 0)
		return PGRAFT_STANZA_UNUSED;
	return fits(stanza, user) ? PGRAFT_STANZA_UNCLAIMED : PGRAFT_STANZA_UNRELATED;
}

bool
ctl_stanza_is_current(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	return stanza->version == user->version && strcmp(stanza->system_id, user->system_id) == 0;
}

bool
ctl_check_stanza_fits(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	if (fits(stanza, user))
		return true;
	pg_log_error("the backup repository belongs to another cluster, which has another database");
	pg_log_error_hint("Set another \"backup.path\".");
	return false;
}

/* Returns whether the stanza has the cluster's database, or one from which that may have been upgraded. */
static bool
fits(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	return ctl_has_line(stanza->system_ids, user->system_id) || stanza->version < user->version;
}

PgraftSuccession
ctl_judge_succession(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	const char *name = ctl_conf_get(stanza->owner, "cluster");
	bool		has_same_addresses = true;

	if (!ctl_has_line(stanza->system_ids, user->system_id))
		return PGRAFT_NO_SUCCESSOR;

	/* in two Kubernetes clusters, a release has the same name and addresses */
	if (user->origin[0] == '\0')
		return is_reserved_for(stanza->owner, user) ? PGRAFT_SUCCESSOR : PGRAFT_NO_SUCCESSOR;
	if (name == NULL && ctl_classify_owner(stanza->owner, user->family) == PGRAFT_STANZA_PRESUMED)
		return PGRAFT_POSSIBLE_SUCCESSOR;
	if (name == NULL || strcmp(name, user->name) != 0 || user->sees_owner)
		return PGRAFT_NO_SUCCESSOR;
	for (char **address = ctl_split_list(user->addresses); *address != NULL; address++)
		has_same_addresses &= lists(ctl_repository_field(stanza->owner, "addresses"), *address);
	if (has_same_addresses)
		return PGRAFT_SUCCESSOR;
	return strcmp(ctl_repository_field(stanza->owner, "origin"), user->origin) == 0 ?
		PGRAFT_POSSIBLE_SUCCESSOR : PGRAFT_NO_SUCCESSOR;
}

/* Returns whether a restore on one of the cluster's members has removed the owner. */
static bool
is_reserved_for(const char *owner, const CtlRepositoryUser *user)
{
	return ctl_repository_field(owner, "owners")[0] == '\0' &&
		lists(user->addresses, ctl_repository_field(owner, "addresses"));
}

bool
ctl_owner_answers(const CtlStanza *stanza, const CtlRepositoryUser *user, const char *port)
{
	for (char **address = ctl_split_list(ctl_repository_field(stanza->owner, "addresses")); *address != NULL; address++)
		if (!lists(user->addresses, *address) && ctl_ping(ctl_endpoint(*address, port)) != PQPING_NO_RESPONSE)
			return true;
	return false;
}

bool
ctl_is_other_repository(const CtlStanza *stanza, const CtlRepositoryUser *user)
{
	return user->use == PGRAFT_USE_OWNER && strcmp(ctl_repository_field(stanza->owner, "id"), user->repository_id) != 0;
}

static bool
lists(const char *list, const char *item)
{
	return strstr(psprintf(",%s,", list), psprintf(",%s,", item)) != NULL;
}
