/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-wire - see dns-wire.h. */
#include "lib/names/dns-wire.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FLAG_QR	    0x80 /* flags in the header's third byte */
#define OPCODE_MASK 0x78
#define FLAG_AA	    0x04
#define FLAG_TC	    0x02
#define FLAG_RD	    0x01 /* recursion desired */
#define FLAG_RA	    0x80 /* recursion available; in the fourth byte */
#define FLAG_CD	    0x10 /* checking disabled; copied to the response */
#define FLAG_DO	    0x80 /* DNSSEC OK, in the OPT record; copied, too (RFC 3225) */

#define POINTER	      0xc0 /* length bits that mark a compression pointer */
#define TYPE_OPT      41
#define OPT_SIZE      11
#define EDNS_UDP_SIZE 1232 /* avoids fragmentation on any path */
#define RECORD_FIXED  10   /* type, class, TTL, length */

/* ---- read ---------------------------------------------------------------- */

/* Return: the offset after the name; 0 if it is invalid. Compression is not allowed here. */
static size_t parse_dns_query_name(const uint8_t *packet, size_t len, size_t at,
				   struct dns_query *q)
{
	size_t used = 0;

	while (at < len && packet[at] != 0) {
		size_t label = packet[at++];

		if (label > DNS_LABEL_MAX || at + label > len || used + label + 2 > sizeof(q->name))
			return 0;
		if (q->n_labels++ > 0)
			q->name[used++] = '.';
		for (; label > 0; label--, at++)
			q->name[used++] = packet[at] > ' ' && packet[at] < 0x7f && packet[at] != '.'
						  ? (char)tolower(packet[at])
						  : '\x01';
	}
	q->name[used] = '\0';

	return at < len ? at + 1 : 0;
}

static size_t dns_skip_name(const uint8_t *packet, size_t len, size_t at)
{
	while (at < len && packet[at] != 0) {
		if ((packet[at] & POINTER) == POINTER)
			return at + 2;
		at += packet[at] + 1u;
	}

	return at + 1;
}

/* Read the OPT record, if there is one.  @at: the end of the question section */
static void parse_edns_record(const uint8_t *packet, size_t len, size_t at, struct dns_query *q)
{
	const unsigned int additional = dns_get16(packet + 10);

	for (unsigned int n = additional + dns_get16(packet + 6) + dns_get16(packet + 8); n > 0;
	     n--) {
		at = dns_skip_name(packet, len, at);
		if (at + RECORD_FIXED > len)
			return;
		if (n <= additional && dns_get16(packet + at) == TYPE_OPT) {
			q->has_edns = true;
			q->last_opt_at = n == 1 ? at : 0;
			q->edns_version = packet[at + 5];
			q->dnssec_ok = packet[at + 6] & FLAG_DO;
			if (dns_get16(packet + at + 2) > DNS_UDP_SIZE)
				q->max_udp_response_len = dns_get16(packet + at + 2);
			return;
		}
		at += RECORD_FIXED + dns_get16(packet + at + 8);
	}
}

int dns_parse_query(const uint8_t *packet, size_t len, struct dns_query *ret)
{
	struct dns_query q = { .max_udp_response_len = DNS_UDP_SIZE };
	size_t at;

	if (len < DNS_HEADER || packet[2] & FLAG_QR)
		return -EBADMSG;
	if (packet[2] & OPCODE_MASK)
		return -EOPNOTSUPP;
	if (dns_get16(packet + 4) != 1)
		return -EINVAL;
	at = parse_dns_query_name(packet, len, DNS_HEADER, &q);
	if (at == 0 || at + 4 > len)
		return -EINVAL;
	q.type = dns_get16(packet + at);
	q.class = dns_get16(packet + at + 2);
	q.question_end = at + 4;
	parse_edns_record(packet, len, q.question_end, &q);
	*ret = q;

	return 0;
}

