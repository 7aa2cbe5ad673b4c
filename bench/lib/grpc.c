/*-------------------------------------------------------------------------
 *
 * grpc.c
 *	  gRPC over HTTP/2 (RFC 9113), with compressed headers (RFC 7541); see grpc.h.
 *
 * The client causes the server as little work as it can.  A request is one system call, headers
 * that were sent before take one byte each, and the answer to a ping waits for the next request.
 *
 * Headers of answers are not decoded.  A call that fails has no message, which shows it as well.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/logging.h"

#include "grpc.h"

#define BUFFER_BYTES 16384
#define MAX_HEADERS 16
#define MESSAGE_PREFIX_BYTES 5

#define FRAME_HEADER_BYTES 9
#define FRAME_DATA 0
#define FRAME_HEADERS 1
#define FRAME_RST_STREAM 3
#define FRAME_SETTINGS 4
#define FRAME_PING 6
#define FRAME_GOAWAY 7
#define FRAME_WINDOW_UPDATE 8
#define FLAG_ACK 0x1
#define FLAG_END_STREAM 0x1
#define FLAG_END_HEADERS 0x4
#define FIRST_DYNAMIC_INDEX 62

#define WIRE_NUMBER 0
#define WIRE_BYTES 2

struct Grpc
{
	int			fd;
	uint32		stream;
	const char *method;
	bool		streaming;
	bool		answered;
	Message		answer;
	const char *sent_headers[MAX_HEADERS];	/* values in the server's table */
	int			n_sent_headers;
	size_t		n_in;
	size_t		n_out;
	unsigned char in[BUFFER_BYTES];
	unsigned char out[BUFFER_BYTES];
};

static void add_header(Grpc *grpc, Message *block, const char *name, const char *value);
static void add_frame(Grpc *grpc, int type, int flags, uint32 stream, const void *payload, size_t length);
static bool take_frame(Grpc *grpc, const unsigned char *frame, size_t length);
static void add_raw(Message *message, const void *data, size_t length);
static void add_varint(Message *message, uint64 number);
static void add_counted(Message *message, const void *data, size_t length);
static uint64 find_field(const Message *message, int field, size_t *at);
static uint64 read_varint(const Message *message, size_t *at);

/* ----------------------------------------------------------------
 * Calls
 * ----------------------------------------------------------------
 */

