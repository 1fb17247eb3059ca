/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * eu-search-tree-stubs - two functions that Debian 13's static libelf calls but does not contain
 *
 * They set up and free a tree that only elf_getdata_rawchunk() fills.  libbpf does not call that, and a
 * program that did would fail to link.  They are weak, for a libelf that has its own.
 */
__attribute__((weak)) void eu_search_tree_init(void *tree);
__attribute__((weak)) void eu_search_tree_fini(void *tree, void (*free_node)(void *));

void eu_search_tree_init(void *)
{
}

void eu_search_tree_fini(void *, void (*)(void *))
{
}
