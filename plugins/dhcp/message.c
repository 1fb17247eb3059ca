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
	uint32_t xid;
	uint16_t secs, flags;
	uint8_t ciaddr[4], yiaddr[4], siaddr[4], giaddr[4];
	uint8_t mac[16];
	uint8_t sname[64], file[128];
	uint32_t cookie;
} __attribute__((packed));

/* ---- writing ------------------------------------------------------------- */

static uint8_t *put_dhcp_option(uint8_t *pos, uint8_t code, const void *data, size_t len)
{
	*pos++ = code;
	*pos++ = (uint8_t)len;
	memcpy(pos, data, len);

	return pos + len;
}

/*
 * Return: the client identifier among the encoded options, from its code on; NULL: there is none.
 */
static const uint8_t *find_client_id_option(const struct dhcp_client_message *request)
{
	for (size_t pos = 0; pos < request->encoded_options_len;
	     pos += 2u + request->encoded_options[pos + 1])
		if (request->encoded_options[pos] == DHCP_O_CLIENT)
			return request->encoded_options + pos;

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
		.xid = htonl(request->xid),
		.flags = request->broadcast ? htons(0x8000) : 0,
		.cookie = htonl(DHCP_COOKIE),
	};
	uint8_t *pos = buf + sizeof(h);

	memcpy(h.mac, request->mac, MAC_LEN);
	memcpy(h.ciaddr, request->ciaddr.bytes, 4);
	memcpy(buf, &h, sizeof(h));
	pos = put_dhcp_option(pos, DHCP_O_TYPE, &type, 1);
	if (ip_is_set(&request->requested_ip))
		pos = put_dhcp_option(pos, DHCP_O_REQUESTED_ADDRESS, request->requested_ip.bytes,
				      4);
	if (ip_is_set(&request->server))
		pos = put_dhcp_option(pos, DHCP_O_SERVER, request->server.bytes, 4);
	if (request->type != DHCP_RELEASE && request->type != DHCP_DECLINE) {
		pos = put_dhcp_option(pos, DHCP_O_MAX_SIZE, &size, 2);
		if (request->n_requested_options > 0)
			pos = put_dhcp_option(pos, DHCP_O_PARAMETER_LIST,
					      request->requested_options,
					      request->n_requested_options);
		if (request->encoded_options_len > 0)
			pos = mempcpy(pos, request->encoded_options, request->encoded_options_len);
	} else if (id) {
		/* RFC 2131, table 5, forbids all other options in these two. */
		pos = put_dhcp_option(pos, DHCP_O_CLIENT, id + 2, id[1]);
	}
	*pos++ = DHCP_END;
	/* Some relays drop messages that are shorter than BOOTP's 300 bytes. */
	while (pos < buf + 300)
		*pos++ = 0;

	return (size_t)(pos - buf);
}

/* ---- reading ------------------------------------------------------------- */

struct dhcp_area {
	const uint8_t *data;
	size_t len;
};

/* Append all instances of option @code in @area to @buf.  Return: the new length of @buf. */
static size_t concat_dhcp_option_instances(const struct dhcp_area *area, uint8_t code, uint8_t *buf,
					   size_t used, size_t max)
{
	const uint8_t *pos = area->data, *end = pos + area->len;

	while (pos < end && *pos != DHCP_END) {
		size_t len;

		if (*pos == 0) {
			pos++;
			continue;
		}
		if (end - pos < 2 || (size_t)(end - pos - 2) < pos[1])
			break;
		len = pos[1];
		if (*pos == code && len <= max - used) {
			memcpy(buf + used, pos + 2, len);
			used += len;
		}
		pos += 2 + len;
	}

	return used;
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
	size_t used = concat_dhcp_option_instances(&options, code, buf, 0, max);

	if (concat_dhcp_option_instances(&options, DHCP_O_OVERLOAD, &overload, 0, 1) != 1)
		return used;
	if (overload & 1)
		used = concat_dhcp_option_instances(&file, code, buf, used, max);
	if (overload & 2)
		used = concat_dhcp_option_instances(&sname, code, buf, used, max);

	return used;
}

static struct ip_addr ipv4_from_bytes(const uint8_t *data)
{
	struct ip_addr ip = { .family = AF_INET };

	memcpy(ip.bytes, data, 4);

	return ip;
}

