/*-------------------------------------------------------------------------
 *
 * dump_file.c
 *	  Reads and checks a file that "pgraftctl kv dump" has written.
 *
 * kv_dump.c describes the objects of a dump.  They may have any layout that JSON allows, and may be
 * the elements of one array.  So a dump stays valid when it goes through an editor, jq or Python.
 *
 * Only one object is in memory at a time.  This file finds where an object ends, and PostgreSQL's
 * lexer decodes it.  A pipe cannot be read twice, so the first scan copies it to a temporary file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/dump_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "lib/stringinfo.h"
#include "pgraft/command.h"
#include "pgraft/text.h"

#include "cli/cli.h"
#include "kv/kv.h"
#include "util/json_lexer.h"

/* The first object has only a prefix.  No other one exceeds the largest "pgraft.max_entry_size". */
#define MAX_HEADER_BYTES (64 * 1024)
#define MAX_OBJECT_BYTES (16 * 1024 * 1024 + MAX_HEADER_BYTES)

/* The cluster needs revisions above that of the dump. */
#define MAX_NUMBER (PG_INT64_MAX / 2)

typedef enum Field
{
	FIELD_FORMAT,
	FIELD_PREFIX,
	FIELD_KEY,
	FIELD_VALUE,
	FIELD_REVISION,
	FIELD_KEYS,
	N_FIELDS
} Field;

#define HAS(field) (1U << (field))

static const struct
{
	const char *name;
	JsonTokenType type;
}			fields[N_FIELDS] =

{
	{"pgraft_kv_dump", JSON_TOKEN_NUMBER},
	{"prefix", JSON_TOKEN_STRING},
	{"key", JSON_TOKEN_STRING},
	{"value", JSON_TOKEN_STRING},
	{"revision", JSON_TOKEN_NUMBER},
	{"keys", JSON_TOKEN_NUMBER}
};

typedef struct Scan
{
	CtlDumpFile *file;
	char		block[8192];
	size_t		filled;
	size_t		at;
	bool		failed;			/* an error was reported */
	bool		is_dump;		/* the first object has shown that */
	bool		in_array;
	long long	line;			/* of the next byte */

	/* the present object */
	long long	first_line;
	StringInfoData text;
	unsigned	present;		/* HAS() of its fields */
	StringInfoData strings[N_FIELDS];
	int64		numbers[N_FIELDS];
} Scan;

static bool open_copy(CtlDumpFile *file);
static bool rewind_dump(CtlDumpFile *file);
static bool scan_all(Scan *scan, CtlDumpVisitor visitor, void *arg);
static bool read_header(Scan *scan);
static bool read_end(Scan *scan, long long keys);
static bool visit(Scan *scan, CtlDumpVisitor visitor, void *arg);
static bool check_fields(Scan *scan, unsigned required, unsigned optional);
static bool read_object(Scan *scan);
static bool frame_object(Scan *scan);
static bool parse_fields(Scan *scan, JsonLexContext *lex);
static bool parse_field(Scan *scan, JsonLexContext *lex);
static bool parse_number(const JsonLexContext *lex, int64 *number);
static bool next_token(Scan *scan, JsonLexContext *lex);
static long long line_of(const Scan *scan, const char *position);
static const char *accept_text(Scan *scan, const char *data, size_t length, int encoding, long long line);
static int	peek(Scan *scan);
static int	skip_blanks(Scan *scan);
static bool take(Scan *scan, char wanted);
static bool refuse_incomplete(Scan *scan);
static bool refuse(Scan *scan, long long line, const char *format,...)
			__attribute__((format(printf, 3, 4)));

/* ----------------------------------------------------------------
 * The file
 * ----------------------------------------------------------------
 */

