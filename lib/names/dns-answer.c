/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-answer - see dns-answer.h */
#include "lib/names/dns-answer.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "lib/names/dns-wire.h"

#define FLAG_TC	       0x02
#define POINTER	       0xc0
#define TYPE_CNAME     5
#define QUESTION_FIXED 4  /* type, class */
#define RECORD_FIXED   10 /* type, class, TTL, length */
#define POINTERS_MAX   32 /* per name */

/* A name in wire format, without compression and in lower case. */
struct wire_name {
	uint8_t bytes[DNS_NAME_SIZE - 1];
	size_t len;
};

struct record {
	struct wire_name owner;
	uint16_t type, class;
	size_t ttl_offset, data_offset; /* offsets */
	size_t data_len;
};

/* A cursor in the answer section. */
struct reader {
	const uint8_t *packet;
	size_t len, offset;
	unsigned int records_left; /* records */
};

/* Return: the offset after the name at @offset; 0 if it is malformed. */
static size_t read_name(const struct reader *reader, size_t offset, struct wire_name *ret)
{
	unsigned int pointers = 0;
	size_t end = 0;

	ret->len = 0;
	while (offset < reader->len) {
		const size_t label = reader->packet[offset];

		if ((label & POINTER) == POINTER) {
			if (offset + 2 > reader->len || ++pointers > POINTERS_MAX)
				return 0;
			end = end ?: offset + 2;
			offset = dns_get16(reader->packet + offset) & ~(POINTER << 8);
			continue;
		}
		if (label > DNS_LABEL_MAX || offset + 1 + label > reader->len ||
		    ret->len + 1 + label > sizeof(ret->bytes))
			return 0;
		/* No length is the code of a letter. */
		for (size_t i = 0; i <= label; i++)
			ret->bytes[ret->len++] = (uint8_t)tolower(reader->packet[offset++]);
		if (label == 0)
			return end ?: offset;
	}

	return 0;
}

static bool is_same_name(const struct wire_name *a, const struct wire_name *b)
{
	return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* Return: whether the packet has one well-formed question. */
static bool begin_answers(const uint8_t *packet, size_t len, struct reader *ret,
			  struct wire_name *ret_question)
{
	size_t offset;

	*ret = (struct reader){ .packet = packet, .len = len };
	if (len < DNS_HEADER || dns_get16(packet + 4) != 1)
		return false;
	offset = read_name(ret, DNS_HEADER, ret_question);
	ret->offset = offset + QUESTION_FIXED;
	ret->records_left = dns_get16(packet + 6);

	return offset > 0 && ret->offset <= len;
}

/* Return: false at the end, or at a malformed record, where @reader->records_left is not 0. */
static bool read_record(struct reader *reader, struct record *ret)
{
	const size_t offset =
		reader->records_left > 0 ? read_name(reader, reader->offset, &ret->owner) : 0;

	if (offset == 0 || offset + RECORD_FIXED > reader->len)
		return false;
	ret->type = dns_get16(reader->packet + offset);
	ret->class = dns_get16(reader->packet + offset + 2);
	ret->ttl_offset = offset + 4;
	ret->data_offset = offset + RECORD_FIXED;
	ret->data_len = dns_get16(reader->packet + offset + 8);
	if (ret->data_offset + ret->data_len > reader->len)
		return false;
	reader->offset = ret->data_offset + ret->data_len;
	reader->records_left--;

	return true;
}

static void add_address(const uint8_t *packet, const struct record *record,
			struct dns_answer *answer)
{
	struct ip_addr ip = { .family = record->type == DNS_A ? AF_INET : AF_INET6 };

	if (record->data_len != ip_size(ip.family) || answer->n_addresses == DNS_ANSWER_ADDRESSES)
		return;
	memcpy(ip.bytes, packet + record->data_offset, record->data_len);
	answer->addresses[answer->n_addresses++] = ip;
}

/*
 * Add the addresses of @name.  Without any, replace it by the target of its CNAME record.
 * Return: 1 if it was replaced; 0; -EBADMSG.
 */
static int resolve_name(struct reader reader, struct wire_name *name, struct dns_answer *answer)
{
	struct wire_name target = { .len = 0 };
	struct record record;

	while (read_record(&reader, &record)) {
		if (record.class != DNS_IN || !is_same_name(&record.owner, name))
			continue;
		if (record.type == DNS_A || record.type == DNS_AAAA)
			add_address(reader.packet, &record, answer);
		else if (record.type == TYPE_CNAME &&
			 read_name(&reader, record.data_offset, &target) !=
				 record.data_offset + record.data_len)
			return -EBADMSG;
	}
	if (reader.records_left > 0 && !(reader.packet[2] & FLAG_TC))
		return -EBADMSG;
	if (answer->n_addresses > 0 || target.len == 0)
		return 0;
	*name = target;

	return 1;
}

int dns_answer_parse(const uint8_t *response, size_t len, struct dns_answer *ret)
{
	struct dns_answer found = { .n_addresses = 0 };
	struct wire_name name;
	struct reader reader = { 0 };
	int r = 1;

	if (len >= DNS_HEADER && dns_rcode(response) != DNS_OK)
		r = 0;
	else if (!begin_answers(response, len, &reader, &name))
		r = -EBADMSG;
	for (int aliases = 0; r > 0 && aliases <= DNS_ANSWER_ALIASES; aliases++)
		r = resolve_name(reader, &name, &found);
	if (r < 0)
		return r;
	*ret = found;

	return 0;
}

void dns_answer_limit_ttls(uint8_t *response, size_t len, uint32_t seconds)
{
	struct record record;
	struct reader reader;

	if (!begin_answers(response, len, &reader, &record.owner))
		return;
	while (read_record(&reader, &record)) {
		uint8_t *ttl = response + record.ttl_offset;

		if (((uint32_t)dns_get16(ttl) << 16 | dns_get16(ttl + 2)) <= seconds)
			continue;
		dns_put16(ttl, seconds >> 16);
		dns_put16(ttl + 2, seconds & 0xffff);
	}
}
