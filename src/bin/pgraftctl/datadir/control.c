/*-------------------------------------------------------------------------
 *
 * control.c
 *	  Reads PostgreSQL's control file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/control.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "datadir/datadir.h"

static ssize_t read_beginning(const char *path, void *buffer, size_t size);

CtlControlState
ctl_read_control(const char *data_directory, ControlFileData *control)
{
	const char *path = ctl_paths(data_directory)->control_file;
	ssize_t		length = read_beginning(path, control, sizeof(*control));
	pg_crc32c	crc;

	if (length != (ssize_t) sizeof(*control))
		return length < 0 && errno != ENOENT ? CTL_CONTROL_UNREADABLE : CTL_CONTROL_DAMAGED;
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, control, offsetof(ControlFileData, crc));
	FIN_CRC32C(crc);
	return EQ_CRC32C(crc, control->crc) ? CTL_CONTROL_GOOD : CTL_CONTROL_DAMAGED;
}

/* The identifier comes first in the file of every major version, whereas the checksum moves. */
bool
ctl_read_system_id(const char *control_file, uint64 *id)
{
	ssize_t		length = read_beginning(control_file, id, sizeof(*id));

	if (length == (ssize_t) sizeof(*id))
		return true;
	*id = 0;
	if (length >= 0)
		return ctl_fail("file \"%s\" is damaged: it has only %d bytes", control_file, (int) length);
	return errno == ENOENT || ctl_fail("could not read file \"%s\": %m", control_file);
}

/* Reads up to `size` bytes of a file.  Returns their number, or -1 with errno set. */
static ssize_t
read_beginning(const char *path, void *buffer, size_t size)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t		length = fd >= 0 ? read(fd, buffer, size) : -1;
	int			save_errno = errno;

	if (fd >= 0)
		close(fd);
	errno = save_errno;
	return length;
}