size_t dns_remove_cookie(uint8_t *packet, size_t len)
{
	constexpr uint16_t cookie_code = 10;
	struct dns_query q;
	size_t start, size;

	if (dns_parse_query(packet, len, &q) < 0 || !q.last_opt_at)
		return len;
	start = q.last_opt_at + RECORD_FIXED;
	if (start + dns_get16(packet + start - 2) != len)
		return len;
	for (size_t at = start; at + 4 <= len; at += size) {
		size = 4u + dns_get16(packet + at + 2);
		if (dns_get16(packet + at) != cookie_code || at + size > len)
			continue;
		memmove(packet + at, packet + at + size, len - at - size);
		dns_put16(packet + start - 2, len - size - start);
		return len - size;
	}

	return len;
}

/* Return: the length of @name before @suffix; 0 if it does not end in @suffix. */
static size_t name_length_before_suffix(const char *name, const char *suffix)
{
	size_t len = strlen(name), suffix_len = strlen(suffix);

	if (len > suffix_len && strcmp(name + len - suffix_len, suffix) == 0)
		return len - suffix_len;
	return 0;
}

bool dns_parse_reverse_name(const char *name, struct ip_addr *ret)
{
	static const char digits[] = "0123456789abcdef";
	struct ip_addr ip = { .family = AF_INET6 };
	char text[IP_STRLEN];
	unsigned int octets[4];
	int end = 0;

	if (name_length_before_suffix(name, ".in-addr.arpa") > 0) {
		if (sscanf(name, "%3u.%3u.%3u.%3u%n", &octets[3], &octets[2], &octets[1],
			   &octets[0], &end) != 4 ||
		    strcmp(name + end, ".in-addr.arpa") != 0)
			return false;
		snprintf(text, sizeof(text), "%u.%u.%u.%u", octets[0], octets[1], octets[2],
			 octets[3]);
		return ip_parse(text, ret) == 0 && ret->family == AF_INET;
	}

	/* 32 dot-separated nibbles, least significant first. */
	if (name_length_before_suffix(name, ".ip6.arpa") != 63)
		return false;
	for (size_t i = 0; i < 32; i++) {
		const char *digit = memchr(digits, name[2 * i], 16);

		if (!digit || name[2 * i + 1] != '.')
			return false;
		ip.bytes[15 - i / 2] |= (uint8_t)((digit - digits) << (i % 2 ? 4 : 0));
	}
	*ret = ip;

	return true;
}

/* ---- write --------------------------------------------------------------- */

void dns_response_begin(struct dns_response *resp, uint8_t *packet, size_t capacity,
			const uint8_t *query, const struct dns_query *q, int code)
{
	*resp = (struct dns_response){
		.packet = packet,
		.len = q->question_end,
		.has_edns = q->has_edns,
		.dnssec_ok = q->dnssec_ok,
		.extended_rcode = (uint8_t)(code >> 4),
	};
	resp->capacity = capacity - (resp->has_edns ? OPT_SIZE : 0);
	memcpy(packet, query, resp->len);
	packet[2] = (uint8_t)(FLAG_QR | FLAG_AA | (query[2] & (OPCODE_MASK | FLAG_RD)));
	packet[3] = (uint8_t)(FLAG_RA | (query[3] & FLAG_CD) | (code & 0x0f));
	dns_put16(packet + 4, q->question_end > DNS_HEADER);
	memset(packet + 6, 0, 6);
}

/* Append a record for the queried name. Return: where to put its @len bytes of data, or NULL. */
static uint8_t *append_answer_record(struct dns_response *resp, uint16_t type, size_t len)
{
	uint8_t *at = resp->packet + resp->len;

	if (resp->len + 2 + RECORD_FIXED + len > resp->capacity) {
		resp->is_truncated = true;
		return NULL;
	}
	dns_put16(at, POINTER << 8 | DNS_HEADER);
	dns_put16(at + 2, type);
	dns_put16(at + 4, DNS_IN);
	memset(at + 6, 0, 4);
	dns_put16(at + 10, len);
	resp->len += 2 + RECORD_FIXED + len;
	resp->n_records++;

	return at + 2 + RECORD_FIXED;
}

