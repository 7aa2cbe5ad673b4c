/*-------------------------------------------------------------------------
 *
 * trees.h
 *	  The interface of trees.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_TREES_H
#define PGRAFTCTL_UTIL_TREES_H

extern char **ctl_list_directory(const char *path);
extern void ctl_free_list(char **names);
extern bool ctl_remove_tree(const char *path);
extern void ctl_empty_directory(const char *path, const char *except);
extern bool ctl_move_tree(const char *from, const char *to);
extern bool ctl_move_contents(const char *from, const char *to);
extern bool ctl_sync_tree(const char *path);
extern uint64 ctl_tree_size(const char *path);

/* Returns a number that changes when a file of the tree is created, changed or removed. */
extern uint64 ctl_tree_fingerprint(const char *path);

#endif							/* PGRAFTCTL_UTIL_TREES_H */
