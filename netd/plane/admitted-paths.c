/* SPDX-License-Identifier: GPL-2.0-or-later */
/* admitted-paths - the sets of the VXLAN filter that tie members to interfaces; see vxlan-filter.c */
#include <errno.h>
#include <net/if.h> /* before the kernel's */

#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/table-names.h"
#include "netd/model/admitted-path.h"
#include "netd/plane/private.h"

#define DUMP_TRIES 16 /* a concurrent transaction interrupts a dump */

static const struct nft_table table = { .family = NFPROTO_INET, .name = FILTER_TABLE };

#define ANSWERED "members that have answered: VTEP"
#define PATHS	 "interfaces that are admitted for members: VTEP . interface"

const struct nft_set admitted_path_sets[ADMITTED_PATH_SETS] = {
	{ &table, "answered4", ANSWERED, .key = { NFT_TYPE_IPV4 } },
	{ &table, "answered6", ANSWERED, .key = { NFT_TYPE_IPV6 } },
	{ &table, "paths4", PATHS, .key = { NFT_TYPE_IPV4, NFT_TYPE_IFNAME } },
	{ &table, "paths6", PATHS, .key = { NFT_TYPE_IPV6, NFT_TYPE_IFNAME } },
};

struct path_element {
	uint8_t set; /* index in admitted_path_sets */
	struct nft_value key;
};

struct path_elements {
	struct path_element *list;
	size_t count, capacity;
	uint8_t set; /* of the next element */
};

static int compare_elements(const void *left, const void *right)
{
	const struct path_element *a = left, *b = right;

	return a->set != b->set ? a->set - b->set : memcmp(a->key.bytes, b->key.bytes, a->key.len);
}

static void append_element(struct path_elements *elements, const struct nft_value *key)
{
	elements->list = array_grow(elements->list, elements->count, &elements->capacity,
				    sizeof(*elements->list));
	elements->list[elements->count++] = (struct path_element){ elements->set, *key };
}

/* Sort the list and remove duplicates: a member may have the address of a dead one. */
static void sort_elements(struct path_elements *elements)
{
	size_t n = 0;

	if (elements->count > 0)
		qsort(elements->list, elements->count, sizeof(*elements->list), compare_elements);
	for (size_t i = 0; i < elements->count; i++)
		if (n == 0 || compare_elements(&elements->list[n - 1], &elements->list[i]) != 0)
			elements->list[n++] = elements->list[i];
	elements->count = n;
}

static int append_dumped_element(const struct nft_elem *elem, void *data)
{
	append_element(data, &elem->key);

	return 0;
}

/* List the kernel's elements, sorted.  The caller frees the list, also after an error. */
static int dump_elements(struct nl *nl, struct path_elements *ret, struct err *e)
{
	int r = -EINTR;

	for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++) {
		ret->count = 0;
		r = 0;
		for (ret->set = 0; r == 0 && ret->set < ADMITTED_PATH_SETS; ret->set++)
			r = nft_dump_elems(nl, &admitted_path_sets[ret->set], append_dumped_element,
					   ret, e);
	}
	sort_elements(ret);

	if (r == -EINTR)
		return nft_report_busy(e);
	return r;
}

/* List the elements that the plane wants, sorted.  The caller frees the list. */
static struct path_elements list_wanted_elements(const struct plane *p)
{
	struct path_elements wanted = { 0 };

	for (size_t i = 0; i < p->n_admitted_paths; i++) {
		const struct admitted_path *path = &p->admitted_paths[i];
		struct nft_value key;

		wanted.set = (*path->ifname ? 2 : 0) + (path->vtep.family == AF_INET6);
		key = nft_build_key(&admitted_path_sets[wanted.set], &path->vtep, path->ifname);
		append_element(&wanted, &key);
	}
	sort_elements(&wanted);

	return wanted;
}

/* Make the sets equal to @wanted in one transaction.  Return: the number of changes, or an errno. */
static int commit_differences(struct nl *nl, const struct path_elements *wanted,
			      const struct path_elements *found, struct err *e)
{
	struct nft_batch b;
	int changes = 0, r;

	nft_begin_batch(&b, nl, 0);
	for (size_t w = 0, f = 0; w < wanted->count || f < found->count;) {
		const struct path_element *element;
		int order;

		if (w == wanted->count)
			order = 1;
		else if (f == found->count)
			order = -1;
		else
			order = compare_elements(&wanted->list[w], &found->list[f]);
		element = order > 0 ? &found->list[f] : &wanted->list[w];
		if (order < 0)
			nft_add_elem(&b, &admitted_path_sets[element->set], &element->key, NULL,
				     NULL);
		else if (order > 0)
			nft_del_elem(&b, &admitted_path_sets[element->set], &element->key);
		changes += order != 0;
		w += order <= 0;
		f += order >= 0;
	}
	r = nft_commit(&b, e);

	return r < 0 ? r : changes;
}

int admitted_paths_reconcile(struct plane *p, struct err *e)
{
	struct path_elements wanted, found = { 0 };
	const bool was_in_sync = p->paths_in_sync;
	int r;

	if (!p->admitted_paths)
		return 0;
	wanted = list_wanted_elements(p);
	r = dump_elements(p->nft, &found, e);
	if (r == 0)
		r = commit_differences(p->nft, &wanted, &found, e);
	free(wanted.list);
	free(found.list);
	p->paths_in_sync = r >= 0;

	return r < 0 || was_in_sync ? r : 0;
}

void plane_set_admitted_paths(void *ctx, const struct admitted_path *paths, size_t n)
{
	struct plane *p = ctx;

	if (p->admitted_paths && n == p->n_admitted_paths &&
	    (n == 0 || memcmp(paths, p->admitted_paths, n * sizeof(*paths)) == 0))
		return;
	free(p->admitted_paths);
	p->admitted_paths = xcalloc(n + 1, sizeof(*paths));
	for (size_t i = 0; i < n; i++)
		p->admitted_paths[i] = paths[i];
	p->n_admitted_paths = n;
	p->paths_in_sync = false;
	if (admitted_paths_reconcile(p, NULL) >= 0)
		return;
	/* The reconciliation restores missing sets, and logs its errors. */
	p->vxlan_filter_dirty = true;
	plane_schedule_reconcile(p);
}
