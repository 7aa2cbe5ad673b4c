/*-------------------------------------------------------------------------
 *
 * journal_format.c
 *	  Reads and writes the fields of a journal.  journal.c describes the format.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/journal_format.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "datadir/journal.h"
#include "datadir/journal_format.h"
#include "util/spawn.h"

#define BLANKS " \t"

static bool read_lines(Reader *reader, FILE *file);

/* Only a file that is not there is absent.  A link to a disk that is not mounted is not. */
bool
ctl_read_journal(Reader *reader, bool *exists)
{
	FILE	   *file = reader->text == NULL ? fopen(reader->path, "r") :
		fmemopen(unconstify(char *, reader->text), strlen(reader->text), "r");
	int			cause = errno;
	struct stat status;
	bool		valid;

	if (file == NULL && cause == ENOENT && (lstat(reader->path, &status) != 0 || !S_ISLNK(status.st_mode)))
		return true;
	if (file == NULL)
		return ctl_file_error(reader->error, psprintf("could not open file \"%s\": %s", reader->path, strerror(cause)), NULL);
	valid = read_lines(reader, file);
	fclose(file);
	reader->line = 0;
	for (int i = 0; valid && reader->fields[i].name != NULL; i++)
		if (reader->fields[i].type != OPTIONAL_TEXT && (reader->seen & (1U << i)) == 0)
			valid = ctl_damaged_journal(reader, psprintf("\"%s\" is missing", reader->fields[i].name));
	*exists = valid;
	return valid;
}

/* Passes each line that is not blank to the reader.  pgraftctl writes neither NUL nor CRLF. */
static bool
read_lines(Reader *reader, FILE *file)
{
	char	   *buffer = NULL;
	size_t		size = 0;
	ssize_t		length;
	bool		valid = true;

	while (valid && (length = getline(&buffer, &size, file)) >= 0)
	{
		char	   *line = buffer;

		reader->line++;
		if (line[length - 1] == '\n')
			line[--length] = '\0';
		if (strlen(line) != (size_t) length || (length > 0 && line[length - 1] == '\r'))
			valid = ctl_damaged_journal(reader, "it contains null bytes or ends with a carriage return");
		line += strspn(line, BLANKS);
		if (valid && line[0] != '\0')
			valid = reader->read_line(reader, line);
	}
	if (valid && !feof(file))
		valid = ctl_file_error(reader->error, psprintf("could not read file \"%s\": %m", reader->path), NULL);
	free(buffer);
	return valid;
}

bool
ctl_read_field_line(Reader *reader, char *line)
{
	char	   *value = line + strcspn(line, " =");
	char		separator = *value;
	char	   *word;

	if (separator != '\0')
		*value++ = '\0';
	if (separator != '=')
		return ctl_set_field(reader, line, value);
	if ((word = ctl_take_word(reader, &value)) == NULL)
		return false;
	return *value == '\0' ? ctl_set_field(reader, line, word) : ctl_damaged_journal(reader, "there is text after the value");
}

/* A field that appears twice is ambiguous. */
bool
ctl_set_field(Reader *reader, const char *name, const char *value)
{
	const Field *field = reader->fields;
	void	   *target;
	uint32		bit;
	char	   *end;
	long		number = strtol(value, &end, 10);

	while (field->name != NULL && strcmp(field->name, name) != 0)
		field++;
	if (field->name == NULL)
		return ctl_damaged_journal(reader, psprintf("\"%.40s\" is unknown", name));
	bit = 1U << (field - reader->fields);
	if ((reader->seen & bit) != 0 && !reader->allows_repeats)
		return ctl_damaged_journal(reader, psprintf("\"%s\" appears twice", name));
	reader->seen |= bit;
	target = (char *) reader->record + field->offset;
	if (field->type == TEXT || field->type == OPTIONAL_TEXT)
		*(char **) target = pg_strdup(value);
	else if (field->type == FLAG && (strcmp(value, "yes") == 0 || strcmp(value, "no") == 0))
		*(bool *) target = value[0] == 'y';
	else if (field->type == SWITCH && (strcmp(value, "on") == 0 || strcmp(value, "off") == 0))
		*(bool *) target = strcmp(value, "on") == 0;
	else if (field->type == FLAG || field->type == SWITCH || end == value || *end != '\0' || number < 0 ||
			 number > (field->type == STEP ? CTL_UPGRADE_KEPT : PG_INT32_MAX))
		return ctl_damaged_journal(reader, psprintf("\"%s\" has the invalid value \"%.40s\"", name, value));
	else if (field->type == STEP)
		*(CtlUpgradeState *) target = (CtlUpgradeState) number;
	else
		*(int *) target = (int) number;
	return true;
}

char *
ctl_take_word(Reader *reader, char **rest)
{
	char	   *word = pg_malloc0(strlen(*rest) + 1);
	char	   *to = word;
	char		quote = '\0';
	bool		has_escapes = false;
	char	   *at;

	for (at = *rest; *at != '\0' && (quote != '\0' || strchr(BLANKS, *at) == NULL); at++)
	{
		if (*at == quote)
			quote = '\0';
		else if (quote == '\0' && (*at == '\'' || *at == '"' || (*at == '$' && at[1] == '\'')))
		{
			has_escapes = *at == '$';
			at += has_escapes;
			quote = *at;
		}
		else if (quote != '\0' && has_escapes && *at == '\\' && at[1] != '\0')
		{
			at++;
			*to++ = *at == 'n' ? '\n' : *at == 'r' ? '\r' : *at;
		}
		else
			*to++ = *at;
	}
	*rest = at + strspn(at, BLANKS);
	if (quote == '\0')
		return word;
	(void) ctl_damaged_journal(reader, "a quote is not closed");
	return NULL;
}

bool
ctl_damaged_journal(const Reader *reader, const char *cause)
{
	const char *place = reader->line > 0 ? psprintf(" at line %d", reader->line) : "";

	return ctl_file_error(reader->error, psprintf("journal \"%s\" is damaged%s: %s", reader->path, place, cause),
						  psprintf("Correct the file, or restore it from a backup.  %s", reader->hint));
}

const char *
ctl_field_value(const Field *field, const void *record)
{
	const void *target = (const char *) record + field->offset;

	if (field->type == FLAG)
		return *(const bool *) target ? "yes" : "no";
	if (field->type == SWITCH)
		return *(const bool *) target ? "on" : "off";
	if (field->type == NUMBER || field->type == STEP)
		return psprintf("%d", field->type == STEP ? (int) *(const CtlUpgradeState *) target : *(const int *) target);
	return *(char *const *) target == NULL && field->type == TEXT ? "" : *(char *const *) target;
}

bool
ctl_write_journal(const char *path, const Field *fields, const void *record)
{
	char	   *text = "";

	for (const Field *field = fields; field->name != NULL; field++)
	{
		const char *value = ctl_field_value(field, record);

		if (value == NULL)
			continue;

		/* editors drop blanks at the end of a line */
		if (strpbrk(value, "\r\n") != NULL || (value[0] != '\0' && strchr(BLANKS, value[strlen(value) - 1]) != NULL))
			text = psprintf("%s%s=%s\n", text, field->name, ctl_shell_word(value));
		else
			text = psprintf("%s%s %s\n", text, field->name, value);
	}
	return ctl_write_file(path, text, 0600);
}
