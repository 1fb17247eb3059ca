/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config-dir - how runtimes read a CNI config directory */
#ifndef CONFIG_DIR_H
#define CONFIG_DIR_H

struct err;

/* The conflist of heddle's Kubernetes agent. */
#define CNI_PODS_FILE "10-heddle.conflist"

/* Whether engines load a file with this name from the config directory. */
bool is_cni_config_name(const char *name);

/**
 * cni_find_first_config() - the file that sorts first, which containerd and CRI-O use for pods
 * @ret:	its name in @dir, owned by the caller; NULL if there is none
 *
 * Return: 0, or the errno of reading the directory.
 */
int cni_find_first_config(const char *dir, char **ret, struct err *e);

#endif
