/*-------------------------------------------------------------------------
 *
 * identity.c
 *	  Identity file and lock file of a storage directory, and creation of a new
 *	  directory.
 *
 * The identity file is renamed into place after all other files of a new directory
 * are durable.  Later it is replaced whole.  While a directory is being made, a file "creating"
 * says that its contents may be deleted.  Log files without either file have lost
 * their identity.  They contain promises (votes, acknowledged entries), so they are
 * refused and never overwritten.
 *
 * The identity contains inode and birth time of the directory.  A copy or a restored
 * backup has other values, and is opened only if the caller requests it.  Otherwise
 * two members could have one identity, or a member could have forgotten its promises,
 * and both would break consensus (src/worker/moved.c).  The identity does not contain
 * the device number, because the same disk can have another one after a reboot.
 *
 * FORMAT of "identity": 256 or 596 bytes, integers little-endian
 *
 *	  0	 8	magic "PGRAFTID"
 *	  8	 4	layout of this file: 1, or 2 if the cluster has a format version
 *	 12	 4	node id
 *	 16	 8	cluster uid
 *	 24	 8	incarnation
 *	 32	 8	member uid
 *	 40	 8	not used
 *	 48	 8	inode of the directory, 0 = of another one that is in use
 *	 56	64	cluster id, padded with zeros, at least one
 *	120	 8	birth of the directory in ns, 0 = the file system does not say
 *	128	 4	format version of the cluster (include/pgraft/version.h), in layout 2
 *	132	 4	member that belongs to the cluster which has replaced this one, or 0
 *	136	 4	1 if the member knows that it was removed, or 0
 *	140	 4	member whose key-value store is the smallest, and smaller than this one's; or 0
 *	144	 8	capacity of that store in bytes
 *	152	 4	default of pgraft.max_store_size in MB; 0 = that of older releases, all ones = unknown
 *	156	8	cluster whose takeover has stopped this member, or 0
 *	164	.	zeros
 *	252	 4	CRC of bytes 0 to 251
 *
 * The inviter of a member that has joined follows.  Releases up to 1.2 do not read that far, and
 * drop it when they write the file.
 *
 *	256	 4	node id
 *	260	 4	port
 *	264	 8	incarnation
 *	272	64	name, padded with zeros
 *	336	256	address, padded with zeros
 *	592	 4	CRC of bytes 256 to 591
 *
 * This file is read before all others.  So a release that cannot read the format version stops here,
 * with a message that says so, and does not misread the log.  A later change of the other
 * files' formats must therefore begin with a format version, too.  Releases that know of no format versions
 * refuse version 2.
 *
 * Called on the loop, before there is a flush thread.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/storage/identity.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <fcntl.h>
#include <unistd.h>

#include "pgraft/version.h"

#include "internal.h"

#define LOCK_TEXT_BYTES 24

/* Of the identity file alone */
#define LAYOUT_WITHOUT_FORMAT_VERSION 1
#define LAYOUT_WITH_FORMAT_VERSION 2

static const unsigned char identity_magic[8] = {'P', 'G', 'R', 'A', 'F', 'T', 'I', 'D'};

static PgraftErrorCode refuse_newer(const char *path, PgraftError *error);
static PgraftErrorCode decode_identity(const unsigned char *buffer, const char *path,
									   PgraftIdentity *identity,
									   raft_u64 *birth, raft_u64 *inode,
									   PgraftError *error);
static PgraftErrorCode read_inviter(PgraftIo *io, int fd, const char *path,
									struct raft_member *inviter, PgraftError *error);
static void encode_inviter(unsigned char *buffer, const struct raft_member *inviter);
static PgraftErrorCode write_identity(PgraftIo *io, const char *directory,
									  const PgraftIdentity *identity,
									  raft_u64 birth, raft_u64 inode, PgraftError *error);
static PgraftErrorCode explain_missing(PgraftIo *io, const char *directory,
									   PgraftError *error);
