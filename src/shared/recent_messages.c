/*-------------------------------------------------------------------------
 *
 * recent_messages.c
 *	  Keeps pgraft's own log messages in shared memory, without text that may contain a secret.
 *
 * The hook runs in any process, also in the postmaster and in critical sections.  So it takes no lock,
 * allocates nothing and touches no file.  README.md says which text is kept.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/recent_messages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <link.h>
#include <sys/mman.h>
#include <sys/time.h>

#include "miscadmin.h"
#include "port/atomics.h"
#include "postmaster/bgworker.h"
#include "utils/acl.h"
#include "utils/guc.h"

#include "pgraft/messages.h"
#include "pgraft/settings.h"

typedef struct Ring
{
	pg_atomic_uint64 number;	/* of the next message */
	pg_atomic_uint64 changes;
	pg_atomic_uint64 next[2];	/* positions in the two sections */
	PgraftMessage slots[PGRAFT_MESSAGE_SLOTS];
} Ring;

static int	find_library(struct dl_phdr_info *object, size_t size, void *arg);
static void continue_sections(void);
static void keep_and_pass_on(ErrorData *error);
static bool is_constant_of_ours(const char *text);
static bool is_own_process(void);
static void describe(PgraftMessage *message, const ErrorData *error, bool is_own);
static void append_without_strings(PgraftMessage *message, const char *format, const char *text);
static void append(PgraftMessage *message, const char *text, size_t length);
static const char *show_messages(void);

/* The first slot of each section, and the end of the last. */
static const int sections[] = {0, PGRAFT_SESSION_SLOTS, PGRAFT_MESSAGE_SLOTS};

static Ring *ring = NULL;
static bool is_requested = false;	/* pgraft.recent_messages */
static emit_log_hook_type previous_log_hook = NULL;

/* The segment of this library that has its string constants. */
static uintptr_t constants_begin = 0;
static uintptr_t constants_end = 0;

/* A setting works with the SQL objects of any release, which a witness never updates. */
void
pgraft_define_recent_messages(void)
{
	DefineCustomBoolVariable("pgraft.recent_messages",
							 "Shows members of pgraft_monitor the recent log messages of pgraft on this server.",
							 NULL,
							 &is_requested,
							 false,
							 PGC_USERSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							 NULL, NULL, show_messages);
}

