/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vxlan-probe-frame - small and large test frames through a VXLAN tunnel
 *
 * A node sends them to the MAC of another node in a network that both are in, so they go the way of
 * containers' packets: VXLAN device, underlay, VXLAN device.  Host firewalls do not check them
 * inside the tunnel, because they are not IP.  Each contains the probes that its sender has
 * received, so both ends know both directions:
 *
 *	0	EtherType 0x88b5 (local experimental, IEEE Std 802)
 *	2	"hdlp"
 *	6	version, 1
 *	7	flags, enum probe_flags
 *	8	seconds between two probes of the sender, big endian
 *	10	zeros, up to the tested size
 *
 * Frames of other versions or with another beginning are ignored.
 */
#ifndef NETD_VXLAN_PROBE_FRAME_H
#define NETD_VXLAN_PROBE_FRAME_H

#include <stddef.h>
#include <stdint.h>

struct err;

#define PROBE_FRAME_MIN 60   /* bytes: minimum Ethernet frame */
#define PROBE_FRAME_MAX 9216 /* bytes: largest probe that is sent */

enum probe_flags {
	PROBE_IS_LARGE = 1,
	PROBE_RECEIVED_SMALL = 2, /* from this probe's recipient */
	PROBE_RECEIVED_LARGE = 4,
	PROBE_WANTS_LARGE = 8,	/* the last large probe is getting old */
	PROBE_WANTS_REPLY = 16, /* at once: the sender's hop of published ports is untested */
};

struct probe {
	uint8_t dst_mac[6], src_mac[6];
	uint8_t flags;
	uint16_t period_s;
	int ifindex; /* ifindex of the bridge that received it */
};

/* Open a socket on all interfaces. Return: a descriptor, or -EPERM without CAP_NET_RAW. */
int tunnel_probe_open_socket(struct err *e);
/* Send a probe on a VXLAN device. @len excludes the Ethernet header. Return: 0 or an errno. */
int tunnel_probe_send_frame(int fd, int vxlan_ifindex, const struct probe *p, size_t len);
/* Return: 1 for a probe; 0 for any other frame; -EAGAIN if no frame is queued. */
int tunnel_probe_receive_frame(int fd, struct probe *ret);

#endif
