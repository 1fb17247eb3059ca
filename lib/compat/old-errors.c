/* SPDX-License-Identifier: GPL-2.0-or-later */
/* old-errors - see old-errors.h */
#include "lib/compat/old-errors.h"

#include <errno.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

/* In a table of phrases, the first match counts, and a row without text is the default. */
struct phrase {
	const char *text;
	enum err_reason reason;
};

static const struct phrase failures[] = {
	{ "netd does not answer at ", ERR_NETD_AWAY },
	{ "not found in the cluster", ERR_NETWORK_NOT_IN_CLUSTER },
	{ " is taken by ", ERR_PORT_TAKEN },
	{ " as root", ERR_NEEDS_ROOT },
	{ "invalid pool request: Pool overlaps ", ERR_SUBNET_OVERLAPS },
	{ NULL, ERR_OTHER },
};

static const struct phrase differences[] = {
	{ "does not accept packets", ERR_CHECK_FORWARD_CHAIN },
	{ "`ip rule`", ERR_CHECK_IP_RULE },
	{ "nftables table ", ERR_CHECK_NFTABLES },
	{ "nftables chain ", ERR_CHECK_NFTABLES },
	{ "nftables set ", ERR_CHECK_NFTABLES },
	{ "nftables map ", ERR_CHECK_NFTABLES },
	{ " in nftables are missing", ERR_CHECK_NFTABLES },
	{ " is not leased to ", ERR_CHECK_LEASE },
	{ " has no leases: ", ERR_CHECK_LEASE },
	{ " has no lease for ", ERR_CHECK_LEASE },
	{ " has lost its address: ", ERR_CHECK_LEASE },
	{ "firewalld: ", ERR_CHECK_FIREWALLD },
	{ "firewalld is not running", ERR_CHECK_FIREWALLD },
	{ "ip_forward is 0", ERR_CHECK_FORWARDING },
	{ ".forwarding is 0", ERR_CHECK_FORWARDING },
	{ "forwarding of the host access device ", ERR_CHECK_FORWARDING },
	{ " does not forward", ERR_CHECK_FORWARDING },
	{ "forwarding rules", ERR_CHECK_FORWARDING },
	{ "-forward of table inet heddle is ", ERR_CHECK_FORWARDING },
	{ "the bridge ", ERR_CHECK_HOST_LINK },
	{ " has nf_call_iptables off", ERR_CHECK_HOST_LINK },
	{ " the gateway address ", ERR_CHECK_HOST_LINK },
	{ "the gateway of VLAN", ERR_CHECK_HOST_LINK },
	{ " has gateway ", ERR_CHECK_HOST_LINK },
	{ "on the host", ERR_CHECK_HOST_LINK },
	{ "the host has no route", ERR_CHECK_HOST_ROUTE },
	{ NULL, ERR_CHECK_ATTACHMENT },
};

/* Each ends a difference. */
static const char *const repair_advice[] = { ": heddle repair restores it",
					     ": heddle repair starts it" };

static enum err_reason find_reason(const struct phrase *row, const char *msg)
{
	while (row->text && !strstr(msg, row->text))
		row++;

	return row->reason;
}

static void recognise_failure(struct err *e)
{
	static const char leased_to[] = " is leased to ";
	const char *holder = strstr(e->msg, leased_to);
	AUTO_FREE char *subject = NULL;

	if (holder) {
		holder += strlen(leased_to);
		subject = xstrndup(holder, strcspn(holder, ";"));
		(void)err_set_reason_about(e, -EEXIST, ERR_ADDRESS_LEASED, subject);
		err_mark_advice(e, "ask for another");
	} else if (strstr(e->msg, "netd at ") && strstr(e->msg, ": it closed the connection")) {
		e->reason = ERR_NETD_AWAY;
	} else {
		e->reason = find_reason(failures, e->msg);
	}
}

static void recognise_difference(struct err *e)
{
	e->reason = find_reason(differences, e->msg);
	for (size_t i = 0; i < ARRAY_SIZE(repair_advice) && !*err_get_advice(e); i++)
		err_mark_advice(e, repair_advice[i] + ERR_SEPARATOR_LEN);
}

/* Adds a line to the details of @e for each difference in @list. */
static void add_differences(struct err *e, const char *list)
{
	while (*list) {
		const char *end = strstr(list, "; ") ?: strchr(list, '\0');
		struct err line;

		(void)err_difference(&line, ERR_CHECK_ATTACHMENT, "%.*s", (int)(end - list), list);
		recognise_difference(&line);
		err_add_line(e, &line);
		list = *end ? end + ERR_SEPARATOR_LEN : end;
	}
}

void old_error_complete(struct err *e, const char *details)
{
	if (e->cni_code == CNI_E_CHECK) {
		recognise_difference(e);
		add_differences(e, details);
	} else {
		recognise_failure(e);
		err_detail(e, "%s", details);
	}
}

char *old_error_omit_repair_advice(const char *repaired)
{
	char *text = xstrdup(repaired);

	for (size_t i = 0; i < ARRAY_SIZE(repair_advice); i++) {
		const size_t len = strlen(repair_advice[i]);

		for (char *at = text; (at = strstr(at, repair_advice[i]));)
			memmove(at, at + len, strlen(at + len) + 1);
	}

	return text;
}
