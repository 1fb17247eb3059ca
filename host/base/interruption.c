/* SPDX-License-Identifier: GPL-2.0-or-later */
/* interruption - see interruption.h */
#include "host/base/interruption.h"

#include <string.h>

#include "lib/base/cleanup.h"

#define PHRASES_PER_ROW 16

/* The widest effect comes first, because a fix may have several commands. */
static const struct {
	const char *sentence;
	const char *phrases[PHRASES_PER_ROW];
} interruptions[] = {
	{ "This interrupts the traffic of the whole host.",
	  { "systemctl restart dhcpcd", "shut this node down" } },
	{ "A reboot interrupts the traffic of the whole host.", { "reboot the node" } },
	{ "This interrupts the traffic of all of Docker's containers.",
	  { "systemctl restart docker", "restart dockerd", "start dockerd with" } },
	{ "Leaving the cluster interrupts a host's traffic on cluster networks.",
	  { "cluster leave", "netd leave", "rm -r /var/lib/heddle/netd",
	    "remove /var/lib/heddle/netd" } },
	{ "This interrupts the traffic of the whole Compose project.",
	  { "compose down", "with Compose, run down" } },
	{ "This interrupts the traffic of each service that Compose recreates.", { "compose up" } },
	{ "Stopping or restarting a container interrupts its traffic.",
	  { "docker restart ", "podman restart ", "nerdctl restart ", "docker stop ",
	    "podman stop ", "restart the container", "stop the container", "restart the pod",
	    "recreate the pod", "restart them", "stop them", "; restart it",
	    "restart the network's containers", " with its engine: ", "delete the pods" } },
	{ "Recreating a network interrupts the traffic of its containers.",
	  { "create the network again", "network, and create it again",
	    "network and create it again", "its containers, and create them again" } },
	{ "This interrupts the container's traffic on that network.",
	  { "network disconnect ", "network reload ", "heddle detach ",
	    "disconnect Docker's containers" } },
	{ "Reloading firewalld can interrupt traffic for a moment.",
	  { "firewall-cmd --reload", "reload firewalld", "firewalld.conf and reload" } },
};

const char *interruption_describe(const char *advice)
{
	if (strstr(advice, "which interrupts"))
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(interruptions); i++)
		for (size_t k = 0; k < PHRASES_PER_ROW && interruptions[i].phrases[k]; k++)
			if (strcasestr(advice, interruptions[i].phrases[k]))
				return interruptions[i].sentence;

	return NULL;
}

void interruption_print(FILE *to, const char *advice, int indent)
{
	const char *sentence = interruption_describe(advice);

	if (sentence)
		fprintf(to, "%*s# %s\n", indent, "", sentence);
}
