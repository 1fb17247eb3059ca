/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lmdb-store - see lmdb-store.h
 *
 * All tables share one B-tree, whose keys begin with the table's number.  LMDB's own locks are off:
 * store.lock allows one process, which has one thread, and no read is open during a write.
 */
#include "netd/node/lmdb-store.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <search.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "netd/loop/log.h"
#include "lib/base/metrics.h"

#if MDB_VERSION_MAJOR != 0 && !defined(ANY_LMDB)
#error "netd needs LMDB 0.9: other major versions cannot open existing stores. To build for new nodes only, run make ANY_LMDB=1"
#endif

#define LOG_AREA "store"

#define DAMAGE_ADVICE                                                                              \
	"restore a backup of it, or delete it, and with it any copy of the cluster key, to begin " \
	"as a new node"

#define FORMAT	  1		/* of the file's contents */
#define FILE_MODE 0600		/* the node's secret key is in it */
#define MAP_FIRST (16u << 20)	/* bytes of address space, not of disk */
#define MAP_MAX	  (1024u << 20) /* maximum file size */
#define RESERVE	  (256u << 10)	/* free disk space preallocated in the file */
#define TOP_UP	  (32u << 10)	/* refill the reserve once this much is used */

/* The metadata table.  Those of enum store_table follow. */
#define TABLE_META 0

static const char format_key[] = "format";
static const char probe_key[] = "probe"; /* written to test whether the disk is still full */

/* A change of one key. */
struct store_change {
	struct key {
		uint16_t len; /* of @bytes: the table's number and the caller's key */
		uint8_t bytes[1 + STORE_KEY_MAX];
	} key;
	bool removed;
	uint32_t len;
	uint8_t *value; /* owned if pending, borrowed for a durable put */
};

struct store_counters {
	uint64_t commits, failures;
	uint64_t pending;	/* pending changes */
	uint64_t pending_bytes; /* size of their keys and values */
	bool last_write_failed;
};

struct store {
	MDB_env *env;
	MDB_dbi dbi;
	int lock;
	char path[PATH_MAX];
	struct ev_loop *loop;
	ev_timer timer;	       /* runs while changes are pending, or after an error */
	void *pending;	       /* tsearch(3)'s tree of struct store_change */
	int64_t pending_since; /* clock_ms() of the oldest pending change */
	int last_error;	       /* errno of the last write or preallocation; 0: none */
	bool is_damaged;       /* a damaged page has caused @last_error */
	uint64_t reserved;     /* bytes preallocated on disk */
	bool walking;	       /* store_each() is running */
	struct store_counters counters;
};

/* ---- LMDB's errors, and its environment ----------------------------------- */

/* Map an LMDB result to an errno.  LMDB's own codes are negative, errnos positive. */
static int lmdb_to_errno(int rc)
{
	switch (rc) {
	case MDB_MAP_FULL:
		return ENOSPC;
	case MDB_VERSION_MISMATCH:
		return EPROTONOSUPPORT;
	case MDB_BAD_VALSIZE:
		return EINVAL;
	default:
		return rc > 0 ? rc : EIO;
	}
}

static bool is_damage(int rc)
{
	/* The cursor's stack overflows if pages refer to each other in a cycle. */
	return rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND || rc == MDB_CURSOR_FULL;
}

/* Return: what to append to LMDB's message for @rc; may be empty. */
static struct err_text explain_lmdb_error(int rc)
{
	static const struct err_text other_format = {
		.advice = "keep the file, which holds this node's key. If a netd with another LMDB "
			  "version (0.9, 1.0) or word size wrote it, run that netd, or convert it "
			  "with mdb_dump and mdb_load: see netd(8). Otherwise it is damaged: "
			  "restore a backup of it"
	};

	if (is_damage(rc))
		return (struct err_text){ "the file is damaged", DAMAGE_ADVICE };
	if (rc == MDB_INVALID || rc == MDB_VERSION_MISMATCH)
		return other_format;

