/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dns-wire - DNS wire format: parse queries and build responses
 *
 * No I/O. Only A, AAAA and PTR records are generated; upstream responses pass through unchanged.
 *
 * Source: RFC 1035, section 4; RFC 6891 for EDNS; RFC 3596 for ip6.arpa.
 */
#ifndef NAMES_DNS_WIRE_H
#define NAMES_DNS_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

#define DNS_NAME_SIZE 256   /* a name as text with NUL, without the final dot */
#define DNS_LABEL_MAX 63    /* characters per label */
#define DNS_HEADER    12    /* bytes before the question */
#define DNS_UDP_SIZE  512   /* UDP response size that every client accepts */
#define DNS_SIZE      65535 /* maximum message size */

enum { DNS_A = 1, DNS_PTR = 12, DNS_AAAA = 28, DNS_ANY = 255 };
enum { DNS_NS = 2, DNS_SOA = 6, DNS_DS = 43, DNS_DNSKEY = 48 }; /* zone records */
enum { DNS_IN = 1 };
enum {
	DNS_OK = 0,
	DNS_FORMERR = 1,
	DNS_SERVFAIL = 2,
	DNS_NXDOMAIN = 3,
	DNS_NOTIMP = 4,
	DNS_REFUSED = 5,
	DNS_BADVERS = 16 /* extended RCODE; needs EDNS */
};

struct dns_query {
	char name[DNS_NAME_SIZE]; /* lower case, "" for the root */
	unsigned int n_labels;
	uint16_t type, class;
	size_t question_end; /* offset of the end of the question section */
	bool has_edns;	     /* the response then has an OPT record, too */
	size_t last_opt_at;  /* offset of that record's type, if it is the last record; else 0 */
	bool dnssec_ok;
	uint8_t edns_version;
	size_t max_udp_response_len; /* the client's maximum UDP response size */
};

/**
 * dns_parse_query() - parse a query with a single question
 * @packet: @len bytes
 * @ret: the query
 *
 * Bytes that cannot occur in our names are replaced with 0x01.
 *
 * Return: 0; -EBADMSG if the packet must be dropped, because it is a response or shorter than a
 * header; -EINVAL for DNS_FORMERR; -EOPNOTSUPP for an opcode other than QUERY.
 */
int dns_parse_query(const uint8_t *packet, size_t len, struct dns_query *ret);

/*
 * Remove the EDNS option COOKIE from a query that is forwarded.  A client that has got a server's cookie discards all responses
 * without one (RFC 7873, section 5.3), such as ours for containers.  A signed query stays as it is.  Return: the new length.
 */
size_t dns_remove_cookie(uint8_t *packet, size_t len);

/* Parse a reverse name such as "2.0.0.10.in-addr.arpa". Return: false if it is not one. */
bool dns_parse_reverse_name(const char *name, struct ip_addr *ret);

/* A response under construction. */
struct dns_response {
	uint8_t *packet;
	size_t len, capacity;
	uint16_t n_records;
	bool is_truncated; /* a record did not fit: set TC */
	bool has_edns, dnssec_ok;
	uint8_t extended_rcode; /* upper bits of an extended RCODE */
};

/**
 * dns_response_begin() - write the header and the question section of a response
 * @resp: initialized here
 * @packet: buffer of @capacity bytes, at least DNS_UDP_SIZE
 * @query: the query's packet, at least DNS_HEADER bytes
 * @q: from dns_parse_query()
 * @code: the RCODE, such as DNS_OK
 */
void dns_response_begin(struct dns_response *resp, uint8_t *packet, size_t capacity,
			const uint8_t *query, const struct dns_query *q, int code);
/* Add a record with TTL 0. Return: false if it does not fit. */
bool dns_response_add_ip(struct dns_response *resp, const struct ip_addr *ip);
bool dns_response_add_ptr(struct dns_response *resp, const char *name);
/* Finish the response. Return: its length in bytes. */
size_t dns_response_finish(struct dns_response *resp);

/*
 * Respond with @code to a query of at least DNS_HEADER bytes that dns_parse_query() has rejected:
 * without a question, and with OPT if the query has it.  @ret: DNS_UDP_SIZE bytes.  Return: the length.
 */
size_t dns_reject_query(uint8_t *ret, const uint8_t *packet, size_t len, int code);

static inline uint16_t dns_get16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static inline void dns_put16(uint8_t *at, size_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
}

/* The RCODE of a response of at least DNS_HEADER bytes. */
static inline int dns_rcode(const uint8_t *packet)
{
	return packet[3] & 15;
}

/* Whether a response of at least DNS_HEADER bytes is complete, and has neither error nor answer. */
bool dns_is_nodata(const uint8_t *response);

/*
 * The address in the first record of a response to @q.  Return: 1; 0 if it has no error and no
 * records (NODATA); -ENOENT for any other response.
 */
int dns_parse_first_address(const uint8_t *response, size_t len, const struct dns_query *q,
			    struct ip_addr *ret);

/**
 * dns_is_response_to() - whether a response matches a query's ID and question
 * @answer: @answer_len bytes
 * @query: @query_len bytes, with the ID that was sent
 */
bool dns_is_response_to(const uint8_t *answer, size_t answer_len, const uint8_t *query,
			size_t query_len);

#endif
