/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-value - set keys and map data of nft.h, and the type descriptions that nft needs */
#include <arpa/inet.h>
#include <libnftnl/udata.h>
#include <linux/netfilter/nf_tables.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/ip.h"
#include "lib/base/cleanup.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"

/* ---- fields ---------------------------------------------------------------------------------- */

#define TYPE_BITS 6 /* a concatenation's type is its fields' types, 6 bits each */
#define TYPE_MASK ((1u << TYPE_BITS) - 1)

/* NET: a number in network byte order; HOST: in host order. */
static const struct field_format {
	enum nft_type type;
	enum { IP, MAC, NAME, NET, HOST } kind;
	uint32_t size;
} formats[] = {
	{ NFT_TYPE_IPV4, IP, 4 },
	{ NFT_TYPE_IPV6, IP, 16 },
	{ NFT_TYPE_RAW_IPV6, IP, 16 },
	{ NFT_TYPE_MAC, MAC, 6 },
	{ NFT_TYPE_RAW_MAC, MAC, 6 },
	{ NFT_TYPE_IFNAME, NAME, IFNAMSIZ },
	{ NFT_TYPE_VERDICT, NAME, IFNAMSIZ },
	{ NFT_TYPE_GOTO, NAME, IFNAMSIZ },
	{ NFT_TYPE_PROTO, NET, 1 },
	{ NFT_TYPE_PORT, NET, 2 },
	{ NFT_TYPE_RAW_MSS, NET, 2 },
	{ NFT_TYPE_RAW_VNI, NET, 3 },
	{ NFT_TYPE_RAW_ZONE, HOST, 2 },
	{ NFT_TYPE_NONE, HOST, 0 },
	{ NFT_TYPE_GROUP, HOST, 4 }, /* last: the default for all other types */
};

static const struct field_format *get_nft_field_format(enum nft_type type)
{
	const struct field_format *format = formats;

	while (format->type != type && format < &formats[ARRAY_SIZE(formats) - 1])
		format++;

	return format;
}

static uint32_t pad_to_register(uint32_t len)
{
	return (len + 3) & ~3u;
}

uint32_t nft_fields_size(const enum nft_type types[NFT_FIELDS])
{
	uint32_t size = 0;

	if (types[1] == NFT_TYPE_NONE)
		return get_nft_field_format(types[0])->size;
	for (int i = 0; i < NFT_FIELDS; i++)
		size += pad_to_register(get_nft_field_format(types[i])->size);

	return size;
}

uint32_t nft_field_size(enum nft_type type)
{
	return get_nft_field_format(type)->size;
}

uint32_t nft_fields_type(const enum nft_type types[NFT_FIELDS])
{
	uint32_t type = 0;

	for (int i = 0; i < NFT_FIELDS && types[i] != NFT_TYPE_NONE; i++)
		type = type << TYPE_BITS | (types[i] & TYPE_MASK);

	return type;
}

/* ---- values ---------------------------------------------------------------------------------- */

static void append_nft_value_field(struct nft_value *v, const void *field, uint32_t len)
{
	uint32_t padded_len = pad_to_register(len);

	if (v->len + padded_len > sizeof(v->bytes))
		return;
	memset(v->bytes + v->len, 0, padded_len);
	memcpy(v->bytes + v->len, field, len);
	v->len = (uint8_t)(v->len + padded_len);
}

void nft_value_append_ip(struct nft_value *v, const struct ip_addr *ip)
{
	append_nft_value_field(v, ip->bytes, (uint32_t)ip_size(ip->family));
}

void nft_value_append_ifname(struct nft_value *v, const char *ifname)
{
	char name[IFNAMSIZ] = "";

	snprintf(name, sizeof(name), "%s", ifname);
	append_nft_value_field(v, name, sizeof(name));
}

void nft_value_append_mac(struct nft_value *v, const uint8_t mac[6])
{
	append_nft_value_field(v, mac, 6);
}

void nft_value_append_proto(struct nft_value *v, uint8_t proto)
{
	append_nft_value_field(v, &proto, sizeof(proto));
}