bool
ctl_open_dump(const char *path, CtlDumpFile *file)
{
	memset(file, 0, sizeof(*file));
	file->name = ctl_is_stream(path) ? "standard input" : psprintf("file \"%s\"", path);
	file->stream = ctl_open_input(path);
	if (file->stream == NULL)
		return false;
	if (fstat(fileno(file->stream), &file->status) != 0)
	{
		pg_log_error("could not read %s: %m", file->name);
		return false;
	}
	if (!S_ISREG(file->status.st_mode))
		return open_copy(file);
	file->start = ftello(file->stream);
	return true;
}

/* The copy has no name, so nothing is left of it after a kill. */
static bool
open_copy(CtlDumpFile *file)
{
	const char *directory = getenv("TMPDIR");
	char	   *path = psprintf("%s/pgraftctl.XXXXXX", directory != NULL && directory[0] != '\0' ? directory : "/tmp");
	int			fd = mkstemp(path);

	if (fd >= 0 && unlink(path) == 0 && (file->copy = fdopen(fd, "w+")) != NULL)
		return true;
	pg_log_error("could not create temporary file \"%s\": %m", path);
	pg_log_error_hint("Set TMPDIR to a writable directory, or restore from a regular file.");
	return false;
}

void
ctl_close_dump(CtlDumpFile *file)
{
	if (file->copy != NULL)
		fclose(file->copy);
	fclose(file->stream);
}

/* Each scan must see the bytes that the first one has checked. */
static bool
rewind_dump(CtlDumpFile *file)
{
	struct stat now;

	if (file->copy != NULL)
		return true;
	if (fstat(fileno(file->stream), &now) != 0 || fseeko(file->stream, file->start, SEEK_SET) != 0)
	{
		pg_log_error("could not read %s: %m", file->name);
		return false;
	}
	if (!S_ISREG(file->status.st_mode) ||
		(now.st_size == file->status.st_size && now.st_mtim.tv_sec == file->status.st_mtim.tv_sec &&
		 now.st_mtim.tv_nsec == file->status.st_mtim.tv_nsec))
		return true;
	pg_log_error("%s was changed after it was opened", file->name);
	return false;
}

bool
ctl_scan_dump(CtlDumpFile *file, CtlDumpVisitor visitor, void *arg)
{
	Scan		scan = {.file = file, .line = 1};
	bool		valid;

	initStringInfo(&scan.text);
	for (int i = 0; i < N_FIELDS; i++)
		initStringInfo(&scan.strings[i]);
	valid = rewind_dump(file) && scan_all(&scan, visitor, arg) && !scan.failed;
	for (int i = 0; i < N_FIELDS; i++)
		pfree(scan.strings[i].data);
	pfree(scan.text.data);
	if (valid && file->copy != NULL)
	{
		fclose(file->stream);
		file->stream = file->copy;
		file->copy = NULL;
	}
	return valid;
}

/* ----------------------------------------------------------------
 * The sequence of objects
 * ----------------------------------------------------------------
 */

static bool
scan_all(Scan *scan, CtlDumpVisitor visitor, void *arg)
{
	if (!read_header(scan))
		return false;
	for (long long keys = 0;; keys++)
	{
		if (scan->in_array && !take(scan, ','))
			return peek(scan) == EOF || peek(scan) == ']' ? refuse_incomplete(scan) :
				refuse(scan, scan->line, "a comma is missing between two objects");
		if (!read_object(scan))
			return false;
		if ((scan->present & (HAS(FIELD_KEYS) | HAS(FIELD_VALUE))) == HAS(FIELD_KEYS))
			return read_end(scan, keys);
		if (!visit(scan, visitor, arg))
			return false;
	}
}

static bool
read_header(Scan *scan)
{
	const char *start;

	/*
	 * the first block may end within a character, so read_object() checks the
	 * encoding
	 */
	(void) peek(scan);
	start = accept_text(scan, scan->block, scan->filled, PG_SQL_ASCII, 1);
	if (start == NULL)
		return false;
	scan->at = (size_t) (start - scan->block);
	scan->in_array = take(scan, '[');
	if (!read_object(scan) || !check_fields(scan, HAS(FIELD_FORMAT), HAS(FIELD_PREFIX)))
		return false;
	scan->is_dump = true;
	return scan->numbers[FIELD_FORMAT] == 1 ||
		refuse(scan, scan->first_line, "the dump has format version %lld, but this pgraftctl reads only version 1",
			   (long long) scan->numbers[FIELD_FORMAT]);
}

