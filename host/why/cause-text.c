/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cause-text - the arguments and placeholders of a cause's texts; see causes.h */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/netns-target.h"
#include "host/why/causes.h"
#include "host/why/fix-text.h"
#include "host/why/probe.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/proc-walk.h"

static char *next_cause_arg_buffer(void)
{
	static char buffers[16][IP_STRLEN + 2];
	static unsigned int n;

	return buffers[n++ % ARRAY_SIZE(buffers)];
}

const char *cause_arg_int(long long number)
{
	char *buf = next_cause_arg_buffer();

	snprintf(buf, IP_STRLEN, "%lld", number);

	return buf;
}

const char *cause_arg_ip(const struct ip_addr *ip)
{
	return ip_str(ip, next_cause_arg_buffer());
}

const char *cause_arg_target(const struct ip_addr *ip)
{
	char *buf = next_cause_arg_buffer(), text[IP_STRLEN];

	snprintf(buf, IP_STRLEN + 2, ip->family == AF_INET6 ? "[%s]" : "%s", ip_str(ip, text));

	return buf;
}

const char *netns_exec_prefix(const struct why *w, const struct why_end_point *point)
{
	AUTO_FREE pid_t *pids = NULL;
	static char text[128];

	if (!point->is_container)
		return "";
	if (!w->is_caller_unprivileged && isalnum((unsigned char)*point->netns_name) &&
	    shell_word_is_plain(point->netns_name))
		snprintf(text, sizeof(text), "ip netns exec %s ", point->netns_name);
	else /* The owner of a rootless container has all capabilities in its user namespace. */
		snprintf(text, sizeof(text), "nsenter --target %d --net %s",
			 proc_list_netns_pids(point->netns, &pids) > 0 ? pids[0] : 0,
			 w->is_caller_unprivileged ? "--user --preserve-credentials " : "");

	return text;
}

/* The value of the placeholder whose name is the @len bytes at @key; NULL if it is unknown. */
static const char *expand_placeholder(const char *key, size_t len, const struct why *w,
				      const char *const args[])
{
	/* Not by cause_arg_ip() and cause_arg_int(), whose buffers hold @args. */
	static char ip[IP_STRLEN], port[sizeof("65535")], dnat_port[sizeof(port)],
		vxlan[sizeof(port)];
	const struct {
		const char *key, *value;
	} placeholders[] = {
		{ "client", w ? w->client.name : NULL },
		{ "server", w ? w->server.name : NULL },
		{ "host", w ? w->target_host : NULL },
		{ "target", w ? w->target_arg : NULL },
		{ "ip", w ? ip_str(&w->target_ip, ip) : NULL },
		{ "port", w ? port : NULL },
		{ "dnat-port", w ? dnat_port : NULL },
		{ "vxlan", w ? vxlan : NULL },
		{ "proto", w ? portmappings_proto_name(w->proto) : NULL },
	};

	snprintf(port, sizeof(port), "%d", w ? w->target_port : 0);
	snprintf(dnat_port, sizeof(dnat_port), "%d", w ? w->dnat_port : 0);
	snprintf(vxlan, sizeof(vxlan), "%d", w ? w->probe_packet.vxlan_port : 0);
	if (len == 1 && *key >= '1' && *key <= '9')
		return args[*key - '0'];
	for (size_t i = 0; i < ARRAY_SIZE(placeholders); i++)
		if (strlen(placeholders[i].key) == len &&
		    strncmp(placeholders[i].key, key, len) == 0)
			return placeholders[i].value;

	return NULL;
}

char *cause_expand_text(const char *text, bool is_fix, const struct why *w,
			const char *const args[])
{
	char *ret = NULL;
	size_t size;
	FILE *out = xcheck_alloc(open_memstream(&ret, &size));

	for (const char *at = text; *at;) {
		const size_t len = *at == '{' ? strcspn(at + 1, "}") : 0;
		const bool is_verbatim = len == 2 && at[1] == '=';
		const char *value = len > 0 ? expand_placeholder(at + 1 + is_verbatim,
								 len - is_verbatim, w, args)
					    : NULL;

		if (w && (strncmp(at, "{in-client} ", 12) == 0 ||
			  strncmp(at, "{in-server} ", 12) == 0)) {
			fputs(netns_exec_prefix(w, at[4] == 'c' ? &w->client : &w->server), out);
			at += 12;
			continue;
		}
		if (!value)
			fputc(*at, out);
		else if (is_fix && !is_verbatim && strcmp(text, "{1}") != 0)
			fix_write_value(out, text, at, len + 2, value);
		else
			fputs(value, out);
		at += value ? len + 2 : 1;
	}

	return xcheck_alloc(fclose(out) == 0 ? ret : NULL);
}

char *cause_format_target_port(const struct why *w, uint16_t port)
{
	struct ip_addr ip;

	if (ip_parse(w->target_host, &ip) == 0)
		return xasprintf("port %u", port);
	return fix_format("{1}:{2}", w->target_host, cause_arg_int(port));
}
