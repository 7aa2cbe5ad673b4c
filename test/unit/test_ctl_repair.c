/*-------------------------------------------------------------------------
 *
 * test_ctl_repair.c
 *	  When pgraftctl replaces damaged data, and when it aborts a silent transfer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_repair.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "datadir/datadir.h"
#include "repair/repair.h"
#include "tap.h"

static void
test_silence(void)
{
	const int64 hour = 3600 * 1000;
	CtlSilence	silence = {.quiet_ms = 5000};

	ok(!ctl_is_overdue(&silence), "a short pause is normal");
	silence.quiet_ms = 10000;
	ok(ctl_is_overdue(&silence), "the source is asked after some seconds");
	silence.moving_ms = 5 * hour;
	ok(!ctl_is_overdue(&silence), "a long copy survives a longer pause");
	silence.quiet_ms = 60000;
	ok(ctl_is_overdue(&silence), "the source is asked after a minute at the latest");

	ok(!ctl_is_stalled(&silence, CTL_PEER_UNKNOWN), "a source that cannot be asked gets more time");
	ok(!ctl_is_stalled(&silence, CTL_PEER_IDLE), "one denial aborts nothing");
	silence.quiet_ms = hour;
	ok(!ctl_is_stalled(&silence, CTL_PEER_WORKS), "a checkpoint may take an hour");
	ok(!ctl_is_stalled(&silence, CTL_PEER_IDLE), "denials count only in a row");
	ok(ctl_is_stalled(&silence, CTL_PEER_IDLE), "the second denial aborts the transfer");
	ok(ctl_is_stalled(&silence, CTL_PEER_UNKNOWN), "without an answer the wait is not endless");
}

static void
test_disks(void)
{
	static const char *const links[] = {"base", "global", "pg_wal", "pg_tblspc/16384"};
	char		data[] = "/tmp/pgraft-disks-XXXXXX";

	if (mkdtemp(data) == NULL || mkdir(psprintf("%s/pg_tblspc", data), 0700) != 0)
		abort();
	for (size_t i = 0; i < lengthof(links); i++)
	{
		char	   *disk = psprintf("%s/disk%zu", data, i);

		ok(symlink(disk, psprintf("%s/%s", data, links[i])) == 0 && ctl_lacks_disk(data),
		   "\"%s\" leads to a missing disk", links[i]);
		ok(mkdir(disk, 0700) == 0 && ctl_lacks_disk(data), "\"%s\" leads to an empty mount point", links[i]);
		ok(mkdir(psprintf("%s/1", disk), 0700) == 0 && !ctl_lacks_disk(data), "\"%s\" has its disk", links[i]);
	}
	(void) ctl_remove_tree(data);
}

int
main(void)
{
	test_disks();
	test_silence();
	return tap_done();
}