	return (struct err_text){ 0 };
}

/* Report a failed assertion, which is how LMDB notices some damaged pages.  LMDB cannot continue. */
static void on_lmdb_assertion(MDB_env *env, const char *message)
{
	const struct store *s = mdb_env_get_userctx(env);
	const struct err_text damage = explain_lmdb_error(MDB_CORRUPTED);

	log_error("%s: %s: %s: %s", s->path, message, damage.cause, damage.advice);
	_exit(EXIT_FAILURE);
}

static int set_lmdb_error(const struct store *s, int rc, const char *doing, struct err *e)
{
	int r = err_msg(e, lmdb_to_errno(rc), "store %s: %s: %s", s->path, doing, mdb_strerror(rc));

	if (e)
		e->cni_code = CNI_E_IO;

	return err_append_text(e, r, explain_lmdb_error(rc));
}

static int open_lmdb_database(struct store *s)
{
	MDB_txn *txn;
	int rc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);

	if (rc)
		return rc;
	rc = mdb_dbi_open(txn, NULL, 0, &s->dbi);
	if (rc)
		mdb_txn_abort(txn);
	else
		rc = mdb_txn_commit(txn); /* a commit keeps the handle open */

	return rc;
}

/* Bytes up to the end of the last page. */
static int store_used_bytes(struct store *s, uint64_t *ret)
{
	MDB_envinfo info;
	MDB_stat stat;
	int rc = mdb_env_info(s->env, &info);

	if (!rc)
		rc = mdb_env_stat(s->env, &stat);
	if (!rc)
		*ret = (uint64_t)(info.me_last_pgno + 1) * stat.ms_psize;

	return rc;
}

/*
 * Detect a truncated file: LMDB maps it, and reading past its end raises SIGBUS.  A short file is
 * normal on a file system without fallocate(), where the last pages may be free and never written.
 */
static int check_lmdb_file_not_truncated(struct store *s)
{
	struct stat st;
	uint64_t used;
	int fd, rc = store_used_bytes(s, &used);

	if (rc)
		return rc;
	rc = mdb_env_get_fd(s->env, &fd);
	if (rc)
		return rc;
	if (fstat(fd, &st) < 0)
		return errno;

	if ((uint64_t)st.st_size < used && fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, 1) == 0)
		return MDB_CORRUPTED;
	return 0;
}

/* LMDB leaves its data file open across exec(), which would hand the node's key to wireguard-go. */
static int set_lmdb_fd_close_on_exec(struct store *s)
{
	int fd, rc = mdb_env_get_fd(s->env, &fd);

	if (rc)
		return rc;

	return fcntl(fd, F_SETFD, FD_CLOEXEC) < 0 ? errno : 0;
}

static int store_open_lmdb_env(struct store *s)
{
	struct stat st;
	int rc;

	s->env = NULL;
	/* LMDB would silently initialize an empty file as a new store. */
	if (stat(s->path, &st) == 0 && st.st_size == 0)
		return MDB_CORRUPTED;
	rc = mdb_env_create(&s->env);
	if (rc)
		return rc;
	rc = mdb_env_set_mapsize(s->env, MAP_FIRST);
	if (!rc)
		rc = mdb_env_set_userctx(s->env, s);
	if (!rc)
		rc = mdb_env_set_assert(s->env, on_lmdb_assertion);
	if (!rc)
		rc = mdb_env_open(s->env, s->path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NORDAHEAD,
				  FILE_MODE);
	if (!rc)
		rc = set_lmdb_fd_close_on_exec(s);
	if (!rc)
		rc = check_lmdb_file_not_truncated(s);
	if (!rc)
		rc = open_lmdb_database(s);
	if (rc) {
		mdb_env_close(s->env);
		s->env = NULL;
	}

	return rc;
}

/*
 * Create the file under a temporary name if there is none, so that a full disk leaves none that counts
 * as damaged.  Return: 0, or LMDB's error.
 */
