/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * result-cache - libcni's cache: the result of each attachment
 *
 *	CACHEDIR/results/NETWORK-CONTAINERID-IFNAME
 *
 * Engines write a file for each attachment after ADD, read it for CHECK, and
 * remove it after DEL; so do we, in the same form, so that they and `heddle gc`
 * agree on the list of attachments.  Ours also have aliases and a readable
 * name, in a key "heddle" that libcni ignores.
 *
 * Source: libcni/api.go, cachedInfo, kind "cniCacheV1".
 */
#ifndef ATTACHMENTS_RESULT_CACHE_H
#define ATTACHMENTS_RESULT_CACHE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

#include "host/attachments/unmounted-netns-path.h"
#include "lib/cni/attachment-liveness.h"

struct cni_result;
struct host_conf;
struct err;
struct owner;

struct cache_entry {
	char *network, *container_id, *ifname;
	char *netns_path;	 /* path, "" if unknown */
	json_t *add_conflist;	 /* the ADD's conflist, shared between entries; NULL: unreadable */
	json_t *cni_args;	 /* [[key, value], ...], NULL: none */
	json_t *capability_args; /* NULL: none */
	json_t *result;		 /* as the last plugin gave it */
	json_t *heddle_metadata; /* heddle's metadata, NULL: written by an engine */
	time_t mtime;		 /* mtime of its file */
};

/* The path of its namespace, "" if unknown: early libcni has it only in the result. */
const char *cache_entry_netns(const struct cache_entry *entry);

/*
 * Parses the cached result into @ret, which the caller frees with cni_result_clear().  Return: 0;
 * -EINVAL if it is invalid or of an unknown version, and then @ret is untouched.
 */
int cache_entry_parse_result(const struct cache_entry *entry, struct cni_result *ret);

/* Fills in @ret with the attachment's owner tags (lib/cni/owner-tag.h). */
void cache_entry_init_owner(const struct cache_entry *entry, struct owner *ret);

/* Whether heddle's driver for Docker wrote the entry.  Its container_id is then the endpoint's ID. */
bool cache_entry_is_docker_endpoint(const struct cache_entry *entry);

/* Docker's ID of the container, borrowed; "" if it is no endpoint of Docker's, or until dockerd tells it. */
const char *cache_entry_docker_id(const struct cache_entry *entry);

/* The path in a Docker endpoint's entry until the container gets its namespace, after the ADD. */
#define CACHE_NETNS_PENDING "/proc/self/ns/net"

/**
 * cache_entry_check_liveness() - liveness_check() with all that the entry says
 * @base_query:	what the caller knows besides, and the scope; NULL: LIVENESS_ONE_NETNS
 * @ret:	the details, may be NULL
 */
enum liveness_state cache_entry_check_liveness(const struct cache_entry *entry,
					       const struct liveness_query *base_query,
					       struct liveness *ret);

/* Whether `heddle repair` wrote the entry from the kernel's state (host/repair/cache-rebuild.h). */
bool cache_entry_is_rebuilt(const struct cache_entry *entry);

/* Whether its boot ID proves that it is from an earlier boot.  Only heddle's entries have one. */
bool cache_entry_has_earlier_boot_id(const struct cache_entry *entry);

/* Whether it was written before this boot, by its boot ID or by the clock. */
bool cache_entry_is_before_boot(const struct cache_entry *entry);

/*
 * Whether the attachment's interface exists, but its cached path leads to no namespace, as if that is
 * mounted only in the runtime's mount namespace.  Never for an attachment of heddle-users.
 */
bool cache_entry_has_unreachable_netns(const struct cache_entry *entry);

/**
 * cache_entry_open_netns() - open the namespace of an attachment
 *
 * A path such as /proc/PID/ns/net may name another namespace by now.  That is refused where
 * cache_entry_check_liveness() can tell.
 *
 * Return: a descriptor, or as netns_open(): -ENOENT also if it is another one; -EBUSY if a user's
 * container has a namespace, but no process in it yet.
 */
