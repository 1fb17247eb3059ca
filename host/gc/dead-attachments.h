/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dead-attachments - garbage collection of dead attachments, safe while engines are running
 *
 * A dead attachment is removed by DEL of its plugins, as in `heddle detach`.  If its config is
 * unknown, the objects with its owner tag are removed directly.  Both happen after a second
 * liveness check, under the lock that plugins take for that attachment.  So a running ADD never
 * loses anything, and waits only if its own container is being cleaned up.
 *
 * Some plugins create objects without an owner tag.  Their networks get CNI GC.  That needs the
 * list of valid attachments, so every ADD of heddle's plugins is paused meanwhile, as the CNI
 * specification requires: for at most three times as long as making the list takes, or for the GC
 * of one network.
 */
#ifndef GC_DEAD_ATTACHMENTS_H
#define GC_DEAD_ATTACHMENTS_H

#include <stddef.h>

struct host_conf;
struct err;
struct network;
struct progress;
struct store;
struct attachment_inventory;

struct gc_context {
	const struct host_conf *host_conf; /* all borrowed */
	const struct store *store;
	const struct attachment_inventory *inventory;
	struct progress *progress; /* of gc_count_dead_attachments(), NULL: not shown */
	bool only_heddle_networks; /* run CNI GC only for heddle's networks */
};

/* While these locks are held, no attachment is added by heddle's commands or by its plugins. */
struct add_pause {
	int containers_lock, cni_gc_lock;
};

#define ADD_PAUSE_NONE ((struct add_pause){ -1, -1 })

/*
 * Waits for the ADDs that are running.  @p: ADD_PAUSE_NONE; gc_resume_cni_adds() releases it, also
 * after a failure.  Return: 0; -EAGAIN if ADDs keep running for 30 s; another errno.
 */
int gc_pause_cni_adds(const struct host_conf *host_conf, struct add_pause *p, struct err *e);
void gc_resume_cni_adds(struct add_pause *p);

/* How many steps of progress gc_all_networks() takes. */
size_t gc_count_dead_attachments(const struct gc_context *c);

/*
 * Collects garbage on all networks, and sets @is_removed_by_gc of each attachment that it removes.
 * Continues after a failure, and reports the first.  Return: 0 or a negative errno.
 */
int gc_all_networks(struct gc_context *c, struct err *e);

/*
 * As gc_all_networks(), for one network that is about to be removed.  @pause: ADD_PAUSE_NONE.  If the
 * plugins' GC has run, ADDs wait until gc_resume_cni_adds().
 */
int gc_one_network(struct gc_context *c, const struct network *net, struct add_pause *pause,
		   struct err *e);

/* As gc_one_network(), but without the plugins' GC. */
int gc_remove_dead_attachments(struct gc_context *c, const struct network *net, struct err *e);

#endif