static uint32_t get_dhcp_u32_option(const uint8_t *msg, size_t len, uint8_t code, uint32_t fallback)
{
	uint32_t n;

	if (get_dhcp_option(msg, len, code, (uint8_t *)&n, sizeof(n)) != sizeof(n))
		return fallback;
	return ntohl(n);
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
static void parse_classless_routes(const uint8_t *data, size_t n, struct dhcp_lease *ret)
{
	size_t on_link = 0;

	while (n > 0 && ret->n_routes < DHCP_ROUTES) {
		struct dhcp_route route = { .dst.len = data[0], .dst.addr.family = AF_INET };
		size_t bytes = (data[0] + 7u) / 8, pos;

		if (data[0] > 32 || n < 1 + bytes + 4)
			return;
		memcpy(route.dst.addr.bytes, data + 1, bytes);
		route.dst.addr = ip_net_first(&route.dst);
		route.gw = ipv4_from_bytes(data + 1 + bytes);
		if (ip_is_unspecified(&route.gw))
			pos = on_link++;
		else
			pos = ret->n_routes;
		memmove(ret->routes + pos + 1, ret->routes + pos,
			(ret->n_routes - pos) * sizeof(route));
		ret->routes[pos] = route;
		ret->n_routes++;
		data += 1 + bytes + 4;
		n -= 1 + bytes + 4;
	}
}

/* Option 33 has host routes and classful subnets; each entry is used as a host route. */
static void parse_static_routes(const uint8_t *data, size_t n, struct dhcp_lease *ret)
{
	for (; n >= 8 && ret->n_routes < DHCP_ROUTES; data += 8, n -= 8) {
		const struct ip_addr dst = ipv4_from_bytes(data);

		if (!ip_is_unspecified(&dst))
			ret->routes[ret->n_routes++] =
				(struct dhcp_route){ ip_host_net(&dst), ipv4_from_bytes(data + 4) };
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
	const bool is_infinite = ret->lease_time_s == UINT32_MAX;
	uint32_t renew, rebind;

	ret->t1_s = is_infinite ? UINT32_MAX : ret->lease_time_s / 2;
	ret->t2_s = is_infinite ? UINT32_MAX : (uint32_t)((uint64_t)ret->lease_time_s * 7 / 8);
	renew = get_dhcp_u32_option(msg, len, DHCP_O_RENEW, ret->t1_s);
	rebind = get_dhcp_u32_option(msg, len, DHCP_O_REBIND, ret->t2_s);
	if (renew > 0 && renew < rebind && (rebind < ret->lease_time_s || is_infinite)) {
		ret->t1_s = renew;
		ret->t2_s = rebind;
	}
}

int dhcp_decode_reply(const uint8_t *msg, size_t len, const struct dhcp_client_message *request,
		      struct dhcp_lease *ret, char why[256])
{
	const struct dhcp_header *h = (const struct dhcp_header *)msg;
	uint8_t type = 0, data[DHCP_SIZE];
	uint32_t host_mask;
	size_t n;

	if (len < sizeof(*h) || h->op != 2 || h->xid != htonl(request->xid) ||
	    h->cookie != htonl(DHCP_COOKIE) || memcmp(h->mac, request->mac, MAC_LEN) != 0 ||
	    get_dhcp_option(msg, len, DHCP_O_TYPE, &type, 1) != 1)
		return 0;
	if (has_other_client_id(msg, len, request)) {
		snprintf(why, 256, "it replied with another client identifier");
		return 0;
	}
	*ret = (struct dhcp_lease){ .address.addr = ipv4_from_bytes(h->yiaddr) };
	if (get_dhcp_option(msg, len, DHCP_O_SERVER, data, sizeof(data)) == 4)
		ret->server = ipv4_from_bytes(data);
	if (type == DHCP_NAK)
		get_dhcp_string_option(msg, len, DHCP_O_MESSAGE, why);
	if (type != DHCP_OFFER && type != DHCP_ACK)
		return type == DHCP_NAK ? type : 0;

	if (ip_is_unspecified(&ret->address.addr) || ip_is_multicast(&ret->address.addr) ||
	    !ip_is_set(&ret->server))
		return 0;
	host_mask = ~get_dhcp_u32_option(msg, len, DHCP_O_MASK, UINT32_MAX);
	/* The ones of a mask must be contiguous. */
	if (host_mask == UINT32_MAX || host_mask & (host_mask + 1))
		return 0;
	ret->address.len = (uint8_t)(host_mask ? __builtin_clz(host_mask) : 32);
	if (get_dhcp_option(msg, len, DHCP_O_ROUTER, data, sizeof(data)) >= 4)
		ret->router = ipv4_from_bytes(data);
	n = get_dhcp_option(msg, len, DHCP_O_ROUTES, data, sizeof(data));
	if (n > 0)
		parse_classless_routes(data, n, ret);
	else
		parse_static_routes(data,
				    get_dhcp_option(msg, len, DHCP_O_STATIC_ROUTES, data,
						    sizeof(data)),
				    ret);
	n = get_dhcp_option(msg, len, DHCP_O_DNS, data, sizeof(data));
	for (size_t i = 0; i + 4 <= n && ret->n_dns < DHCP_DNS; i += 4)
		ret->dns[ret->n_dns++] = ipv4_from_bytes(data + i);
	get_dhcp_string_option(msg, len, DHCP_O_DOMAIN, ret->domain);

	ret->lease_time_s = get_dhcp_u32_option(msg, len, DHCP_O_LEASE_TIME, 3600);
	if (ret->lease_time_s == 0) {
		snprintf(why, 256, "it leases addresses for 0 seconds");
		return 0;
	}
	parse_lease_timers(msg, len, ret);

	return type;
}