int cache_entry_open_netns(const struct cache_entry *entry, struct err *e);

/* Whether the entry may belong to @netns, judging only by the recorded inode number. */
bool cache_entry_may_match_netns(const struct cache_entry *entry, int netns);

/* Whether the entry is of the open namespace @netns: by the recorded inode and cookie, or else by its path. */
bool cache_entry_is_in_netns(const struct cache_entry *entry, int netns);

/*
 * cache_entry_container_ifname() returns the interface's name in the container: "inside" of heddle's
 * metadata, as Docker chooses the name, or else ifname.
 *
 * cache_entry_with_docker_env() returns a copy of @host_conf that passes Docker's choices to the plugins:
 * that name; "container", Docker's ID; and cache_entry_has_ports_reserved().  The copy borrows from both arguments.
 */
const char *cache_entry_container_ifname(const struct cache_entry *entry);
struct host_conf cache_entry_with_docker_env(const struct host_conf *host_conf,
					     const struct cache_entry *entry);

/*
 * Whether dockerd has bound the container's published ports, so that their listeners are no conflict.
 * It is "reserved" in heddle's metadata, and reaches the plugins as
 * plugin_env.ports_reserved_by_dockerd.
 */
bool cache_entry_has_ports_reserved(const struct cache_entry *entry);
void cache_entry_set_ports_reserved(struct cache_entry *entry);

/*
 * Whether the container's engine requested the attachment, rather than a user by `heddle attach`.
 */
bool cache_entry_is_engine_owned(const struct cache_entry *entry);

/* Whether it has no file, and was put together from other records (host/repair/cache-rebuild.h). */
bool cache_entry_is_uncached(const struct cache_entry *entry);

/* The member (container-find.h) for which a user has made the attachment.  Return: its ID, or NULL. */
const char *cache_entry_member_id(const struct cache_entry *entry);

/* The command of the container's engine: "docker", "podman" or "nerdctl".  NULL: none, or not known. */
const char *cache_entry_engine_program(const struct cache_entry *entry);

/* The user for whom heddle-users attached it; 0: heddle-users did not attach it. */
uid_t cache_entry_owner_uid(const struct cache_entry *entry);
/* For such a rootless attachment, the nsid of its namespace (netns_assign_nsid()). */
int cache_entry_nsid(const struct cache_entry *entry);

/**
 * cache_make_metadata() - make the object "heddle" of an entry
 * @name:	of the container, for people
 * @netns:	its namespace, open
 *
 * {"version": 1, "name", "netns": inode, "cookie": netns_cookie(), "boot": boot ID}.  An
 * inode number can be reused, and a cookie after a reboot.  Stored entries of 2.0.0-1 have
 * no "cookie" or "boot".  Those of heddle-users have "user", its number, and "number", that of the
 * namespace (netns_assign_nsid()): it has no path.  "ports" are those of libexec/users/port-forward.h.
 * The caller adds "attached", as cache_entry_attach_time() has it, and "engine": true if the container's
 * engine asked for the attachment.  If a user did, it adds "program" and "member", where they apply.
 *
 * Return: owned by the caller, or NULL.
 */
json_t *cache_make_metadata(const char *name, int netns, struct err *e);
/* The same, without entering the namespace if the kernel tells its cookie by @socket_in_netns, which was made there. */
json_t *cache_make_metadata_by_socket(const char *name, int netns, int socket_in_netns,
				      struct err *e);

/*
 * When it was attached; 0: unknown.  For an engine's entry this is the file's mtime.  heddle's
 * entries may be rewritten, so they store the time.
 */
time_t cache_entry_attach_time(const struct cache_entry *entry);

/*
 * The container's readable name, from our entry or from the arguments that Podman and CRI
 * engines pass to plugins.  NULL: none.
 */
const char *cache_entry_container_name(const struct cache_entry *entry);