static int create_store_file(const struct store *s, const char *dir_path)
{
	AUTO_FREE char *temp = xasprintf("%s.new", s->path);
	AUTO_FD int dir = -1;
	struct stat st;
	MDB_env *env;
	int rc;

	if (lstat(s->path, &st) == 0 || errno != ENOENT)
		return 0;
	(void)unlink(temp);
	rc = mdb_env_create(&env);
	if (rc)
		return rc;
	rc = mdb_env_open(env, temp, MDB_NOSUBDIR | MDB_NOLOCK, FILE_MODE);
	if (!rc)
		rc = mdb_env_sync(env, 1);
	mdb_env_close(env);
	if (!rc) {
		dir = open(dir_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (dir < 0 || rename(temp, s->path) < 0 || fsync(dir) < 0)
			rc = errno;
	}
	if (rc)
		(void)unlink(temp);

	return rc;
}

static int grow_lmdb_map(struct store *s)
{
	MDB_envinfo info;
	int rc = mdb_env_info(s->env, &info);

	if (rc)
		return rc;
	if (info.me_mapsize >= MAP_MAX)
		return MDB_MAP_FULL;

	return mdb_env_set_mapsize(s->env, info.me_mapsize * 2);
}

/*
 * Preallocate disk space for records that must be stored even when the disk is full: removed
 * containers, transferred addresses and the generation.  Return: 0, or a positive errno.  A file
 * system without fallocate() counts as success.
 */
static int preallocate_disk_reserve(struct store *s)
{
	uint64_t used;
	int fd, rc = store_used_bytes(s, &used);

	if (rc)
		return rc;
	rc = mdb_env_get_fd(s->env, &fd);
	if (rc)
		return rc;
	if (used + RESERVE - TOP_UP <= s->reserved)
		return 0;
	if (fallocate(fd, 0, 0, (off_t)(used + RESERVE)) < 0 && errno != EOPNOTSUPP)
		return errno;
	s->reserved = used + RESERVE;

	return 0;
}

/* ---- pending changes ------------------------------------------------------- */

static void store_make_key(struct key *ret, uint8_t table, const void *key, size_t len)
{
	ret->len = (uint16_t)(1 + len);
	ret->bytes[0] = table;
	memcpy(ret->bytes + 1, key, len);
}

static int store_compare_keys(const void *a, const void *b)
{
	const struct key *x = a, *y = b;

	if (x->len != y->len)
		return x->len < y->len ? -1 : 1;

	return memcmp(x->bytes, y->bytes, x->len);
}

/* The key is a change's first member, so it can be used for the search by itself. */
static struct store_change *find_pending_store_write(const struct store *s, const struct key *key)
{
	struct store_change **found = tfind(key, &s->pending, store_compare_keys);

	return found ? *found : NULL;
}

static size_t store_write_size(const struct store_change *c)
{
	return c->key.len + c->len;
}

static void free_store_write(void *p)
{
	struct store_change *c = p;

	free(c->value);
	free(c);
}

static void free_pending_store_writes(struct store *s)
{
	tdestroy(s->pending, free_store_write);
	s->pending = NULL;
	s->counters.pending = 0;
	s->counters.pending_bytes = 0;
}

static int queue_store_write(struct store *s, const struct store_change *c, struct err *e)
{
	struct store_change *copy, **slot;

	if (s->counters.pending_bytes + store_write_size(c) > STORE_WAIT_MAX) {
		const int r = err_msg(e, ENOSPC, "store %s: %u MiB of changes cannot be written",
				      s->path, STORE_WAIT_MAX >> 20);

		return err_advise(e, r, ": ", "%s", store_get_write_advice(s));
	}
	if (!s->pending)
		s->pending_since = clock_ms();
	copy = xmemdup(c, sizeof(*copy));
	copy->value = c->len > 0 ? xmemdup(c->value, c->len) : NULL;
	slot = xcheck_alloc(tsearch(copy, &s->pending, store_compare_keys));
	if (*slot != copy) { /* replace the key's older value */
		s->counters.pending_bytes -= store_write_size(*slot);
		s->counters.pending--;
		free_store_write(*slot);
		*slot = copy;
	}
	s->counters.pending++;
	s->counters.pending_bytes += store_write_size(copy);

	return 0;
}

/* ---- writing --------------------------------------------------------------- */

static int lmdb_put_or_delete(MDB_txn *txn, MDB_dbi dbi, const struct store_change *c)
{
	MDB_val key = { .mv_size = c->key.len, .mv_data = (void *)(uintptr_t)c->key.bytes };
	MDB_val value = { .mv_size = c->len, .mv_data = c->value };
	int rc;

	if (!c->removed)
		return mdb_put(txn, dbi, &key, &value, 0);
	rc = mdb_del(txn, dbi, &key, NULL);

	return rc == MDB_NOTFOUND ? 0 : rc;
}

struct write_context {
	MDB_txn *txn;
	MDB_dbi dbi;
	int rc;
};

static void apply_pending_store_write(const void *node, VISIT visit, void *closure)
{
	struct write_context *w = closure;

	if (w->rc == 0 && (visit == postorder || visit == leaf))
		w->rc = lmdb_put_or_delete(w->txn, w->dbi, *(struct store_change *const *)node);
}

/* Write all pending changes and @last, which may be NULL, in one transaction. */
static int store_try_commit(struct store *s, const struct store_change *last)
{
	struct write_context w = { .dbi = s->dbi };

	if (!s->env)
		return MDB_PANIC;
	w.rc = mdb_txn_begin(s->env, NULL, 0, &w.txn);
	if (w.rc)
		return w.rc;
	twalk_r(s->pending, apply_pending_store_write, &w);
	if (w.rc == 0 && last)
		w.rc = lmdb_put_or_delete(w.txn, w.dbi, last);
	if (w.rc) {
		mdb_txn_abort(w.txn);
		return w.rc;
	}

	return mdb_txn_commit(w.txn);
}

static void update_store_write_error(struct store *s, int rc)
{
	int error = 0;

	if (rc)
		error = lmdb_to_errno(rc);
	s->is_damaged = is_damage(rc);
	if (error && error != s->last_error)
		log_error("%s: %s: nothing new can be stored, but running containers are "
			  "unaffected; %s",
			  s->path, mdb_strerror(rc), store_get_write_advice(s));
	else if (!error && s->last_error)
		log_info("%s: the disk is writable again", s->path);
	s->last_error = error;
	s->counters.last_write_failed = error != 0;
}

/* Run the timer while changes are pending, and after an error to detect recovery. */
static void update_store_flush_timer(struct store *s)
{
	bool needed = s->pending || s->last_error;

	if (!s->loop || ev_is_active(&s->timer) == needed)
		return;
	if (needed) {
		ev_timer_set(&s->timer, STORE_LAZY_MS / 1000.0, 0);
		ev_timer_start(s->loop, &s->timer);
	} else {
		ev_timer_stop(s->loop, &s->timer);
	}
}

/* Update the state after a transaction.  @rc: LMDB's result; @what: the operation, for errors. */
static int finish_store_transaction(struct store *s, int rc, const char *what, struct err *e)
{
	if (rc == 0) {
		update_store_write_error(s, preallocate_disk_reserve(s));
		s->counters.commits++;
		free_pending_store_writes(s);
	} else {
		update_store_write_error(s, rc);
		s->counters.failures++;
	}
	update_store_flush_timer(s);

	if (rc)
		return set_lmdb_error(s, rc, what, e);
	return 0;
}

static int store_commit(struct store *s, const struct store_change *last, struct err *e)
{
	int rc = store_try_commit(s, last);

	while (rc == MDB_MAP_FULL && grow_lmdb_map(s) == 0)
		rc = store_try_commit(s, last);
	/* After a failed write of its meta page, LMDB must be reopened. */
	if (rc == MDB_PANIC) {
		mdb_env_close(s->env);
		if (store_open_lmdb_env(s) == 0)
			rc = store_try_commit(s, last);
	}

	return finish_store_transaction(s, rc, "write", e);
}

static void on_store_flush_timer(struct ev_loop *, ev_timer *timer, int)
{
	struct store *s = timer->data;
	struct store_change probe = { .removed = true };

	store_make_key(&probe.key, TABLE_META, probe_key, sizeof(probe_key));
	probe.removed = !s->last_error;
	(void)store_commit(s, &probe, NULL);
}

int store_put(struct store *s, enum store_table table, const void *key, size_t key_len,
	      const void *value, size_t len, enum durability how, struct err *e)
{
	struct store_change c = {
		.removed = !value,
		.len = value ? (uint32_t)len : 0,
		.value = (uint8_t *)(uintptr_t)value,
	};
	int r;

	if (key_len == 0 || key_len > STORE_KEY_MAX)
		return err_msg(e, EINVAL, "store %s: key length %zu is out of range (1 to %d)",
			       s->path, key_len, STORE_KEY_MAX);
	if (value && len > STORE_VALUE_MAX)
		return err_msg(e, EINVAL, "store %s: value is too large (%zu bytes, limit %d)",
			       s->path, len, STORE_VALUE_MAX);
	store_make_key(&c.key, (uint8_t)table, key, key_len);

	assert(!s->walking);
	if (how == STORE_DURABLE)
		return store_commit(s, &c, e);
	r = queue_store_write(s, &c, e);
	update_store_flush_timer(s);

	return r;
}

int store_flush(struct store *s, struct err *e)
{
	if (!s->pending)
		return 0;
	return store_commit(s, NULL, e);
}

int store_test_write(struct store *s, struct err *e)
{
	struct store_change probe = { .removed = false };

	store_make_key(&probe.key, TABLE_META, probe_key, sizeof(probe_key));

	return store_commit(s, &probe, e);
}

static int store_try_clear(struct store *s, uint8_t table)
{
	MDB_val k = { .mv_size = 1, .mv_data = &table }, v;
	MDB_cursor *cursor;
	MDB_txn *txn;
	int rc;

	if (!s->env)
		return MDB_PANIC;
	rc = mdb_txn_begin(s->env, NULL, 0, &txn);
	if (rc)
		return rc;
	rc = mdb_cursor_open(txn, s->dbi, &cursor);
	if (rc == 0) {
		rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
		while (rc == 0 && *(uint8_t *)k.mv_data == table) {
			rc = mdb_cursor_del(cursor, 0);
			if (rc == 0)
				rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT); /* the next key */
		}
		mdb_cursor_close(cursor);
	}
	if (rc && rc != MDB_NOTFOUND) {
		mdb_txn_abort(txn);
		return rc;
	}

	return mdb_txn_commit(txn);
}

