/*-------------------------------------------------------------------------
 *
 * template.h
 *	  Fills in the placeholders of a message.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_TEMPLATE_H
#define PGRAFTCTL_UTIL_TEMPLATE_H

/* Returns the text for the placeholder with this name. */
typedef const char *(*CtlPlaceholder) (const char *name, const void *arg);

/* Returns the text with each "{name}" replaced.  Braces in a replacement stay as they are. */
extern char *ctl_fill_in(const char *text, CtlPlaceholder replacement, const void *arg);

#endif							/* PGRAFTCTL_UTIL_TEMPLATE_H */
