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
 * the path of the file, or NULL after an error message.
 */
extern char *ctl_edit_text(const char *topic, const char *text);

/* Removes that file if the command has succeeded.  Otherwise tells the user where it is. */
extern void ctl_finish_edit(const char *path, bool succeeded);

#endif							/* PGRAFTCTL_CLI_EDITOR_H */
