/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lease - a network's address leases, stored as files in a directory
 *
 *	DATADIR/NETWORK/10.1.0.5		a lease
 *	DATADIR/NETWORK/last_reserved_ip.0	the address last allocated from range set 0
 *	DATADIR/NETWORK/lock			flock() for every change
 *	DATADIR/NETWORK/.heddle-index		the leases' owners, see lease-index.c
 *
 * The first three are compatible with upstream host-local, so both can use a
 * directory concurrently.  A lease appears atomically: it is written
 * without a name, then linked.
 *
 * The content is as upstream's: the container ID, CR, LF, the ifname, and no
 * newline at the end.  Its early releases wrote only the container ID; such a
 * legacy lease matches every ifname of the container.  White space around the
 * content is ignored.  A file that is empty or all NUL is torn: a write that never
 * reached the disk.
 *
 * heddle adds a boot stamp, an extended attribute: the machine ID, a space, and the
 * boot ID of the time when the address was leased.  A lease from an earlier
 * boot of this machine is stale: its container is gone.  A lease without a
 * stamp, or with that of another machine, "keep" or any other word, never
 * becomes stale.
 *
 * When all leases are read, torn and stale ones are removed.  If another program
 * has changed the directory, deleted leases of running containers are restored
 * then, too (lib/cni/attach-record.h).
 */
#ifndef LEASE_H
#define LEASE_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "lib/base/ip.h"

struct err;

/* ---- one lease ----------------------------------------------------------- */

#define LEASE_TEXT_MAX	  4096 /* maximum content size in bytes */
#define LEASE_STAMP_XATTR "user.heddle.boot"
#define LEASE_STAMP_LEN	  (32 + 1 + 36)

/* An attachment, encoded in both lease formats. */
struct lease_owner {
	char lease_file_text[LEASE_TEXT_MAX];
	size_t len;		 /* of the whole content */
	size_t container_id_len; /* of the container ID, the content of a legacy lease */
	uint64_t owner_hash, id_only_owner_hash; /* hash_bytes() of both formats */
};

/*
 * Encode an attachment as the content of its leases, in both formats.
 * Return: 0, or -EINVAL with CNI_E_ENV if ID and ifname together are too long for a lease.
 */
int lease_owner_init(struct lease_owner *o, const char *container_id, const char *ifname,
		     struct err *e);

enum lease_match {
	LEASE_OTHER, /* of another attachment */
	LEASE_OLD,   /* of the same container, in the legacy format without an ifname */
	LEASE_OWN,
};

/* Compare the lease content @text with the owner @o. */
enum lease_match lease_owner_match(const struct lease_owner *o, const char *text, size_t len);

/* The parsed content of a lease file. */
struct lease_text {
	const char *container_id;
	const char *ifname; /* NULL in a legacy lease */
	uint64_t owner_hash;
};

/**
 * lease_text_parse() - parse the content of a lease file
 * @text: @len bytes plus space for a NUL; modified
 * @len: up to LEASE_TEXT_MAX
 * @ret: points into @text
 *
 * Return: true, or false if the lease is torn.
 */
bool lease_text_parse(char *text, size_t len, struct lease_text *ret);

/* The machine ID and boot ID; "" if unknown. */
struct lease_host {
	char machine_id[32 + 1];
	char boot_id[36 + 1];
};

void lease_read_host_ids(struct lease_host *ret);

/* Format the boot stamp for a new lease.  Return: its length; 0 if an ID is unknown. */
size_t lease_format_boot_stamp(const struct lease_host *host, char buf[LEASE_STAMP_LEN + 1]);

/* Whether a stamp is from an earlier boot of this machine. */
bool lease_stamp_is_stale(const struct lease_host *host, const char *stamp, size_t len);

/* ---- all leases of a network ----------------------------------------------- */

struct lease_record {
	uint64_t owner_hash; /* hash_bytes() of the content */
	struct ip_addr ip;
};

struct lease_index {
	int dir_fd;	  /* borrowed, locked by the caller */
	int fd;		  /* -1: no index file */
	char boot_id[40]; /* current boot ID, "" if unknown */
	/* Per family, the low 32 bits of the highest address leased on this bridge; 0: unknown. */
	uint32_t highest_leased[2];
	struct lease_record *records;
	size_t n_records, capacity;
	void *map; /* private file mapping that holds @records; NULL: malloc() */
	size_t map_len;
	bool is_local_fs;	   /* on a local file system, with reliable timestamps */
	bool is_complete;	   /* @records lists every lease */
	bool was_complete_at_open; /* the index was complete when it was opened */
	bool scanned_this_boot;	   /* all leases have been read since this boot */
	bool may_share_bridge; /* another network's containers may have addresses of the ranges */
	bool is_dirty;	       /* the file must be sealed again */
	struct timespec sealed_mtime; /* directory mtime that seals the index; 0: none */
};

#define LEASE_INDEX_NAME ".heddle-index"
#define LEASE_LOCK_MS	 10000

enum lease_mode {
	LEASE_READ,   /* no lock: single leases may be read */
	LEASE_CHANGE, /* locked */
	LEASE_CREATE, /* locked; the directory is created if missing */
};

struct lease_store {
	char *path;
	int dir_fd, lock_fd; /* lock: -1 with LEASE_READ */
	int last_ip_fd;	     /* last_reserved_ip of range set @last_ip_range_set, -1: closed */
	size_t last_ip_range_set, last_ip_len;
	struct lease_host host_ids;
	struct lease_index index;
};

#define LEASE_CLOSED                                                                               \
	((struct lease_store){ .dir_fd = -1, .lock_fd = -1, .last_ip_fd = -1, .index.fd = -1 })

