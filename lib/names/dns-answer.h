/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dns-answer - find the addresses in an upstream server's response
 *
 * An egress list opens these addresses, so only those of the queried name count: records in the
 * answer section, of class IN, whose owner is that name or is reached from it through CNAME records.
 *
 * Source: RFC 1035, section 4.1; RFC 2181, sections 8 and 10.1.
 */
#ifndef NAMES_DNS_ANSWER_H
#define NAMES_DNS_ANSWER_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

#define DNS_ANSWER_ADDRESSES 256 /* further ones are ignored */
#define DNS_ANSWER_ALIASES   16	 /* CNAME records that are followed */

struct dns_answer {
	struct ip_addr addresses[DNS_ANSWER_ADDRESSES];
	size_t n_addresses;
};

/**
 * dns_answer_parse() - collect the A and AAAA records for a response's question
 * @response: @len bytes, of which the caller has checked ID and question (dns_is_response_to())
 * @ret: has no addresses if the response is an error
 *
 * A response with the flag TC may end in the middle of a record.
 *
 * Return: 0; -EBADMSG if the question or the answer section is malformed.
 */
int dns_answer_parse(const uint8_t *response, size_t len, struct dns_answer *ret);

/* Lower the TTLs in the answer section to at most @seconds. */
void dns_answer_limit_ttls(uint8_t *response, size_t len, uint32_t seconds);

#endif
