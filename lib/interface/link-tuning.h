/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * link-tuning - the link settings that the tuning plugin changes: MAC, MTU, flags and queue length
 *
 * One struct serves for the config's values, for the interface's current values,
 * and for those before tuning.
 */
#ifndef LINK_TUNING_H
#define LINK_TUNING_H

#include <jansson.h>
#include <stdint.h>

#include "lib/kernel/link.h"

struct err;
struct jnode;
struct nl;

enum tune_setting {
	TUNE_MAC = 1,
	TUNE_PROMISC = 2,
	TUNE_MTU = 4,
	TUNE_ALLMULTI = 8,
	TUNE_TXQLEN = 16,
};

struct tune {
	unsigned int valid_mask; /* enum tune_setting: which members are valid */
	uint8_t mac[MAC_LEN];
	bool promisc, allmulti; /* the explicit flags, ignoring packet sockets */
	uint32_t mtu;
	uint32_t txqlen;
};

/**
 * link_tuning_from_json() - parse the keys: mac, promisc, mtu, allmulti, txQLen
 * @obj:	an object; other keys in it are ignored
 * @t:		keys that are present overwrite its values; a mac of ""
 *		counts as absent
 *
 * Return: 0; -EINVAL with the path of the bad value.
 */
int link_tuning_from_json(const struct jnode *obj, struct tune *t, struct err *e);

/* The inverse of link_tuning_from_json(): add the settings of @t to @obj. */
void link_tuning_to_json(const struct tune *t, json_t *obj);

/* The values of @link for the settings in @valid_mask. */
struct tune link_tuning_from_link(const struct link *link, unsigned int valid_mask);

/* The settings of @want that differ from @have. */
unsigned int link_tuning_diff(const struct tune *want, const struct tune *have);

/* Queue requests on @nl that set an interface to @t. */
void link_tuning_put(struct nl *nl, int index, const struct tune *t);

/**
 * link_tuning_check() - compare an interface with its expected settings
 *
 * Return: 0, or -ESTALE with cni_check_report_mismatch() for each setting that differs.
 */
int link_tuning_check(const struct link *link, const struct tune *want, struct err *e);

#endif
