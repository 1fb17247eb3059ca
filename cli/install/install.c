/* SPDX-License-Identifier: GPL-2.0-or-later */
/* install - heddle install: show, write or undo the settings that make an engine use heddle */
#include "cli/install/install.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/engine-config.h"
#include "cli/install/config-edit-plan.h"
#include "host/base/toml-edit.h"
#include "host/networks/bridge.h"
#include "cli/print/subcommand-args.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/build-id.h"
#include "lib/docker/dockerd-client.h"

/* ---- heddle install: the settings that make an engine use our binaries ---------------------- */

struct install_request {
	struct install_options options;
	const struct install_engine *engine;
	bool json;
	bool host_names; /* instead of an engine's settings */
	bool swarm;	 /* for Docker: its plugin, instead of its settings */
};

/* Paths go into files of several syntaxes; accept only characters that need no quoting in any. */
static bool is_plain_absolute_path(const char *path)
{
	return path[0] == '/' &&
	       !path[strspn(path, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
				  "/._+@:-")];
}

static int parse_engine_option(const struct command_option *o, const char *text, struct err *e)
{
	const struct install_engine *engine = install_engines;

	while (engine->name && strcmp(engine->name, text) != 0)
		engine++;
	if (!engine->name)
		return err_msg(e, EINVAL,
			       "--engine %s: expected podman, containerd, docker, crio, lxc, "
			       "incus, lxd or dhcpcd",
			       text);
	*(const struct install_engine **)o->dest = engine;

	return 0;
}

/* ---- heddle's own paths ---------------------------------------------------- */

/* Finds the heddle binary and the first directory of the plugin path that has heddle's plugins. */
static int find_binary_and_plugin_dir(const struct host_conf *host_conf, struct install_options *o,
				      struct err *e)
{
	const char *const paths[] = { host_conf->conf_dir,    host_conf->state_dir,
				      host_conf->cache_dir,   o->plugin_dir,
				      host_conf->plugin_path, o->heddle_path };
	const char *dir = host_conf->plugin_path;
	bool found = false;
	int r;

	while (*dir && !found) {
		const size_t len = strcspn(dir, ":");
		AUTO_FREE char *bridge = xasprintf("%s%.*s/bridge", o->root_dir, (int)len, dir);
		AUTO_FD int fd = -1;

		if (len > 0)
			fd = open(bridge, O_RDONLY | O_CLOEXEC);
		snprintf(o->plugin_dir, sizeof(o->plugin_dir), "%.*s", (int)len, dir);
		found = fd >= 0 && is_heddle_binary(fd);
		dir += len + (dir[len] == ':');
	}
	if (!found) {
		r = err_msg(e, ENOENT, "no directory of %s has heddle's plugins",
			    host_conf->plugin_path);
		return err_advise(e, r, ": ",
				  "make install, or name the directory with --cni-plugin-path");
	}
	r = install_find_own_binary(o, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		if (!is_plain_absolute_path(paths[i]))
			return err_msg(
				e, EINVAL,
				"cannot write the path %s into an engine's settings: it must be "
				"absolute, and contain only letters, digits and /._+@:-",
				paths[i]);

	return 0;
}

/* ---- output ----------------------------------------------------------------------- */

static void print_install_notes(const struct install_plan *p)
{
	for (size_t i = 0; i < p->n_notes; i++)
		printf("%s\n", p->notes[i]);
}

static void print_install_plan_text(const struct install_plan *p)
{
	static const char *const explain[] = {
		[INSTALL_UP_TO_DATE] = "is as it should be:",
		[INSTALL_MISSING] = "should have:",
		[INSTALL_OUTDATED] = "is outdated, and should have:",
		[INSTALL_FOREIGN] = "was edited, or not written by heddle; add these lines to it:",
	};
	bool is_up_to_date = true, foreign = false;

	for (size_t i = 0; i < p->n_files; i++) {
		const struct install_file *f = &p->files[i];
		const char *line = f->own_lines ? f->own_lines : f->new_text;

		printf("%s %s\n", f->path, explain[f->state]);
		while (*line) {
			const size_t len = strcspn(line, "\n");

			if (!f->has_foreign_content || f->own_lines ||
			    toml_is_heddle_line(line, len))
				printf("\t%.*s\n", (int)len, line);
			line += len + (line[len] == '\n');
		}
		is_up_to_date = is_up_to_date && f->state == INSTALL_UP_TO_DATE;
		foreign = foreign || f->state == INSTALL_FOREIGN;
	}
	print_install_notes(p);
	/* --write would refuse a foreign file, so don't suggest it then. */
	if (!is_up_to_date && !foreign && !p->refusal.errnum)
		printf("To apply these settings, repeat the command with --write\n");
}

static int print_install_plan(const struct install_request *rq, const struct install_plan *p,
			      struct err *e)
{
	AUTO_JSON json_t *files = json_array();
	AUTO_JSON json_t *notes = json_array();
	AUTO_JSON json_t *doc = json_pack("{s:O, s:O}", "files", files, "notes", notes);
	int r = 0;

