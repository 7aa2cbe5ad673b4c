/*-------------------------------------------------------------------------
 *
 * processes.h
 *	  The interface of processes.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_PROCESSES_H
#define PGRAFTCTL_UTIL_PROCESSES_H

typedef struct CtlProcess
{
	char		state;			/* as ps(1) shows it; 'S' = it sleeps */
	pid_t		parent;
	bool		only_forked;	/* it has executed no program since its fork */
} CtlProcess;

/* Returns the ids of all processes, in an allocated array that ends with 0. */
extern pid_t *ctl_all_processes(void);

/* Like ctl_all_processes(), for the children of one process. */
extern pid_t *ctl_children(pid_t parent);

/* Returns true if the process is a child of the other one, or a child of such a child, and so on. */
extern bool ctl_descends_from(pid_t pid, pid_t ancestor);

/* Reads the state of a process.  Returns false if there is no such process. */
extern bool ctl_read_process(pid_t pid, CtlProcess *process);

/* Returns true if the process is attached to System V shared memory. */
extern bool ctl_has_shared_memory(pid_t pid);

/* Returns a counter from the file /proc/PID/name, or 0 if it cannot be read. */
extern uint64 ctl_process_counter(pid_t pid, const char *name, const char *counter);

/* Returns the lines of /proc/PID/cgroup, or "". */
extern char *ctl_control_groups(pid_t pid);

/* Returns whether the kernel knows the process by this name. */
extern bool ctl_is_program(pid_t pid, const char *program);

/* Returns 0 if a server could listen there, or else errno.  A NULL host means all addresses. */
extern int	ctl_try_port(const char *host, int port);

#endif							/* PGRAFTCTL_UTIL_PROCESSES_H */
