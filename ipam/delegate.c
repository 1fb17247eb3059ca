/* SPDX-License-Identifier: GPL-2.0-or-later */
/* delegate - see delegate.h. */
#include "ipam/delegate.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>

#include "ipam/host-local.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/cni/cni.h"
#include "lib/cni/exec.h"
#include "lib/base/build-id.h"

struct ipam {
	const char *type;
	const char *path;		  /* valid until the next find_ipam_delegate() */
	const struct cni_plugin *builtin; /* built-in code; NULL: execute the binary */
};

/* ---- finding the delegate -------------------------------------------------- */

static bool ipam_get_type(const struct cni_request *rq, struct jnode *ipam, struct jnode *ret)
{
	return jn_get(&rq->conf, "ipam", ipam) && jn_get(ipam, "type", ret);
}

bool ipam_configured(const struct cni_request *rq)
{
	struct jnode ipam, type;

	/* An invalid "ipam" counts as configured: using it reports the error. */
	if (jn_get(&rq->conf, "ipam", &ipam) && !json_is_object(ipam.json))
		return true;

	return ipam_get_type(rq, &ipam, &type) &&
	       !(json_is_string(type.json) && json_string_length(type.json) == 0);
}

bool ipam_needs_interface(const struct cni_request *rq)
{
	struct jnode ipam, type;

	return ipam_get_type(rq, &ipam, &type) && json_is_string(type.json) &&
	       strcmp(json_string_value(type.json), "dhcp") == 0;
}

/*
 * The built-in implementation of the plugin at @path, or NULL if the file is any other program.
 * Kubernetes nodes install it as heddle-host-local, next to another package's host-local.
 */
static const struct cni_plugin *find_builtin_ipam(const char *type, const char *path)
{
	const char *name = type + (strncmp(type, "heddle-", 7) == 0 ? 7 : 0);
	const struct cni_plugin *builtin;
	AUTO_FD int fd = -1;

	if (strcmp(name, host_local_plugin.name) == 0)
		builtin = &host_local_plugin;
	else if (strcmp(name, static_plugin.name) == 0)
		builtin = &static_plugin;
	else
		return NULL;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && build_id_matches_plugin(fd, name) ? builtin : NULL;
}

/*
 * Find the plugin of ipam.type in CNI_PATH, and its built-in code if there is any.
 * Return: 1; 0 if the config names none; or a negative errno.
 */
static int find_ipam_delegate(const struct cni_request *rq, struct ipam *ret, struct err *e)
{
	static char path[PATH_MAX];
	struct jnode ipam, type;
	int r;

	if (!ipam_configured(rq))
		return 0;
	if (jn_get(&rq->conf, "ipam", &ipam)) {
		r = jn_object(&ipam, e);
		if (r < 0)
			return r;
	}
	if (!ipam_get_type(rq, &ipam, &type))
		return jn_error(&rq->conf, e, "ipam.type is missing");
	r = jn_str(&type, &ret->type, e);
	if (r < 0)
		return r;
	if (!*ret->type || strchr(ret->type, '/'))
		return jn_error(&type, e, "\"%.64s\" is not the name of a file in CNI_PATH",
				ret->type);
	if (exec_find_plugin(rq->cni_path, ret->type, path) < 0) {
		r = err_cni(e, CNI_E_CONFIG,
			    "ipam.type: there is no plugin \"%.64s\" in CNI_PATH, which is \"%s\"",
			    ret->type, rq->cni_path);
		return err_advise(e, r, "; ", "install it there");
	}
	ret->path = path;
	ret->builtin = find_builtin_ipam(ret->type, path);

	return 1;
}

/* ---- ADD ----------------------------------------------------------------- */

static int exec_ipam_add(const struct ipam *ipam, const struct cni_request *rq,
			 struct cni_result *res, struct err *e)
{
	enum cni_version version = rq->version; /* the result may use another version */
	AUTO_JSON json_t *doc = NULL;
	AUTO_FREE char *text = NULL;
	const char *version_str;
	struct jnode root;
	size_t len;
	int r = exec_delegate(rq, ipam->path, ipam->type, CNI_ADD, &text, &len, e);

