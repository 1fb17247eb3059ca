/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-repair - see fastpath-repair.h */
#include "host/attachments/fastpath-repair.h"

#include <errno.h>
#include <linux/netlink.h>

#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/cni/exec.h"
#include "lib/firewall/fastpath/fastpath-tc.h"
#include "lib/firewall/fastpath/fastpath.h"
#include "lib/kernel/nl.h"

const char *fastpath_find_loader(const struct host_conf *host_conf, char buf[PATH_MAX])
{
	return exec_find_plugin(host_conf->plugin_path, FASTPATH_LOADER, buf) == 0 ? buf : NULL;
}

int fastpath_repair_host(const struct host_conf *host_conf, struct fastpath_request *req,
			 struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	char loader[PATH_MAX];
	int r;

	if (nl_open(NETLINK_NETFILTER, &nft, NULL) < 0)
		return 0;
	req->loader_path = fastpath_find_loader(host_conf, loader);
	req->cni_path = host_conf->plugin_path;
	r = fastpath_reconcile(nft, req, e);
	req->loader_path = NULL;

	return r < 0 && r != -EOPNOTSUPP ? r : 0;
}
