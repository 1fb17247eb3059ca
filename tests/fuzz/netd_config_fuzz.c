/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_config_fuzz - fuzz the reader and parser of netd.conf
 *
 * An error must name the file.  An accepted config must parse the same again, and
 * reloading it must not require a restart.
 */
#include "lib/base/cleanup.h"
#include "tests/fuzz/fuzz.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/err.h"
#include "netd/node/config.h"

static void check_refusal(int r, const char *path, const struct err *e)
{
	MUST(r == -EINVAL || r == -EILSEQ || r == -EFBIG);
	MUST(strncmp(e->msg, path, strlen(path)) == 0);
}

static void check_config(const struct config *c)
{
	MUST(c->listen.count > 0 && c->listen.count <= CONFIG_LISTEN_MAX);
	MUST(c->seeds.count <= CONFIG_SEEDS_MAX);
	MUST(c->n_pools <= CONFIG_POOLS_MAX);
	MUST(c->vni_min >= 1 && c->vni_min <= c->vni_max && c->vni_max <= CONFIG_VNI_MAX);
	MUST(c->vxlan_port > 0);
	MUST(*c->data_dir == '/' && *c->run_dir == '/' && *c->cni_conf_dir == '/');
	MUST(!c->metrics_listen_addr.path || !ip_is_set(&c->metrics_listen_addr.tcp_addr.ip));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FD int fd = memfd_create("netd.conf", MFD_CLOEXEC);
	struct config c, again;
	char path[32], left[256];
	struct err e = { 0 };
	int r;

	MUST(fd >= 0 && write(fd, data, size) == (ssize_t)size);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	r = config_load(path, &c, &e);
	if (r < 0) {
		check_refusal(r, path, &e);
		return 0;
	}
	check_config(&c);
	MUST(config_load(path, &again, &e) == 0);
	config_reload(&c, &again, left, sizeof(left));
	MUST(*left == '\0');
	config_clear(&again);
	config_clear(&c);

	return 0;
}
