/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-spec - parse the value of -p; see published-ports.h */
#include "host/attachments/published-ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/ip.h"
#include "lib/base/port-mapping.h"

#define TEXT_MAX 128 /* bytes; the longest valid value has 79 */

static int port_spec_error(const char *text, struct err *e, const char *what, const char *value)
{
	return err_cni(e, CNI_E_CONFIG, "publish %.64s: %s: \"%.64s\"", text, what, value);
}

/* Cuts @text at its last @c.  Return: the text after it, NULL if there is no @c. */
static char *split_at_last(char *text, char c)
{
	char *at = strrchr(text, c);

	if (!at)
		return NULL;
	*at = '\0';

	return at + 1;
}

static int port_parse_host_ip(char *text, struct ip_addr *ret)
{
	size_t len = strlen(text);

	if (len == 0)
		return 0;
	if (*text != '[')
		return ip_parse(text, ret) == 0 && ret->family == AF_INET ? 0 : -EINVAL;
	if (text[len - 1] != ']')
		return -EINVAL;
	text[len - 1] = '\0';

	return ip_parse(text + 1, ret);
}

static int port_parse_proto(const char *text, uint8_t *ret)
{
	const uint8_t proto = ip_protocol_find_number(text);

	if (!ip_protocol_has_ports(proto))
		return -EINVAL;
	*ret = proto;

	return 0;
}

int port_spec_parse(const char *text, struct port_spec *ret, struct err *e)
{
	struct port_spec spec = { .proto = IPPROTO_TCP };
	char copy[TEXT_MAX], *host_ip = copy, *host, *port, *proto;

	if (strchr(text, ','))
		return port_spec_error(text, e,
				       "expected one port or range: repeat -p for a second one",
				       text);
	if (strlen(text) >= sizeof(copy))
		return port_spec_error(text, e, "it is longer than 127 characters", text);
	strcpy(copy, text);
	proto = split_at_last(copy, '/');
	port = split_at_last(copy, ':');
	host = port ? split_at_last(copy, ':') : NULL;
	if (!port) { /* PORT */
		port = copy;
		host = host_ip = copy + strlen(copy);
	} else if (!host) { /* HOSTPORT:PORT */
		host = copy;
		host_ip = copy + strlen(copy);
	}
	if (proto && port_parse_proto(proto, &spec.proto) < 0)
		return port_spec_error(text, e, "the protocol is not tcp, udp or sctp", proto);
	if (decimal_parse_port_range(port, &spec.container_port, &spec.last_container_port) < 0)
		return port_spec_error(
			text, e, "the container's port is not a port or range from 1 to 65535",
			port);
	if (*host && decimal_parse_port_range(host, &spec.host_port, &spec.last_host_port) < 0)
		return port_spec_error(text, e,
				       "the host's port is not a port or range from 1 to 65535",
				       host);
	if (port_parse_host_ip(host_ip, &spec.host_ip) < 0)
		return port_spec_error(text, e,
				       "not an IPv4 address or an IPv6 address in brackets",
				       host_ip);
	if (spec.host_port && spec.last_container_port != spec.container_port &&
	    port_spec_needs_host_port(&spec))
		return port_spec_error(text, e, "the ranges of host and container differ in length",
				       text);
	*ret = spec;

	return 0;
}

void port_spec_append_mapping(const struct port_spec *spec, uint16_t host_port, uint16_t port,
			      json_t *list)
{
	const struct port_mapping mapping = {
		.proto = spec->proto,
		.host_port = host_port,
		.container_port = port,
		.host_ip = spec->host_ip,
		.engine_forwards_without_dnat = spec->engine_forwards_without_dnat,
		.obeys_input_rules = spec->obeys_input_rules,
		.ipv6_obeys_input_rules = spec->ipv6_obeys_input_rules,
		.list_only_restricts = spec->obeys_input_rules || spec->ipv6_obeys_input_rules,
	};

	(void)json_array_append_new(list, port_mapping_to_json(&mapping));
}