/**
 * lease_store_open() - open a network's lease directory
 * @s: filled in; close it with lease_store_close(), which also accepts LEASE_CLOSED
 * @data_dir: parent of the networks' directories
 * @network: a valid network name
 * @wait_ms: lock timeout: LEASE_LOCK_MS, or less in a test
 *
 * Return: 0; -ENOENT if the directory is missing (except with LEASE_CREATE); -EAGAIN with
 * CNI_E_AGAIN if the lock times out; -EROFS, -EACCES and so on.
 */
int lease_store_open(struct lease_store *s, const char *data_dir, const char *network,
		     enum lease_mode mode, int wait_ms, struct err *e);
void lease_store_close(struct lease_store *s);

/**
 * lease_find_by_owner() - list the addresses leased to an attachment
 * @ret: owned by the caller, free(); NULL if there are none
 * @ret_n: their number
 *
 * Like upstream, falls back to the container's legacy leases (without an ifname) if it has no
 * others.
 *
 * Return: 0, or a negative errno.
 */
int lease_find_by_owner(struct lease_store *s, const struct lease_owner *o, struct ip_addr **ret,
			size_t *ret_n, struct err *e);

/*
 * Read the lease of @ip, and compare it with @o.
 * Return: an enum lease_match, LEASE_OTHER if @ip is not leased; or a negative errno.
 */
int lease_check_owner(const struct lease_store *s, const struct lease_owner *o,
		      const struct ip_addr *ip, struct err *e);

/* Format @ip's holder as "container ID (ifname)", truncated to @len.  Return: @buf. */
const char *lease_describe_holder(const struct lease_store *s, const struct ip_addr *ip, char *buf,
				  size_t len);

/**
 * lease_file_read() - read a lease's content
 * @dir:	the lease directory
 * @name:	of the file
 * @buf:	room for LEASE_TEXT_MAX + 1 bytes
 * @ret_fd:	the open file, owned by the caller; may be NULL
 *
 * Return: how many bytes were read, up to LEASE_TEXT_MAX, or the errno of
 * open() or read().
 */
int lease_file_read(int dir, const char *name, char *buf, int *ret_fd);

/**
 * lease_create() - lease an address
 *
 * Return: 0; -EEXIST, without setting @e, if it is already leased; or a negative errno.
 */
int lease_create(struct lease_store *s, const struct lease_owner *o, const struct ip_addr *ip,
		 struct err *e);

/* Release @ip if @o holds it.  Return: 1 if released, 0 if @o does not hold it, or an errno. */
int lease_release(struct lease_store *s, const struct lease_owner *o, const struct ip_addr *ip,
		  struct err *e);

/**
 * lease_list() - list all leased addresses
 * @ret: owned by the caller, free(); NULL if there are none
 * @ret_n: their number
 *
 * Return: 0, or a negative errno.
 */
int lease_list(struct lease_store *s, struct ip_addr **ret, size_t *ret_n, struct err *e);

/* Append @n_more addresses that count as leased to the @n of @list, which is reallocated. */
void lease_list_append(struct ip_addr **list, size_t *n, const struct ip_addr *more, size_t n_more);

/**
 * lease_remove_stale() - read all leases, and remove the stale ones
 *
 * lease_find_by_owner() and lease_list() do this when the index is incomplete.  Call it
 * before reporting that no address is free.  Continues after a failure, and
 * reports the first.
 *
 * Return: 0, or a negative errno.
 */
int lease_remove_stale(struct lease_store *s, struct err *e);

/*
 * Make the index complete: if it is not, read all leases as lease_remove_stale() does.
 * Return: 0, or a negative errno.
 */
int lease_load_index(struct lease_store *s, struct err *e);

/**
 * lease_prune_except() - remove all leases except the given ones
 * @keys: hash_bytes() of the @n leases to keep; sorted in place
 *
 * If two keys collide, an unused lease is kept.  Continues after a failure, and reports the first.
 *
 * Return: 0, or a negative errno.
 */
int lease_prune_except(struct lease_store *s, uint64_t *keys, size_t n, struct err *e);

/* The address last allocated from range set @range_set; unset if unknown. */
struct ip_addr lease_get_last_reserved(struct lease_store *s, size_t range_set);
/* Record the last allocated address.  It is only a hint, so errors are ignored. */
void lease_set_last_reserved(struct lease_store *s, size_t range_set, const struct ip_addr *ip);

/* ---- the lease index ------------------------------------------------------- */

/**
 * lease_index_open() - load the index if it is complete
 * @index: filled in; close it with lease_index_close()
 * @dir: the lease directory, locked
 * @boot: boot ID, "" if unknown
 *
 * If the index is missing, outdated or damaged, @index->is_complete is false.
 */
void lease_index_open(struct lease_index *index, int dir, const char *boot);

/* Seal the index if it has changed, and close it.  If sealing fails, readers ignore it. */
void lease_index_close(struct lease_index *index);

/* Start a rebuild: follow with lease_index_add() for every lease, then lease_index_save(). */
void lease_index_reset(struct lease_index *index);

/* Record a new lease, or drop a released one. */
void lease_index_add(struct lease_index *index, uint64_t key, const struct ip_addr *ip);
void lease_index_remove(struct lease_index *index, const struct ip_addr *ip);
void lease_index_remove_at(struct lease_index *index,
			   size_t i); /* the last record takes its place */

/* Start tracking the highest addresses, if there are no leases.  Call it when the bridge is new. */
void lease_index_start_high_water(struct lease_index *index);

/* Whether @ip has never been leased on this bridge; false if unknown. */
bool lease_index_is_never_leased(const struct lease_index *index, const struct ip_addr *ip);

/* Finish a rebuild: write the records and mark the index complete. */
void lease_index_save(struct lease_index *index);

#endif
