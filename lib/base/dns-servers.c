/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-servers - see dns-servers.h */
#include "lib/base/dns-servers.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

/* The addresses of heddle-names (lib/names/zone-file.h), which must not forward to itself. */
static bool is_own_server(const struct ip_addr *ip)
{
	struct ip_net own;

	(void)ip_net_parse(ip->family == AF_INET ? "169.254.53.0/24" : "fd53:6865:6464:6c65::/120",
			   &own);

	return ip_net_contains(&own, ip);
}

static int add_server(struct dns_servers *servers, const char *text, struct err *e)
{
	struct text_position bad_char;
	struct ip_addr ip;
	int r;

	if (text_find_invalid_char(text, strlen(text), &bad_char))
		return err_cni(e, CNI_E_CONFIG, "DNS server \"%.64s\" contains %s", text,
			       bad_char.char_name);
	if (text[strcspn(text, "\r\n")]) {
		r = err_cni(e, CNI_E_CONFIG, "DNS server \"%.64s\" contains a line break", text);
		return err_advise(e, r, ": ", "put only commas between servers");
	}
	if (ip_parse(text, &ip) < 0)
		return err_cni(e, CNI_E_CONFIG, "DNS server \"%.64s\" is not an IP address", text);
	if (is_own_server(&ip)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "DNS server %s is heddle's own, which containers use anyway", text);
		return err_advise(e, r, ": ", "leave it out");
	}
	if (ip_is_unspecified(&ip) || ip_is_multicast(&ip) ||
	    (ip.family == AF_INET6 && ip_is_link_local(&ip))) {
		r = err_cni(e, CNI_E_CONFIG, "DNS server %s cannot be queried", text);
		return err_advise(e, r, ": ",
				  "give a unicast address that needs no interface name");
	}
	for (size_t i = 0; i < servers->count; i++)
		if (ip_equal(&servers->list[i], &ip))
			return 0;
	if (servers->count == DNS_SERVERS_MAX)
		return err_cni(e, CNI_E_CONFIG, "too many DNS servers: a network can have %d",
			       DNS_SERVERS_MAX);
	servers->list[servers->count++] = ip;

	return 0;
}

int dns_servers_add_text(struct dns_servers *servers, const char *text, struct err *e)
{
	AUTO_FREE char *copy = xstrdup(text);
	char *rest = copy;
	int r = 0;

	while (r == 0 && rest)
		r = add_server(servers, strsep(&rest, ","), e);

	return r;
}

int dns_servers_add_json(const struct jnode *array, void *servers, struct err *e)
{
	int r = jn_array(array, e);

	for (size_t i = 0; r == 0 && i < jn_count(array); i++) {
		const struct jnode item = jn_item(array, i);
		struct err why = { 0 };
		const char *text;

		r = jn_str(&item, &text, e);
		if (r == 0 && add_server(servers, text, &why) < 0) {
			r = jn_error(&item, e, "%s", why.msg);
			r = err_inherit(e, r, &why);
		}
	}

	return r;
}

bool dns_servers_remove(struct dns_servers *servers, const struct ip_addr *ip)
{
	for (size_t i = 0; i < servers->count; i++) {
		if (!ip_equal(&servers->list[i], ip))
			continue;
		servers->count--;
		memmove(&servers->list[i], &servers->list[i + 1],
			(servers->count - i) * sizeof(*servers->list));
		return true;
	}

	return false;
}

char *dns_servers_format(const struct dns_servers *servers)
{
	char text[DNS_SERVERS_MAX * IP_STRLEN] = "", ip[IP_STRLEN];

	for (size_t i = 0; i < servers->count; i++)
		text_append(text, sizeof(text), ",", "%s", ip_str(&servers->list[i], ip));

	return servers->count > 0 ? xstrdup(text) : NULL;
}

json_t *dns_servers_to_json(const struct dns_servers *servers)
{
	return servers->count > 0 ? ip_list_json(servers->list, servers->count) : NULL;
}