	if (p->refusal.errnum)
		notice_warn_failure(&p->refusal, "--write would fail");
	if (!rq->json) {
		print_install_plan_text(p);
		return 0;
	}
	for (size_t i = 0; i < p->n_files && r == 0; i++) {
		const struct install_file *f = &p->files[i];

		r = json_array_append_new(files,
					  json_pack("{s:s, s:s, s:s?}", "path", f->path, "state",
						    install_state_str(f->state), "content",
						    rq->options.undo ? f->undo_text : f->new_text));
	}
	for (size_t i = 0; i < p->n_notes && r == 0; i++)
		r = json_array_append_new(notes, json_string(p->notes[i]));
	if (r < 0)
		return err_msg(e, EINVAL, "cannot print the settings as JSON: a path is not UTF-8");
	command_print_json(doc, JSON_INDENT(2));

	return 0;
}

/* ---- the command -------------------------------------------------------------------- */

/* Lets the engine verify the written files, and restores them if that fails. */
static int verify_or_restore(const struct install_options *o, struct install_plan *p, struct err *e)
{
	const int r = p->verify(o, p, e);

	if (r == 0)
		return 0;
	for (size_t i = p->n_files; i-- > 0;) {
		struct err failure = { 0 };

		if (install_plan_restore_file(&p->files[i], &failure) < 0)
			return err_wrap(e, r, "cannot restore the former settings (%s)",
					failure.msg);
	}

	return err_wrap(e, r, "no file was changed");
}

static int change_files(const struct install_options *o, struct install_plan *p, struct err *e)
{
	int r;

	if (p->refusal.errnum) {
		r = err_msg(e, EINVAL, "no file was changed: %s", p->refusal.msg);
		return err_inherit(e, r, &p->refusal);
	}
	/* The files depend on each other, so refuse before the first one changes. */
	for (size_t i = 0; i < p->n_files; i++) {
		r = install_plan_file_needs_change(&p->files[i], o->undo, e);
		if (r < 0)
			return r;
	}
	if (p->pre_apply)
		r = p->pre_apply(e);
	else
		r = 0;
	for (size_t i = 0; i < p->n_files && r >= 0; i++)
		r = install_plan_apply_file(&p->files[i], o->undo, e);
	if (r < 0 || o->undo || !p->verify)
		return r;

	return verify_or_restore(o, p, e);
}

static int apply_install_plan(const struct install_request *rq, struct install_plan *p,
			      struct err *e)
{
	const char *outcome = rq->options.undo ? "undone" : "written";
	bool has_changes = p->n_files == 0;
	struct bridge_users users;
	int r = change_files(&rq->options, p, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < p->n_files; i++) {
		struct install_file *f = &p->files[i];
		const bool changed = install_plan_file_needs_change(f, rq->options.undo, NULL) > 0;

		f->state = rq->options.undo ? INSTALL_MISSING : INSTALL_UP_TO_DATE;
		has_changes = has_changes || changed;
		if (!rq->json)
			printf("%s: %s\n", f->path, changed ? outcome : "as it should be");
	}
	if (has_changes && p->post_apply) {
		r = p->post_apply(e);
		if (r < 0)
			return r;
	}
	if (rq->options.undo && p->undo_removes_bridge_of) {
		r = bridge_remove(p->undo_removes_bridge_of, &users, e);
		if (r < 0)
			return r;
	}
	if (rq->json)
		return print_install_plan(rq, p, e);
	if (has_changes)
		print_install_notes(p);