/* The name of an entry's container, or its ID if it has no name. */
const char *container_name(const struct cache_entry *entry);
/* The engine's ID of the container.  For Docker, container_id differs for each network. */
const char *container_engine_id(const struct cache_entry *entry);
/*
 * For a container without such a name, a derived one (lib/cni/container-name.h), which several
 * containers may share.  @entry may be NULL.  Return: owned by the caller; NULL: none.
 */
char *cache_entry_derive_name(const struct cache_entry *entry);

/* Whether an engine has cached a result without a default route of @family.  @entry may be NULL. */
bool cache_entry_omits_default_route(const struct cache_entry *entry, uint8_t family);

/*
 * Its published ports, as "portMappings" has them: borrowed, or NULL.  Engines give a container's
 * ports to all of its networks, also to those that publish none, such as containerd's cni-loopback.
 */
json_t *cache_entry_port_mappings(const struct cache_entry *entry);

void cache_entry_clear(struct cache_entry *entry);

struct cache {
	struct cache_entry *entries; /* by network, container, interface */
	size_t count;
};

/**
 * cache_load_attachments() - read the entries
 * @network:	of this network, NULL: of all
 * @container:	of this container, NULL: of all
 *
 * Torn or foreign files are skipped.
 *
 * Return: 0, also without a directory; a negative errno.
 */
int cache_load_attachments(const struct host_conf *host_conf, const char *network,
			   const char *container, struct cache *ret, struct err *e);
void cache_clear(struct cache *c);

/* Appends a copy of @entry, which shares its JSON values.  cache_sort() restores the order. */
void cache_add_copy(struct cache *c, const struct cache_entry *entry);
void cache_sort(struct cache *c);
/* Whether @c has an entry with the network, container and interface of @entry. */
bool cache_has_attachment(const struct cache *c, const struct cache_entry *entry);

/* Whether @network has an attachment; stops at the first.  Return: 1, 0, or a negative errno. */
int cache_has_network_entries(const struct host_conf *host_conf, const char *network,
			      struct err *e);

/**
 * cache_load_attachment() - read the entry of one attachment
 * @ret:	owned by the caller, cache_entry_clear()
 *
 * Opens that file alone.  Return: 1; 0 if there is none; a negative errno.
 */
int cache_load_attachment(const struct host_conf *host_conf, const char *network,
			  const char *container, const char *ifname, struct cache_entry *ret,
			  struct err *e);

/**
 * cache_check_name_collision() - check before ADD that no other attachment has the same file name
 *
 * "web-a-b-eth0" may mean container a-b with eth0, or container a with interface b-eth0.
 *
 * Return: 0; -EEXIST; another errno.
 */
int cache_check_name_collision(const struct host_conf *host_conf, const char *network,
			       const char *container, const char *ifname, struct err *e);

/**
 * cache_lock_container() - lock the attachments of a container
 * @container:	its ID
 *
 * CNI allows only one operation at a time on a container.  Engines ensure that
 * themselves, our commands by this lock.  Other containers do not wait for it.
 *
 * Return: a descriptor that unlocks when it is closed, or a negative errno.
 */
int cache_lock_container(const struct host_conf *host_conf, const char *container, struct err *e);

/* As cache_lock_container(), for all containers at once. */
int cache_lock_all_containers(const struct host_conf *host_conf, struct err *e);

/**
 * cache_try_lock_container() - lock one more container, without waiting
 * @fd:		-1 at the first call; its close() unlocks all of them
 *
 * Return: 1; 0 if another process has its lock; a negative errno.
 */
int cache_try_lock_container(const struct host_conf *host_conf, int *fd, const char *container,
			     struct err *e);

/*
 * Atomically writes or replaces an entry.  Entries are written by ADD, by heddle-users when ports
 * change, and by a repair that finds them missing.
 */
int cache_write_attachment(const struct host_conf *host_conf, const struct cache_entry *entry,
			   struct err *e);
/* Return: 0, also if there is none. */
int cache_remove_attachment(const struct host_conf *host_conf, const struct cache_entry *entry,
			    struct err *e);

#endif