void nft_value_append_port(struct nft_value *v, uint16_t port)
{
	append_nft_value_field(v, &(uint16_t){ htons(port) }, sizeof(port));
}

void nft_value_append_number(struct nft_value *v, uint32_t number)
{
	append_nft_value_field(v, &number, sizeof(number));
}

struct nft_value nft_value_from_args(const enum nft_type types[NFT_FIELDS], va_list *args)
{
	struct nft_value v = { .len = 0 };

	for (int i = 0; i < NFT_FIELDS && types[i] != NFT_TYPE_NONE; i++) {
		const struct field_format *format = get_nft_field_format(types[i]);
		uint32_t number;

		if (format->kind == IP) {
			nft_value_append_ip(&v, va_arg(*args, const struct ip_addr *));
		} else if (format->kind == MAC) {
			nft_value_append_mac(&v, va_arg(*args, const uint8_t *));
		} else if (format->kind == NAME) {
			nft_value_append_ifname(&v, va_arg(*args, const char *));
		} else {
			number = va_arg(*args, uint32_t);
			if (format->kind == NET)
				number = htonl(number << 8 * (4 - format->size));
			append_nft_value_field(&v, &number, format->size);
		}
	}

	return v;
}

struct nft_pair nft_pair_from_args(const struct nft_set *set, va_list *args)
{
	struct nft_pair p;

	p.key = nft_value_from_args(set->key, args);
	p.data = nft_value_from_args(set->data, args);

	return p;
}

struct nft_value nft_build_key(const struct nft_set *set, ...)
{
	struct nft_value v;
	va_list args;

	va_start(args, set);
	v = nft_value_from_args(set->key, &args);
	va_end(args);

	return v;
}