static PgraftErrorCode make_directory(PgraftIo *io, const char *directory,
									  PgraftError *error);
static PgraftErrorCode begin_creating(PgraftIo *io, const char *directory,
									  PgraftError *error);
static PgraftErrorCode write_first_log(PgraftIo *io, const char *directory,
									   const PgraftStorageOptions *options,
									   const PgraftIdentity *identity,
									   const struct raft_hard_state *hard_state,
									   const struct raft_entry *entries,
									   size_t n_entries, PgraftError *error);
static PgraftErrorCode create_locked(PgraftIo *io, const char *directory,
									 const PgraftStorageOptions *options,
									 const PgraftIdentity *identity,
									 const struct raft_hard_state *hard_state,
									 const struct raft_entry *entries,
									 size_t n_entries, PgraftError *error);

/* ----------------------------------------------------------------
 * Identity file
 * ----------------------------------------------------------------
 */
static PgraftErrorCode
refuse_newer(const char *path, PgraftError *error)
{
	pgraft_error(error, PGRAFT_ERR_MISMATCH,
				 "file \"%s\" was written by a newer release of pgraft than %s", path, PGRAFT_VERSION);
	pgraft_error_hint(error, "Install the release that the other members run, and restart this server.");
	return PGRAFT_ERR_MISMATCH;
}

static PgraftErrorCode
decode_identity(const unsigned char *buffer, const char *path,
				PgraftIdentity *identity, raft_u64 *birth, raft_u64 *inode,
				PgraftError *error)
{
	uint32		version;
	uint32		format_version;

	if (memcmp(buffer, identity_magic, sizeof(identity_magic)) != 0)
		return pgraft_corrupt(error, path, 0, "identity file has a wrong magic number");
	if (pgraft_get32(buffer + 252) != pgraft_crc32c(buffer, 252))
		return pgraft_corrupt(error, path, 252, "identity file checksum does not match");
	version = pgraft_get32(buffer + 8);
	format_version = pgraft_get32(buffer + 128);
	if (version > LAYOUT_WITH_FORMAT_VERSION || format_version > PGRAFT_MAX_FORMAT_VERSION)
		return refuse_newer(path, error);
	if (version != (format_version > 0 ? LAYOUT_WITH_FORMAT_VERSION : LAYOUT_WITHOUT_FORMAT_VERSION))
		return pgraft_corrupt(error, path, 8, "format version is not supported");
	memset(identity, 0, sizeof(*identity));
	identity->format_version = (int) format_version;
	identity->replaced_by = pgraft_get32(buffer + 132);
	identity->removed = pgraft_get32(buffer + 136) != 0;
	identity->smaller_id = pgraft_get32(buffer + 140);
	identity->smaller_bytes = pgraft_get64(buffer + 144);
	identity->store_size = pgraft_get32(buffer + 152);
	identity->successor = pgraft_get64(buffer + 156);
	identity->node_id = pgraft_get32(buffer + 12);
	identity->cluster_uid = pgraft_get64(buffer + 16);
	identity->incarnation = pgraft_get64(buffer + 24);
	identity->member_uid = pgraft_get64(buffer + 32);
	*inode = pgraft_get64(buffer + 48);
	*birth = pgraft_get64(buffer + 120);
	memcpy(identity->cluster_id, buffer + 56, sizeof(identity->cluster_id));
	identity->cluster_id[sizeof(identity->cluster_id) - 1] = '\0';
	return PGRAFT_OK;
}

