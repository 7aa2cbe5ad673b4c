/*-------------------------------------------------------------------------
 *
 * ha_text_document.c
 *	  Writes as text what a command has changed in the cluster document.
 *
 * A document is a list of items with a name and a value.  What was changed are the
 * items whose values differ, and those that are there no more.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "ha_text.h"

#define MAX_ITEMS 256
#define NAME_SIZE 32

typedef struct Item
{
	char		name[NAME_SIZE];
	char		value[HA_TEXT_SIZE];
	bool		of_member;		/* appears and goes together with its member */
} Item;

typedef struct Items
{
	int			n;
	Item		items[MAX_ITEMS];
} Items;

static void list_items(const PgraftHaDocument *document, Items *items);
static void list_reports(const PgraftHaDocument *document, Items *items);
static void list_members(const PgraftHaDocument *document, Items *items);
static void list_switchover(const PgraftHaDocument *document, Items *items);
static void list_timeouts(const PgraftHaDocument *document, Items *items);
static Item *add(Items *items, const char *name);
static void add_text(Items *items, const char *name, const char *format,...)
			__attribute__((format(printf, 3, 4)));
static const Item *find(const Items *items, const char *name);
static void append(char *text, const char *format,...) __attribute__((format(printf, 2, 3)));
static void append_target(char *text, uint32 id);

void
ha_text_of_epoch(const PgraftHaDocument *document, char *text)
{
	text[0] = '\0';
	append(text, "%llu %s", (unsigned long long) document->epoch, pgraft_ha_phase_name(document->phase));
	if (document->primary != 0)
		append(text, " %u", document->primary);
}

void
ha_text_of_changes(const PgraftHaDocument *before, const PgraftHaDocument *after, char *text)
{
	static Items old;
	static Items new;
	int			i;

	list_items(before, &old);
	list_items(after, &new);
	text[0] = '\0';
	for (i = 0; i < new.n; i++)
	{
		const Item *item = &new.items[i];
		const Item *was = find(&old, item->name);

		if (was != NULL ? strcmp(was->value, item->value) != 0 : !item->of_member)
			append(text, "%s%s%s%s", text[0] != '\0' ? "; " : "", item->name,
				   item->name[0] != '\0' && item->value[0] != '\0' ? " " : "", item->value);
	}
	for (i = 0; i < old.n; i++)
	{
		if (find(&new, old.items[i].name) == NULL && !old.items[i].of_member)
			append(text, "%sno %s", text[0] != '\0' ? "; " : "", old.items[i].name);
	}
}

void
ha_text_of_set(const PgraftHaSyncSet *set, char *text)
{
	int			i;

	text[0] = '\0';
	append(text, "%d", set->k);
	for (i = 0; i < set->n; i++)
		append(text, "%s%s%u", i == 0 ? "/" : ",", (set->members[i] & PGRAFT_HA_GONE) != 0 ? "gone" : "",
			   set->members[i] & ~PGRAFT_HA_GONE);
}

void
ha_text_of_history(const PgraftHaEpoch *entry, char *text)
{
	text[0] = '\0';
	append(text, "\"%s\", %u to %u", entry->reason, entry->old_primary, entry->new_primary);
	if (entry->cause != PGRAFT_HA_CAUSE_NONE)
		append(text, " (%s)", pgraft_ha_cause_name(entry->cause));
	if (entry->base_lsn != 0)
		append(text, " with %llu/%llu", (unsigned long long) entry->base_epoch,
			   (unsigned long long) entry->base_lsn);
	if (entry->lagged)
		append(text, " lacking %llu", (unsigned long long) entry->lag);
	if (entry->is_counted)
		append(text, " in %llu commits", (unsigned long long) entry->lost_commits);
	if (entry->is_takeover)
		append(text, ", a takeover");
	if (entry->promoted)
		append(text, ", promoted at %llu@%u", (unsigned long long) entry->fork_lsn, entry->timeline);
	if (entry->duration != 0)
		append(text, " after %lld", (long long) entry->duration);
}

/* ----------------------------------------------------------------
 * Items
 * ----------------------------------------------------------------
 */

