/*-------------------------------------------------------------------------
 *
 * link_delay.c
 *	  Forwards Ethernet frames from one network interface to another, after a delay.
 *
 *		link_delay FROM TO MILLISECONDS		runs until its standard input is closed
 *
 * Two of these processes are the link between two sites (t/lib/PgraftLink.pm).  Unlike netem, they
 * need no kernel module.  The frames wait in the socket's receive ring, where the kernel stamps them
 * with their time of arrival, so a process that is scheduled late loses none.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  bench/link_delay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define FRAME_SIZE 2048
#define BLOCK_SIZE 65536
#define FRAMES 16384

/* Exits with the error of a system call if it has failed. */
static void
check(bool succeeded, const char *call)
{
	if (succeeded)
		return;
	perror(call);
	exit(1);
}

/* Sets an integer option of a packet socket. */
static void
set_option(int fd, int name, int value)
{
	check(setsockopt(fd, SOL_PACKET, name, &value, sizeof(value)) == 0, "setsockopt");
}

/*
 * Returns a packet socket on the interface, which receives the frames of `protocol`.  Each frame has
 * a virtio header, because a veth interface leaves the checksums to its receiver.
 */
static int
open_interface(const char *name, int protocol)
{
	struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_protocol = htons(protocol)};
	int			fd = socket(AF_PACKET, SOCK_RAW, 0);

	check(fd >= 0, "socket");
	address.sll_ifindex = if_nametoindex(name);
	check(address.sll_ifindex != 0, name);
	set_option(fd, PACKET_VNET_HDR, 1);
	set_option(fd, PACKET_IGNORE_OUTGOING, 1);
	set_option(fd, PACKET_VERSION, TPACKET_V2);
	check(bind(fd, (struct sockaddr *) &address, sizeof(address)) == 0, "bind");
	return fd;
}

/* Waits until the socket has a frame.  Exits if the standard input is closed. */
static void
wait_for_frame(int fd)
{
	struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};

	check(poll(fds, lengthof(fds), -1) >= 0 || errno == EINTR, "poll");
	if (fds[1].revents != 0)
		exit(0);
}

int
main(int argc, char **argv)
{
	struct tpacket_req request = {BLOCK_SIZE, FRAMES * FRAME_SIZE / BLOCK_SIZE, FRAME_SIZE, FRAMES};
	int			from;
	int			to;
	int64		delay;
	char	   *ring;

	if (argc != 4)
	{
		fprintf(stderr, "usage: %s FROM TO MILLISECONDS\n", argv[0]);
		return 2;
	}
	from = open_interface(argv[1], ETH_P_ALL);
	to = open_interface(argv[2], 0);
	delay = (int64) (strtod(argv[3], NULL) * 1000000);
	check(setsockopt(from, SOL_PACKET, PACKET_RX_RING, &request, sizeof(request)) == 0, "setsockopt");
	ring = mmap(NULL, FRAMES * FRAME_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, from, 0);
	check(ring != MAP_FAILED, "mmap");

	for (int i = 0;; i = (i + 1) % FRAMES)
	{
		struct tpacket2_hdr *frame = (struct tpacket2_hdr *) (ring + i * FRAME_SIZE);
		struct timespec due;

		while ((__atomic_load_n(&frame->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0)
			wait_for_frame(from);
		due.tv_sec = frame->tp_sec + (frame->tp_nsec + delay) / 1000000000;
		due.tv_nsec = (frame->tp_nsec + delay) % 1000000000;
		(void) clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &due, NULL);

		/* a throttled link drops what its queue cannot hold */
		(void) send(to, (char *) frame + frame->tp_mac - sizeof(struct virtio_net_hdr),
					frame->tp_snaplen + sizeof(struct virtio_net_hdr), MSG_DONTWAIT);
		__atomic_store_n(&frame->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
	}
}