int store_clear_table(struct store *s, enum store_table table, struct err *e)
{
	int r = store_flush(s, e);

	assert(!s->walking);

	if (r < 0)
		return r;
	return finish_store_transaction(s, store_try_clear(s, (uint8_t)table), "clear a table", e);
}

/* ---- reading --------------------------------------------------------------- */

static void store_copy_value(const void *value, size_t len, void **ret, size_t *ret_len)
{
	uint8_t *copy = xmalloc(len + 1);

	if (len > 0)
		memcpy(copy, value, len);
	copy[len] = '\0';
	*ret = copy;
	if (ret_len)
		*ret_len = len;
}

static int store_get_value(struct store *s, const struct key *key, void **ret, size_t *ret_len,
			   struct err *e)
{
	const struct store_change *c = find_pending_store_write(s, key);
	MDB_val k = { .mv_size = key->len, .mv_data = (void *)(uintptr_t)key->bytes }, v;
	MDB_txn *txn;
	int rc, r = 0;

	if (c && c->removed)
		return -ENOENT;
	if (c) {
		store_copy_value(c->value, c->len, ret, ret_len);
		return 0;
	}
	if (!s->env)
		return set_lmdb_error(s, MDB_PANIC, "read", e);
	rc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);
	if (rc)
		return set_lmdb_error(s, rc, "read", e);
	rc = mdb_get(txn, s->dbi, &k, &v);
	if (rc == MDB_NOTFOUND)
		r = -ENOENT;
	else if (rc)
		r = set_lmdb_error(s, rc, "read", e);
	else
		store_copy_value(v.mv_data, v.mv_size, ret, ret_len);
	mdb_txn_abort(txn);

	return r;
}

