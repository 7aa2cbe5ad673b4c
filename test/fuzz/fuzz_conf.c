/*-------------------------------------------------------------------------
 *
 * fuzz_conf.c
 *	  Fuzz target: the reader and the editors of configuration text (src/bin/pgraftctl/conf).
 *
 * The lines cover the text, each value survives quoting, and each edit has its way back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_conf.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"

#include "input.h"

#define SETTINGS "shared_preload_libraries = 'a, pgraft'\nwal_level = 'replica'\n"

/* Frees `got`. */
static void
demand_text(char *got, const char *wanted, const char *what)
{
	demand(got != NULL && strcmp(got, wanted) == 0, what);
	pg_free(got);
}

static void
check_reader(const char *text)
{
	CtlConfLine line = {0};
	const char *end = text;
	char	   *entry = ctl_conf_entry("a", text);

	while (ctl_conf_next(text, &line))
	{
		demand(line.start == end && line.end > line.start, "the lines have a gap");
		end = line.end;
		if (line.name == NULL)
			continue;
		demand(line.name >= line.start && line.value + line.value_length <= line.end, "an entry leaves its line");
		pg_free(ctl_conf_value(&line));
	}
	demand(*end == '\0', "the lines do not cover the text");
	demand_text(ctl_conf_get(entry, "a"), text, "a quoted value reads differently");
	pg_free(entry);
}

static void
check_editors(const char *text)
{
	static const char *const names[] = {"wal_level", NULL};
	char	   *longer = ctl_conf_append(text, "wal_level = last\n");
	char	   *replaced = ctl_conf_replace(longer, "wal_level", text);
	char	   *removed = ctl_conf_remove(longer, names);
	CtlConfLine line = {0};

	demand_text(ctl_conf_get(longer, "wal_level"), "last", "an appended entry does not win");
	demand_text(ctl_conf_get(replaced, "wal_level"), text, "a replaced value reads differently");
	while (ctl_conf_next(longer, &line) && *line.end != '\0')
		continue;

	/* a carriage return at the very end joins the new line feed */
	if (*text == '\0' || text[strlen(text) - 1] != '\r')
		demand_text(ctl_conf_take_back(longer, &line), text, "an appended line is not taken back exactly");
	demand(ctl_conf_get(removed, "wal_level") == NULL, "a removed entry is still there");
	pg_free(removed);
	pg_free(replaced);
	pg_free(longer);
}

static void
check_member(const char *text)
{
	char	   *with = ctl_with_settings(text, SETTINGS);
	char	   *without = ctl_without_settings(with, SETTINGS);
	char	   *merged = ctl_merge_settings(SETTINGS, text);
	char	   *libraries = ctl_with_pgraft(text);

	demand_text(ctl_with_settings_back(with, text, SETTINGS), text, "the first step of an adoption has no way back");
	demand_text(ctl_with_settings_back(without, text, SETTINGS), text, "the second step of an adoption has no way back");
	demand(ctl_has_settings(merged, SETTINGS), "an old line overrides the member's settings");
	demand(ctl_names_pgraft(libraries), "pgraft is not in the list");
	pg_free(ctl_settings_to_keep(text, SETTINGS));
	pg_free(libraries);
	pg_free(merged);
	pg_free(without);
	pg_free(with);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char	   *text = pnstrdup(size > 0 ? (const char *) data : "", size);
	CtlSettings settings = {0};
	int			number;

	check_reader(text);
	check_editors(text);
	check_member(text);
	(void) ctl_read_assignment(text, &settings);
	(void) ctl_read_edited(text, &settings, &number);
	ctl_free_settings(&settings);
	pg_free(text);
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	static const char *const seeds[][2] = {
		{"plain", "# comment\nwal_level = logical\ninclude_dir 'conf.d'\npgraft.port=7001\n"},
		{"windows", "  WAL_LEVEL 'minimal' # why\r\n\tshared_preload_libraries = '\"$libdir/pgraft\", b'"},
		{"values", "a = 'it''s \\t\\101\\''\nb -1.5e+3\nc 0x1fkB\nd = a.b\ne = x/y:z\n"},
		{"errors", "a\nb = 'x\nc = 'x' y\n= 1\nd = 5 MB\n"}
	};
	size_t		i;

	for (i = 0; i < lengthof(seeds); i++)
		seed_write(directory, seeds[i][0], seeds[i][1], strlen(seeds[i][1]));
}