/* Reads the inviter from an open identity file.  Leaves *inviter alone if the file has none. */
static PgraftErrorCode
read_inviter(PgraftIo *io, int fd, const char *path, struct raft_member *inviter, PgraftError *error)
{
	unsigned char buffer[PGRAFT_INVITER_BYTES];
	PgraftErrorCode code;
	off_t		size;

	if (io->size(io, fd, &size) < 0)
		return pgraft_io_error(error, "stat file", path);
	if (size == PGRAFT_IDENTITY_BYTES)
		return PGRAFT_OK;
	code = pgraft_read_at(io, fd, path, buffer, sizeof(buffer), PGRAFT_IDENTITY_BYTES, error);
	if (code != PGRAFT_OK)
		return code;
	if (pgraft_get32(buffer + 336) != pgraft_crc32c(buffer, 336))
		return pgraft_corrupt(error, path, PGRAFT_IDENTITY_BYTES + 336, "identity file checksum does not match");
	inviter->id = pgraft_get32(buffer);
	inviter->port = pgraft_get32(buffer + 4);
	inviter->incarnation = pgraft_get64(buffer + 8);
	memcpy(inviter->name, buffer + 16, sizeof(inviter->name) - 1);
	memcpy(inviter->address, buffer + 80, sizeof(inviter->address) - 1);
	return PGRAFT_OK;
}

/* Fills PGRAFT_INVITER_BYTES that are zero. */
static void
encode_inviter(unsigned char *buffer, const struct raft_member *inviter)
{
	pgraft_put32(buffer, inviter->id);
	pgraft_put32(buffer + 4, inviter->port);
	pgraft_put64(buffer + 8, inviter->incarnation);
	strlcpy((char *) buffer + 16, inviter->name, sizeof(inviter->name));
	strlcpy((char *) buffer + 80, inviter->address, sizeof(inviter->address));
	pgraft_put32(buffer + 336, pgraft_crc32c(buffer, 336));
}

/* There is no identity file: is the directory blank, or did it lose the file? */
static PgraftErrorCode
explain_missing(PgraftIo *io, const char *directory, PgraftError *error)
{
	PgraftFileList files;
	PgraftErrorCode code;
	raft_index	index;
	raft_term	term;
	uint32		slot;
	size_t		i;

	code = pgraft_list_files(io, directory, &files, error);
	if (code == PGRAFT_OK && !files.has_creating)
		for (i = 0; i < files.n; i++)
			if (pgraft_parse_segment_name(files.names[i].name, &slot) ||
				pgraft_parse_snapshot_name(files.names[i].name, &index, &term))
			{
				code = pgraft_error(error, PGRAFT_ERR_CORRUPT,
									"consensus directory \"%s\" has log files but no identity file",
									directory);
				pgraft_error_detail(error, "The member these files belong to may have voted or acknowledged entries.");
				pgraft_error_hint(error, "Remove the member from the cluster, empty the directory, and let the member join again.");
				break;
			}
	free(files.names);
	if (code != PGRAFT_OK)
		return code;
	return pgraft_error(error, PGRAFT_ERR_NOT_FOUND,
						"consensus directory \"%s\" is blank", directory);
}