int store_get(struct store *s, enum store_table table, const void *key, size_t key_len, void **ret,
	      size_t *ret_len, struct err *e)
{
	struct key k;

	if (key_len == 0 || key_len > STORE_KEY_MAX)
		return -ENOENT;
	store_make_key(&k, (uint8_t)table, key, key_len);

	return store_get_value(s, &k, ret, ret_len, e);
}

struct store_walk {
	struct store *store;
	uint8_t table;
	int (*fn)(void *ctx, const void *key, size_t key_len, const void *value, size_t len);
	void *ctx;
	int result; /* result of @fn; negative stops the walk */
};

static int store_walk_cursor(struct store_walk *w, MDB_cursor *cursor)
{
	MDB_val k = { .mv_size = 1, .mv_data = &w->table }, v;
	int rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);

	for (; rc == 0; rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) {
		const uint8_t *b = k.mv_data;
		struct key key;

		if (b[0] != w->table || k.mv_size > sizeof(key.bytes))
			break;
		store_make_key(&key, b[0], b + 1, k.mv_size - 1);
		if (find_pending_store_write(w->store, &key))
			continue;
		w->result = w->fn(w->ctx, b + 1, k.mv_size - 1, v.mv_data, v.mv_size);
		if (w->result < 0)
			break;
	}

	return rc == MDB_NOTFOUND ? 0 : rc;
}

