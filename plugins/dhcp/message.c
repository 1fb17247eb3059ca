/* SPDX-License-Identifier: GPL-2.0-or-later */
/* message - see message.h */
#include "plugins/dhcp/message.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define DHCP_COOKIE 0x63825363u
#define DHCP_END    255

struct dhcp_header {
	uint8_t op, htype, hlen, hops;
	uint32_t id;
	uint16_t secs, flags;
	uint8_t own[4], given[4], next[4], relay[4];
	uint8_t mac[16];
	uint8_t sname[64], file[128];
	uint32_t cookie;
} __attribute__((packed));

/* ---- writing ------------------------------------------------------------- */

static uint8_t *put_dhcp_option(uint8_t *at, uint8_t code, const void *data, size_t len)
{
	*at++ = code;
	*at++ = (uint8_t)len;
	memcpy(at, data, len);

	return at + len;
}

/* Return: the client identifier among the extras, from its code on; NULL: there is none. */
static const uint8_t *find_client_id_option(const struct dhcp_client_message *request)
{
	for (size_t at = 0; at < request->extras_len; at += 2u + request->extras[at + 1])
		if (request->extras[at] == DHCP_O_CLIENT)
			return request->extras + at;

	return NULL;
}

size_t dhcp_encode_message(const struct dhcp_client_message *request, uint8_t buf[DHCP_SIZE])
{
	const uint16_t size = htons(DHCP_SIZE);
	const uint8_t type = (uint8_t)request->type, *id = find_client_id_option(request);
	struct dhcp_header h = {
		.op = 1,
		.htype = 1,
		.hlen = MAC_LEN,
		.id = htonl(request->id),
		.flags = request->broadcast ? htons(0x8000) : 0,
		.cookie = htonl(DHCP_COOKIE),
	};
	uint8_t *at = buf + sizeof(h);

	memcpy(h.mac, request->mac, MAC_LEN);
	memcpy(h.own, request->own.b, 4);
	memcpy(buf, &h, sizeof(h));
	at = put_dhcp_option(at, DHCP_O_TYPE, &type, 1);
	if (ip_is_set(&request->wanted))
		at = put_dhcp_option(at, DHCP_O_REQUESTED_ADDRESS, request->wanted.b, 4);
	if (ip_is_set(&request->server))
		at = put_dhcp_option(at, DHCP_O_SERVER, request->server.b, 4);
	if (request->type != DHCP_RELEASE && request->type != DHCP_DECLINE) {
		at = put_dhcp_option(at, DHCP_O_MAX_SIZE, &size, 2);
		if (request->n_options > 0)
			at = put_dhcp_option(at, DHCP_O_PARAMETER_LIST, request->options,
					     request->n_options);
		if (request->extras_len > 0)
			at = mempcpy(at, request->extras, request->extras_len);
	} else if (id) {
		/* RFC 2131, table 5, forbids all other options in these two. */
		at = put_dhcp_option(at, DHCP_O_CLIENT, id + 2, id[1]);
	}
	*at++ = DHCP_END;
	/* Some relays drop messages that are shorter than BOOTP's 300 bytes. */
	while (at < buf + 300)
		*at++ = 0;

	return (size_t)(at - buf);
}

/* ---- reading ------------------------------------------------------------- */

struct dhcp_area {
	const uint8_t *at;
	size_t len;
};

/* Append all instances of option @code in @area to @buf.  Return: the new length of @buf. */
static size_t concat_dhcp_option_instances(const struct dhcp_area *area, uint8_t code, uint8_t *buf,
					   size_t have, size_t max)
{
	const uint8_t *at = area->at, *end = at + area->len;

	while (at < end && *at != DHCP_END) {
		size_t len;

		if (*at == 0) {
			at++;
			continue;
		}
		if (end - at < 2 || (size_t)(end - at - 2) < at[1])
			break;
		len = at[1];
		if (*at == code && len <= max - have) {
			memcpy(buf + have, at + 2, len);
			have += len;
		}
		at += 2 + len;
	}

	return have;
}