bool dns_response_add_ip(struct dns_response *resp, const struct ip_addr *ip)
{
	size_t len = ip_size(ip->family);
	uint8_t *data = append_answer_record(resp, ip->family == AF_INET ? DNS_A : DNS_AAAA, len);

	if (data)
		memcpy(data, ip->bytes, len);

	return data;
}

bool dns_response_add_ptr(struct dns_response *resp, const char *name)
{
	uint8_t *data = append_answer_record(resp, DNS_PTR, strlen(name) + 2);

	if (!data)
		return false;
	for (size_t len; *name; name += len + (name[len] == '.')) {
		len = strcspn(name, ".");
		*data++ = (uint8_t)len;
		memcpy(data, name, len);
		data += len;
	}
	*data = 0;

	return true;
}

size_t dns_response_finish(struct dns_response *resp)
{
	dns_put16(resp->packet + 6, resp->n_records);
	if (resp->is_truncated)
		resp->packet[2] |= FLAG_TC;
	if (resp->has_edns) {
		uint8_t *at = resp->packet + resp->len;

		memset(at, 0, OPT_SIZE);
		at[2] = TYPE_OPT;
		dns_put16(at + 3, EDNS_UDP_SIZE);
		at[5] = resp->extended_rcode;
		at[7] = resp->dnssec_ok ? FLAG_DO : 0;
		resp->packet[11] = 1;
		resp->len += OPT_SIZE;
	}

	return resp->len;
}

size_t dns_reject_query(uint8_t *ret, const uint8_t *packet, size_t len, int code)
{
	struct dns_query q = { .question_end = DNS_HEADER };
	struct dns_response resp;
	size_t at = DNS_HEADER;

	for (unsigned int n = dns_get16(packet + 4); n > 0 && at < len; n--)
		at = dns_skip_name(packet, len, at) + 4;
	parse_edns_record(packet, len, at, &q);
	dns_response_begin(&resp, ret, DNS_UDP_SIZE, packet, &q, code);

	return dns_response_finish(&resp);
}

/* ---- upstream responses ---------------------------------------------------- */

bool dns_is_nodata(const uint8_t *response)
{
	return dns_rcode(response) == DNS_OK && dns_get16(response + 6) == 0 &&
	       !(response[2] & FLAG_TC);
}

int dns_parse_first_address(const uint8_t *response, size_t len, const struct dns_query *q,
			    struct ip_addr *ret)
{
	struct ip_addr ip = { .family = q->type == DNS_A ? AF_INET : AF_INET6 };
	const size_t size = ip_size(ip.family);
	size_t at;

	if (len < q->question_end || dns_rcode(response) != DNS_OK || dns_get16(response + 4) != 1)
		return -ENOENT;
	if (dns_get16(response + 6) == 0)
		return 0;
	at = dns_skip_name(response, len, q->question_end);
	if (at + RECORD_FIXED + size > len || dns_get16(response + at) != q->type ||
	    dns_get16(response + at + 8) != size)
		return -ENOENT;
	memcpy(ip.bytes, response + at + RECORD_FIXED, size);
	*ret = ip;

	return 1;
}

/* Servers may change the case of the name, and may omit a question that they cannot parse. */
bool dns_is_response_to(const uint8_t *answer, size_t answer_len, const uint8_t *query,
			size_t query_len)
{
	struct dns_query q;

	if (answer_len < DNS_HEADER || query_len < DNS_HEADER || !(answer[2] & FLAG_QR) ||
	    memcmp(answer, query, 2) != 0)
		return false;
	if (dns_get16(answer + 4) == 0)
		return dns_rcode(answer) != DNS_OK;
	if (dns_parse_query(query, query_len, &q) < 0 || answer_len < q.question_end)
		return false;
	for (size_t i = DNS_HEADER; i < q.question_end; i++)
		if (tolower(answer[i]) != tolower(query[i]))
			return false;

	return true;
}
