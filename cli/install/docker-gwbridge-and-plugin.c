/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-gwbridge-and-plugin - create Docker's docker_gwbridge with IPv6, and heddle's swarm plugin */
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/install/engine-config.h"
#include "cli/install/config-edit-plan.h"
#include "host/engines/engine.h"
#include "host/networks/docker-gwbridge.h"
#include "host/networks/engine-sync.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/base/subprocess.h"
#include "lib/base/text.h"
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

/* ---- gwbridge ----------------------------------------------------------------------- */

#define LABEL	   "heddle.install"
#define SUBNET_LEN sizeof("fd00:0000:0000::/64")

#define DOCKER_WITH_IPV6_NAT 27 /* the first Docker version that masquerades IPv6 by default */

static const char gwbridge_label[] = LABEL "=ipv6";

/*
 * A Go template that prints the `docker network create` options to recreate a network, one in
 * each line.  As JSON, an unset gateway or IP range is "" or null; the client of Docker 29 takes both for true.
 */
static const char gwbridge_as_options[] =
	"{{range .IPAM.Config}}--subnet={{.Subnet}}\n"
	"{{if gt (len (json .Gateway)) 4}}--gateway={{.Gateway}}\n{{end}}"
	"{{if gt (len (json .IPRange)) 4}}--ip-range={{.IPRange}}\n{{end}}"
	"{{range $key, $value := .AuxAddress}}--aux-address={{$key}}={{$value}}\n{{end}}{{end}}"
	"{{if .Internal}}--internal\n{{end}}"
	"{{range $key, $value := .Options}}--opt={{$key}}={{$value}}\n{{end}}"
	"{{range $key, $value := .Labels}}"
	"--label={{$key}}={{join (split $value \"\\n\") \" \"}}\n{{end}}";

struct install_gwbridge {
	enum install_state state; /* INSTALL_OUTDATED: without IPv6 */
	bool has_heddle_label;
};

static const char *const gwbridge_rm[] = { "docker", "network", "rm", DOCKER_GWBRIDGE, NULL };

/* Finds the state of docker_gwbridge.  The name filter also matches substrings of other names. */
static int gwbridge_get_state(struct install_gwbridge *g, struct err *e)
{
	static const char *const ls[] = { "docker",
					  "network",
					  "ls",
					  "--filter",
					  "name=" DOCKER_GWBRIDGE,
					  "--format",
					  "{{.Name}} {{.IPv6}} {{.Label \"" LABEL "\"}}",
					  NULL };
	const size_t len = strlen(DOCKER_GWBRIDGE " ");
	AUTO_FREE char *text = NULL;
	int r = run_docker(ls, &text, e);

	g->state = INSTALL_MISSING;
	for (const char *line = text; line && *line;
	     line += strcspn(line, "\n"), line += *line == '\n') {
		if (strncmp(line, DOCKER_GWBRIDGE " ", len) != 0)
			continue;
		g->state = strncmp(line + len, "true", 4) == 0 ? INSTALL_UP_TO_DATE
							       : INSTALL_OUTDATED;
		g->has_heddle_label = strncmp(line + len, "true ipv6", 9) == 0;
	}

	return r;
}

static int gwbridge_check_unused(struct err *e)
{
	static const char *const count[] = {
		"docker",	 "network", "inspect", "--format", "{{len .Containers}}",
		DOCKER_GWBRIDGE, NULL
	};
	AUTO_FREE char *output = NULL;
	int r = run_docker(count, &output, e);

	if (r < 0 || atoi(output) == 0)
		return r;

	r = err_msg(e, EBUSY,
		    "%d containers are on Docker's network " DOCKER_GWBRIDGE
		    ", which must be recreated",
		    atoi(output));

	return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ",
				       "stop them, repeat this command, and start them again");
}

/* Return: docker_gwbridge_make_request()'s @request as command-line options, owned by the caller. */
static char *gwbridge_format_options(const json_t *request)
{
	const char *subnet = docker_gwbridge_get_subnet(request);
	const json_t *value;
	char text[1024] = "";
	const char *key;

	if (*subnet)
		text_append(text, sizeof(text), "\n", "--subnet=%s", subnet);
	json_object_foreach(json_object_get(request, "Options"), key, value)
		text_append(text, sizeof(text), "\n", "--opt=%s=%s", key, json_string_value(value));

	return xstrdup(text);
}

