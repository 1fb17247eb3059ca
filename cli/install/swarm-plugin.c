/* SPDX-License-Identifier: GPL-2.0-or-later */
/* swarm-plugin - install heddle's plugin for Docker's swarm services */
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/engine-config.h"
#include "cli/install/config-edit-plan.h"
#include "host/engines/engine.h"
#include "host/networks/engine-sync.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/docker/dockerd-client.h"

/*
 * Runs the docker command @argv.  @ret: the output of a query, which has a time limit; else NULL
 *
 * Return: 0; -ENOENT if Docker is not installed; -EIO with Docker's error; another errno.
 */
static int run_docker(const char *const argv[], char **ret, struct err *e)
{
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	int r = subprocess_run_within(argv, "", ret ? ENGINE_PATIENT_TIMEOUT_S : 0, &result, e);

	if (r == -ENOENT)
		return err_msg(e, ENOENT, "docker is not installed");
	if (r < 0)
		return r;
	if (result.status != 0)
		return err_msg(e, EIO, "docker %s %s: %.*s", argv[1], argv[2],
			       (int)strcspn(result.stderr_text, "\n"), result.stderr_text);
	if (ret)
		*ret = MOVE_PTR(result.output);

	return 0;
}

/* As run_docker(), with each line of @list as a further argument.  Does nothing if @list has none. */
static int run_docker_with_args(const char *const argv[], const char *list, char **ret,
				struct err *e)
{
	const size_t max_words = strlen(list) / 2 + 1;
	AUTO_FREE char *lines = xstrdup(list);
	char *save = NULL, *word = strtok_r(lines, "\n", &save);
	AUTO_FREE const char **words = NULL;
	size_t n = 0;

	if (!word)
		return 0;
	while (argv[n])
		n++;
	words = xcalloc(n + max_words + 1, sizeof(*words));
	memcpy(words, argv, n * sizeof(*words));
	for (; word; word = strtok_r(NULL, "\n", &save))
		words[n++] = word;

	return run_docker(words, ret, e);
}

#define PLUGIN_FILTER ("driver=" SWARM_PLUGIN)

struct install_swarm {
	char dir[PATH_MAX];
	enum install_state state;
	bool enabled;
};

/* ---- inspecting the plugin ------------------------------------------------- */

/* For PREFIX/bin/heddle it is PREFIX/lib/heddle/docker-plugin; in a build tree, beside heddle. */
static int swarm_plugin_find_dir(const char *program, char ret[PATH_MAX], struct err *e)
{
	static const char *const places[] = { "../lib/heddle/docker-plugin", "docker-plugin" };
	const char *slash = strrchr(program, '/');
	const int dir_len = slash ? (int)(slash - program) : 0;
	char path[PATH_MAX];
	int r;

	for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
		snprintf(path, sizeof(path), "%.*s/%s", dir_len, program, places[i]);
		if (realpath(path, ret))
			return 0;
	}

	r = err_msg(e, ENOENT, "the directory of the Docker plugin, %.*s/%s, is missing", dir_len,
		    program, places[0]);

	return err_advise(e, r, ": ", "install the package heddle-netd, or make install");
}

static int swarm_plugin_get_state(const char *program, struct install_swarm *s, struct err *e)
{
	static const char *const ls[] = { "docker",   "plugin",
					  "ls",	      "--no-trunc",
					  "--format", "{{.Name}} {{.Enabled}} {{.Description}}",
					  NULL };
	const size_t len = strlen(SWARM_PLUGIN " ");
	char path[PATH_MAX + sizeof("/config.json")];
	AUTO_JSON json_t *config = NULL;
	AUTO_FREE char *text = NULL;
	const char *description;
	int r = swarm_plugin_find_dir(program, s->dir, e);

	if (r < 0)
		return r;
	snprintf(path, sizeof(path), "%s/config.json", s->dir);
	config = json_load_file(path, 0, NULL);
	description = json_text_or(config, "description", NULL);
	if (!description) {
		r = err_msg(e, EINVAL, "%s has no description", path);
		return err_advise(e, r, ": ", "reinstall heddle's Docker plugin files");
	}

	r = run_docker(ls, &text, e);
	s->state = INSTALL_MISSING;
	for (const char *line = text; line && *line;
	     line += strcspn(line, "\n"), line += *line == '\n') {
		const char *word = line + len;
		size_t rest;

		if (strncmp(line, SWARM_PLUGIN " ", len) != 0)
			continue;
		s->enabled = strncmp(word, "true ", 5) == 0;
		word += strcspn(word, " ") + 1;
		rest = strcspn(word, "\n");
		s->state = rest == strlen(description) && strncmp(word, description, rest) == 0
				   ? INSTALL_UP_TO_DATE
				   : INSTALL_OUTDATED;
	}

	return r;
}

/* ---- creating the plugin --------------------------------------------------- */

/*
 * Needs -f: dockerd counts networks as users of the plugin, although they can do without it
 * briefly.
 */
