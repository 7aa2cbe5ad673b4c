/*-------------------------------------------------------------------------
 *
 * grpc.h
 *	  A gRPC client without TLS for one call at a time, and protocol buffers.  Both go only as far
 *	  as kv_load needs them.  A failure ends the program.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_BENCH_GRPC_H
#define PGRAFT_BENCH_GRPC_H

typedef struct Grpc Grpc;

/* An encoded protocol buffer.  An empty one has length 0. */
typedef struct Message
{
	size_t		length;
	unsigned char data[2048];
} Message;

extern Grpc *grpc_connect(int port);
extern int	grpc_socket(const Grpc *grpc);

/* A streaming call stays open, and has any number of answers. */
extern void grpc_call(Grpc *grpc, const char *method, const Message *request, bool streaming);

/* Reads once, and waits for that.  Returns the answer, or NULL if it is not complete yet. */
extern const Message *grpc_receive(Grpc *grpc);

extern void message_add_number(Message *message, int field, uint64 number);
extern void message_add_text(Message *message, int field, const char *text);
extern void message_add_message(Message *message, int field, const Message *inner);

/* The first field with this number.  If there is none, the number is 0 and the message is empty. */
extern uint64 message_number(const Message *message, int field);
extern void message_inner(const Message *message, int field, Message *inner);

#endif