/* An option may be split (RFC 3396), also into the overloaded "file" and "sname" fields. */
static size_t get_dhcp_option(const uint8_t *msg, size_t len, uint8_t code, uint8_t *buf,
			      size_t max)
{
	const struct dhcp_header *h = (const struct dhcp_header *)msg;
	const struct dhcp_area options = { msg + sizeof(*h), len - sizeof(*h) };
	const struct dhcp_area file = { h->file, sizeof(h->file) };
	const struct dhcp_area sname = { h->sname, sizeof(h->sname) };
	uint8_t overload = 0;
	size_t have = concat_dhcp_option_instances(&options, code, buf, 0, max);

	if (concat_dhcp_option_instances(&options, DHCP_O_OVERLOAD, &overload, 0, 1) != 1)
		return have;
	if (overload & 1)
		have = concat_dhcp_option_instances(&file, code, buf, have, max);
	if (overload & 2)
		have = concat_dhcp_option_instances(&sname, code, buf, have, max);

	return have;
}

static struct ip_addr ipv4_from_bytes(const uint8_t *b)
{
	struct ip_addr ip = { .family = AF_INET };

	memcpy(ip.b, b, 4);

	return ip;
}

static uint32_t get_dhcp_u32_option(const uint8_t *msg, size_t len, uint8_t code, uint32_t fallback)
{
	uint32_t n;

	return get_dhcp_option(msg, len, code, (uint8_t *)&n, sizeof(n)) == sizeof(n) ? ntohl(n)
										      : fallback;
}

/* Strings from servers are untrusted: replace unprintable characters. */
static void get_dhcp_string_option(const uint8_t *msg, size_t len, uint8_t code, char ret[256])
{
	size_t n = get_dhcp_option(msg, len, code, (uint8_t *)ret, 255);

	ret[n] = '\0';
	for (char *c = ret; *c; c++)
		if (!isprint((unsigned char)*c))
			*c = '?';
}

/*
 * Option 121: each route is a prefix length, the significant subnet bytes, and a gateway.  Routes
 * without a gateway are moved to the front: they make the gateways of the others reachable.
 */
static void parse_classless_routes(const uint8_t *b, size_t n, struct dhcp_lease *ret)
{
	size_t on_link = 0;

	while (n > 0 && ret->n_routes < DHCP_ROUTES) {
		struct dhcp_route route = { .dst.len = b[0], .dst.addr.family = AF_INET };
		size_t bytes = (b[0] + 7u) / 8, at;

		if (b[0] > 32 || n < 1 + bytes + 4)
			return;
		memcpy(route.dst.addr.b, b + 1, bytes);
		route.dst.addr = ip_net_first(&route.dst);
		route.gw = ipv4_from_bytes(b + 1 + bytes);
		at = ip_is_unspecified(&route.gw) ? on_link++ : ret->n_routes;
		memmove(ret->routes + at + 1, ret->routes + at,
			(ret->n_routes - at) * sizeof(route));
		ret->routes[at] = route;
		ret->n_routes++;
		b += 1 + bytes + 4;
		n -= 1 + bytes + 4;
	}
}

/* Option 33 has host routes and classful subnets; each entry is used as a host route. */
static void parse_static_routes(const uint8_t *b, size_t n, struct dhcp_lease *ret)
{
	for (; n >= 8 && ret->n_routes < DHCP_ROUTES; b += 8, n -= 8) {
		const struct ip_addr dst = ipv4_from_bytes(b);

		if (!ip_is_unspecified(&dst))
			ret->routes[ret->n_routes++] =
				(struct dhcp_route){ ip_host_net(&dst), ipv4_from_bytes(b + 4) };
	}
	if (ip_is_set(&ret->router) && ret->n_routes < DHCP_ROUTES)
		ret->routes[ret->n_routes++] =
			(struct dhcp_route){ { .addr.family = AF_INET }, ret->router };
}

/* RFC 6842.  The start of our identifier is enough, in case the server has cut a long one. */
static bool has_other_client_id(const uint8_t *msg, size_t len,
				const struct dhcp_client_message *request)
{
	const uint8_t *id = find_client_id_option(request);
	uint8_t echoed[255];
	const size_t n = get_dhcp_option(msg, len, DHCP_O_CLIENT, echoed, sizeof(echoed));

	return id && (n > id[1] || memcmp(echoed, id + 2, n) != 0);
}

