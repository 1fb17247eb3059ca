/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-node-paths - nodes without a direct path in a cluster tunnel; see doctor.h */
#include "cli/doctor/doctor.h"
#include "host/why/indirect-node-path.h"
#include "host/why/why.h"
#include "lib/base/json.h"

int doctor_check_node_paths(struct doctor *d, struct err *)
{
	struct path_view v;

	if (node_paths_load(d->host_conf, &v))
		JSON_EACH(node, json_object_get(v.paths, "nodes")) {
			struct why fault = { .host_conf = d->host_conf };

			if (diagnose_indirect_path(&v, node, &fault))
				doctor_add_finding(d, NULL, !node_has_no_path(node), fault.cause,
						   fault.fix, fault.fix_traits.interruption);
		}
	if (*json_text(v.paths, "alone"))
		doctor_add_finding(d, NULL, false, json_text(v.paths, "alone"), "heddle node ls",
				   INTERRUPTION_UNSET);
	node_paths_clear(&v);

	return 0;
}
