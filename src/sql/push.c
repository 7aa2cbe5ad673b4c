/*-------------------------------------------------------------------------
 *
 * push.c
 *	  Sends data to the client while its statement is still running.
 *
 * The data travels in a notice, which drivers and poolers pass on at once.  ereport() is not used: it could
 * write the data to the server log, and a client that does not read would block it beyond any interrupt.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/push.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port is not used, and the headers of Kerberos may be missing */
#undef ENABLE_GSS

#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/inval.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "kv_support.h"

static bool is_blocked(void);
static void wait_for_client(void);
static void append_field(StringInfo message, char field, const char *text);

void
pgraft_push_notice(const char *sqlstate, const char *text)
{
	StringInfoData message;

	if (whereToSendOutput != DestRemote)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("this session has no client to send changes to"),
				 errhint("Use pgraft_kv_watch().")));
	initStringInfo(&message);
	append_field(&message, PG_DIAG_SEVERITY, "INFO");
	append_field(&message, PG_DIAG_SEVERITY_NONLOCALIZED, "INFO");
	append_field(&message, PG_DIAG_SQLSTATE, sqlstate);
	append_field(&message, PG_DIAG_MESSAGE_PRIMARY, text);
	pq_sendbyte(&message, '\0');
	pq_putmessage_noblock('N', message.data, message.len);
	pfree(message.data);
	if (is_blocked())
		wait_for_client();
	CHECK_FOR_INTERRUPTS();
}

/* Sends what the socket accepts, and returns whether data is left. */
static bool
is_blocked(void)
{
	if (pq_flush_if_writable() != 0)
		ClientConnectionLost = InterruptPending = true;
	return !ClientConnectionLost && pq_is_send_pending();
}

/*
 * Waits until the client has taken the data.  An error message would block as well, and with interrupts held.
 * So a cancel takes effect afterwards, as in any statement, and a terminated session says nothing.
 */
static void
wait_for_client(void)
{
	HOLD_CANCEL_INTERRUPTS();
	whereToSendOutput = DestNone;
	PG_TRY();
	{
		do
		{
			WaitEvent	event;

			CHECK_FOR_INTERRUPTS();
			AcceptInvalidationMessages();
			InvalidateCatalogSnapshot();
			ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, WL_SOCKET_WRITEABLE, NULL);
			if (WaitEventSetWait(FeBeWaitSet, -1, &event, 1, WAIT_EVENT_CLIENT_WRITE) == 1 &&
				(event.events & WL_POSTMASTER_DEATH) != 0)
				proc_exit(1);
			ResetLatch(MyLatch);
		} while (is_blocked());
	}
	PG_FINALLY();
	{
		whereToSendOutput = DestRemote;
	}
	PG_END_TRY();
	RESUME_CANCEL_INTERRUPTS();
}

static void
append_field(StringInfo message, char field, const char *text)
{
	pq_sendbyte(message, field);
	pq_sendstring(message, text);
}