static int walk_committed_store_keys(struct store_walk *w)
{
	MDB_cursor *cursor;
	MDB_txn *txn;
	int rc;

	if (!w->store->env)
		return MDB_PANIC;
	rc = mdb_txn_begin(w->store->env, NULL, MDB_RDONLY, &txn);
	if (rc)
		return rc;
	rc = mdb_cursor_open(txn, w->store->dbi, &cursor);
	if (rc == 0) {
		rc = store_walk_cursor(w, cursor);
		mdb_cursor_close(cursor);
	}
	mdb_txn_abort(txn);

	return rc;
}

static void visit_pending_store_write(const void *node, VISIT visit, void *closure)
{
	const struct store_change *c = *(struct store_change *const *)node;
	struct store_walk *w = closure;

	if (w->result < 0 || (visit != postorder && visit != leaf))
		return;
	if (c->key.bytes[0] == w->table && !c->removed)
		w->result = w->fn(w->ctx, c->key.bytes + 1, c->key.len - 1u, c->value, c->len);
}

int store_each(struct store *s, enum store_table table,
	       int (*fn)(void *ctx, const void *key, size_t key_len, const void *value, size_t len),
	       void *ctx, struct err *e)
{
	struct store_walk w = { .store = s, .table = (uint8_t)table, .fn = fn, .ctx = ctx };
	int rc;

	assert(!s->walking);
	s->walking = true;
	rc = walk_committed_store_keys(&w);
	if (rc == 0)
		twalk_r(s->pending, visit_pending_store_write, &w);
	s->walking = false;
	if (rc)
		return set_lmdb_error(s, rc, "read", e);

	return w.result < 0 ? w.result : 0;
}

/* ---- records of the gossip core ------------------------------------------------- */

