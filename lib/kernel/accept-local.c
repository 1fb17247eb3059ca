/* SPDX-License-Identifier: GPL-2.0-or-later */
/* accept-local - let an interface accept packets with a local source address; see sysctl.h */
#include "lib/base/err.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/sysctl.h"

static const char *relaxed_rp_filter_value(void)
{
	return sysctl_equals("0", "net/ipv4/conf/all/rp_filter") ? "0" : "2";
}

bool sysctl_accepts_local(const char *ifname)
{
	return sysctl_equals("1", "net/ipv4/conf/%s/accept_local", ifname) &&
	       sysctl_equals(relaxed_rp_filter_value(), "net/ipv4/conf/%s/rp_filter", ifname);
}

int sysctl_accept_local(const char *ifname, struct err *e)
{
	const char *filter = relaxed_rp_filter_value();
	struct err step_error;
	int r = host_setting_set(SETTING_ACCEPT_LOCAL, ifname, "1", e);

	return err_keep_first(r, e,
			      host_setting_set(SETTING_RP_FILTER, ifname, filter, &step_error),
			      &step_error);
}
