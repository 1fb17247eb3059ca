/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * message - encode and decode the DHCP messages of a client
 *
 * No I/O.  The decoder accepts untrusted input.
 *
 * Source: RFC 2131, section 2; RFC 2132; RFC 3396 (long options), RFC 3442 (routes).
 */
#ifndef DHCP_MESSAGE_H
#define DHCP_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/kernel/link.h"

#define DHCP_SIZE		 1400 /* maximum message size; servers assume 576 unless told */
#define DHCP_ROUTES		 64
#define DHCP_DNS		 8
#define DHCP_ENCODED_OPTIONS_MAX 512 /* bytes of caller-supplied options */

enum dhcp_type {
	DHCP_DISCOVER = 1,
	DHCP_OFFER,
	DHCP_REQUEST,
	DHCP_DECLINE,
	DHCP_ACK,
	DHCP_NAK,
	DHCP_RELEASE,
};

enum dhcp_option {
	DHCP_O_MASK = 1,
	DHCP_O_ROUTER = 3,
	DHCP_O_DNS = 6,
	DHCP_O_HOST = 12,
	DHCP_O_DOMAIN = 15,
	DHCP_O_STATIC_ROUTES = 33,
	DHCP_O_REQUESTED_ADDRESS = 50,
	DHCP_O_LEASE_TIME = 51,
	DHCP_O_OVERLOAD = 52,
	DHCP_O_TYPE = 53,
	DHCP_O_SERVER = 54,
	DHCP_O_PARAMETER_LIST = 55,
	DHCP_O_MESSAGE = 56,
	DHCP_O_MAX_SIZE = 57,
	DHCP_O_RENEW = 58,
	DHCP_O_REBIND = 59,
	DHCP_O_VENDOR_CLASS = 60,
	DHCP_O_CLIENT = 61,
	DHCP_O_USER_CLASS = 77,
	DHCP_O_ROUTES = 121,
};

struct dhcp_route {
	struct ip_net dst;
	struct ip_addr gw; /* 0.0.0.0: on the link */
};

/* The content of an OFFER or ACK. */
struct dhcp_lease {
	struct ip_net address;
	struct ip_addr server;
	struct ip_addr router; /* unset: none */
	uint32_t lease_time_s; /* lease time; UINT32_MAX: infinite, also for T1 and T2 */
	uint32_t t1_s, t2_s;   /* T1 and T2, in seconds after @start_ms */
	int64_t start_ms;      /* dhcp_now_ms() of the REQUEST; set by the client */
	struct dhcp_route routes[DHCP_ROUTES];
	struct ip_addr dns[DHCP_DNS];
	size_t n_routes, n_dns;
	char domain[256]; /* "" for none */
};

/* A message of the client. */
struct dhcp_client_message {
	enum dhcp_type type;
	uint32_t xid; /* transaction ID (xid) */
	uint8_t mac[MAC_LEN];
	bool broadcast;			     /* ask for a broadcast reply */
	struct ip_addr ciaddr;		     /* ciaddr, unset: none */
	struct ip_addr requested_ip, server; /* unset: not sent */
	const uint8_t *encoded_options;	     /* further options, each with code and length */
	size_t encoded_options_len;	     /* at most DHCP_ENCODED_OPTIONS_MAX */
	const uint8_t *requested_options;    /* codes of the requested options */
	size_t n_requested_options;	     /* at most 255 */
};

/* Return: length of the message in @buf. */
size_t dhcp_encode_message(const struct dhcp_client_message *request, uint8_t buf[DHCP_SIZE]);

/**
 * dhcp_decode_reply() - decode a server's reply
 * @msg: a UDP payload
 * @request: the client's message, whose transaction ID, MAC address and client identifier must match
 * @ret: filled in for an OFFER or ACK; for a NAK only its server, which may be unset
 * @why: 256 bytes for the server's reason for a NAK, or for what is wrong with its lease
 *
 * Return: DHCP_OFFER, DHCP_ACK or DHCP_NAK; 0 for an invalid or unrelated message.
 */
int dhcp_decode_reply(const uint8_t *msg, size_t len, const struct dhcp_client_message *request,
		      struct dhcp_lease *ret, char why[256]);

#endif
