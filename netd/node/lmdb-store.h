/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lmdb-store - netd's persistent key-value store: an LMDB environment under data-dir
 *
 *	data-dir/store.mdb	0600, locked by one process at a time
 *	data-dir/store.lock
 *
 * Theory of operation
 *
 * A lazy put stays pending in memory (only each key's newest value) until a timer or a durable put
 * writes it.  A durable put commits itself and all pending puts in one transaction before it
 * returns.  So lazy puts followed by a durable one within one callback are written together or
 * not at all.
 *
 * When the disk is full or fails, a durable put returns an error and is dropped.  Lazy puts stay in
 * memory and are tried again every second.  Reads see them.  A killed process leaves the last
 * complete transaction.
 *
 * The file reserves disk space for records that must be kept even when other programs have filled
 * the disk: withdrawals, transfers of addresses, the generation.  Call store_check_writable()
 * before adding anything else: it fails once the reserve cannot be kept.
 */
#ifndef NETD_LMDB_STORE_H
#define NETD_LMDB_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/base/env.h"

struct err;
struct ev_loop;
struct metrics;
struct store;

/* These numbers are stored on disk: never reuse that of a removed table. */
enum store_table {
	STORE_SELF = 1,		 /* node-state.c: identity, cluster, keys, generation */
	STORE_RECORDS = 2,	 /* the gossip core's: store_put_gossip_record() */
	STORE_CLUSTER = 3,	 /* netd/cluster */
	STORE_NETWORKS = 4,	 /* the networks that this host serves */
	STORE_ENDPOINTS = 5,	 /* endpoints.c */
	STORE_PLANE = 6,	 /* the data plane */
	STORE_DOCKER = 7,	 /* only read: netd/compat/driver-records.c */
	STORE_RESERVED_VIPS = 8, /* netd/networks/vip.c */
};

#define STORE_KEY_MAX	256
#define STORE_VALUE_MAX (256 * 1024)
#define STORE_WAIT_MAX	(16 * 1024 * 1024) /* limit on the bytes of pending changes */

/**
 * store_open() - open or create the store of a node
 * @loop:	its timer writes lazy puts; NULL: there are none
 * @dir:	made with mode 0700 if it is missing
 * @ret:	store_close() writes the pending puts, if it can
 *
 * Return: 0; -EBUSY: another process has it; -EPROTONOSUPPORT: a newer netd has written it; -EIO:
 * it is damaged; other errnos of files and LMDB.
 */
int store_open(struct ev_loop *loop, const char *dir, struct store **ret, struct err *e);
void store_close(struct store *s);
void store_closep(struct store **s); /* for AUTO() */

/**
 * store_put() - set or delete a key
 * @key:	1 to STORE_KEY_MAX bytes
 * @value:	@len bytes, at most STORE_VALUE_MAX; copied.  NULL removes the key
 *
 * Return: 0, also for the removal of a missing key; or
 *   -ENOSPC	the disk or the store is full, or too many puts are pending: dropped
 *   -EIO	the disk fails: dropped
 *   -EINVAL
 */
int store_put(struct store *s, enum store_table table, const void *key, size_t key_len,
	      const void *value, size_t len, enum durability how, struct err *e);

/**
 * store_get() - the value of a key
 * @ret:	a NUL-terminated copy, which the caller frees
 * @ret_len:	without that NUL; may be NULL
 *
 * Return: 0, -ENOENT (which is not put into @e), or another errno.
 */
int store_get(struct store *s, enum store_table table, const void *key, size_t key_len, void **ret,
	      size_t *ret_len, struct err *e);

/**
 * store_each() - every key of a table, in no defined order
 * @fn:		must not call the store; a negative return ends the walk and is returned.  Its
 *		arguments are borrowed
 */
int store_each(struct store *s, enum store_table table,
	       int (*fn)(void *ctx, const void *key, size_t key_len, const void *value, size_t len),
	       void *ctx, struct err *e);

/* Write the pending changes now.  Return: 0, or as store_put(); they then remain pending. */
int store_flush(struct store *s, struct err *e);

/* Make a durable write that changes no table, to test the disk.  Return: 0, or as store_put(). */
int store_test_write(struct store *s, struct err *e);

/* Remove all keys of a table, durably.  Return: 0, or as store_put(). */
int store_clear_table(struct store *s, enum store_table table, struct err *e);

/* Store a gossip record.  This implements store() of struct env_ops. */
int store_put_gossip_record(struct store *s, const struct record *record, enum durability how,
			    struct err *e);

/*
 * Pass every stored gossip record to @fn, for gossip_restore_record().  @fn must not call the
 * store.
 */
int store_each_record(struct store *s, void (*fn)(void *ctx, const struct record *record),
		      void *ctx, struct err *e);

/* Return: the positive errno of the last write or preallocation, or 0 if it succeeded. */
int store_last_error(const struct store *s);

/* Whether a damaged page, and not the disk, has caused store_last_error(). */
bool store_is_damaged(const struct store *s);

/* What the administrator must do after a failed write, as a clause for a message.  It is static. */
const char *store_get_write_advice(const struct store *s);

/* Check before adding a record.  Return: 0, or store_last_error()'s errno, negative, with CNI_E_IO. */
int store_check_writable(const struct store *s, struct err *e);

void store_register_metrics(struct store *s, struct metrics *m);

#endif
