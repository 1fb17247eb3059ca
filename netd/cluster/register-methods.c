/* SPDX-License-Identifier: GPL-2.0-or-later */
/* register-methods - the cluster's methods on the control socket; see docs/internals/control.md */
#include "netd/cluster/private.h"

void cluster_register_rpc_methods(struct cluster *c)
{
	control_register_methods(c->daemon->control, cluster_join_methods, c);
	control_register_methods(c->daemon->control, cluster_node_methods, c);
	control_register_methods(c->daemon->control, cluster_key_methods, c);
	control_register_methods(c->daemon->control, cluster_token_methods, c);
	control_register_methods(c->daemon->control, cluster_path_methods, c);
}