PgraftErrorCode
pgraft_storage_read_identity(PgraftIo *io, const char *directory,
							 PgraftIdentity *identity, PgraftError *error)
{
	unsigned char buffer[PGRAFT_IDENTITY_BYTES];
	char		path[PGRAFT_PATH_BYTES];
	raft_u64	birth = 0;
	raft_u64	inode = 0;
	unsigned long real_birth;
	unsigned long real_inode;
	PgraftErrorCode code;
	int			fd;

	if (strlen(directory) + PGRAFT_NAME_BYTES + 1 >= PGRAFT_PATH_BYTES)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"consensus directory path \"%s\" is too long", directory);
	pgraft_path(path, directory, "identity");
	fd = io->open(io, path, O_RDONLY);
	if (fd < 0 && errno == ENOENT)
		return explain_missing(io, directory, error);
	if (fd < 0)
		return pgraft_io_error(error, "open file", path);
	code = pgraft_read_at(io, fd, path, buffer, sizeof(buffer), 0, error);
	if (code == PGRAFT_OK)
		code = decode_identity(buffer, path, identity, &birth, &inode, error);
	if (code == PGRAFT_OK)
		code = read_inviter(io, fd, path, &identity->inviter, error);
	io->close(io, fd);
	if (code != PGRAFT_OK)
		return code;
	if (io->identify(io, directory, &real_birth, &real_inode) < 0)
		return pgraft_io_error(error, "stat directory", directory);
	if (inode == 0 && real_inode != 0)
	{
		pgraft_error(error, PGRAFT_ERR_CLONE, "another server runs with this member's identity");
		pgraft_error_detail(error, "It answers at the member's address, so consensus directory \"%s\" is a copy.",
							directory);
		pgraft_error_hint(error, "Stop this server.  If the other one is permanently lost, run \"pgraftctl accept\" with this server's data directory.");
		return PGRAFT_ERR_CLONE;
	}
	if (inode != real_inode || (birth != 0 && real_birth != 0 && birth != real_birth))
	{
		pgraft_error(error, PGRAFT_ERR_CLONE,
					 "consensus directory \"%s\" was moved or copied", directory);
		pgraft_error_detail(error, "The directory was created as inode %lu, and is now inode %lu.",
							inode, real_inode);
		pgraft_error_hint(error, "If no other server uses it, run \"pgraftctl accept\" with this server's data directory.");
		return PGRAFT_ERR_CLONE;
	}
	return PGRAFT_OK;
}

PgraftErrorCode
pgraft_storage_write_identity(PgraftIo *io, const char *directory,
							  const PgraftIdentity *identity, PgraftError *error)
{
	unsigned long birth;
	unsigned long inode;

	if (io->identify(io, directory, &birth, &inode) < 0)
		return pgraft_io_error(error, "stat directory", directory);
	return write_identity(io, directory, identity, birth, inode, error);
}

PgraftErrorCode
pgraft_storage_disown(PgraftIo *io, const char *directory, const PgraftIdentity *identity,
					  PgraftError *error)
{
	return write_identity(io, directory, identity, 0, 0, error);
}

/* Durable when this returns PGRAFT_OK, whole or not there otherwise. */
static PgraftErrorCode
write_identity(PgraftIo *io, const char *directory, const PgraftIdentity *identity,
			   raft_u64 birth, raft_u64 inode, PgraftError *error)
{
	unsigned char buffer[PGRAFT_IDENTITY_BYTES + PGRAFT_INVITER_BYTES];
	size_t		length = identity->inviter.id != 0 ? sizeof(buffer) : PGRAFT_IDENTITY_BYTES;
	char		temporary[PGRAFT_PATH_BYTES];
	char		path[PGRAFT_PATH_BYTES];
	PgraftErrorCode code;
	int			fd;

	pgraft_path(temporary, directory, "identity.tmp");
	pgraft_path(path, directory, "identity");
	memset(buffer, 0, sizeof(buffer));
	memcpy(buffer, identity_magic, sizeof(identity_magic));
	pgraft_put32(buffer + 8, identity->format_version > 0 ? LAYOUT_WITH_FORMAT_VERSION :
				 LAYOUT_WITHOUT_FORMAT_VERSION);
	pgraft_put32(buffer + 12, identity->node_id);
	pgraft_put64(buffer + 16, identity->cluster_uid);
	pgraft_put64(buffer + 24, identity->incarnation);
	pgraft_put64(buffer + 32, identity->member_uid);
	pgraft_put64(buffer + 48, inode);
	memcpy(buffer + 56, identity->cluster_id,
		   strnlen(identity->cluster_id, sizeof(identity->cluster_id) - 1));
	pgraft_put64(buffer + 120, birth);
	pgraft_put32(buffer + 128, (uint32) identity->format_version);
	pgraft_put32(buffer + 132, identity->replaced_by);
	pgraft_put32(buffer + 136, identity->removed ? 1 : 0);
	pgraft_put32(buffer + 140, identity->smaller_id);
	pgraft_put64(buffer + 144, identity->smaller_bytes);
	pgraft_put32(buffer + 152, identity->store_size);
	pgraft_put64(buffer + 156, identity->successor);
	pgraft_put32(buffer + 252, pgraft_crc32c(buffer, 252));
	encode_inviter(buffer + PGRAFT_IDENTITY_BYTES, &identity->inviter);

	fd = io->open(io, temporary, O_RDWR | O_CREAT | O_TRUNC);
	if (fd < 0)
		return pgraft_io_error(error, "create file", temporary);
	code = pgraft_write_at(io, fd, temporary, buffer, length, 0, error);
	if (code == PGRAFT_OK && io->fsync(io, fd) < 0)
		code = pgraft_flush_error(error, "fsync file", temporary);
	io->close(io, fd);
	if (code == PGRAFT_OK && io->rename(io, temporary, path) < 0)
		code = pgraft_io_error(error, "rename file", temporary);
	if (code == PGRAFT_OK)
		code = pgraft_sync_directory(io, directory, error);
	return code;
}

