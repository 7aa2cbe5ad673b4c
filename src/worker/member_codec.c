/*-------------------------------------------------------------------------
 *
 * member_codec.c
 *	  The encoding of members and of membership changes in requests between members.
 *
 * On the wire, per change (all integers little-endian):
 *
 *	 0	1	type (enum raft_change_type)
 *	 1	1	role (enum raft_role)
 *	 2	1	bytes of the address
 *	 3	1	bytes of the name
 *	 4	4	node id
 *	 8	4	port
 *	12		address, then name
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/member_codec.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/bytes.h"

#include "internal.h"

#define CHANGE_HEADER_BYTES 12

size_t
pgraft_member_encode(const struct raft_member *member, unsigned char *buffer)
{
	struct raft_config *config = palloc0(sizeof(struct raft_config));
	size_t		length;

	config->n_members = 1;
	config->members[0] = *member;

	/* what an update leaves open, a configuration may not; see begin_update() */
	if (member->role == RAFT_ROLE_NONE)
		config->members[0].role = RAFT_VOTER;
	if (member->priority < 0)
		config->members[0].priority = 0;
	config->members[0].incarnation = 1;
	config->members[0].target_role = config->members[0].role;
	length = raft_config_encode(config, buffer, RAFT_CONFIG_MAX_BYTES);
	pfree(config);
	return length;
}

bool
pgraft_member_decode(struct raft_member *member, const unsigned char *data, size_t length)
{
	struct raft_config *config = palloc0(sizeof(struct raft_config));
	bool		valid;

	valid = raft_config_decode(config, data, length) == RAFT_OK && config->n_members == 1;
	if (valid)
		*member = config->members[0];
	pfree(config);
	return valid;
}

size_t
pgraft_changes_bytes(const struct raft_change *changes, int n)
{
	size_t		bytes = 0;
	int			i;

	for (i = 0; i < n; i++)
		bytes += CHANGE_HEADER_BYTES + strlen(changes[i].member.address) +
			strlen(changes[i].member.name);
	return bytes;
}

void
pgraft_changes_encode(const struct raft_change *changes, int n, unsigned char *buffer)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		const struct raft_member *member = &changes[i].member;
		size_t		address_bytes = strlen(member->address);
		size_t		name_bytes = strlen(member->name);

		buffer[0] = (unsigned char) changes[i].type;
		buffer[1] = (unsigned char) member->role;
		buffer[2] = (unsigned char) address_bytes;
		buffer[3] = (unsigned char) name_bytes;
		pgraft_put_u32(buffer + 4, member->id);
		pgraft_put_u32(buffer + 8, member->port);
		buffer += CHANGE_HEADER_BYTES;
		memcpy(buffer, member->address, address_bytes);
		memcpy(buffer + address_bytes, member->name, name_bytes);
		buffer += address_bytes + name_bytes;
	}
}

int
pgraft_changes_decode(struct raft_change *changes, const unsigned char *data, size_t length)
{
	int			n = 0;

	while (length > 0)
	{
		struct raft_member *member;
		size_t		address_bytes;
		size_t		name_bytes;

		if (n == RAFT_MAX_MEMBERS || length < CHANGE_HEADER_BYTES)
			return 0;
		memset(&changes[n], 0, sizeof(changes[n]));
		member = &changes[n].member;
		changes[n].type = data[0];
		member->role = data[1];
		address_bytes = data[2];
		name_bytes = data[3];
		member->id = pgraft_get_u32(data + 4);
		member->port = pgraft_get_u32(data + 8);
		data += CHANGE_HEADER_BYTES;
		length -= CHANGE_HEADER_BYTES;
		if (length < address_bytes + name_bytes || name_bytes >= RAFT_NAME_SIZE)
			return 0;
		memcpy(member->address, data, address_bytes);
		memcpy(member->name, data + address_bytes, name_bytes);
		data += address_bytes + name_bytes;
		length -= address_bytes + name_bytes;
		n++;
	}
	return n;
}