#define KIND_LEN 2 /* a record's key is prefixed with its kind, big-endian */

int store_put_gossip_record(struct store *s, const struct record *record, enum durability how,
			    struct err *e)
{
	uint8_t key[STORE_KEY_MAX];

	if (KIND_LEN + record->key_len > (int)sizeof(key))
		return err_msg(e, EINVAL,
			       "store %s: the key of a record of kind %u is too long (%u bytes)",
			       s->path, record->kind, record->key_len);
	key[0] = (uint8_t)(record->kind >> 8);
	key[1] = (uint8_t)record->kind;
	memcpy(key + KIND_LEN, record->key, record->key_len);

	return store_put(s, STORE_RECORDS, key, KIND_LEN + record->key_len,
			 record->len ? record->value : NULL, record->len, how, e);
}

struct record_callback {
	void (*fn)(void *ctx, const struct record *record);
	void *ctx;
};

static int decode_stored_gossip_record(void *ctx, const void *key, size_t key_len,
				       const void *value, size_t len)
{
	const struct record_callback *callback = ctx;
	const uint8_t *b = key;
	struct record record;

	if (key_len < KIND_LEN)
		return 0;
	record = (struct record){
		.kind = (uint16_t)(b[0] << 8 | b[1]),
		.key_len = (uint16_t)(key_len - KIND_LEN),
		.key = b + KIND_LEN,
		.len = (uint32_t)len,
		.value = value,
	};
	callback->fn(callback->ctx, &record);

	return 0;
}

int store_each_record(struct store *s, void (*fn)(void *ctx, const struct record *record),
		      void *ctx, struct err *e)
{
	struct record_callback callback = { .fn = fn, .ctx = ctx };

	return store_each(s, STORE_RECORDS, decode_stored_gossip_record, &callback, e);
}

/* ---- opening and closing --------------------------------------------------- */

static int store_take_lock(struct store *s, const char *dir, struct err *e)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/store.lock", dir) >= (int)sizeof(path))
		return err_sys(e, ENAMETOOLONG, "%s", dir);
	s->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
	if (s->lock < 0)
		return err_sys(e, errno, "open %s", path);
	if (flock(s->lock, LOCK_EX | LOCK_NB) == 0)
		return 0;
	if (errno == EWOULDBLOCK)
		return err_msg(e, EBUSY, "%s is in use: another netd runs with this data-dir", dir);

	return err_sys(e, errno, "lock %s", path);
}

static int store_check_format_version(struct store *s, struct err *e)
{
	AUTO_FREE void *value = NULL;
	struct key key;
	size_t len;
	int r;

	store_make_key(&key, TABLE_META, format_key, sizeof(format_key));
	r = store_get_value(s, &key, &value, &len, e);
	if (r == -ENOENT) {
		uint8_t format = FORMAT;
		struct store_change c = { .len = sizeof(format), .value = &format };

		store_make_key(&c.key, TABLE_META, format_key, sizeof(format_key));

		return store_commit(s, &c, e);
	}
	if (r < 0)
		return r;
	if (len != 1) {
		r = err_msg(e, EIO, "%s is damaged", s->path);
		return err_advise(e, r, ": ", "restore a backup of it");
	}
	if (*(uint8_t *)value > FORMAT) {
		r = err_msg(e, EPROTONOSUPPORT,
			    "%s has format %u of a newer netd; this one reads up to %d", s->path,
			    *(uint8_t *)value, FORMAT);
		return err_advise(e, r, ": ", "run the newer netd");
	}

	return 0;
}