static bool
read_end(Scan *scan, long long keys)
{
	long long	counted = scan->numbers[FIELD_KEYS];

	if (!check_fields(scan, HAS(FIELD_KEYS) | HAS(FIELD_REVISION), 0))
		return false;
	if (counted != keys)
	{
		refuse(scan, scan->first_line, "the dump is not complete, or was edited: it has %lld keys instead of %lld",
			   keys, counted);
		pg_log_error_hint("If you added or removed keys on purpose, set \"keys\" to %lld there.", keys);
		return false;
	}
	if (scan->in_array && !take(scan, ']'))
		return peek(scan) == EOF ? refuse_incomplete(scan) : refuse(scan, scan->line, "expected \"]\" after the last object");
	scan->file->revision = scan->numbers[FIELD_REVISION];
	return skip_blanks(scan) == EOF || refuse(scan, scan->line, "there is more text after the end of the dump");
}

static bool
visit(Scan *scan, CtlDumpVisitor visitor, void *arg)
{
	CtlDumpEntry entry = {
		.key = scan->strings[FIELD_KEY].data,
		.key_length = scan->strings[FIELD_KEY].len,
		.value = scan->strings[FIELD_VALUE].data,
		.value_length = scan->strings[FIELD_VALUE].len,
		.line = scan->first_line
	};

	if (!check_fields(scan, HAS(FIELD_KEY) | HAS(FIELD_VALUE), HAS(FIELD_REVISION)))
		return false;
	if (entry.key_length == 0 || entry.key_length > PGRAFT_KEY_MAX)
		return refuse(scan, entry.line, "the key has %zu bytes, but a key must have 1 to %d", entry.key_length, PGRAFT_KEY_MAX);
	return visitor(&entry, arg);
}

static bool
check_fields(Scan *scan, unsigned required, unsigned optional)
{
	for (int i = 0; i < N_FIELDS; i++)
	{
		if ((required & ~scan->present & HAS(i)) != 0)
			return refuse(scan, scan->first_line, "field \"%s\" is missing", fields[i].name);
		if ((scan->present & ~(required | optional) & HAS(i)) != 0)
			return refuse(scan, scan->first_line, "field \"%s\" does not belong here", fields[i].name);
	}
	return true;
}

/* ----------------------------------------------------------------
 * One object
 * ----------------------------------------------------------------
 */

static bool
read_object(Scan *scan)
{
	JsonLexContext *lex;
	bool		parsed;

	if (!frame_object(scan))
		return false;
	if (accept_text(scan, scan->text.data, scan->text.len, PG_UTF8, scan->first_line) == NULL)
		return false;
	lex = ctl_create_lexer(scan->text.data, scan->text.len);
	parsed = parse_fields(scan, lex);
	ctl_free_lexer(lex);
	return parsed;
}

/*
 * Collects the text up to the first closing brace outside a string.  No object of a dump contains
 * another one.
 */