/* The windows have room for all answers of a run. */
Grpc *
grpc_connect(int port)
{
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
	static const unsigned char initial_window[] = {0, 4, 0x7f, 0xff, 0, 0};
	struct sockaddr_in address = {.sin_family = AF_INET};
	Grpc	   *grpc = pg_malloc0(sizeof(Grpc));
	int			on = 1;

	address.sin_port = htons((uint16) port);
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	grpc->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (grpc->fd < 0 || connect(grpc->fd, (struct sockaddr *) &address, sizeof(address)) < 0 ||
		setsockopt(grpc->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0)
		pg_fatal("could not connect to port %d: %m", port);
	grpc->n_out = strlen(preface);
	memcpy(grpc->out, preface, grpc->n_out);
	add_frame(grpc, FRAME_SETTINGS, 0, 0, initial_window, sizeof(initial_window));
	add_frame(grpc, FRAME_WINDOW_UPDATE, 0, 0, initial_window + 2, 4);
	return grpc;
}

int
grpc_socket(const Grpc *grpc)
{
	return grpc->fd;
}

/* One small request at a time cannot use up the server's window. */
void
grpc_call(Grpc *grpc, const char *method, const Message *request, bool streaming)
{
	unsigned char prefix[MESSAGE_PREFIX_BYTES] = {0, 0, 0, request->length >> 8, request->length & 0xff};
	Message		part;

	grpc->stream += grpc->stream == 0 ? 1 : 2;
	grpc->method = method;
	grpc->streaming = streaming;
	grpc->answered = false;

	part.length = 0;
	add_raw(&part, "\x83\x86", 2);	/* POST and http, from the static table */
	add_header(grpc, &part, ":path", method);
	add_header(grpc, &part, ":authority", "etcd");
	add_header(grpc, &part, "content-type", "application/grpc");
	add_header(grpc, &part, "te", "trailers");
	add_frame(grpc, FRAME_HEADERS, FLAG_END_HEADERS, grpc->stream, part.data, part.length);

	part.length = 0;
	add_raw(&part, prefix, sizeof(prefix));
	add_raw(&part, request->data, request->length);
	add_frame(grpc, FRAME_DATA, streaming ? 0 : FLAG_END_STREAM, grpc->stream, part.data, part.length);
	if (send(grpc->fd, grpc->out, grpc->n_out, MSG_NOSIGNAL) != (ssize_t) grpc->n_out)
		pg_fatal("could not send request: %m");
	grpc->n_out = 0;
}

/* All names and values are shorter than 127 bytes, and no two headers have the same value. */
static void
add_header(Grpc *grpc, Message *block, const char *name, const char *value)
{
	int			i;

	for (i = 0; i < grpc->n_sent_headers; i++)
	{
		unsigned char indexed = 0x80 | (FIRST_DYNAMIC_INDEX + grpc->n_sent_headers - 1 - i);

		if (strcmp(grpc->sent_headers[i], value) != 0)
			continue;
		add_raw(block, &indexed, 1);
		return;
	}
	if (grpc->n_sent_headers == MAX_HEADERS)
		pg_fatal("too many different headers");
	grpc->sent_headers[grpc->n_sent_headers++] = value;
	add_raw(block, "\x40", 1);	/* a literal that enters the table */
	add_counted(block, name, strlen(name));
	add_counted(block, value, strlen(value));
}

static void
add_frame(Grpc *grpc, int type, int flags, uint32 stream, const void *payload, size_t length)
{
	unsigned char *to = grpc->out + grpc->n_out;
	uint32		number = htonl(stream);

	if (grpc->n_out + FRAME_HEADER_BYTES + length > BUFFER_BYTES)
		pg_fatal("too many frames wait to be sent");
	to[0] = 0;
	to[1] = (unsigned char) (length >> 8);
	to[2] = (unsigned char) length;
	to[3] = (unsigned char) type;
	to[4] = (unsigned char) flags;
	memcpy(to + 5, &number, 4);
	memcpy(to + FRAME_HEADER_BYTES, payload, length);
	grpc->n_out += FRAME_HEADER_BYTES + length;
}

const Message *
grpc_receive(Grpc *grpc)
{
	ssize_t		n = recv(grpc->fd, grpc->in + grpc->n_in, BUFFER_BYTES - grpc->n_in, 0);
	size_t		at = 0;
	bool		complete = false;

	if (n < 0)
		pg_fatal("could not receive answer: %m");
	if (n == 0)
		pg_fatal("the server closed the connection");
	grpc->n_in += (size_t) n;
	while (grpc->n_in - at >= FRAME_HEADER_BYTES)
	{
		const unsigned char *frame = grpc->in + at;
		size_t		length = (size_t) frame[0] << 16 | (size_t) frame[1] << 8 | frame[2];

		if (length > sizeof(grpc->answer.data))
			pg_fatal("the server sent a frame of %zu bytes", length);
		if (grpc->n_in - at < FRAME_HEADER_BYTES + length)
			break;
		complete |= take_frame(grpc, frame, length);
		at += FRAME_HEADER_BYTES + length;
	}
	memmove(grpc->in, grpc->in + at, grpc->n_in - at);
	grpc->n_in -= at;
	return complete ? &grpc->answer : NULL;
}

/* Returns whether the frame completes an answer. */
static bool
take_frame(Grpc *grpc, const unsigned char *frame, size_t length)
{
	const unsigned char *payload = frame + FRAME_HEADER_BYTES;
	int			type = frame[3];
	int			flags = frame[4];

	if (type == FRAME_RST_STREAM || type == FRAME_GOAWAY)
		pg_fatal("the server ended the call of %s", grpc->method);
	if ((type == FRAME_SETTINGS || type == FRAME_PING) && !(flags & FLAG_ACK))
		add_frame(grpc, type, FLAG_ACK, 0, payload, type == FRAME_PING ? length : 0);
	if (type == FRAME_DATA)
	{
		if (length < MESSAGE_PREFIX_BYTES ||
			length != MESSAGE_PREFIX_BYTES + ((size_t) payload[3] << 8 | payload[4]))
			pg_fatal("a frame of %s is not one message", grpc->method);
		grpc->answer.length = 0;
		add_raw(&grpc->answer, payload + MESSAGE_PREFIX_BYTES, length - MESSAGE_PREFIX_BYTES);
		grpc->answered = true;
		return grpc->streaming;
	}
	if (type != FRAME_HEADERS || !(flags & FLAG_END_STREAM))
		return false;
	if (!grpc->answered || grpc->streaming)
		pg_fatal("the call of %s failed", grpc->method);
	return true;
}

/* ----------------------------------------------------------------
 * Protocol buffers
 * ----------------------------------------------------------------
 */

void
message_add_number(Message *message, int field, uint64 number)
{
	add_varint(message, (uint64) field << 3 | WIRE_NUMBER);
	add_varint(message, number);
}

void
message_add_text(Message *message, int field, const char *text)
{
	add_varint(message, (uint64) field << 3 | WIRE_BYTES);
	add_counted(message, text, strlen(text));
}

void
message_add_message(Message *message, int field, const Message *inner)
{
	add_varint(message, (uint64) field << 3 | WIRE_BYTES);
	add_counted(message, inner->data, inner->length);
}

static void
add_raw(Message *message, const void *data, size_t length)
{
	if (length > sizeof(message->data) - message->length)
		pg_fatal("a message is too long");
	memcpy(message->data + message->length, data, length);
	message->length += length;
}

static void
add_varint(Message *message, uint64 number)
{
	do
	{
		unsigned char byte = (number & 0x7f) | (number > 0x7f ? 0x80 : 0);

		add_raw(message, &byte, 1);
		number >>= 7;
	} while (number != 0);
}

static void
add_counted(Message *message, const void *data, size_t length)
{
	add_varint(message, length);
	add_raw(message, data, length);
}

uint64
message_number(const Message *message, int field)
{
	size_t		at = 0;

	return find_field(message, field, &at);
}

void
message_inner(const Message *message, int field, Message *inner)
{
	size_t		at = 0;
	size_t		length = find_field(message, field, &at);

	inner->length = 0;
	add_raw(inner, message->data + at, length);
}

/* Returns the field's number, or the length of its bytes at *at. */
static uint64
find_field(const Message *message, int field, size_t *at)
{
	while (*at < message->length)
	{
		uint64		tag = read_varint(message, at);
		uint64		number = read_varint(message, at);

		if ((tag & 7) != WIRE_NUMBER && ((tag & 7) != WIRE_BYTES || number > message->length - *at))
			pg_fatal("an answer cannot be decoded");
		if (tag >> 3 == (uint64) field)
			return number;
		if ((tag & 7) == WIRE_BYTES)
			*at += number;
	}
	return 0;
}

static uint64
read_varint(const Message *message, size_t *at)
{
	uint64		number = 0;
	int			shift;

	for (shift = 0; shift < 64 && *at < message->length; shift += 7)
	{
		number |= (uint64) (message->data[*at] & 0x7f) << shift;
		if (message->data[(*at)++] < 0x80)
			break;
	}
	return number;
}
