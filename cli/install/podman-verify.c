/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-verify - check with `podman info` that Podman has taken over the settings of heddle's drop-ins */
#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "cli/install/config-edit-plan.h"
#include "cli/install/engine-config.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"

/* Completes the error about a setting that has no effect.  Return: @r. */
static int explain_ignored_file(struct err *e, int r)
{
	static const struct err_text why = {
		"it reads another file later or instead, such as "
		"~/.config/containers/containers.conf or $CONTAINERS_CONF"
	};

	r = err_append_text(e, r, why);

	return err_advise(e, r, "; ",
			  "add the lines that the command prints without --write to that file");
}

/* Runs `podman info`.  @ret: owned by the caller.  Return: 0; -EBADMSG with Podman's error; another errno. */
static int query_info(struct engine_info **ret, struct err *e)
{
	static const char *const argv[] = { "podman", "info", "--format", "json", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const int r = subprocess_run_within(argv, "", ENGINE_PATIENT_TIMEOUT_S, &result, e);
	const char *why;

	if (r < 0)
		return r;
	why = strstr(result.stderr_text, "Error: ") ?: result.stderr_text;
	if (result.status != 0)
		return err_msg(e, EBADMSG, "podman info fails: %.*s", (int)strcspn(why, "\n"), why);
	*ret = engine_info_from_podman(json_loads(result.output, 0, NULL));
	if (!*ret)
		return err_msg(e, EPROTO, "podman info prints no JSON");

	return 0;
}

static int check_network_settings(const struct engine_info *info, struct err *e)
{
	const char *backend = info->network_backend;

	if (podman_supports_cni(NULL) > 0) {
		/* Podman 3 has only CNI, and names no backend. */
		if (!*backend || strcmp(backend, "cni") == 0)
			return 0;
		(void)err_msg(e, EEXIST, "Podman keeps the backend %s despite " PODMAN_DROP_IN,
			      backend);
		return explain_ignored_file(e, -EEXIST);
	}
	if (info->has_heddle_driver)
		return 0;

	(void)err_msg(e, EEXIST, "Podman does not find heddle's driver despite " PODMAN_DROP_IN);
	return explain_ignored_file(e, -EEXIST);
}

static int check_runtime(const struct install_options *o, const struct engine_info *info,
			 struct err *e)
{
	const char *name = info->default_runtime, *path = info->default_runtime_path;
	AUTO_FREE char *wrapper = xasprintf("%s-%s", o->heddle_path, name);

	if (strcmp(name, "runc") != 0 && strcmp(name, "crun") != 0) {
		notice_warn("Podman's default runtime is %s, whose containers are not drained: "
			    "--drain applies only to the runtimes named runc and crun",
			    name);
	} else if (strcmp(path, wrapper) != 0) {
		(void)err_msg(e, EEXIST, "Podman keeps the runtime %s despite " PODMAN_DRAIN, path);
		return explain_ignored_file(e, -EEXIST);
	}

	return 0;
}

/* @has_worked: `podman info` succeeded with the former files, so a failure is due to the new ones */
static int verify_settings(const struct install_options *o, struct install_plan *p, bool has_worked,
			   struct err *e)
{
	AUTO(engine_info_freep) struct engine_info *info = NULL;
	struct err failure = { 0 };
	int r = query_info(&info, &failure);

	if (r == -EBADMSG && has_worked) {
		r = err_msg(e, EINVAL, "Podman rejects heddle's settings: %s", failure.msg);
		return err_inherit(e, r, &failure);
	}
	if (r < 0) {
		install_plan_note_unverified(p, failure.msg);
		return 0;
	}
	r = check_network_settings(info, e);
	if (r < 0 || !o->drains_before_stop)
		return r;

	return check_runtime(o, info, e);
}

static int verify_working_podman(const struct install_options *o, struct install_plan *p,
				 struct err *e)
{
	return verify_settings(o, p, true, e);
}

static int verify_failing_podman(const struct install_options *o, struct install_plan *p,
				 struct err *e)
{
	return verify_settings(o, p, false, e);
}

void podman_plan_verification(const struct install_options *o, struct install_plan *p)
{
	AUTO(engine_info_freep) struct engine_info *info = NULL;

	if (*o->root_dir)
		install_plan_note_unverified(p, "Podman is not queried with --root");
	else if (!engine_is_podman_in_use())
		install_plan_note_unverified(
			p, "Podman has not run yet, and a query would create its storage");
	else if (query_info(&info, NULL) == 0)
		p->verify = verify_working_podman;
	else
		p->verify = verify_failing_podman;
}