static bool
frame_object(Scan *scan)
{
	int			c = skip_blanks(scan);
	int			capacity = scan->is_dump ? MAX_OBJECT_BYTES : MAX_HEADER_BYTES;
	int			escape_left = 0;
	bool		in_string = false;

	if (c != '{')
		return c == EOF ? refuse_incomplete(scan) : refuse(scan, scan->line, "expected a JSON object");
	scan->first_line = scan->line;
	resetStringInfo(&scan->text);
	while ((c = peek(scan)) != EOF)
	{
		scan->at++;
		appendStringInfoCharMacro(&scan->text, (char) c);
		if (in_string && (c == '\n' || c == '\r'))
			return skip_blanks(scan) == EOF ? refuse_incomplete(scan) :
				refuse(scan, line_of(scan, scan->text.data + scan->text.len - 1), "a string has no closing quote");
		scan->line += c == '\n';

		/*
		 * an escape sequence counts as one byte; -1 stands for "after the
		 * backslash"
		 */
		if (escape_left != 0)
			escape_left = escape_left > 0 ? escape_left - 1 : c == 'u' ? 4 : 0;
		else if (--capacity < 0)
			return refuse(scan, scan->first_line, "the object is larger than any that a dump can have");
		else if (c == '\\' && in_string)
			escape_left = -1;
		else if (c == '"')
			in_string = !in_string;
		else if (c == '}' && !in_string)
			return true;
	}
	return refuse_incomplete(scan);
}

static bool
parse_fields(Scan *scan, JsonLexContext *lex)
{
	scan->present = 0;

	/* the first token is the opening brace */
	if (!next_token(scan, lex))
		return false;
	do
	{
		if (!next_token(scan, lex) || !parse_field(scan, lex) || !next_token(scan, lex))
			return false;
	} while (lex->token_type == JSON_TOKEN_COMMA);
	return lex->token_type == JSON_TOKEN_OBJECT_END ||
		refuse(scan, line_of(scan, lex->prev_token_terminator), "expected \",\" or \"}\" after a field");
}

/* Begins at the name, and ends at the value. */
static bool
parse_field(Scan *scan, JsonLexContext *lex)
{
	const char *start = lex->token_start;
	int			i = 0;

	if (lex->token_type != JSON_TOKEN_STRING)
		return refuse(scan, line_of(scan, start), "expected the name of a field in double quotes");
	while (i < N_FIELDS && strcmp(lex->strval->data, fields[i].name) != 0)
		i++;
	if (i == N_FIELDS)
		return refuse(scan, line_of(scan, start), "unknown field %.*s", (int) Min(lex->token_terminator - start, 64), start);
	if ((scan->present & HAS(i)) != 0)
		return refuse(scan, line_of(scan, start), "field \"%s\" appears twice", fields[i].name);
	scan->present |= HAS(i);
	if (!next_token(scan, lex))
		return false;
	if (lex->token_type != JSON_TOKEN_COLON)
		return refuse(scan, line_of(scan, start), "expected \":\" after \"%s\"", fields[i].name);
	if (!next_token(scan, lex))
		return false;
	if (fields[i].type == JSON_TOKEN_NUMBER)
		return parse_number(lex, &scan->numbers[i]) ||
			refuse(scan, line_of(scan, start), "field \"%s\" must be a whole number from 0 to %lld", fields[i].name,
				   (long long) MAX_NUMBER);
	if (lex->token_type != JSON_TOKEN_STRING)
		return refuse(scan, line_of(scan, start), "field \"%s\" must be a string in double quotes", fields[i].name);
	resetStringInfo(&scan->strings[i]);
	appendBinaryStringInfo(&scan->strings[i], lex->strval->data, lex->strval->len);
	return true;
}

/* Tools that keep all numbers as floating point write 3.0 or 1.8e+15, and others write "3". */
static bool
parse_number(const JsonLexContext *lex, int64 *number)
{
	int			quotes = lex->token_type == JSON_TOKEN_STRING;
	const char *start = lex->token_start + quotes;
	char	   *end;
	long double value = strtold(start, &end);

	if (*start < '0' || *start > '9' || end != lex->token_terminator - quotes ||
		value > (long double) MAX_NUMBER)
		return false;
	*number = (int64) value;
	return (long double) *number >= value;
}

