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
#include "tcop/tcopprot.h"
#include "utils/inval.h"
#include "utils/snapmgr.h"

#include "kv_support.h"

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
	for (;;)
	{
		WaitEvent	event;

		if (pq_flush_if_writable() != 0)
			ClientConnectionLost = InterruptPending = true;
		CHECK_FOR_INTERRUPTS();
		if (!pq_is_send_pending())
			return;
		AcceptInvalidationMessages();
		InvalidateCatalogSnapshot();
		ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, WL_SOCKET_WRITEABLE, NULL);
		if (WaitEventSetWait(FeBeWaitSet, -1, &event, 1, WAIT_EVENT_CLIENT_WRITE) == 1 &&
			(event.events & WL_POSTMASTER_DEATH) != 0)
			proc_exit(1);
		ResetLatch(MyLatch);
	}
}

static void
append_field(StringInfo message, char field, const char *text)
{
	pq_sendbyte(message, field);
	pq_sendstring(message, text);
}