static void
list_items(const PgraftHaDocument *document, Items *items)
{
	items->n = 0;
	ha_text_of_epoch(document, add(items, "")->value);
	if (document->sync.n > 0)
		ha_text_of_set(&document->sync, add(items, "sync")->value);
	if (document->next_sync.n > 0)
		ha_text_of_set(&document->next_sync, add(items, "next sync")->value);
	list_reports(document, items);
	list_switchover(document, items);
	if (document->force_target != 0)
		add_text(items, "forced choice", "%u", document->force_target);
	if (document->upgraded_lsn != 0)
		add_text(items, "way back", "from %llu", (unsigned long long) document->upgraded_lsn);
	if (document->order.state != PGRAFT_ORDER_NONE)
		add_text(items, "order", "%llu of %u %s", (unsigned long long) document->order.token,
				 document->order.member,
				 document->order.state == PGRAFT_ORDER_STANDS ? "stands" :
				 document->order.state == PGRAFT_ORDER_CANCELLED ? "is cancelled" : "is carried out");
	if (document->source[0] != '\0')
		add_text(items, "source", "%s", document->source);
	if (document->relay != 0)
		add_text(items, "relay", "%u", document->relay);
	if (document->paused)
		add_text(items, "pause", "%s", "");
	add_text(items, "mode", "%s wanted_k=%d maximum_lag=%llu", pgraft_ha_mode_name(document->mode),
			 document->wanted_k, (unsigned long long) document->maximum_lag);
	if (document->primary_lsn != 0)
		add_text(items, "primary at", "%llu", (unsigned long long) document->primary_lsn);
	if (document->floor.epoch != 0)
		add_text(items, "floor", "%llu/%llu", (unsigned long long) document->floor.epoch,
				 (unsigned long long) document->floor.lsn);
	list_timeouts(document, items);
	list_members(document, items);
}

static void
list_timeouts(const PgraftHaDocument *document, Items *items)
{
	if (document->stall_timeout != 0)
		add_text(items, "timeouts", "%u %u", document->failover_timeout, document->stall_timeout);
	if (document->election_timeout != 0)
		add_text(items, "election timeout", "%u", document->election_timeout);
	if (document->backoff_steps != 0)
		add_text(items, "strikes", "%u", document->backoff_steps);
	if (document->resigned)
		add_text(items, "resignation", "at %llu", (unsigned long long) document->acknowledged_lsn);
	if (document->n_history > 0 &&
		document->history[document->n_history - 1].archive_replay != PGRAFT_REPLAY_NONE)
		add_text(items, "archive", "%s", pgraft_ha_archive_replay_name(document->history[document->n_history - 1].archive_replay));
	if (document->n_history > 0 && document->history[document->n_history - 1].keeps_slots)
		add_text(items, "slots", "%s", "survive");
	if (document->successor != 0)
		add_text(items, "successor", "%u", document->successor);
}

static void
list_reports(const PgraftHaDocument *document, Items *items)
{
	Item	   *reports = NULL;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (!member->reported)
			continue;
		if (reports == NULL)
			reports = add(items, "reports");
		append(reports->value, "%s%u:%llu/%llu", reports->value[0] != '\0' ? " " : "", member->id,
			   (unsigned long long) member->wal_epoch, (unsigned long long) member->lsn);
	}
}

static void
list_switchover(const PgraftHaDocument *document, Items *items)
{
	Item	   *item;

	if (document->switchover_from != 0)
	{
		item = add(items, "switchover");
		append(item->value, "from %u to ", document->switchover_from);
		append_target(item->value, document->switchover_target);
		if (document->switchover_lsn != 0)
			append(item->value, " stopped at %llu", (unsigned long long) document->switchover_lsn);
	}
	if (document->primary_is_unfit)
		add_text(items, "unfit primary", "%u", document->primary);
	if (document->abort_reason[0] != '\0')
		add_text(items, "failure", "\"%s\"", document->abort_reason);
	if (document->missed_at != 0)
		add_text(items, "schedule was", "in %lld", (long long) document->missed_at - HA_TEXT_TIME);
	if (document->scheduled_at != 0)
	{
		item = add(items, "schedule");
		append(item->value, "to ");
		append_target(item->value, document->scheduled_target);
		append(item->value, " in %lld", (long long) document->scheduled_at - HA_TEXT_TIME);
	}
}

