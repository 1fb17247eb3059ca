/* SPDX-License-Identifier: GPL-2.0-or-later */
/* admitted-path - what the cluster tells the VXLAN filter about the interfaces that lead to members */
#ifndef NETD_ADMITTED_PATH_H
#define NETD_ADMITTED_PATH_H

#include <net/if.h>

#include "lib/base/ip.h"

/*
 * With @ifname: unencrypted VXLAN to and from the address @vtep may pass by that interface.
 * Without: the member at @vtep has answered, so it may pass by no interface that is not listed.
 */
struct admitted_path {
	struct ip_addr vtep;
	char ifname[IFNAMSIZ];
};

#endif
