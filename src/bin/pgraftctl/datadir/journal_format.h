/*-------------------------------------------------------------------------
 *
 * journal_format.h
 *	  The tables of fields with which journal.c describes each journal.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_JOURNAL_FORMAT_H
#define PGRAFTCTL_DATADIR_JOURNAL_FORMAT_H

typedef enum FieldType
{
	TEXT,						/* char * */
	OPTIONAL_TEXT,				/* char *; NULL is not written */
	NUMBER,						/* int, not negative */
	STEP,						/* CtlUpgradeState */
	FLAG,						/* bool, as yes or no */
	SWITCH						/* bool, as on or off */
} FieldType;

/* A table of these ends with a NULL name. */
typedef struct Field
{
	const char *name;
	FieldType	type;
	size_t		offset;
} Field;

/* A journal while it is read. */
typedef struct Reader
{
	const char *path;
	const char *text;			/* read in place of the file, or NULL */
	const Field *fields;
	void	   *record;
	bool		(*read_line) (struct Reader *reader, char *line);
	bool		allows_repeats; /* of an option, as in a command */
	const char *hint;			/* for a damaged one */
	CtlFileError *error;		/* NULL = print it */
	int			line;			/* 0 = the file as a whole */
	uint32		seen;			/* a bit for each field */
} Reader;

/* Reads a journal into reader->record, and sets *exists.  Returns false as ctl_file_error() does. */
extern bool ctl_read_journal(Reader *reader, bool *exists);

/* Reads "name value" or "name=word".  An editor may have dropped the space before an empty value. */
extern bool ctl_read_field_line(Reader *reader, char *line);

/* Stores the value of a field.  Returns false after an error message. */
extern bool ctl_set_field(Reader *reader, const char *name, const char *value);

/* Reads a word of ctl_shell_word(), and the blanks after it.  Returns NULL after an error message. */
extern char *ctl_take_word(Reader *reader, char **rest);

/* Reports the cause, and returns false. */
extern bool ctl_damaged_journal(const Reader *reader, const char *cause);

/* Returns the value of a field as text, or NULL for an optional field that is not set. */
extern const char *ctl_field_value(const Field *field, const void *record);

/* Replaces a journal with lines "name value".  Returns false after an error message. */
extern bool ctl_write_journal(const char *path, const Field *fields, const void *record);

#endif							/* PGRAFTCTL_DATADIR_JOURNAL_FORMAT_H */
