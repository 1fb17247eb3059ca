/* SPDX-License-Identifier: GPL-2.0-or-later */
/* interruption - see interruption.h */
#include "host/base/interruption.h"

#include <string.h>

#define COMMANDS_PER_KIND 5

static const struct {
	const char *sentence;
	const char *commands[COMMANDS_PER_KIND];
} kinds[N_INTERRUPTIONS] = {
	[CUTS_OFF_HOST] = { "This interrupts the traffic of the whole host.",
			    { "systemctl restart dhcpcd" } },
	[REBOOTS_HOST] = { "A reboot interrupts the traffic of the whole host." },
	[RESTARTS_DOCKER] = { "This interrupts the traffic of all of Docker's containers.",
			      { "systemctl restart docker" } },
	[LEAVES_CLUSTER] = { "Leaving the cluster interrupts a host's traffic on cluster networks.",
			     { "cluster leave", "netd leave", "rm -r /var/lib/heddle/netd" } },
	[STOPS_COMPOSE_PROJECT] = { "This interrupts the traffic of the whole Compose project.",
				    { "compose down" } },
	[RECREATES_COMPOSE_SERVICES] = { "This interrupts the traffic of each service that Compose "
					 "recreates.",
					 { "compose up" } },
	[STOPS_CONTAINER] = { "Stopping or restarting a container interrupts its traffic.",
			      { "docker restart ", "podman restart ", "nerdctl restart ",
				"docker stop ", "podman stop " } },
	[RECREATES_NETWORK] = { "Recreating a network interrupts the traffic of its containers." },
	[DISCONNECTS_CONTAINER] = { "This interrupts the container's traffic on that network.",
				    { "network disconnect ", "network reload ",
				      "heddle detach " } },
	[RELOADS_FIREWALLD] = { "Reloading firewalld can interrupt traffic for a moment.",
				{ "firewall-cmd --reload" } },
};

/* Returns the widest effect of the commands in @advice. */
static enum interruption classify_commands(const char *advice)
{
	for (enum interruption kind = 0; kind < N_INTERRUPTIONS; kind++)
		for (size_t i = 0; i < COMMANDS_PER_KIND && kinds[kind].commands[i]; i++)
			if (strstr(advice, kinds[kind].commands[i]))
				return kind;

	return INTERRUPTION_UNSET;
}

const char *interruption_describe(enum interruption kind, const char *advice)
{
	if (kind == INTERRUPTION_UNSET)
		kind = classify_commands(advice);

	return kinds[kind].sentence;
}

void interruption_print(FILE *to, enum interruption kind, const char *advice, int indent)
{
	const char *sentence = interruption_describe(kind, advice);

	if (sentence)
		fprintf(to, "%*s# %s\n", indent, "", sentence);
}