/* ----------------------------------------------------------------
 * Lock file
 * ----------------------------------------------------------------
 */

/* The lock goes with the descriptor: no stale lock after a crash. */
PgraftErrorCode
pgraft_lock_directory(PgraftIo *io, const char *directory, int *fd,
					  PgraftError *error)
{
	char		path[PGRAFT_PATH_BYTES];
	char		text[LOCK_TEXT_BYTES + 1];
	PgraftErrorCode code;
	ssize_t		n;

	pgraft_path(path, directory, "lock");
	*fd = io->open(io, path, O_RDWR | O_CREAT);
	if (*fd < 0)
		return pgraft_io_error(error, "open file", path);
	if (io->lock(io, *fd) == 0)
	{
		/* for people; its absence would not matter */
		snprintf(text, sizeof(text), "%-23ld\n", (long) getpid());
		(void) pgraft_write_at(io, *fd, path, text, LOCK_TEXT_BYTES, 0, NULL);
		return PGRAFT_OK;
	}
	if (errno != EWOULDBLOCK)
		code = pgraft_io_error(error, "lock file", path);
	else
	{
		code = pgraft_error(error, PGRAFT_ERR_IN_USE,
							"consensus directory \"%s\" is in use", directory);
		n = io->pread(io, *fd, text, LOCK_TEXT_BYTES, 0);
		if (n > 0)
		{
			text[n] = '\0';
			text[strcspn(text, " \n")] = '\0';
			pgraft_error_detail(error, "Process %s has locked file \"%s\".",
								text, path);
		}
	}
	io->close(io, *fd);
	*fd = -1;
	return code;
}

/* ----------------------------------------------------------------
 * Making a directory
 * ----------------------------------------------------------------
 */
static PgraftErrorCode
make_directory(PgraftIo *io, const char *directory, PgraftError *error)
{
	if (strlen(directory) + PGRAFT_NAME_BYTES + 1 >= PGRAFT_PATH_BYTES)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"consensus directory path \"%s\" is too long", directory);
	if (io->mkdir(io, directory) < 0 && errno != EEXIST)
		return pgraft_io_error(error, "create directory", directory);

	/* an interrupted attempt may have made it without syncing the parent */
	return pgraft_sync_parent(io, directory, error);
}

/*
 * Makes the "creating" file durable before anything else exists, and removes
 * what an interrupted attempt left.
 */
static PgraftErrorCode
begin_creating(PgraftIo *io, const char *directory, PgraftError *error)
{
	char		path[PGRAFT_PATH_BYTES];
	PgraftFileList files;
	PgraftErrorCode code;
	raft_index	index;
	raft_term	term;
	uint32		slot;
	size_t		i;
	int			fd;

	pgraft_path(path, directory, "creating");
	fd = io->open(io, path, O_RDWR | O_CREAT);
	if (fd < 0)
		return pgraft_io_error(error, "create file", path);
	io->close(io, fd);
	code = pgraft_sync_directory(io, directory, error);
	if (code != PGRAFT_OK)
		return code;
	code = pgraft_list_files(io, directory, &files, error);
	for (i = 0; code == PGRAFT_OK && i < files.n; i++)
		if (pgraft_parse_segment_name(files.names[i].name, &slot) ||
			pgraft_parse_snapshot_name(files.names[i].name, &index, &term) ||
			pgraft_is_temporary_name(files.names[i].name))
			code = pgraft_remove(io, directory, files.names[i].name, error);
	free(files.names);
	return code;
}

