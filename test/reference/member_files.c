/*-------------------------------------------------------------------------
 *
 * member_files.c
 *	  Prints the table of state files in Markdown, for "make reference".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/reference/member_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/member_files.h"

int
main(void)
{
	printf("| file | contents | clone or rewind | return after a takeover | major upgrade |\n|---|---|---|---|---|\n");
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
	{
		const PgraftMemberFileInfo *info = &pgraft_member_files[file];

		printf("| `%s` | %s | %s | %s | %s |\n", info->name, info->description,
			   (info->flags & PGRAFT_REMOVED_BY_REPAIR) ? "removed" : "",
			   (info->flags & PGRAFT_REMOVED_BY_TAKEOVER) ? "removed" : "",
			   (info->flags & PGRAFT_SET_ASIDE_BY_UPGRADE) ? "set aside" : "");
	}
	return 0;
}