int store_open(struct ev_loop *loop, const char *dir, struct store **ret, struct err *e)
{
	AUTO(store_closep) struct store *s = xcalloc(1, sizeof(*s));
	int r, rc;

	s->lock = -1;
	s->loop = loop;
	ev_init(&s->timer, on_store_flush_timer);
	s->timer.data = s;
	r = file_make_dirs(dir, 0700);
	if (r < 0)
		return err_sys(e, -r, "make directory %s", dir);
	if (snprintf(s->path, sizeof(s->path), "%s/store.mdb", dir) >= (int)sizeof(s->path))
		return err_sys(e, ENAMETOOLONG, "%s", dir);
	r = store_take_lock(s, dir, e);
	if (r < 0)
		return r;
	rc = create_store_file(s, dir);
	if (rc)
		return set_lmdb_error(s, rc, "create", e);
	rc = store_open_lmdb_env(s);
	if (rc == MDB_CORRUPTED) {
		r = err_msg(e, EIO, "%s is damaged: its end is missing", s->path);
		return err_advise(e, r, ": ", DAMAGE_ADVICE);
	}
	if (rc)
		return set_lmdb_error(s, rc, "open", e);
	r = store_check_format_version(s, e);
	if (r < 0)
		return r;
	update_store_write_error(s, preallocate_disk_reserve(s));
	update_store_flush_timer(s);
	*ret = MOVE_PTR(s);

	return 0;
}

void store_close(struct store *s)
{
	if (!s)
		return;
	if (s->env)
		(void)store_flush(s, NULL);
	if (s->loop)
		ev_timer_stop(s->loop, &s->timer);
	free_pending_store_writes(s);
	if (s->env)
		mdb_env_close(s->env);
	if (s->lock >= 0)
		close(s->lock);
	free(s);
}

void store_closep(struct store **s)
{
	store_close(*s);
}

int store_last_error(const struct store *s)
{
	return s->last_error;
}

bool store_is_damaged(const struct store *s)
{
	return s->is_damaged;
}

const char *store_get_write_advice(const struct store *s)
{
	if (s->is_damaged)
		return "the store is damaged: stop netd, and " DAMAGE_ADVICE;

	return "free some disk space";
}

int store_check_writable(const struct store *s, struct err *e)
{
	int r;

	if (!s->last_error)
		return 0;
	if (s->is_damaged) {
		r = err_cni(e, CNI_E_IO, "nothing can be added to %s: the store is damaged",
			    s->path);
		return err_advise(e, r, ": ", "stop netd, and " DAMAGE_ADVICE);
	}
	(void)err_cni(e, CNI_E_IO,
		      "the disk of %s is not writable (%s): nothing can be added until it is, but "
		      "running containers are unaffected",
		      s->path, strerror(s->last_error));

	return -s->last_error;
}

/* ---- metrics ---------------------------------------------------------------- */

static const struct metric metric_table[] = {
	COUNTER_ROW("heddle_netd_store_commits_total", "Transactions on the disk.",
		    struct store_counters, commits),
	COUNTER_ROW("heddle_netd_store_failures_total", "Transactions that failed.",
		    struct store_counters, failures),
	GAUGE_ROW("heddle_netd_store_waiting_changes", "Changes not on the disk yet.",
		  struct store_counters, pending),
	GAUGE_ROW("heddle_netd_store_waiting_bytes", "Bytes of changes not on the disk yet.",
		  struct store_counters, pending_bytes),
	GAUGE_ROW("heddle_netd_store_trouble", "1 if the last attempt to write has failed.",
		  struct store_counters, last_write_failed),
	{ 0 },
};

/* Overwriting a pending key does not reset its age: the disk has been out of date since then. */
static void write_store_backlog_age_metric(void *ctx, struct metrics_page *page)
{
	static const char *const name = "heddle_netd_store_waiting_seconds";
	const struct store *s = ctx;
	const int64_t age = s->pending ? clock_ms() - s->pending_since : 0;

	metrics_write_header(page, name, METRIC_GAUGE,
			     "Age of the oldest change not on the disk yet.");
	metrics_write_sample(page, name, (double)age / 1000, NULL);
}

void store_register_metrics(struct store *s, struct metrics *m)
{
	metrics_register(m, metric_table, &s->counters);
	metrics_register_collector(m, write_store_backlog_age_metric, s);
}