/* Segment 1, with what the caller wants in its first batch. */
static PgraftErrorCode
write_first_log(PgraftIo *io, const char *directory,
				const PgraftStorageOptions *options,
				const PgraftIdentity *identity,
				const struct raft_hard_state *hard_state,
				const struct raft_entry *entries, size_t n_entries,
				PgraftError *error)
{
	PgraftStorage *storage = pgraft_storage_allocate(io, directory, options, identity);
	struct raft_update update;
	PgraftJob  *job = NULL;
	PgraftErrorCode code;

	if (storage == NULL)
		return pgraft_error(error, PGRAFT_ERR_NOMEM, "out of memory");
	memset(&update, 0, sizeof(update));
	update.must_sync = 1;
	if (hard_state != NULL)
	{
		update.hard_state_changed = 1;
		update.hard_state = *hard_state;
	}
	update.entries = entries;
	update.n_entries = n_entries;
	code = pgraft_activate_segment(storage, 0, NULL, error);
	if (code == PGRAFT_OK)
		code = pgraft_storage_prepare(storage, &update, &job, error);
	if (code == PGRAFT_OK)
	{
		code = pgraft_storage_execute(storage, job, error);
		pgraft_job_discard(job);
	}
	pgraft_storage_release(storage);
	return code;
}

static PgraftErrorCode
create_locked(PgraftIo *io, const char *directory,
			  const PgraftStorageOptions *options, const PgraftIdentity *identity,
			  const struct raft_hard_state *hard_state,
			  const struct raft_entry *entries, size_t n_entries,
			  PgraftError *error)
{
	PgraftIdentity present;
	PgraftErrorCode code;

	code = pgraft_storage_read_identity(io, directory, &present, error);
	if (code == PGRAFT_OK || code == PGRAFT_ERR_CLONE)
		return pgraft_error(error, PGRAFT_ERR_IN_USE,
							"consensus directory \"%s\" already has an identity",
							directory);
	if (code != PGRAFT_ERR_NOT_FOUND)
		return code;
	code = begin_creating(io, directory, error);
	if (code == PGRAFT_OK)
		code = write_first_log(io, directory, options, identity, hard_state,
							   entries, n_entries, error);
	if (code == PGRAFT_OK)
		code = pgraft_storage_write_identity(io, directory, identity, error);
	if (code == PGRAFT_OK)
		code = pgraft_remove(io, directory, "creating", error);
	if (code == PGRAFT_OK)
		code = pgraft_sync_directory(io, directory, error);
	return code;
}

PgraftErrorCode
pgraft_storage_create(PgraftIo *io, const char *directory,
					  const PgraftStorageOptions *options,
					  const PgraftIdentity *identity,
					  const struct raft_hard_state *hard_state,
					  const struct raft_entry *entries, size_t n_entries,
					  PgraftError *error)
{
	PgraftErrorCode code;
	int			lock_fd;

	if (identity->member_uid == 0)
		return pgraft_error(error, PGRAFT_ERR_INTERNAL, "member uid is zero");
	code = make_directory(io, directory, error);
	if (code == PGRAFT_OK)
		code = pgraft_lock_directory(io, directory, &lock_fd, error);
	if (code != PGRAFT_OK)
		return code;
	code = create_locked(io, directory, options, identity, hard_state,
						 entries, n_entries, error);
	io->close(io, lock_fd);
	return code;
}