static void
list_members(const PgraftHaDocument *document, Items *items)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		char		name[NAME_SIZE];

		snprintf(name, sizeof(name), "member %u", member->id);
		add_text(items, name, "%s:%u priority=%d incarnation=%llu%s%s%s", member->host, member->port,
				 member->priority, (unsigned long long) member->incarnation,
				 member->delayed ? " delayed" : "", member->fingerprint[0] != '\0' ? " " : "",
				 member->fingerprint);
		snprintf(name, sizeof(name), "%u is", member->id);
		add_text(items, name, "%s", pgraft_ha_member_state_name(member->state));
		items->items[items->n - 1].of_member = true;
		snprintf(name, sizeof(name), "%u is", member->id);
		if (member->is_held)
			add_text(items, name, "%s", "held");
		snprintf(name, sizeof(name), "%u has turn", member->id);
		if (member->repair_turn != PGRAFT_TURN_NONE)
			add_text(items, name, "%s awaits=%u", pgraft_ha_turn_name(member->repair_turn), member->repair_awaits);
		snprintf(name, sizeof(name), "%u has task", member->id);
		if (member->task != 0)
			add_text(items, name, "%d", member->task);
		snprintf(name, sizeof(name), "%u is awaited from", member->id);
		if (member->awaited_lsn != 0)
			add_text(items, name, "%llu", (unsigned long long) member->awaited_lsn);
		snprintf(name, sizeof(name), "%u streams from", member->id);
		if (member->upstream != 0)
			add_text(items, name, "%u", member->upstream);
		snprintf(name, sizeof(name), "%u needs", member->id);
		add_text(items, name, "%llu", (unsigned long long) member->kept_lsn);
		items->items[items->n - 1].of_member = true;
		snprintf(name, sizeof(name), "%u limits", member->id);
		add_text(items, name, "%u site=\"%s\" sites=%s", member->role_flags, member->site,
				 pgraft_ha_sites_name(member->sites));
		items->items[items->n - 1].of_member = true;
		snprintf(name, sizeof(name), "%u ailment", member->id);
		add_text(items, name, "%s", member->fault != 0 ? pgraft_ha_cause_name(member->fault) : "none");
		items->items[items->n - 1].of_member = true;
		snprintf(name, sizeof(name), "%u says", member->id);
		add_text(items, name, "\"%s\"", member->problems.text);
		items->items[items->n - 1].of_member = true;
	}
	for (i = 0; i < document->n_replacements; i++)
	{
		const PgraftHaReplacement *record = &document->replacements[i];
		char		name[NAME_SIZE];

		snprintf(name, sizeof(name), "replacement %u", record->id);
		add_text(items, name, "%s %s priority=%d flags=%u site=\"%s\"", raft_role_name(record->role), record->name,
				 record->priority, record->role_flags, record->site);
	}
}

/* With an empty value. */
static Item *
add(Items *items, const char *name)
{
	Item	   *item = &items->items[items->n++];

	Assert(items->n <= MAX_ITEMS);
	memset(item, 0, sizeof(*item));
	strlcpy(item->name, name, sizeof(item->name));
	return item;
}

static void
add_text(Items *items, const char *name, const char *format,...)
{
	Item	   *item = add(items, name);
	va_list		args;

	va_start(args, format);
	vsnprintf(item->value, sizeof(item->value), format, args);
	va_end(args);
}

static const Item *
find(const Items *items, const char *name)
{
	int			i;

	for (i = 0; i < items->n; i++)
	{
		if (strcmp(items->items[i].name, name) == 0)
			return &items->items[i];
	}
	return NULL;
}

/* To a text that has room for HA_TEXT_SIZE. */
static void
append(char *text, const char *format,...)
{
	size_t		length = strlen(text);
	va_list		args;

	va_start(args, format);
	vsnprintf(text + length, HA_TEXT_SIZE - length, format, args);
	va_end(args);
}

static void
append_target(char *text, uint32 id)
{
	if (id == 0)
		append(text, "anybody");
	else
		append(text, "%u", id);
}