static int swarm_plugin_remove(bool enabled, struct err *e)
{
	static const char *const off[] = {
		"docker", "plugin", "disable", "-f", SWARM_PLUGIN, NULL
	};
	static const char *const rm[] = { "docker", "plugin", "rm", "-f", SWARM_PLUGIN, NULL };
	int r;

	if (enabled) {
		r = run_docker(off, NULL, e);
		if (r < 0)
			return r;
	}
	return run_docker(rm, NULL, e);
}

static int swarm_plugin_create(struct install_swarm *s, struct err *e)
{
	const char *const create[] = { "docker", "plugin", "create", SWARM_PLUGIN, s->dir, NULL };
	static const char *const enable[] = { "docker", "plugin", "enable", SWARM_PLUGIN, NULL };
	int r = 0;

	if (access(SWARM_DRIVER_SOCKET, F_OK) < 0) {
		r = err_msg(e, EAGAIN, "heddle-docker does not listen at " SWARM_DRIVER_SOCKET);
		return err_advise(e, r, ": ", "systemctl enable --now heddle-docker.socket");
	}
	if (s->state == INSTALL_OUTDATED)
		r = swarm_plugin_remove(s->enabled, e);
	if (r == 0 && s->state != INSTALL_UP_TO_DATE)
		r = run_docker(create, NULL, e);
	if (r == 0)
		r = run_docker(enable, NULL, e);
	if (r == 0)
		s->state = INSTALL_UP_TO_DATE;

	return r;
}

/* ---- undoing ------------------------------------------------------------------ */

static int swarm_plugin_uninstall(struct install_swarm *s, struct err *e)
{
	static const char *const ls[] = { "docker",   "network",     "ls", "--quiet",
					  "--filter", PLUGIN_FILTER, NULL };
	static const char *const inspect[] = {
		"docker",
		"network",
		"inspect",
		"--format",
		"{{range $id, $c := .Containers}}{{$c.Name}} {{end}}",
		NULL
	};
	AUTO_FREE char *networks = NULL, *tasks = NULL;
	struct host_conf host_conf;
	const char *task;
	int r;

	r = run_docker(ls, &networks, e);
	if (r < 0)
		return r;
	r = run_docker_with_args(inspect, networks, &tasks, e);
	if (r < 0)
		return r;
	task = tasks ? tasks + strspn(tasks, " \n") : "";
	if (*task) {
		r = err_msg(e, EBUSY, "the container %.*s is on a network of " SWARM_PLUGIN,
			    (int)strcspn(task, " \n"), task);
		return err_advise(e, r, ": ",
				  "remove the services, or docker node update --availability drain "
				  "this host");
	}

	r = swarm_plugin_remove(s->enabled, e);
	if (r < 0)
		return r;
	host_conf_init(&host_conf);
	(void)engines_sync_networks(&host_conf, NULL);
	s->state = INSTALL_MISSING;

	return 0;
}

/* ---- output ------------------------------------------------------------------- */

static const char *describe_unusable_plugin(const struct install_swarm *s)
{
	if (s->state == INSTALL_MISSING)
		return "is missing";

	return s->state == INSTALL_OUTDATED ? "is from another build" : "is disabled";
}

int install_swarm(const struct install_options *o, bool json, struct err *e)
{
	struct install_swarm s = { 0 };
	const char *outcome = "as it should be";
	AUTO_JSON json_t *doc = NULL;
	int r = swarm_plugin_get_state(o->heddle_path, &s, e);

	if (r < 0)
		return r;
	if (o->applies_changes && (s.state != INSTALL_UP_TO_DATE || !s.enabled)) {
		outcome = "written";
		r = swarm_plugin_create(&s, e);
	} else if (o->undo && s.state != INSTALL_MISSING) {
		outcome = "undone";
		r = swarm_plugin_uninstall(&s, e);
	}
	if (r < 0)
		return r;

	if (json) {
		doc = json_pack("{s:[], s:[], s:[{s:s, s:s, s:s}]}", "files", "notes", "plugins",
				"name", SWARM_PLUGIN, "state", install_state_str(s.state), "folder",
				s.dir);
		if (!doc)
			return err_msg(e, EINVAL, "%s: the path is not UTF-8", s.dir);
		json_dumpf(doc, stdout, JSON_INDENT(2));
		putchar('\n');
		return 0;
	}
	if (o->applies_changes || o->undo)
		printf(SWARM_PLUGIN ": %s\n", outcome);
	else if (s.state == INSTALL_UP_TO_DATE && s.enabled)
		printf("Docker's plugin " SWARM_PLUGIN " is as it should be\n");
	else
		printf("Docker's plugin " SWARM_PLUGIN
		       " %s (source: %s)\nheddle install --engine docker --swarm --write "
		       "installs and enables it\n",
		       describe_unusable_plugin(&s), s.dir);
	if (o->applies_changes)
		printf("To use a heddle network for services, run once on a manager: "
		       "heddle docker-join --swarm --run NETWORK\n");

	return 0;
}
