/*-------------------------------------------------------------------------
 *
 * fuzz_settings.c
 *	  Fuzz target: settings that hold lists of hosts, tags or members.
 *
 * Each item of the input is read in all three ways.  A member that is accepted must mean the
 * same when it is written in its clean form.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/setting_syntax.h"

#include "input.h"

#define MAX_INPUT_BYTES 4096

static void check_item(const char *item);
static void check_member(char *item);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char	   *list;
	char	   *rest;
	char	   *item;

	if (size < 1 || size > MAX_INPUT_BYTES)
		return 0;
	list = rest = pnstrdup((const char *) data, size);
	while ((item = pgraft_next_item(&rest)) != NULL)
		check_item(item);
	pfree(list);
	return 0;
}

/* Each parser gets a block of exactly the item's size, so the sanitizer sees an overrun. */
static void
check_item(const char *item)
{
	char	   *copy = pstrdup(item);
	char	   *host = copy;
	char	   *name;
	char	   *value;

	demand(item[0] != '\0' && item[0] != ' ', "an item is trimmed and not empty");
	if (pgraft_parse_host(&host) == NULL)
		demand(strpbrk(host, " ,/") == NULL, "a host is one word");
	strlcpy(copy, item, strlen(item) + 1);
	(void) pgraft_parse_tag(copy, &name, &value);
	demand(strpbrk(name, " =") == NULL, "the name of a tag is one word");
	strlcpy(copy, item, strlen(item) + 1);
	check_member(copy);
	pfree(copy);
}

static void
check_member(char *item)
{
	PgraftListedMember member;
	PgraftListedMember again;
	char		clean[sizeof(member) + 32];

	if (pgraft_parse_member(item, &member) != NULL)
		return;
	snprintf(clean, sizeof(clean), "a=[%s]:%d", member.host, member.port);
	demand(pgraft_parse_member(clean, &again) == NULL && strcmp(again.host, member.host) == 0 &&
		   again.port == member.port, "the clean form means the same");
}

void
fuzz_write_seeds(const char *directory)
{
	static const char *const seeds[][2] = {
		{"members", " a = http://x:1/ , \"b=[::1]:7002\",,c=tcp://y:3"},
		{"tags", "zone = 'a,b', backup, my tag=x, k=a=b"},
		{"hosts", "\"*, [::1], 0.0.0.0:7001\""}
	};
	size_t		i;

	for (i = 0; i < lengthof(seeds); i++)
		seed_write(directory, seeds[i][0], seeds[i][1], strlen(seeds[i][1]));
}
