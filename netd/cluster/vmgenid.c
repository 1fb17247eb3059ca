/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmgenid - watch the VM generation ID, which changes when a VM is cloned or rolled back */
#define LOG_AREA "cluster"

#include <linux/filter.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "netd/loop/log.h"
#include "netd/cluster/private.h"

static void on_vmgenid_uevent(struct ev_loop *, struct ev_io *w, int)
{
	/* matched with its NUL, which ends each field */
	static const char field[] = "NEW_VMGENID=1";
	struct cluster *c = w->data;
	char text[4096];
	const ssize_t n = recv(w->fd, text, sizeof(text), MSG_DONTWAIT);

	if (n > 0 && c->gossip && memmem(text, (size_t)n, field, sizeof(field))) {
		log_info("this virtual machine was cloned, or rolled back to a snapshot");
		cluster_renew_boot_id(c);
	}
}

/*
 * The kernel sends this uevent since Linux 6.10, if the hypervisor supports it.  Source:
 * drivers/virt/vmgenid.c
 */
void cluster_watch_vmgenid(struct cluster *c)
{
	/* Accept only "change@…", because every new container interface causes uevents too. */
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0x6368616e, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = { .len = ARRAY_SIZE(code), .filter = code };
	const struct sockaddr_nl kernel = { .nl_family = AF_NETLINK, .nl_groups = 1 };
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_KOBJECT_UEVENT);

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0 ||
	    bind(fd, (const struct sockaddr *)&kernel, sizeof(kernel)) < 0) {
		log_warning("cannot listen for uevents to detect cloning of this machine: %m");
		if (fd >= 0)
			close(fd);
		return;
	}
	ev_io_init(&c->uevents, on_vmgenid_uevent, fd, EV_READ);
	c->uevents.data = c;
	ev_io_start(c->daemon->loop, &c->uevents);
}

void cluster_unwatch_vmgenid(struct cluster *c)
{
	if (!ev_is_active(&c->uevents))
		return;
	ev_io_stop(c->daemon->loop, &c->uevents);
	close(c->uevents.fd);
}
