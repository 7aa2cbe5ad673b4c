/*-------------------------------------------------------------------------
 *
 * note.h
 *	  What pgraftctl tells the audit trail of itself.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_NOTE_H
#define PGRAFTCTL_CLUSTER_NOTE_H

/* A command that runs pgraftctl for its steps puts its note into this environment variable. */
#define CTL_NOTE_VARIABLE "PGRAFT_STEP_OF"

/* Sets the command that the audit trail shows, such as "config set". */
extern void ctl_name_command(const char *name);

/* Returns the note (pgraft/audit.h) about the user, the command and --reason. */
extern const char *ctl_note(void);

/*
 * Returns a SELECT that changes the cluster, with a condition that passes the note.  The statement must end
 * with its own WHERE clause, or have none.  Warns if the server cannot record a reason.
 */
extern const char *ctl_with_note(PGconn *connection, const char *sql);

#endif							/* PGRAFTCTL_CLUSTER_NOTE_H */
