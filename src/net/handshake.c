/*-------------------------------------------------------------------------
 *
 * handshake.c
 *	  The part of admission.h for the network layer: which handshake and certificate are
 *	  acceptable, and what the answer reveals.
 *
 * These decisions need no configuration.  Those that do are in admission.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/handshake.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/admission.h"
#include "pgraft/takeover.h"

/* A handshake that no other member could have sent gets no answer. */
bool
pgraft_admission_is_possible(raft_id own_id, const PgraftFrameHeader *header,
							 const PgraftHello *hello)
{
	return header->from != 0 && header->from != own_id && hello->status == 0;
}

/*
 * Returns a name that the certificate must bear and does not, or NULL.  For an unknown id,
 * `expected` is the name in the handshake.
 *
 * The name that is expected comes from our configuration, which may be older
 * than the sender's: a member that was away while another one was renamed would
 * refuse the very leader who could inform it.  So a sender may call itself
 * otherwise when its certificate bears both names; that it is the member is
 * shown by the expected one alone.
 */
const char *
pgraft_admission_missing_name(const char *expected, const PgraftHello *hello,
							  PgraftHasName has_name, void *certificate)
{
	if (!has_name(certificate, expected))
		return expected;
	if (strcmp(expected, hello->name) != 0 && !has_name(certificate, hello->name))
		return hello->name;
	return NULL;
}

/* A refused caller with a known id is not a stranger: its certificate bears the member's name. */
bool
pgraft_admission_is_stranger(PgraftHelloStatus status, bool name_is_known)
{
	return status != PGRAFT_HELLO_OK && !name_is_known;
}

/*
 * The old site can learn of the takeover in no other way if its members were removed here.  After "recover",
 * the number tells the old members that this cluster never yields.
 */
bool
pgraft_admission_announces_cluster(const PgraftNetSelf *self, raft_u64 cluster_uid)
{
	if (self->never_yields && pgraft_admission_has_replaced(self->cluster_uid, cluster_uid))
		return true;
	return self->has_taken_over && cluster_uid != self->cluster_uid &&
		cluster_uid >> PGRAFT_FAMILY_SHIFT == self->cluster_uid >> PGRAFT_FAMILY_SHIFT;
}

/* With TLS, the caller has found its member's name in our certificate.  Otherwise only the id can tell. */
bool
pgraft_admission_is_claim(const PgraftNetSelf *self, const PgraftFrameHeader *header,
						  const PgraftHello *hello, bool is_tls)
{
	return header->from != 0 && header->to != 0 && hello->status == 0 && !hello->bulk &&
		hello->address[0] != '\0' && strcmp(hello->cluster_id, self->cluster_id) == 0 &&
		header->cluster_uid != 0 && self->cluster_uid != 0 && header->cluster_uid != self->cluster_uid &&
		(is_tls || header->to == self->node_id);
}

bool
pgraft_admission_proves_leader(const PgraftFrameHeader *header, const unsigned char *payload)
{
	PgraftWireScratch scratch = {0};
	PgraftWireRequest request;
	PgraftError error = {0};
	struct raft_message message;
	bool		is_decoded;

	if (header->type == PGRAFT_FRAME_REQUEST)
		return pgraft_wire_decode_request(payload, header->length, &request, &error) == PGRAFT_OK &&
			request.kind == PGRAFT_MARKS_REQUEST && request.argument == 1;
	is_decoded = header->type == PGRAFT_FRAME_RAFT &&
		pgraft_wire_decode_message(header, payload, &scratch, &message, &error) == PGRAFT_OK;
	pgraft_wire_free_scratch(&scratch);
	return is_decoded && raft_is_leader_message(message.type);
}

/* Begins the header of a frame.  A stranger gets zeros. */
void
pgraft_admission_fill_header(const PgraftNetSelf *self, bool is_stranger, raft_id to,
							 raft_u64 to_incarnation, PgraftFrameHeader *header)
{
	memset(header, 0, sizeof(*header));
	if (is_stranger)
		return;
	header->cluster_uid = self->cluster_uid;
	header->from = self->node_id;
	header->to = to;
	header->from_incarnation = self->incarnation;
	header->to_incarnation = to_incarnation;
}

/* Begins a handshake or its answer.  A stranger gets zeros. */
void
pgraft_admission_fill_hello(const PgraftNetSelf *self, bool is_stranger, PgraftHello *hello)
{
	memset(hello, 0, sizeof(*hello));
	if (!is_stranger)
	{
		strlcpy(hello->cluster_id, self->cluster_id, sizeof(hello->cluster_id));
		strlcpy(hello->name, self->name, sizeof(hello->name));
		strlcpy(hello->address, self->address, sizeof(hello->address));
		hello->port = self->port;
		hello->process = self->process;
	}
}
