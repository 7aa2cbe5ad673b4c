/*-------------------------------------------------------------------------
 *
 * editor.h
 *	  Lets the user change a text in the editor that the environment variable EDITOR names.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_EDITOR_H
#define PGRAFTCTL_CLI_EDITOR_H

/*
 * Writes the text to a temporary file with `topic` in its name, and runs the editor on it.  Returns
 * the path of the file, and exits after an error.  The program names that path when it exits.
 */
extern char *ctl_edit_text(const char *topic, const char *text);

/* Removes that file, if there is one, because its text was applied. */
extern void ctl_discard_edit(void);

#endif							/* PGRAFTCTL_CLI_EDITOR_H */
