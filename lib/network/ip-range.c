/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ip-range - see ip-range.h */
#include "lib/network/ip-range.h"

#include <stdio.h>
#include <string.h>

#include "lib/network/network.h"

/* Whether the bounds of @s are those of @block, with or without its first address. */
static bool fills_block(const struct network_subnet *s, const struct ip_net *block)
{
	const struct ip_addr first = ip_net_first(block), last = ip_net_last(block);
	struct ip_addr second = first;

	(void)ip_next(&second);

	return ip_is_set(&block->addr) && ip_equal(&s->range_last, &last) &&
	       (ip_equal(&s->range_first, &first) || ip_equal(&s->range_first, &second));
}

void ip_range_clear(struct network_subnet *s)
{
	s->range_first = s->range_last = (struct ip_addr){ 0 };
	s->ip_range_cidr = (struct ip_net){ 0 };
}

void ip_range_set_block(struct network_subnet *s, struct ip_net block)
{
	ip_range_clear(s);
	if (!ip_is_set(&block.addr))
		return;
	s->range_first = ip_net_first(&block);
	s->range_last = ip_net_last(&block);
	s->ip_range_cidr = block;
}

void ip_range_set_bounds(struct network_subnet *s, struct ip_addr first, struct ip_addr last)
{
	struct ip_net block = ip_host_net(&first);

	while (block.len > 0 && !ip_net_contains(&block, &last))
		block.len--;
	block.addr = ip_net_first(&block);
	s->range_first = first;
	s->range_last = last;
	s->ip_range_cidr = fills_block(s, &block) ? block : (struct ip_net){ 0 };
	if (fills_block(s, &s->subnet))
		ip_range_clear(s);
}

void ip_range_narrow(struct network_subnet *s, struct ip_addr first, struct ip_addr last)
{
	if (!ip_range_is_set(s)) {
		s->range_first = ip_net_first(&s->subnet);
		s->range_last = ip_net_last(&s->subnet);
	}
	if (ip_range_contains(s, &first))
		s->range_first = first;
	if (ip_range_contains(s, &last))
		s->range_last = last;
	if (!ip_is_set(&s->ip_range_cidr.addr) && fills_block(s, &s->subnet))
		ip_range_clear(s);
}

void ip_range_copy(struct network_subnet *to, const struct network_subnet *from)
{
	to->range_first = from->range_first;
	to->range_last = from->range_last;
	to->ip_range_cidr = from->ip_range_cidr;
}

bool ip_range_is_set(const struct network_subnet *s)
{
	return ip_is_set(&s->range_first);
}

bool ip_range_contains(const struct network_subnet *s, const struct ip_addr *ip)
{
	if (!ip_net_contains(&s->subnet, ip))
		return false;

	return !ip_range_is_set(s) ||
	       (ip_cmp(&s->range_first, ip) <= 0 && ip_cmp(ip, &s->range_last) <= 0);
}

bool ip_range_is_same(const struct network_subnet *a, const struct network_subnet *b)
{
	char one[IP_RANGE_STRLEN], other[IP_RANGE_STRLEN];

	return strcmp(ip_range_format(a, one) ?: "", ip_range_format(b, other) ?: "") == 0;
}

static const char *format_bounds(const struct network_subnet *s, char buf[IP_RANGE_STRLEN])
{
	char first[IP_STRLEN], last[IP_STRLEN];

	if (!ip_range_is_set(s))
		return NULL;
	snprintf(buf, IP_RANGE_STRLEN, "%s-%s", ip_str(&s->range_first, first),
		 ip_str(&s->range_last, last));

	return buf;
}

const char *ip_range_format(const struct network_subnet *s, char buf[IP_RANGE_STRLEN])
{
	if (fills_block(s, &s->ip_range_cidr))
		return ip_net_str(&s->ip_range_cidr, buf);
	return format_bounds(s, buf);
}

const char *ip_range_format_exact(const struct network_subnet *s, char buf[IP_RANGE_STRLEN])
{
	if (!ip_equal(&s->range_first, &s->ip_range_cidr.addr))
		return format_bounds(s, buf);

	return ip_range_format(s, buf);
}
