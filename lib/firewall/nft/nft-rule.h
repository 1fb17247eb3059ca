/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft-rule - compile rules from a subset of nft's syntax, as `nft list ruleset` shows them
 *
 *	static const struct nft_rule rules[] = {
 *		{ "answers", "ct direction reply accept" },
 *		{ "to a pod with policies", "ip daddr vmap @ingress4" },
 *		{ 0 },
 *	};
 *
 * A syntax error aborts the process: rules are string constants, with only validated numbers,
 * addresses and names inserted.
 *
 *	match		FIELD [. FIELD …] [& N] [| N] [!=] VALUE, or @SET; vmap @MAP
 *	statement	FIELD set FIELD [. FIELD …] [& N] [| N] [map @MAP], or VALUE; counter
 *			add @SET { FIELDS }; update @MAP { FIELDS : FIELDS }
 *			limit rate over N/second; log prefix TEXT group N
 *			tcp option maxseg size set rt mtu, or FIELDS map @MAP
 *	end		accept, drop, return, jump or goto CHAIN, masquerade, reject [with tcp reset]
 *			dnat or snat, ip or ip6, to ADDRESS [: PORT], each a VALUE or FIELDS [map @MAP]
 *			dnat ip addr . port to FIELDS map @MAP, which has both
 *			tproxy ip or ip6 to ADDRESS : PORT
 *			fwd to N, flow add @FLOWTABLE
 *
 * A VALUE is a number, an address, a name (with * for a prefix), several constants with commas between
 * them, A-B, or PREFIX/LENGTH; "!= { VALUE , VALUE }" is none of them.  $mark is a number that the caller gives.
 *
 * Source: nft(8); `nft --debug=netlink` shows the same expressions for the same words.
 */
#ifndef NFT_RULE_H
#define NFT_RULE_H

#include <stdint.h>

struct nft_batch;
struct nft_chain;

struct nft_rule {
	const char *comment, *text;
};

/* Append rules to a chain; a zeroed entry ends the array.  @mark: the value of $mark, or 0. */
void nft_add_rules(struct nft_batch *b, const struct nft_chain *chain, const struct nft_rule *rules,
		   uint32_t mark);

/* Append one rule, whose text is a printf format. */
void nft_add_rule(struct nft_batch *b, const struct nft_chain *chain, const char *comment,
		  const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
