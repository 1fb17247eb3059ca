/* SPDX-License-Identifier: GPL-2.0-or-later */
/* resolv-conf - resolv.conf of a network namespace, and of a container */
#ifndef ATTACHMENTS_RESOLV_CONF_H
#define ATTACHMENTS_RESOLV_CONF_H

#include <jansson.h>
#include <stdio.h>
#include <sys/types.h>

#include "lib/base/strlist.h"

struct cache;
struct cache_entry;
struct host_conf;
struct err;

/*
 * Fills @servers, if it is empty, with the host's name servers that a container can reach: those not
 * on loopback addresses or, if there are none, those that systemd-resolved forwards to.
 */
void resolv_conf_default_to_host_servers(struct strlist *servers);

/*
 * resolv-file - /etc/netns/NAME/resolv.conf, which `ip netns exec NAME` shows as /etc/resolv.conf
 *
 * The first line marks a file of heddle's.  Any other file belongs to the user, and stays.
 *
 * Source: ip-netns(8), resolv.conf(5).
 */

struct resolv_file {
	bool is_requested;			 /* --resolv-conf */
	struct strlist servers, search, options; /* --dns, --dns-search, --dns-option: imply it */
};

void resolv_file_clear(struct resolv_file *file);

/* Whether the file may be written.  Return: 0; -EEXIST: the user has one; or another errno. */
int resolv_file_check_writable(const char *netns, struct err *e);

/**
 * resolv_file_write() - write the file
 * @cached:	the container's attachments: their results have the servers and domains that were
 *		not given
 *
 * A container on networks without a DNS server gets resolv_conf_default_to_host_servers().
 *
 * Return: 0; -EEXIST; -ENOENT: there is no server; or another errno.
 */
int resolv_file_write(const char *netns, const struct resolv_file *file, const struct cache *cached,
		      struct err *e);

/**
 * resolv_file_update_servers() - follow a change of a container's networks
 * @id: of the container, whose lock the caller holds
 *
 * Removes the addresses of heddle's DNS server that no network provides any more.  If no server is
 * left, the networks' are written, or else the host's, until a network has one.  Other lines stay.
 *
 * Return: 0, also if the container has no network, or no file of heddle's; -ENOENT if there is no
 * server, in which case the file stays; or another errno.
 */
int resolv_file_update_servers(const struct host_conf *host_conf, const char *id, struct err *e);

/* Remove the file if it is heddle's.  Return: 0, also if there is none; or an errno. */
int resolv_file_remove(const char *netns, struct err *e);
/* As resolv_file_remove(), for an attachment's namespace; does nothing if that has no name. */
int resolv_file_remove_by_attachment(const struct cache_entry *entry, struct err *e);

/* Whether the namespace at @netns_path has such a file, heddle's or the user's. */
bool resolv_file_exists(const char *netns_path);

/* Append the names of namespaces that are gone, but have a file of heddle's. */
void resolv_file_find_stale(struct strlist *ret);

/*
 * resolv-mount - /etc/resolv.conf of a container that a runtime is creating
 *
 * Engines write that file; runc, crun and LXC do not.  Their hook runs before the container's
 * program, and bind-mounts a file over the container's own.  The mount ends with the container.
 *
 * Source: open_tree(2), move_mount(2), openat2(2); OCI runtime specification, createRuntime.
 */

/*
 * Opens @path below the container's root @root, without letting symbolic links escape from it.
 * Return: a descriptor or a negative errno.
 */
int open_in_container_root(int root, const char *path, int flags);

/**
 * resolv_conf_mount_in_container() - give an attached container the DNS servers of its networks
 * @id:		of the container
 * @pid:	its first process, which waits for the hook
 * @root:	the container's root, as that process sees it
 *
 * A file of the container that names a server stays as it is.  A failure is only a warning, as the
 * container has its networks.
 */
void resolv_conf_mount_in_container(const struct host_conf *host_conf, const char *id, pid_t pid,
				    const char *root);

/**
 * resolv_conf_append_rootless() - the same for a container of the user's own, which runs already
 * @netns:	/proc/PID/ns/net; for any other path nothing is done
 * @dns:	of the result, with "nameservers" and "search"
 *
 * Podman writes no such file for `--network none`.  Return: 0, also if the process has no files of
 * its own, or names a server; or an errno.
 */
int resolv_conf_append_rootless(const char *netns, const json_t *dns, struct err *e);

#endif
