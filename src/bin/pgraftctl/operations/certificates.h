/*-------------------------------------------------------------------------
 *
 * certificates.h
 *	  Creates a CA and the members' certificates.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_CERTIFICATES_H
#define PGRAFTCTL_OPERATIONS_CERTIFICATES_H

/*
 * Creates what the directory lacks of a CA and of these members' keys and certificates.  Each member
 * is NAME or NAME=ADDRESS,....  Returns an exit code.  After a failure the directory is as it was.
 */
extern int	ctl_make_certificates(const char *path, char *const *members, int n_members);

#endif							/* PGRAFTCTL_OPERATIONS_CERTIFICATES_H */
