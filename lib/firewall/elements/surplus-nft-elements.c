/* SPDX-License-Identifier: GPL-2.0-or-later */
/* surplus-nft-elements - see surplus-nft-elements.h. */
#include "lib/firewall/elements/surplus-nft-elements.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"

static int compare_set_and_key(const void *a, const void *b)
{
	const struct owned_element *x = a, *y = b;
	const int order = strcmp(x->set->name, y->set->name);

	return order != 0 ? order : memcmp(x->key.bytes, y->key.bytes, x->key.len);
}

void surplus_elements_subtract(struct owned_elements *possible, struct owned_elements *wanted)
{
	size_t n = 0;

	if (wanted->count == 0)
		return;
	qsort(wanted->list, wanted->count, sizeof(*wanted->list), compare_set_and_key);
	for (size_t i = 0; i < possible->count; i++)
		if (!bsearch(&possible->list[i], wanted->list, wanted->count, sizeof(*wanted->list),
			     compare_set_and_key))
			possible->list[n++] = possible->list[i];
	possible->count = n;
}

int surplus_elements_check(struct nl *nl, struct owned_elements *unwanted,
			   struct element_filter filter, struct err *e)
{
	int r = owned_elements_match(nl, unwanted, filter, e);
	char key[NFT_KEY_STRLEN];
	struct err step_error;

	if (r <= 0)
		return r;
	r = 0;
	for (const struct owned_element *element = unwanted->list;
	     element < unwanted->list + unwanted->count; element++)
		if (element->ownership == OWNERSHIP_OURS)
			r = err_keep_first(
				r, e,
				err_difference(
					&step_error, ERR_CHECK_NFTABLES,
					"%s is in nftables set %s, but no longer in the config",
					nft_key_str(element->set, &element->key, key),
					element->set->name),
				&step_error);

	return r;
}

int surplus_elements_remove(struct nl *nl, struct owned_elements *unwanted,
			    struct element_filter filter, struct err *e)
{
	int r = owned_elements_match(nl, unwanted, filter, e);

	if (r > 0)
		r = owned_elements_release(nl, unwanted, filter, e);

	return r < 0 ? r : 0;
}
