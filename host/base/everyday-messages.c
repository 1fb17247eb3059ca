/* SPDX-License-Identifier: GPL-2.0-or-later */
/* everyday-messages - see everyday-messages.h */
#include "host/base/everyday-messages.h"

#include <linux/rtnetlink.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define N_GROUPS  3				 /* the whole match, {1} and {2} */
#define NAME	  "([[:alnum:]][[:alnum:]_.-]*)" /* safe in a suggested command */
#define JOIN_STEP "run `heddle cluster join - ADDRESS`, which reads the token from stdin"

/*
 * In a cause or a step, {1} and {2} are the groups of the pattern, {names} are the names in Docker's list of
 * endpoints, and {subnet} is the subnet of this host.
 */
static const struct rewording {
	const char *pattern; /* a POSIX extended regular expression */
	const char *cause, *next_step;
	bool prints_step_without_tty;
} rewordings[] = {
	{ "^heddle: warning: Docker created network " NAME ", and docker network inspect",
	  "this change is lost when Docker recreates {1}",
	  "put it into the Compose file or script too" },
	{ "^heddle: invalid pool request: Pool overlaps [^;]*; (.*)", "the subnet is in use: {1}",
	  "choose another --subnet" },
	{ "^heddle: cannot create a [a-z]+ scoped network when .*systemctl start heddle-netd$",
	  "a network across hosts needs a cluster, and netd is not running",
	  "run `heddle cluster init` or `heddle cluster join`; if this host is in a cluster "
	  "already, run `systemctl start heddle-netd`" },
	{ "^heddle: [^\"]*network " NAME " has active endpoints \\(.*\"([^\"]*)\\)$",
	  "network {1} still has containers: {names}{2}",
	  "stop them, or run `heddle network disconnect {1} CONTAINER` for each; both interrupt "
	  "their traffic" },
	{ "^heddle cluster join: missing argument ADDRESS$",
	  "a token and the address of a node are both needed", JOIN_STEP, true },
	{ "^heddle: join: heddle-join-[^ ]* has no address",
	  "the token must come before the address", JOIN_STEP, true },
	{ "^heddle attach: (\".*\" is one argument too many)$", "{1}",
	  "name a network with --network: `heddle attach --network NETWORK TARGET`", true },
	{ "^heddle: heddle has no command 'uninstall'", "there is no command 'uninstall'",
	  "to remove heddle, follow \"Remove heddle\" in docs/upgrade.md", true },
	{ "invalid entry \"lan([:/][[:alnum:]/-]*)?\": a client is ",
	  "\"lan\" is valid only in --allow-egress, not in --allow-ingress",
	  "to allow the clients in this host's subnet, write {subnet}{1}", true },
	{ "invalid entry \"host([:/][^\"]*)?\": a client is ",
	  "\"host\" is valid only in --allow-egress, not in --allow-ingress",
	  "omit it, as this host is always allowed; to allow no other client, write none", true },
};

/* Finds the IPv4 subnet that has the default gateway.  Return: whether there is one. */
static bool find_host_subnet(struct ip_net *ret)
{
	AUTO(route_list_clear) struct route_list routes = { 0 };
	AUTO(addr_list_clear) struct addr_list own = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    route_list_all(nl, AF_INET, &routes, NULL) < 0 || addr_list_all(nl, 0, &own, NULL) < 0)
		return false;
	for (size_t i = 0; i < routes.count; i++) {
		const struct route *route = &routes.list[i];

		if (route->dst.len != 0 || route->table != RT_TABLE_MAIN)
			continue;
		for (size_t k = 0; k < own.count; k++) {
			const struct ip_net *net = &own.list[k].net;

			if (ip_net_contains(net, &route->gw)) {
				*ret = (struct ip_net){ ip_net_first(net), net->len };
				return true;
			}
		}
	}

	return false;
}

static void write_host_subnet(FILE *to)
{
	char text[IP_NET_STRLEN];
	struct ip_net subnet;

	fputs(find_host_subnet(&subnet) ? ip_net_str(&subnet, text) : "ADDRESS/PREFIX", to);
}

/* Writes `name:"a" id:"1", name:"b" id:"2" node:"n"` as "a, b on n". */
static void write_endpoint_names(FILE *to, const char *message)
{
	const char *separator = "";

	for (const char *at = message; *at; at++) {
		const bool is_node = strncmp(at, "node:\"", strlen("node:\"")) == 0;
		const char *value;

		if (!is_node && strncmp(at, "name:\"", strlen("name:\"")) != 0)
			continue;
		value = strchr(at, '"') + 1;
		fprintf(to, "%s%.*s", is_node ? " on " : separator, (int)strcspn(value, "\""),
			value);
		separator = ", ";
	}
}

static void write_group(FILE *to, const char *message, const regmatch_t *group)
{
	if (group->rm_so >= 0)
		fprintf(to, "%.*s", (int)(group->rm_eo - group->rm_so), message + group->rm_so);
}

/* Returns @text with its placeholders filled in; owned by the caller. */
static char *fill_placeholders(const char *text, const char *message, const regmatch_t *groups)
{
	char *ret = NULL;
	size_t size;
	FILE *to = xcheck_alloc(open_memstream(&ret, &size));

	for (const char *at = text; *at; at++) {
		if (*at != '{') {
			fputc(*at, to);
			continue;
		}
		if (strncmp(at, "{names}", strlen("{names}")) == 0)
			write_endpoint_names(to, message);
		else if (strncmp(at, "{subnet}", strlen("{subnet}")) == 0)
			write_host_subnet(to);
		else
			write_group(to, message, &groups[at[1] - '0']);
		at += strcspn(at, "}");
	}

	return xcheck_alloc(fclose(to) == 0 ? ret : NULL);
}

bool everyday_message_find(const char *message, struct everyday_message *ret)
{
	for (size_t i = 0; i < ARRAY_SIZE(rewordings); i++) {
		const struct rewording *row = &rewordings[i];
		regmatch_t groups[N_GROUPS];
		regex_t pattern;
		bool matches;

		if (regcomp(&pattern, row->pattern, REG_EXTENDED) != 0)
			continue;
		matches = regexec(&pattern, message, N_GROUPS, groups, 0) == 0;
		regfree(&pattern);
		if (!matches)
			continue;
		ret->cause = fill_placeholders(row->cause, message, groups);
		ret->next_step = fill_placeholders(row->next_step, message, groups);
		ret->prints_step_without_tty = row->prints_step_without_tty;
		return true;
	}

	return false;
}

void everyday_message_clear(struct everyday_message *message)
{
	free(message->cause);
	free(message->next_step);
}