	if (r == 0) {
		r = jn_parse(text, len, &doc, e);
		if (r == 0) {
			root = jn_root(doc);
			root.key = "result";
			version_str = json_text_or(doc, "cniVersion", NULL);
			(void)cni_version_parse(version_str ?: "", &version);
			r = cni_result_from_json(&root, version, res, e);
		}
		if (r < 0)
			err_wrap(e, r, "%s", ipam->type);
	}
	if (r < 0)
		(void)exec_delegate(rq, ipam->path, ipam->type, CNI_DEL, NULL, NULL, NULL);

	return r;
}

/* ---- CNI commands ---------------------------------------------------------- */

int ipam_add(const struct cni_request *rq, const struct ipam_bridge *bridge, struct cni_result *res,
	     int iface, struct err *e)
{
	struct ipam ipam;
	int r = find_ipam_delegate(rq, &ipam, e);

	if (r <= 0)
		return r;
	if (ipam.builtin == &host_local_plugin && bridge)
		r = host_local_add_on_bridge(rq, bridge, res, e);
	else if (ipam.builtin)
		r = ipam.builtin->add(rq, res, e);
	else
		r = exec_ipam_add(&ipam, rq, res, e);
	if (r < 0 && ipam.builtin)
		return err_wrap(e, r, "%s", ipam.type);
	if (r < 0)
		return r;
	if (res->n_ips == 0) {
		(void)ipam_del(rq, NULL);
		return err_cni(e, CNI_E_CONFIG, "ipam: the IPAM plugin returned no address");
	}
	for (size_t i = 0; i < res->n_ips; i++)
		res->ips[i].iface_index = iface;

	return 0;
}

static int run_ipam_command(const struct cni_request *rq, enum cni_command command, struct err *e)
{
	int (*handler)(const struct cni_request *rq, struct err *e);
	struct ipam ipam;
	int r = find_ipam_delegate(rq, &ipam, e);

	if (r <= 0)
		return r;
	if (!ipam.builtin && command == CNI_REPAIR) {
		AUTO_FD int fd = open(ipam.path, O_RDONLY | O_CLOEXEC);

		/* Only heddle's plugins support REPAIR. */
		if (fd < 0 || !is_heddle_binary(fd))
			command = CNI_CHECK;
	}
	if (!ipam.builtin)
		return exec_delegate(rq, ipam.path, ipam.type, command, NULL, NULL, e);
	if (command == CNI_DEL)
		handler = ipam.builtin->del;
	else if (command == CNI_CHECK)
		handler = ipam.builtin->check;
	else if (command == CNI_GC)
		handler = ipam.builtin->gc;
	else if (command == CNI_STATUS)
		handler = ipam.builtin->status;
	else
		handler = ipam.builtin->repair;
	if (!handler)
		return 0;
	r = handler(rq, e);
	if (r < 0)
		return err_wrap(e, r, "%s", ipam.type);
	return r;
}

int ipam_del(const struct cni_request *rq, struct err *e)
{
	return run_ipam_command(rq, CNI_DEL, e);
}

int ipam_del_former_leases(const struct cni_request *rq, struct err *e)
{
	struct cni_request defaults = *rq;
	struct jnode ipam, type;
	const char *name = ipam_get_type(rq, &ipam, &type) ? json_string_value(type.json) : NULL;
	int r = 0, result;
	struct err step_error = { 0 };

	if (!name || !strstr(name, host_local_plugin.name))
		r = host_local_plugin.del(rq, e);
	/* Without a config, host-local uses its default directory. */
	defaults.conf = (struct jnode){ .json = NULL };
	if (strcmp(host_local_data_dir(rq), host_local_data_dir(&defaults)) == 0)
		return r;
	result = host_local_plugin.del(&defaults, &step_error);

	/* A rootless caller cannot have written a lease to root's network of the same name. */
	return err_keep_first(r, e, result == -EACCES ? 0 : result, &step_error);
}

int ipam_check(const struct cni_request *rq, struct err *e)
{
	struct err step = { 0 };

	return cni_check_merge_error(e, run_ipam_command(rq, CNI_CHECK, &step), &step);
}

int ipam_gc(const struct cni_request *rq, struct err *e)
{
	return run_ipam_command(rq, CNI_GC, e);
}

int ipam_status(const struct cni_request *rq, struct err *e)
{
	return run_ipam_command(rq, CNI_STATUS, e);
}

int ipam_repair(const struct cni_request *rq, struct err *e)
{
	if (ipam_check(rq, NULL) < 0)
		return run_ipam_command(rq, CNI_REPAIR, e);
	return 0;
}