/* json_errdetail() is not available to the client programs of all versions. */
static bool
next_token(Scan *scan, JsonLexContext *lex)
{
	const char *cause;

	switch (json_lex(lex))
	{
		case JSON_SUCCESS:
			return true;
		case JSON_UNICODE_CODE_POINT_ZERO:
			cause = "the store cannot hold the character \\u0000";
			break;
		case JSON_UNICODE_HIGH_SURROGATE:
		case JSON_UNICODE_LOW_SURROGATE:
			cause = "a \\u escape is only half of a surrogate pair";
			break;
		case JSON_UNICODE_ESCAPE_FORMAT:
		case JSON_ESCAPING_INVALID:
			cause = "invalid escape sequence; write a backslash as \\\\";
			break;
		case JSON_ESCAPING_REQUIRED:
			cause = "a control character in a string is not escaped; write a tab as \\t";
			break;
		default:
			cause = "invalid JSON; a string needs straight double quotes";
			break;
	}
	return refuse(scan, line_of(scan, lex->token_start), "%s", cause);
}

/* Returns the line of a position in the present object. */
static long long
line_of(const Scan *scan, const char *position)
{
	long long	line = scan->first_line;

	for (const char *at = scan->text.data; at < position; at++)
		line += *at == '\n';
	return line;
}

/* ----------------------------------------------------------------
 * Bytes and messages
 * ----------------------------------------------------------------
 */

/* Returns where the text begins in a part of the dump, or NULL after an error message. */
static const char *
accept_text(Scan *scan, const char *data, size_t length, int encoding, long long line)
{
	PgraftError error;
	const char *start = pgraft_accept_text(data, length, encoding, scan->file->name, line, &error);

	if (start == NULL && !scan->failed)
	{
		(void) ctl_file_error(NULL, error.message, error.hint);
		scan->failed = true;
	}
	return start;
}

/* Returns the next byte without taking it.  Returns EOF at the end, and after an error message. */
static int
peek(Scan *scan)
{
	CtlDumpFile *file = scan->file;

	if (scan->at == scan->filled && !scan->failed)
	{
		scan->at = 0;
		scan->filled = fread(scan->block, 1, sizeof(scan->block), file->stream);
		if (ferror(file->stream))
		{
			pg_log_error("could not read %s: %m", file->name);
			scan->failed = true;
		}
		else if (file->copy != NULL &&
				 (fwrite(scan->block, 1, scan->filled, file->copy) != scan->filled ||
				  fflush(file->copy) != 0))
		{
			pg_log_error("could not copy %s to a temporary file: %m", file->name);
			pg_log_error_hint("Set TMPDIR to a directory with enough space, or restore from a regular file.");
			scan->failed = true;
		}
	}
	return scan->at < scan->filled && !scan->failed ? (unsigned char) scan->block[scan->at] : EOF;
}

/* Returns the first byte that is not white space, without taking it. */
static int
skip_blanks(Scan *scan)
{
	int			c;

	while ((c = peek(scan)) == ' ' || c == '\t' || c == '\r' || c == '\n')
	{
		scan->line += c == '\n';
		scan->at++;
	}
	return c;
}

static bool
take(Scan *scan, char wanted)
{
	if (skip_blanks(scan) != wanted)
		return false;
	scan->at++;
	return true;
}

static bool
refuse_incomplete(Scan *scan)
{
	return refuse(scan, scan->line, scan->is_dump ? "the dump is not complete: its end is missing" :
				  "the input is empty, or ends within its first object");
}

/* Reports the first error of a scan, and returns false. */
static bool
refuse(Scan *scan, long long line, const char *format,...)
{
	char		cause[256];
	va_list		arguments;

	if (scan->failed)
		return false;
	scan->failed = true;
	va_start(arguments, format);
	vsnprintf(cause, sizeof(cause), format, arguments);
	va_end(arguments);
	if (scan->is_dump)
		pg_log_error("line %lld of %s: %s", line, scan->file->name, cause);
	else
		pg_log_error("%s is not a dump of a key-value store: line %lld: %s", scan->file->name, line, cause);
	return false;
}
