/*-------------------------------------------------------------------------
 *
 * prewarm_messages.h
 *	  What members exchange for prewarming.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WORKER_PREWARM_MESSAGES_H
#define PGRAFT_WORKER_PREWARM_MESSAGES_H

#include "pgraft/prewarm.h"

#include "internal.h"

extern PgraftPrewarmReports pgraft_prewarm_reports;

/* Copies all reports to shared memory, and sends this member's if that is due. */
extern void pgraft_publish_prewarm_report(PgraftNode *node, bool is_urgent);

/* Begins or continues to fetch the primary's list.  Its ID appears in the own report once it is complete. */
extern void pgraft_fetch_page_list(PgraftNode *node, const PgraftPrewarmReport *primary);

/* Stops offering or fetching the list in shared memory. */
extern void pgraft_forget_page_list(void);

/* Handles another member's PGRAFT_REQUEST_PREWARM. */
extern void pgraft_receive_prewarm_message(PgraftNode *node, raft_id from, const PgraftWireRequest *request);

#endif							/* PGRAFT_WORKER_PREWARM_MESSAGES_H */