/* Set T1 and T2: the server's if 0 < T1 < T2 < lease time, or else those of RFC 2131, 4.4.5. */
static void parse_lease_timers(const uint8_t *msg, size_t len, struct dhcp_lease *ret)
{
	const bool is_infinite = ret->seconds == UINT32_MAX;
	uint32_t renew, rebind;

	ret->renew = is_infinite ? UINT32_MAX : ret->seconds / 2;
	ret->rebind = is_infinite ? UINT32_MAX : (uint32_t)((uint64_t)ret->seconds * 7 / 8);
	renew = get_dhcp_u32_option(msg, len, DHCP_O_RENEW, ret->renew);
	rebind = get_dhcp_u32_option(msg, len, DHCP_O_REBIND, ret->rebind);
	if (renew > 0 && renew < rebind && (rebind < ret->seconds || is_infinite)) {
		ret->renew = renew;
		ret->rebind = rebind;
	}
}

int dhcp_decode_reply(const uint8_t *msg, size_t len, const struct dhcp_client_message *request,
		      struct dhcp_lease *ret, char why[256])
{
	const struct dhcp_header *h = (const struct dhcp_header *)msg;
	uint8_t type = 0, b[DHCP_SIZE];
	uint32_t hosts;
	size_t n;

	if (len < sizeof(*h) || h->op != 2 || h->id != htonl(request->id) ||
	    h->cookie != htonl(DHCP_COOKIE) || memcmp(h->mac, request->mac, MAC_LEN) != 0 ||
	    get_dhcp_option(msg, len, DHCP_O_TYPE, &type, 1) != 1)
		return 0;
	if (has_other_client_id(msg, len, request)) {
		snprintf(why, 256, "it replied with another client identifier");
		return 0;
	}
	*ret = (struct dhcp_lease){ .address.addr = ipv4_from_bytes(h->given) };
	if (get_dhcp_option(msg, len, DHCP_O_SERVER, b, sizeof(b)) == 4)
		ret->server = ipv4_from_bytes(b);
	if (type == DHCP_NAK)
		get_dhcp_string_option(msg, len, DHCP_O_MESSAGE, why);
	if (type != DHCP_OFFER && type != DHCP_ACK)
		return type == DHCP_NAK ? type : 0;

	if (ip_is_unspecified(&ret->address.addr) || ip_is_multicast(&ret->address.addr) ||
	    !ip_is_set(&ret->server))
		return 0;
	hosts = ~get_dhcp_u32_option(msg, len, DHCP_O_MASK, UINT32_MAX);
	/* The ones of a mask must be contiguous. */
	if (hosts == UINT32_MAX || hosts & (hosts + 1))
		return 0;
	ret->address.len = (uint8_t)(hosts ? __builtin_clz(hosts) : 32);
	if (get_dhcp_option(msg, len, DHCP_O_ROUTER, b, sizeof(b)) >= 4)
		ret->router = ipv4_from_bytes(b);
	n = get_dhcp_option(msg, len, DHCP_O_ROUTES, b, sizeof(b));
	if (n > 0)
		parse_classless_routes(b, n, ret);
	else
		parse_static_routes(b,
				    get_dhcp_option(msg, len, DHCP_O_STATIC_ROUTES, b, sizeof(b)),
				    ret);
	n = get_dhcp_option(msg, len, DHCP_O_DNS, b, sizeof(b));
	for (size_t i = 0; i + 4 <= n && ret->n_dns < DHCP_DNS; i += 4)
		ret->dns[ret->n_dns++] = ipv4_from_bytes(b + i);
	get_dhcp_string_option(msg, len, DHCP_O_DOMAIN, ret->domain);

	ret->seconds = get_dhcp_u32_option(msg, len, DHCP_O_LEASE_TIME, 3600);
	if (ret->seconds == 0) {
		snprintf(why, 256, "it leases addresses for 0 seconds");
		return 0;
	}
	parse_lease_timers(msg, len, ret);

	return type;
}
