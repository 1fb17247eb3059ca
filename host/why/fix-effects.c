/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fix-effects - see fix-effects.h */
#include "host/why/fix-effects.h"

#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/network/network.h"

#define NOTE_SIZE 512

/* The first row of a table applies whose @words, which "|" separates, have one that is in the fix. */
struct effect {
	const char *words, *sentence;
};

static const struct effect openings[] = {
	{ "--allow-egress-", "This opens it to all containers of that network." },
	{ "--allow-ingress-",
	  "This opens it in all containers of that network, to the entry's clients." },
	{ " network connect | to networks of ", "This opens the container and those of that "
						"network to each other, and lets it reach what "
						"they reach." },
	{ "-o host-access=",
	  "This opens this host and all containers of that network to each other." },
	{ "pin=false", "This lets every container of that overlay send from any address." },
	{ "gateway_mode=nat", "This opens that network's containers and this host to each other." },
	{ "dev heddle-shim", "This opens that container to this host and its other containers, and "
			     "this host's ports to it." },
	{ "ip_forward=1|forwarding=1",
	  "This host then routes for other machines too, unless its firewall drops that." },
	{ "rp_filter=2",
	  "That interface then admits every source address to which this host has a route." },
	{ " lookup main", "That traffic then bypasses the other routing rules, such as a VPN's." },
	{ "listen on all addresses", "This opens the port to everyone who reaches the container's "
				     "addresses or published ports." },
	{ NULL }
};

/* A saved ruleset would bring back the rules of containers that are gone. */
static const struct effect ends[] = {
	{ "nft insert |nft add | -j ACCEPT| -j RETURN|FORWARD ACCEPT",
	  "This lasts until the next reboot or reload of the firewall. To keep it, follow \"Save "
	  "and "
	  "reload your own rules\" in heddle's docs/nftables.md; do not save the live ruleset." },
	{ "sysctl -w ", "This lasts until the next reboot. To keep it, set it in /etc/sysctl.d." },
	{ "ip route add |ip route replace | rule add |ethtool -K |tc qdisc del ",
	  "This lasts until the next reboot. To keep it, add it to this host's network "
	  "configuration." },
	{ NULL }
};

/* Return: the text that follows the first of @words that @fix has, or NULL. */
static const char *find_after(const char *fix, const char *words)
{
	AUTO_FREE char *copy = xstrdup(words);
	char *rest = copy;

	for (const char *word; (word = strsep(&rest, "|"));)
		if (strstr(fix, word))
			return strstr(fix, word) + strlen(word);

	return NULL;
}

static const char *find_sentence(const struct effect *row, const char *fix)
{
	while (row->words && !find_after(fix, row->words))
		row++;

	return row->sentence;
}

/* Appends @lead and the first word of @text, unless that is NULL.  Return: whether it is a network's subnet. */
static bool append_match(const struct why *w, char *note, const char *lead, const char *text)
{
	AUTO_FREE char *word = text ? xstrndup(text, strcspn(text, " `")) : NULL;
	const struct network *net = NULL;
	struct ip_net subnet;

	if (!word)
		return false;
	if (strchr(word, '/') && ip_net_parse(word, &subnet) == 0)
		net = find_network_by_ip(w, &subnet.addr);
	text_append(note, NOTE_SIZE, " ", "%s %s%s", lead, strchr(word, '/') ? "all of " : "",
		    word);
	if (net)
		text_append(note, NOTE_SIZE, " ", "(the network %s)", net->name);

	return net;
}

/* @rule: a command of rule-command.c */
static void describe_rule(const struct why *w, const char *rule, char *note)
{
	const char *source = find_after(rule, " -s | ip saddr | ip6 saddr | from | --ctorigsrc ");
	const bool is_local = find_after(rule, "src-type LOCAL|saddr type local");
	AUTO_FREE char *vxlan = xasprintf("port %u", w->probe_packet.vxlan_port);
	const bool is_tunnel = w->probe_packet.vxlan_port && strstr(rule, vxlan);
	bool has_network;

	text_append(note, NOTE_SIZE, " ", "This admits%s",
		    find_after(rule, "ESTABLISHED|established") ? " the replies to connections"
								: " such packets");
	has_network = append_match(w, note, "from", source);
	if (!source)
		text_append(note, NOTE_SIZE, " ", "from %s", is_local ? "this host" : "any source");
	(void)append_match(w, note, "on", find_after(rule, " -i | iifname | -o | oifname "));
	has_network |= append_match(w, note, "to", find_after(rule, " -d | daddr | to "));
	text_append(note, NOTE_SIZE, "", ".%s%s",
		    has_network ? " For a single container, give it a fixed address, and put that "
				  "into the rule."
				: "",
		    is_tunnel && !strstr(rule, "heddle-wg")
			    ? " Every other node needs such a rule too."
			    : "");
}

/* Appends a sentence if the fix has an address that its container will lose. */
static void describe_dynamic_address(const struct why *w, char *note)
{
	AUTO_FREE char *copy = xstrdup(w->fix);
	char *rest = copy;
	struct ip_addr ip;

	for (char *word; (word = strsep(&rest, " []'/=,"));) {
		if (*word && word[strlen(word) - 1] == '.')
			word[strlen(word) - 1] = '\0';
		if (strchr(word, '.'))
			word[strcspn(word, ":")] = '\0';
		if (ip_parse(word, &ip) == 0 && is_dynamic_container_address(w, &ip)) {
			text_append(
				note, NOTE_SIZE, " ",
				"It fits only until the container at %s gets another address, and "
				"then applies to whoever gets that one; give it a fixed address.",
				word);
			return;
		}
	}
}

const char *fix_get_opening(const char *fix)
{
	return find_sentence(openings, fix);
}

void fix_add_effects(const struct why *w, json_t *answer)
{
	const char *end = find_sentence(ends, w->fix), *opening = fix_get_opening(w->fix);
	char opens[NOTE_SIZE] = "", lasts[NOTE_SIZE] = "";

	/* Of two rules, the first only accepts the replies of the second. */
	if (find_after(
		    w->fix,
		    "nft insert |nft add | -j ACCEPT| -j RETURN| allow proto | allow out proto "))
		describe_rule(w, find_after(w->fix, " && |`") ?: w->fix, opens);
	else if (opening)
		text_append(opens, NOTE_SIZE, "", "%s", opening);
	if (end && find_after(w->fix, "ip netns exec |nsenter "))
		end = "This lasts until the container restarts. To keep it, add it to the "
		      "container's own set-up.";
	if (end)
		text_append(lasts, NOTE_SIZE, "", "%s", end);
	if (end || *opens ||
	    find_after(w->fix, "container's address, |its address, |or the address |-except="))
		describe_dynamic_address(w, lasts);
	if (*opens)
		json_object_set_new(answer, "opens", escape_to_json_string(opens));
	if (*lasts)
		json_object_set_new(answer, "lasts", escape_to_json_string(lasts));
}