bool nft_value_equal(const struct nft_value *a, const struct nft_value *b)
{
	return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* ---- formatting ------------------------------------------------------------ */

static void format_nft_key_field(enum nft_type type, const uint8_t *bytes, char *buf, size_t size)
{
	const struct field_format *format = get_nft_field_format(type);
	struct ip_addr ip = { .family = format->size == 4 ? AF_INET : AF_INET6 };
	uint32_t number = 0;
	char text[IP_STRLEN];

	if (format->kind == IP) {
		memcpy(ip.bytes, bytes, format->size);
		snprintf(buf, size, "%s", ip_str(&ip, text));
	} else if (format->kind == MAC) {
		snprintf(buf, size, "%s", mac_str(bytes, text));
	} else if (format->kind == NAME) {
		snprintf(buf, size, "%.*s", IFNAMSIZ, (const char *)bytes);
	} else if (type == NFT_TYPE_PROTO && *bytes == IPPROTO_TCP) {
		snprintf(buf, size, "tcp");
	} else if (type == NFT_TYPE_PROTO && *bytes == IPPROTO_UDP) {
		snprintf(buf, size, "udp");
	} else if (type == NFT_TYPE_PROTO && *bytes == IPPROTO_SCTP) {
		snprintf(buf, size, "sctp");
	} else {
		memcpy(&number, bytes, format->size);
		if (format->kind == NET)
			number = ntohl(number) >> 8 * (4 - format->size);
		snprintf(buf, size, "%u", number);
	}
}

const char *nft_key_str(const struct nft_set *set, const struct nft_value *key,
			char buf[NFT_KEY_STRLEN])
{
	uint32_t offset = 0, end = set->is_interval ? nft_fields_size(set->key) : 0;
	size_t used = 0;

	buf[0] = '\0';
	for (int i = 0; i < NFT_FIELDS && set->key[i] != NFT_TYPE_NONE; i++) {
		const uint8_t *from = key->bytes + offset, *to = key->bytes + end + offset;
		const uint32_t size = get_nft_field_format(set->key[i])->size;

		if (offset + end + size > key->len)
			break;
		if (i > 0)
			used += (size_t)snprintf(buf + used, NFT_KEY_STRLEN - used, " . ");
		format_nft_key_field(set->key[i], from, buf + used, NFT_KEY_STRLEN - used);
		used += strlen(buf + used);
		if (memcmp(from, to, size) != 0) {
			used += (size_t)snprintf(buf + used, NFT_KEY_STRLEN - used, "-");
			format_nft_key_field(set->key[i], to, buf + used, NFT_KEY_STRLEN - used);
			used += strlen(buf + used);
		}
		offset += pad_to_register(size);
	}

	return buf;
}

const char *nft_key_field_str(const struct nft_set *set, const struct nft_value *key,
			      enum nft_type type, char buf[NFT_KEY_STRLEN])
{
	uint32_t offset = 0;

	buf[0] = '\0';
	for (int i = 0; i < NFT_FIELDS && set->key[i] != NFT_TYPE_NONE; i++) {
		if (set->key[i] == type) {
			format_nft_key_field(type, key->bytes + offset, buf, NFT_KEY_STRLEN);
			break;
		}
		offset += pad_to_register(get_nft_field_format(set->key[i])->size);
	}

	return buf;
}

/* ---- user data, which nft reads and the kernel only stores ----------------- */

uint8_t *nft_append_udata(uint8_t *to, uint8_t type, const void *value, size_t len)
{
	to[0] = type;
	to[1] = (uint8_t)len;
	memmove(to + NFT_UDATA_HEADER, value, len);

	return to + NFT_UDATA_HEADER + len;
}

/*
 * Types without a name.  nft describes them by an expression, `typeof iifname . @th,96,24`, and could
 * not load its own output without it.
 *
 * Source: the udata functions of nft's expressions, its enums expr_types and proto_bases, and
 * `nft --debug=netlink`.
 */
enum {
	EXPR_PAYLOAD = 7,
	EXPR_EXTHDR = 8,
	EXPR_META = 9,
	EXPR_CT = 12,
	EXPR_CONCAT = 13,
	EXPR_NUMGEN = 23
};
#define BASE_TRANSPORT 3

/* @attrs: the expression's attributes; for a payload its protocol and field. */
struct nft_typeof {
	uint32_t expr, attrs[5];
	size_t n_attrs;
};

static struct nft_typeof field_to_typeof_expr(enum nft_type type, bool key_has_raw_field)
{
	switch (type) {
	case NFT_TYPE_IPV4: /* ip saddr, ip daddr */
		return (struct nft_typeof){ EXPR_PAYLOAD, { 12, key_has_raw_field ? 11 : 12 }, 2 };
	case NFT_TYPE_IPV6:
		return (struct nft_typeof){ EXPR_PAYLOAD, { 13, key_has_raw_field ? 8 : 9 }, 2 };
	case NFT_TYPE_PORT: /* udp dport, th dport */
		return (struct nft_typeof){ EXPR_PAYLOAD, { key_has_raw_field ? 6 : 11, 2 }, 2 };
	case NFT_TYPE_MAC: /* ether saddr */
		return (struct nft_typeof){ EXPR_PAYLOAD, { 17, 2 }, 2 };
	case NFT_TYPE_IFNAME:
		return (struct nft_typeof){ EXPR_META, { NFT_META_IIFNAME }, 1 };
	case NFT_TYPE_PROTO:
		return (struct nft_typeof){ EXPR_META, { NFT_META_L4PROTO }, 1 };
	case NFT_TYPE_MARK:
		return (struct nft_typeof){ EXPR_META, { NFT_META_MARK }, 1 };
	case NFT_TYPE_RAW_ZONE: /* ct zone, without a direction */
		return (struct nft_typeof){ EXPR_CT, { NFT_CT_ZONE, UINT32_MAX }, 2 };
	case NFT_TYPE_RAW_MSS: /* tcp option maxseg size: the option's kind, then its field */
		return (struct nft_typeof){ EXPR_EXTHDR, { 2, 2, NFT_EXTHDR_OP_TCPOPT }, 3 };
	default:
		/* numgen random mod 65536: with jhash nft 1.0.6 crashes when it lists the set. */
		return (struct nft_typeof){ EXPR_NUMGEN, { NFT_NG_RANDOM, 65536, 0 }, 3 };
	}
}

/*
 * Attribute 0 is the expression's type.  Attribute 1 nests its attributes, or a concatenation's
 * parts.
 */
static uint8_t *put_typeof_udata(uint8_t *to, uint8_t type, const struct nft_typeof *list, size_t n)
{
	const uint32_t expr = n == 1 ? list->expr : EXPR_CONCAT;
	uint8_t *parts =
		nft_append_udata(to + NFT_UDATA_HEADER, 0, &expr, sizeof(expr)) + NFT_UDATA_HEADER;
	uint8_t *end = parts;

	for (size_t i = 0; n == 1 && i < list->n_attrs; i++)
		end = nft_append_udata(end, (uint8_t)i, &list->attrs[i], sizeof(list->attrs[i]));
	for (size_t i = 0; n > 1 && i < n; i++)
		end = put_typeof_udata(end, (uint8_t)i, &list[i], 1);
	end = nft_append_udata(parts - NFT_UDATA_HEADER, 1, parts, (size_t)(end - parts));

	return nft_append_udata(to, type, to + NFT_UDATA_HEADER,
				(size_t)(end - to - NFT_UDATA_HEADER));
}

static uint8_t *put_fields_typeof(uint8_t *to, uint8_t type, const struct nft_set *set,
				  const enum nft_type types[NFT_FIELDS])
{
	struct nft_typeof list[NFT_FIELDS];
	size_t n = 0;

	for (; n < NFT_FIELDS && types[n] != NFT_TYPE_NONE; n++)
		list[n] = field_to_typeof_expr(types[n], set->raw_bits);
	if (set->raw_bits)
		list[1] = (struct nft_typeof){ EXPR_PAYLOAD,
					       { 0, 0, BASE_TRANSPORT, set->raw_th_bit_offset,
						 set->raw_bits },
					       5 };

	if (n == 0)
		return to;
	return put_typeof_udata(to, type, list, n);
}

/*
 * Without the byte order, nft takes a lone interface name, group, mark, priority or zone for one in network
 * byte order, and shows it as "".  In a concatenation it needs no hint.
 */
static uint8_t *put_byteorder_udata(uint8_t *to, uint8_t type,
				    const enum nft_type types[NFT_FIELDS])
{
	const uint32_t host = 1; /* enum byteorder in nft's datatype.h */

	if ((types[0] != NFT_TYPE_IFNAME && types[0] != NFT_TYPE_MARK &&
	     types[0] != NFT_TYPE_GROUP && types[0] != NFT_TYPE_CLASSID &&
	     types[0] != NFT_TYPE_RAW_ZONE) ||
	    types[1] != NFT_TYPE_NONE)
		return to;
	return nft_append_udata(to, type, &host, sizeof(host));
}

uint8_t *nft_put_set_types(uint8_t *to, const struct nft_set *set)
{
	bool nameless = set->raw_bits || set->data[0] == NFT_TYPE_RAW_MSS;

	for (size_t i = 0; i < NFT_FIELDS; i++)
		nameless |= set->key[i] == NFT_TYPE_RAW_SLOT || set->key[i] == NFT_TYPE_RAW_ZONE ||
			    set->data[i] == NFT_TYPE_RAW_SLOT || set->data[i] == NFT_TYPE_RAW_ZONE;
	to = put_byteorder_udata(to, NFTNL_UDATA_SET_KEYBYTEORDER, set->key);
	to = put_byteorder_udata(to, NFTNL_UDATA_SET_DATABYTEORDER, set->data);
	if (nameless)
		to = put_fields_typeof(to, NFTNL_UDATA_SET_KEY_TYPEOF, set, set->key);
	if (nameless && !set->raw_bits)
		to = put_fields_typeof(to, NFTNL_UDATA_SET_DATA_TYPEOF, set, set->data);

	return to;
}
