/* SPDX-License-Identifier: GPL-2.0-or-later */
/* authorize - see authorize.h */
#include "libexec/users/authorize.h"

#include <errno.h>
#include <string.h>

#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "libexec/users/caller.h"
#include "host/users/users-acl.h"

/* A missing and a forbidden network get the same error, so that names cannot be probed. */
int authorize_user_for_network(const struct caller *c, const struct store *store, const char *name,
			       struct users_acl_grant *grant, struct network **ret, struct err *e)
{
	const struct users_acl_user who = {
		.name = c->name, .uid = c->uid, .is_in_group = caller_is_in_group, .data = c
	};
	AUTO_FREE char *text = NULL;
	int r = users_acl_load(USERS_ACL_FILE, &text, e);

	if (r == 0)
		r = users_acl_find_grant(text, &who, name, grant, e);
	if (r < 0)
		return r;
	*ret = store_network_by_name(store, name);
	if (r == 0 || !*ret)
		return err_msg(e, EPERM,
			       "%s may not use network %s, or it does not exist: use sudo. For "
			       "rootless containers, the administrator can allow it with the "
			       "line \"%s %s\" in %s",
			       c->name, name, c->name, name, USERS_ACL_FILE);

	return 0;
}

int authorize_user_for_any_network(const struct caller *c, const struct store *store, struct err *e)
{
	struct users_acl_grant grant;
	struct network *net;

	for (size_t i = 0; i < store->n_networks; i++)
		if (authorize_user_for_network(c, store, store->networks[i].name, &grant, &net,
					       NULL) == 0)
			return 0;

	return err_msg(e, EPERM,
		       "no network of this host is shared with %s: use sudo. For rootless "
		       "containers, the administrator can share one with a "
		       "line \"%s NETWORK\" in %s",
		       c->name, c->name, USERS_ACL_FILE);
}