/* Return: the lines of @options as the words of a shell command, owned by the caller. */
static char *quote_options(const char *options)
{
	AUTO_FREE char *lines = xstrdup(options);
	char text[1024] = "", *save = NULL;

	for (char *line = strtok_r(lines, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
		AUTO_FREE char *word = shell_word_quote(line);

		text_append(text, sizeof(text), " ", "%s", word);
	}

	return xstrdup(text);
}

/* Recreates the removed network with its former @options, and adds the outcome to the error @r.  Return: @r. */
static int gwbridge_restore(const char *options, int r, struct err *e)
{
	static const char *const create[] = { "docker", "network", "create", DOCKER_GWBRIDGE,
					      NULL };
	AUTO_FREE char *words = quote_options(options);
	struct err failure = { 0 };

	if (run_docker_with_args(create, options, NULL, &failure) == 0)
		return err_wrap(e, r,
				"cannot give " DOCKER_GWBRIDGE
				" IPv6, so it keeps its former settings");
	(void)err_advise(&failure, 0, "; ",
			 "to restore it, run: docker network create %s " DOCKER_GWBRIDGE, words);
	err_add_line(e, &failure);

	return err_wrap(e, r, "cannot give " DOCKER_GWBRIDGE " IPv6, and cannot restore it");
}

static int gwbridge_create_with_ipv6(struct install_gwbridge *g, struct err *e)
{
	static const char *const inspect[] = { "docker",   "network",		"inspect",
					       "--format", gwbridge_as_options, DOCKER_GWBRIDGE,
					       NULL };
	char subnet[SUBNET_LEN];
	const char *const create[] = { "docker",	"network", "create",  "--ipv6",
				       "--subnet",	subnet,	   "--label", gwbridge_label,
				       DOCKER_GWBRIDGE, NULL };
	/* The watcher would create the removed network first, without IPv6. */
	AUTO_FD int lock __attribute__((unused)) = docker_gwbridge_lock(NULL);
	AUTO_FREE char *options = NULL;
	AUTO_JSON json_t *request = NULL;
	struct host_conf host_conf;
	uint8_t id[5];
	int r = 0;

	/* A unique local prefix (RFC 4193) with a random 40-bit global ID. */
	if (getrandom(id, sizeof(id), 0) != sizeof(id))
		return err_sys(e, errno, "choose an IPv6 subnet");
	snprintf(subnet, sizeof(subnet), "fd%02x:%02x%02x:%02x%02x::/64", id[0], id[1], id[2],
		 id[3], id[4]);

	/* An existing network keeps its options. */
	host_conf_init(&host_conf);
	if (g->state == INSTALL_MISSING) {
		r = docker_gwbridge_make_request(&host_conf, &request, e);
	} else {
		r = run_docker(inspect, &options, e);
		if (r == 0)
			r = gwbridge_check_unused(e);
		if (r == 0)
			r = run_docker(gwbridge_rm, NULL, e);
	}
	if (r < 0)
		return r;
	if (!options)
		options = gwbridge_format_options(request);
	r = run_docker_with_args(create, options, NULL, e);
	docker_gwbridge_release_subnet(&host_conf, request);
	if (r < 0 && g->state != INSTALL_MISSING)
		return gwbridge_restore(options, r, e);
	if (r == 0)
		g->state = INSTALL_UP_TO_DATE;

	return r;
}

/* ---- output ------------------------------------------------------------------- */

int install_gwbridge(const struct install_options *o, bool json, struct err *e)
{
	static const char *const get_version[] = { "docker", "version", "--format",
						   "{{.Server.Version}}", NULL };
	struct install_gwbridge g = { 0 };
	const char *outcome = "as it should be";
	AUTO_FREE char *version = NULL;
	AUTO_JSON json_t *doc = NULL;
	int r = gwbridge_get_state(&g, e);

	if (r == 0 && o->applies_changes && g.state != INSTALL_UP_TO_DATE) {
		outcome = "written";
		r = gwbridge_create_with_ipv6(&g, e);
	} else if (r == 0 && o->undo && g.has_heddle_label) {
		outcome = "undone";
		r = gwbridge_check_unused(e);
		if (r == 0)
			r = run_docker(gwbridge_rm, NULL, e);
		if (r == 0)
			g.state = INSTALL_MISSING;
	}
	if (r < 0)
		return r;

	if (json) {
		doc = json_pack("{s:[], s:[], s:[{s:s, s:s}]}", "files", "notes", "networks",
				"name", DOCKER_GWBRIDGE, "state", install_state_str(g.state));
		json_dumpf(doc, stdout, JSON_INDENT(2));
		putchar('\n');
		return 0;
	}
	if (o->applies_changes || o->undo)
		printf(DOCKER_GWBRIDGE ": %s\n", outcome);
	else if (g.state == INSTALL_UP_TO_DATE)
		printf("Docker's network " DOCKER_GWBRIDGE " has IPv6\n");
	else
		printf("Docker's network " DOCKER_GWBRIDGE
		       " %s\nheddle install --engine docker --ipv6 --write creates it with "
		       "IPv6\n",
		       g.state == INSTALL_MISSING ? "is missing" : "has no IPv6");
	if (o->applies_changes && run_docker(get_version, &version, NULL) == 0 &&
	    atoi(version) < DOCKER_WITH_IPV6_NAT)
		printf("Docker %.*s masquerades IPv6 only with \"experimental\": true and "
		       "\"ip6tables\": true in /etc/docker/daemon.json\n",
		       (int)strcspn(version, "\n"), version);

	return 0;
}

/* ---- swarm -------------------------------------------------------------------------- */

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
	description = json_string_value(json_object_get(config, "description"));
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
