/*-------------------------------------------------------------------------
 *
 * certificates.h
 *	  Creates a CA and certificates for an evaluation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_CERTIFICATES_H
#define PGRAFTCTL_OPERATIONS_CERTIFICATES_H

/* Each name is "NAME" or "NAME=ADDRESS,...".  Existing files are kept.  Returns the exit code. */
extern int	ctl_make_certificates(const char *path, char *const *names, int n);

#endif							/* PGRAFTCTL_OPERATIONS_CERTIFICATES_H */