/* PostgreSQL's own shared memory would be lost in the crash restart that demotes a primary. */
void
pgraft_keep_messages(void)
{
	void	   *memory = mmap(NULL, sizeof(Ring), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (memory == MAP_FAILED)
		ereport(FATAL,
				(errmsg("could not map shared memory for recent messages: %m")));
	ring = memory;
	(void) pgraft_read_message_file(pgraft_storage_directory(), ring->slots);
	continue_sections();
	(void) dl_iterate_phdr(find_library, NULL);
	previous_log_hook = emit_log_hook;
	emit_log_hook = keep_and_pass_on;
}

void
pgraft_detach_messages(void)
{
	if (ring != NULL)
		(void) munmap(ring, sizeof(Ring));
	ring = NULL;
}

const PgraftMessage *
pgraft_recent_messages(uint64 *changes)
{
	*changes = pg_atomic_read_u64(&ring->changes);
	pg_read_barrier();
	return ring->slots;
}

/* Records the segment that has a string constant of this file, if it is in this object. */
static int
find_library(struct dl_phdr_info *object, size_t size, void *arg)
{
	uintptr_t	constant = (uintptr_t) PGRAFT_PLAIN_DOMAIN;

	(void) size;
	(void) arg;
	for (int i = 0; i < object->dlpi_phnum; i++)
	{
		uintptr_t	begin = object->dlpi_addr + object->dlpi_phdr[i].p_vaddr;
		uintptr_t	end = begin + object->dlpi_phdr[i].p_memsz;

		if (object->dlpi_phdr[i].p_type == PT_LOAD && constant >= begin && constant < end)
		{
			constants_begin = begin;
			constants_end = end;
			return 1;
		}
	}
	return 0;
}

/* Sets the counters so that new messages follow the loaded ones. */
static void
continue_sections(void)
{
	uint64		number = 0;

	for (size_t section = 0; section < lengthof(ring->next); section++)
	{
		uint64		newest = 0;

		pg_atomic_init_u64(&ring->next[section], 0);
		for (int i = sections[section]; i < sections[section + 1]; i++)
		{
			const PgraftMessage *slot = &ring->slots[i];

			if (slot->number <= newest || slot->checksum != pgraft_message_checksum(slot))
				continue;
			newest = slot->number;
			pg_atomic_write_u64(&ring->next[section], (uint64) (i - sections[section] + 1));
		}
		number = Max(number, newest);
	}
	pg_atomic_init_u64(&ring->number, number + 1);
	pg_atomic_init_u64(&ring->changes, 1);
}

static void
keep_and_pass_on(ErrorData *error)
{
	pgraft_keep_message(error);
	if (previous_log_hook != NULL)
		previous_log_hook(error);
}

void
pgraft_keep_message(const ErrorData *error)
{
	if (ring != NULL && error->output_to_server && (error->elevel == LOG || error->elevel >= WARNING) &&
		is_constant_of_ours(error->filename) && is_constant_of_ours(error->message_id))
	{
		int			section = is_own_process() ? 1 : 0;
		uint64		position = pg_atomic_fetch_add_u64(&ring->next[section], 1);
		PgraftMessage message = {.pid = (uint32) MyProcPid};
		struct timeval now;

		(void) gettimeofday(&now, NULL);
		message.number = pg_atomic_fetch_add_u64(&ring->number, 1);
		message.unix_ms = (int64) now.tv_sec * 1000 + now.tv_usec / 1000;
		describe(&message, error, section == 1);
		message.checksum = pgraft_message_checksum(&message);
		ring->slots[sections[section] + position % (sections[section + 1] - sections[section])] = message;
		(void) pg_atomic_fetch_add_u64(&ring->changes, 1);
	}
}

static bool
is_constant_of_ours(const char *text)
{
	return (uintptr_t) text >= constants_begin && (uintptr_t) text < constants_end;
}

/* Returns whether this process runs no statements or changes of clients. */
static bool
is_own_process(void)
{
	if (MyBgworkerEntry != NULL)
		return strcmp(MyBgworkerEntry->bgw_library_name, "pgraft") == 0 &&
			strcmp(MyBgworkerEntry->bgw_function_name, PGRAFT_HTTP_CHANGE_FUNCTION) != 0;
	return !IsUnderPostmaster || MyBackendType == B_STARTUP || MyBackendType == B_WAL_RECEIVER ||
		MyBackendType == B_ARCHIVER || MyBackendType == B_CHECKPOINTER;
}

/* Writes the text of a slot.  It never has the hint, the context or the statement. */
static void
describe(PgraftMessage *message, const ErrorData *error, bool is_own)
{
	const char *process = !IsUnderPostmaster ? "postmaster" :
		is_own && MyBgworkerEntry != NULL ? MyBgworkerEntry->bgw_type : GetBackendTypeDesc(MyBackendType);
	const char *text = is_own && error->message != NULL ? error->message : "";
	bool		is_plain = is_own && error->domain != NULL && strcmp(error->domain, PGRAFT_PLAIN_DOMAIN) == 0;

	snprintf(message->text, sizeof(message->text), "%s %s %s %s:%d: ", process, error_severity(error->elevel),
			 unpack_sql_state(error->sqlerrcode), error->filename, error->lineno);
	if (is_plain)
		append(message, text, SIZE_MAX);
	else
		append_without_strings(message, error->message_id, text);
	if (error->detail == NULL)
		return;
	append(message, "  DETAIL: ", SIZE_MAX);
	append(message, is_plain ? error->detail : PGRAFT_LEFT_OUT, SIZE_MAX);
}

/*
 * Appends a format with its arguments left out.  Only the numbers before its first other argument
 * are taken from the text, which may be empty.
 */
static void
append_without_strings(PgraftMessage *message, const char *format, const char *text)
{
	for (;;)
	{
		size_t		length = strcspn(format, "%");

		append(message, format, length);
		text = strncmp(text, format, length) == 0 ? text + length : "";
		format += length;
		if (*format == '\0')
			return;
		format += 1 + strspn(format + 1, "-+.*0123456789hlz");
		length = *format == 'd' || *format == 'u' ? strspn(text, "-0123456789") :
			*format == 'X' ? strspn(text, "0123456789ABCDEF") : 0;
		if (length > 0)
			append(message, text, length);
		else
			append(message, *format == '%' ? "%" : PGRAFT_LEFT_OUT, SIZE_MAX);
		text = length > 0 ? text + length : "";
		if (*format != '\0')
			format++;
	}
}

/* Appends up to so many bytes, as far as they fit.  The result is valid in each encoding, and is one line. */
static void
append(PgraftMessage *message, const char *text, size_t length)
{
	size_t		end = strlen(message->text);

	for (size_t i = 0; i < length && text[i] != '\0' && end < sizeof(message->text) - 1; i++)
		message->text[end++] = text[i] >= ' ' && text[i] <= '~' ? text[i] : '?';
}

/* Formats the ring, but only on request: PostgreSQL 15 also calls this for each read of pg_settings. */
static const char *
show_messages(void)
{
	if (!is_requested || !OidIsValid(MyDatabaseId) ||
		!has_privs_of_role(GetUserId(), get_role_oid("pgraft_monitor", true)))
		return "";
	return ring != NULL ? pgraft_format_messages(ring->slots) : "";
}