	return 0;
}

/* Exits on a usage error. */
static void parse_install_options(struct command_line *line, struct install_request *rq)
{
	const struct command_option options[] = {
		{ "engine", 0, "ENGINE",
		  "podman, containerd, docker, crio, lxc, incus or lxd; or dhcpcd, the DHCP client",
		  .parse = parse_engine_option, .dest = &rq->engine },
		{ "host-names", 0, NULL,
		  "Instead of an engine: let this host resolve NAME.NETWORK.heddle.internal",
		  .flag = &rq->host_names },
		{ "write", 0, NULL, "Write the settings", .flag = &rq->options.applies_changes },
		{ "undo", 0, NULL, "Undo the changes of --write", .flag = &rq->options.undo },
		{ "root", 0, "DIR", "Configure the system whose root directory is DIR",
		  .text = &rq->options.root_dir },
		{ "netavark", 0, NULL,
		  "With --root: assume that Podman has no CNI (version 5 and later)",
		  .flag = &rq->options.assumes_netavark },
		{ "socket", 0, "PATH",
		  "For Docker: the network driver's socket (" PLUGIN_SOCKET ")",
		  .text = &rq->options.driver_socket },
		{ "swarm", 0, NULL, "For Docker: install the plugin for swarm services",
		  .flag = &rq->swarm },
		{ "drain", 0, NULL,
		  "For Podman, Docker and containerd: drain service connections "
		  "before a container stops",
		  .flag = &rq->options.drains_before_stop },
		{ 0 },
	};

	command_parse_args(line, options, NULL,
			   "Show the settings that an engine needs to use heddle; --write "
			   "applies them, and --undo removes them.");
	if (strcmp(rq->options.root_dir, "/") == 0)
		rq->options.root_dir = "";
	rq->json = line->json;
}

/* Exits with a usage error if the options do not fit the engine or each other. */
static void check_install_options(const struct command_line *line, const struct install_request *rq)
{
	const char *engine = rq->engine ? rq->engine->name : "";
	bool is_docker;

	if (!rq->engine && !rq->host_names)
		command_exit_usage(line, "--engine or --host-names is needed");
	if (rq->engine && rq->host_names)
		command_exit_usage(line, "--engine and --host-names cannot be combined");
	if (rq->options.applies_changes && rq->options.undo)
		command_exit_usage(line, "--write and --undo cannot be combined");
	is_docker = strcmp(engine, "docker") == 0;
	if (rq->swarm && !is_docker)
		command_exit_usage(line, "--swarm is for --engine docker");
	if (rq->swarm &&
	    (*rq->options.root_dir || strcmp(rq->options.driver_socket, PLUGIN_SOCKET) != 0))
		command_exit_usage(line, "--swarm acts on the running Docker, and cannot be "
					 "combined with --root or --socket");
	if (rq->options.drains_before_stop && !is_docker && strcmp(engine, "podman") != 0 &&
	    strcmp(engine, "containerd") != 0)
		command_exit_usage(line,
				   "--drain is for --engine podman, docker and containerd: "
				   "before other engines stop a container, call heddle service "
				   "drain");
	if (!is_plain_absolute_path(rq->options.driver_socket))
		command_exit_usage(
			line, "socket: '%s' is not an absolute path of letters, digits and /._+@:-",
			rq->options.driver_socket);
}

/* Finds the paths that the engine's settings refer to. */
static int find_install_paths(const struct host_conf *host_conf, struct install_request *rq,
			      struct err *e)
{
	/*
	 * daemon.json cannot have a checksum comment, so --undo recognises it by the program's
	 * path.
	 */
	if (rq->swarm || (rq->options.undo && rq->options.drains_before_stop))
		return install_find_own_binary(&rq->options, e);

	if (rq->options.undo)
		return 0;
	return find_binary_and_plugin_dir(host_conf, &rq->options, e);
}

static int show_or_apply_settings(const struct host_conf *host_conf, struct install_request *rq,
				  struct err *e)
{
	AUTO(install_plan_clear) struct install_plan plan = { 0 };
	int r = (rq->engine ? rq->engine->plan : install_plan_host_names)(host_conf, &rq->options,
									  &plan, e);

	if (r != 0)
		return r;

	if (rq->options.applies_changes || rq->options.undo)
		return apply_install_plan(rq, &plan, e);
	return print_install_plan(rq, &plan, e);
}

int command_install(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	struct install_request rq = { .options = { .root_dir = "",
						   .driver_socket = PLUGIN_SOCKET } };
	int r;

	parse_install_options(line, &rq);
	check_install_options(line, &rq);
	r = find_install_paths(host_conf, &rq, e);
	if (r != 0)
		return r;

	if (rq.swarm)
		return install_swarm(&rq.options, rq.json, e);
	return show_or_apply_settings(host_conf, &rq, e);
}
