/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fix-effects - see fix-effects.h */
#include "host/why/fix-effects.h"

#include <string.h>

#include "host/networks/ownership.h"
#include "host/why/address-owner.h"
#include "host/why/why.h"
#include "lib/base/escape.h"
#include "lib/base/text.h"
#include "lib/network/network.h"

#define NOTE_SIZE 640

static const char *const openings[] = {
	[OPENS_NOTHING] = "",
	[OPENS_EGRESS] = "This opens it to all containers of that network.",
	[OPENS_NAME] =
		"This opens it to all containers of that network. A name without a port opens "
		"all ports. For a machine on the LAN, write lan= before the name.",
	[OPENS_INGRESS] =
		"This opens it in all containers of that network, to the entry's clients.",
	[OPENS_NETWORK] = "This opens the container and those of that network to each other, and "
			  "lets it reach what they reach.",
	[OPENS_HOST_ACCESS] =
		"This opens this host and all containers of that network to each other.",
	[OPENS_SPOOFING] = "This lets every container of that overlay send from any address.",
	[OPENS_SHIM] = "This opens that container to this host and its other containers, and this "
		       "host's ports to it.",
	[OPENS_ROUTING] =
		"This host then routes for other machines too, unless its firewall drops that.",
	[OPENS_SOURCES] =
		"That interface then admits every source address to which this host has a route.",
	[OPENS_MAIN_TABLE] = "That traffic then bypasses the other routing rules, such as a VPN's.",
	[OPENS_LISTENER] =
		"This opens the port to everyone who reaches the container's addresses or "
		"published ports.",
	[OPENS_MARKED] =
		"This admits all that heddle's own settings allow, on all its networks: their "
		"outbound traffic, and every client of their published ports.",
	[OPENS_PACKETS] = "This admits such packets",
	[OPENS_REPLIES] = "This admits the replies to connections",
	[OPENS_TUNNEL] = "This admits such packets",
};

static const char *const ends[] = {
	[ENDS_NEVER] = "",
	/* A saved ruleset would bring back the rules of containers that are gone. */
	[ENDS_WITH_FIREWALL] =
		"This lasts until the next reboot or reload of the firewall. To keep it, "
		"follow \"Save and reload your own rules\" in heddle's docs/nftables.md; do not "
		"save "
		"the live ruleset.",
	[ENDS_WITH_SYSCTLS] =
		"This lasts until the next reboot. To keep it, set it in /etc/sysctl.d.",
	[ENDS_WITH_ROUTES] = "This lasts until the next reboot. To keep it, add it to this host's "
			     "network configuration.",
	[ENDS_WITH_CONTAINER] =
		"This lasts until the container restarts. To keep it, add it to the "
		"container's own set-up.",
	[ENDS_WITH_NETWORK] =
		"This lasts until Docker creates the network again. To keep it, put the "
		"new setting into the Compose file or script too.",
};

/* Return: the network whose subnet or bridge @match has, or NULL. */
static const struct network *find_matched_network(const struct why *w,
						  const struct fix_match *match)
{
	struct ip_net subnet;

	if (strchr(match->address, '/') && ip_net_parse(match->address, &subnet) == 0)
		return find_network_by_ip(w, &subnet.addr);
	for (size_t i = 0; !*match->address && *match->ifname && i < w->store.n_networks; i++) {
		const struct network *net = &w->store.networks[i];

		if (network_is_bridge(net) && !net->has_preexisting_bridge &&
		    strcmp(net->bridge_or_parent ?: "", match->ifname) == 0)
			return net;
	}

	return NULL;
}

/* Appends one side of a rule.  @any: the words for a side without a match.  Return: whether it is a network. */
static bool describe_match(const struct why *w, const char *lead, const struct fix_match *match,
			   const char *any, char *note)
{
	const struct network *net = find_matched_network(w, match);

	if (*match->address)
		text_append(note, NOTE_SIZE, " ", "%s %s%s", lead,
			    strchr(match->address, '/') ? "all of " : "", match->address);
	else if (!net)
		text_append(note, NOTE_SIZE, " ", "%s %s", lead, any);
	if (net && *match->address)
		text_append(note, NOTE_SIZE, " ", "(the network %s)", net->name);
	else if (net)
		text_append(note, NOTE_SIZE, " ", "%s the network %s", lead, net->name);
	else if (*match->ifname)
		text_append(note, NOTE_SIZE, " ", "on %s", match->ifname);

	return net;
}

/* Appends a sentence if @match may later stand for something else.  Return: whether it may. */
static bool describe_drift(const struct why *w, const struct fix_match *match, char *note)
{
	const struct network *net = find_matched_network(w, match);
	struct ip_net subnet;
	struct ip_addr ip;

	if (ip_parse(match->address, &ip) == 0 && is_dynamic_container_address(w, &ip))
		text_append(note, NOTE_SIZE, " ",
			    "It fits only until the container at %s gets another address, and then "
			    "applies to whoever gets that one; give it a fixed address.",
			    match->address);
	else if (strchr(match->address, '/') && ip_net_parse(match->address, &subnet) == 0 &&
		 find_container_subnet(w, &subnet.addr, &subnet))
		text_append(
			note, NOTE_SIZE, " ",
			"It needs a fixed subnet: a network that is created again may lose %s to "
			"another, to which this then applies.",
			match->address);
	else if (net && !*match->address && ownership_get_network_creator(net) == CREATOR_PODMAN)
		text_append(note, NOTE_SIZE, " ",
			    "It ends when Podman creates %s again, with another bridge.",
			    net->name);
	else
		return false;

	return true;
}

void fix_add_effects(const struct why *w, json_t *answer)
{
	const struct fix_traits *fix = &w->fix_traits;
	char opens[NOTE_SIZE] = "", lasts[NOTE_SIZE] = "";

	text_append(opens, NOTE_SIZE, "", "%s", openings[fix->opening]);
	if (fix->opening >= OPENS_PACKETS) {
		bool has_network = describe_match(w, "from", &fix->from, "any source", opens);

		has_network |= describe_match(w, "to", &fix->to, "any address", opens);
		text_append(opens, NOTE_SIZE, "", ".%s%s",
			    has_network ? " For a single container, give it a fixed address, and "
					  "put that into the rule."
					: "",
			    fix->opening == OPENS_TUNNEL
				    ? " Every other node needs such a rule too."
				    : "");
	}
	text_append(lasts, NOTE_SIZE, "", "%s", ends[fix->end]);
	if (!describe_drift(w, &fix->from, lasts))
		(void)describe_drift(w, &fix->to, lasts);
	if (*opens)
		json_object_set_new(answer, "opens", escape_to_json_string(opens));
	if (*lasts)
		json_object_set_new(answer, "lasts", escape_to_json_string(lasts));
}
