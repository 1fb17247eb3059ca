/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-message - the parts of a netlink message that transactions and queries have in common */
#ifndef NFT_MESSAGE_H
#define NFT_MESSAGE_H

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdint.h>

#include "lib/firewall/nft/nft.h"

/* The netlink type of an enum nf_tables_msg_types. */
#define NFT_MESSAGE(type) (NFNL_SUBSYS_NFTABLES << 8 | (type))

/* Clear the flag dormant, which nft_add_table() keeps.  The batch cannot also add a base chain. */
void nft_wake_table(struct nft_batch *b, const struct nft_table *table);

static inline void nft_put_nfgenmsg(struct nlmsghdr *nlh, uint8_t family, uint16_t resource)
{
	struct nfgenmsg *nfg = mnl_nlmsg_put_extra_header(nlh, sizeof(*nfg));

	nfg->nfgen_family = family;
	nfg->version = NFNETLINK_V0;
	nfg->res_id = htons(resource);
}

static inline void nft_put_set_names(struct nlmsghdr *nlh, const struct nft_set *set)
{
	mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_TABLE, set->table->name);
	mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_SET, set->name);
}

static inline void nft_put_value(struct nlmsghdr *nlh, uint16_t attr, const void *value,
				 uint32_t len)
{
	struct nlattr *nest = mnl_attr_nest_start(nlh, attr);

	mnl_attr_put(nlh, NFTA_DATA_VALUE, len, value);
	mnl_attr_nest_end(nlh, nest);
}

static inline void nft_put_element_key(struct nlmsghdr *nlh, const struct nft_set *set,
				       const struct nft_value *key)
{
	uint32_t len = nft_fields_size(set->key);

	nft_put_value(nlh, NFTA_SET_ELEM_KEY, key->bytes, len);
	if (set->is_interval)
		nft_put_value(nlh, NFTA_SET_ELEM_KEY_END, key->bytes + len, len);
}

#endif
