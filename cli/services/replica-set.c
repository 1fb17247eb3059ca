/* SPDX-License-Identifier: GPL-2.0-or-later */
/* replica-set - see replica-set.h */
#include "cli/services/replica-set.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sha256.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli/services/host-engine.h"
#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "host/health/saved-commands.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"

#define LOCK_MS 2000

/* Return: the path of the file that has a service with this name, for free(); or NULL. */
static char *find_file_by_name(const struct host_conf *host_conf, const char *name)
{
	AUTO_FREE char *directory = xasprintf("%s/services", host_conf->state_dir);
	AUTO_DIR DIR *dir = opendir(directory);
	const struct dirent *file;

	while (dir && (file = readdir(dir))) {
		AUTO_FREE char *path = xasprintf("%s/%s", directory, file->d_name);
		AUTO_JSON json_t *doc = NULL;

		if (*file->d_name != '.')
			doc = json_load_file(path, 0, NULL);
		if (doc && json_text_is(doc, "service", name))
			return MOVE_PTR(path);
	}

	return NULL;
}

/* Convert what 2.4.0 and earlier have stored. */
static void upgrade_document(struct replica_set *set)
{
	static const char *const numbered[] = { "starting", "drained" };
	json_t *update = json_object_get(set->stored_json, "update");

	if (!json_is_array(json_object_get(set->stored_json, "names")))
		(void)json_object_set_new(set->stored_json, "names",
					  json_pack("[s*]",
						    replica_get_fixed_name(set->service.command)));
	for (size_t i = 0; i < ARRAY_SIZE(numbered); i++) {
		const int number = (int)json_int(update, numbered[i]);

		if (number > 0)
			(void)json_object_set_new(update, numbered[i],
						  json_sprintf("%s.%d", set->service.name, number));
	}
}

static int read_service(struct replica_set *set, struct err *e)
{
	struct replica_service *s = &set->service;
	json_error_t json_error;
	int r;

	if (json_unpack_ex(set->stored_json, &json_error, 0, "{s:s, s:s, s:o}", "service", &s->name,
			   "network", &s->network, "command", &s->command) < 0)
		return err_msg(e, EINVAL, "%s: %s", set->path, json_error.text);
	s->working_dir = json_text_or(set->stored_json, "directory", NULL);
	upgrade_document(set);
	r = replica_check_names(s, e);
	if (r < 0)
		return r;
	return replica_command_check(s->command, e);
}

static int read_file(const char *id, const char *name, struct replica_set *ret, struct err *e)
{
	const struct host_conf *host_conf = ret->host_conf;
	AUTO_FREE char *by_id = id ? xasprintf("%s/services/%s.json", host_conf->state_dir, id)
				   : NULL;
	json_error_t json_error;
	int r;

	ret->path = by_id && (access(by_id, F_OK) == 0 || errno != ENOENT)
			    ? MOVE_PTR(by_id)
			    : find_file_by_name(host_conf, name);
	if (!ret->path) {
		r = err_msg(e, ENOENT, "this host has no command that starts a task");
		return err_advise(e, r, ": ", "append one, such as -- %s run IMAGE",
				  host_engine_get_suggested());
	}
	ret->stored_json = json_load_file(ret->path, 0, &json_error);

	if (!ret->stored_json)
		return err_msg(e, EINVAL, "%s: %s", ret->path, json_error.text);
	return read_service(ret, e);
}

int replica_set_read(const struct host_conf *host_conf, const char *id, const char *name,
		     struct replica_set *ret, struct err *e)
{
	*ret = (struct replica_set){ .host_conf = host_conf, .lock = -1 };

	return read_file(id, name, ret, e);
}

int replica_set_open(const struct host_conf *host_conf, const char *id, const char *name,
		     struct replica_set *ret, struct err *e)
{
	AUTO_FREE char *lock = xasprintf("service tasks %s", name);
	struct timeval now;
	int r;

	/* A user who may not lock has a state directory of their own, or none. */
	*ret = (struct replica_set){ .host_conf = host_conf, .lock = lock_acquire(lock, LOCK_MS) };
	(void)gettimeofday(&now, NULL);
	ret->service.started_label_us = (int64_t)now.tv_sec * 1000000 + now.tv_usec;
	if (ret->lock != -ETIMEDOUT)
		return read_file(id, name, ret, e);
	r = err_msg(e, EBUSY,
		    "another heddle command is changing the tasks of service %s on this host",
		    name);

	return err_advise(e, r, ": ", "wait for it, or interrupt it");
}

void replica_set_clear(struct replica_set *set)
{
	if (set->host_conf && set->lock >= 0)
		close(set->lock);
	free(set->path);
	json_decref(set->stored_json);
	free(set->current_directory);
	free(set->missing_env_file);
	json_decref(set->new_env);
	replica_lists_clear(&set->tasks);
	json_decref(set->up_to_date_tasks);
	json_decref(set->outdated_running_tasks);
	*set = (struct replica_set){ .host_conf = NULL };
}

static int write_file(const struct replica_set *set, struct err *e)
{
	AUTO_FREE char *dir = xasprintf("%s/services", set->host_conf->state_dir);
	const char *name = strrchr(set->path, '/') + 1;
	AUTO_FREE char *temp = xasprintf(".%s.%d.tmp", name, getpid());
	int r = file_make_dirs(dir, 0700);
	AUTO_FD int fd = -1;

	if (r < 0)
		return err_sys(e, -r, "make directory %s", dir);
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, errno, "open %s", dir);
	r = json_file_save(fd, set->stored_json, JSON_INDENT(2),
			   (struct file_new){ .name = name,
					      .temp_name = temp,
					      .mode = 0600,
					      .durable = true });
	if (r < 0)
		return err_sys(e, -r, "write %s", set->path);
	return 0;
}

/* Return: the path of an env file that the command names, for free(). */
static char *locate_env_file(const struct replica_set *set, const char *file)
{
	const char *dir = set->service.working_dir;
	const bool is_in_dir = *file != '/' && dir && access(dir, X_OK) == 0;

	return is_in_dir ? xasprintf("%s/%s", dir, file) : xstrdup(file);
}

/* One that is no readable regular file, such as a pipe, counts as empty. */
static void hash_env_file(struct replica_set *set, const char *file, SHA2_CTX *all)
{
	AUTO_FREE char *path = locate_env_file(set, file);
	char one[SHA256_DIGEST_STRING_LENGTH] = "";
	struct stat st = { 0 };

	if (stat(path, &st) < 0 && errno == ENOENT && !set->missing_env_file)
		set->missing_env_file = xstrdup(path);
	if (S_ISREG(st.st_mode))
		(void)SHA256File(path, one);
	SHA256Update(all, (const uint8_t *)one, sizeof(one));
}

/* Return: whether the command has env files. */
static bool hash_env_files(struct replica_set *set, char digest[SHA256_DIGEST_STRING_LENGTH])
{
	AUTO_JSON json_t *files = replica_list_env_files(set->service.command);
	SHA2_CTX all;

	SHA256Init(&all);
	for (size_t i = 0; i < json_array_size(files); i++) {
		AUTO_FREE char *value = xstrdup(replica_name_at(files, i));
		AUTO_FREE char *path = locate_env_file(set, value);
		/* Podman 4.3 takes a list with commas, and Docker a name that may have some. */
		const char *separators = access(path, F_OK) == 0 ? "" : ",";

		for (char *rest = value, *file; (file = strsep(&rest, separators));)
			hash_env_file(set, file, &all);
	}
	SHA256End(&all, digest);

	return json_array_size(files) > 0;
}

/*
 * Let the label of a task tell which env files it has.  The first that heddle sees add nothing to it, so
 * tasks without a stored digest count as current.  The salt keeps the label from confirming a guessed secret.
 */
static int tag_env_files(struct replica_set *set, struct err *e)
{
	const json_t *env = json_object_get(set->stored_json, "env");
	char digest[SHA256_DIGEST_STRING_LENGTH], salt[SHA256_DIGEST_STRING_LENGTH];
	uint8_t random[16];

	if (!hash_env_files(set, digest))
		return 0;
	if (env && !json_text_is(env, "first", digest)) {
		AUTO_FREE char *text = xasprintf("%s%s", json_text(env, "salt"), digest);

		SHA256Data((const uint8_t *)text, strlen(text), set->service.env_tag);
	}
	if (env || set->missing_env_file)
		return 0;
	if (getrandom(random, sizeof(random), 0) != sizeof(random))
		return err_sys(e, errno, "get random bytes");
	set->new_env = json_pack("{s:s, s:s}", "first", digest, "salt",
				 SHA256Data(random, sizeof(random), salt));

	return 0;
}

int replica_set_use_command(struct replica_set *set, const json_t *service, const json_t *command,
			    struct err *e)
{
	int r;

	set->service.name = json_text(service, "name");
	set->service.network = json_text(service, "network");
	if (command) {
		if (!set->current_directory)
			set->current_directory = get_current_dir_name();
		set->service.command = command;
		set->service.working_dir = set->current_directory;
	}
	r = replica_check_names(&set->service, e);
	if (r < 0)
		return r;

	return tag_env_files(set, e);
}

int replica_set_store_command(struct replica_set *set, const char *id, struct err *e)
{
	const struct replica_service *s = &set->service;
	const char *network = s->network, *stored_network = json_text(set->stored_json, "network");
	AUTO_FREE char *old_path = NULL;
	int r = cni_validate_id(id, "the service's ID", CNI_E_CONFIG, e);
	bool is_saved;
	json_t *doc;

	if (r < 0)
		return r;
	if (cni_validate_id(stored_network, "the stored network", CNI_E_CONFIG, NULL) < 0)
		stored_network = network;
	/* A directory that is unknown, or not UTF-8, is stored as null. */
	doc = json_pack("{s:s, s:s, s:O, s:o?, s:O*}", "service", s->name, "network",
			stored_network, "command", s->command, "directory",
			json_string(s->working_dir), "env", set->new_env);
	if (!doc)
		return err_msg(e, EINVAL, "cannot store the command: a name is not UTF-8");
	(void)json_object_update_missing(doc, set->stored_json);
	if (!json_object_get(doc, "names"))
		(void)json_object_set_new(doc, "names", json_array());
	old_path = set->path;
	set->path = xasprintf("%s/services/%s.json", set->host_conf->state_dir, id);
	is_saved = old_path && strcmp(old_path, set->path) == 0 &&
		   json_equal(doc, set->stored_json);
	json_decref(set->stored_json);
	set->stored_json = doc;
	r = read_service(set, e);
	set->service.network = network;
	if (r == 0 && !is_saved)
		r = write_file(set, e);
	/* That file belonged to an earlier service with this name. */
	if (r == 0 && old_path && strcmp(old_path, set->path) != 0)
		(void)unlink(old_path);
	(void)saved_commands_report(set->host_conf);

	return r;
}

bool replica_set_is_of_removed_service(const struct replica_set *set, const char *id)
{
	const char *file = strrchr(set->path, '/') + 1;
	struct err e = { 0 };

	return strncmp(file, id, strlen(id)) != 0 &&
	       netd_request_send(set->host_conf, "service.inspect",
				 json_pack("{s:s%}", "name", file, strcspn(file, ".")),
				 NETD_REQUEST_MS, NULL, &e) < 0 &&
	       e.cni_code == CNI_E_UNKNOWN;
}

bool replica_set_has_moved(const struct replica_set *set)
{
	return !json_text_is(set->stored_json, "network", set->service.network ?: "");
}

int replica_set_store_network(struct replica_set *set, struct err *e)
{
	if (!*set->service.network)
		return 0;

	return replica_set_store(set, "network", json_string(set->service.network), e);
}

int replica_set_store(struct replica_set *set, const char *key, json_t *value, struct err *e)
{
	const json_t *old_value = json_object_get(set->stored_json, key);
	AUTO_JSON json_t *owned = value;

	if ((!old_value && !owned) || json_equal(old_value, owned))
		return 0;
	if (owned)
		(void)json_object_set(set->stored_json, key, owned);
	else
		(void)json_object_del(set->stored_json, key);

	return write_file(set, e);
}

const char *replica_set_get_progress(const struct replica_set *set, const char *key)
{
	return json_text_or(json_object_get(set->stored_json, "update"), key, NULL);
}

int replica_set_store_progress(struct replica_set *set, const char *key, json_t *value,
			       struct err *e)
{
	AUTO_JSON json_t *update = json_object();

	(void)json_object_update(update, json_object_get(set->stored_json, "update"));
	if (value)
		(void)json_object_set_new(update, key, value);
	else
		(void)json_object_del(update, key);

	return replica_set_store(set, "update",
				 json_object_size(update) > 0 ? json_incref(update) : NULL, e);
}

int replica_set_store_name(struct replica_set *set, const char *name, struct err *e)
{
	json_t *names = json_object_get(set->stored_json, "names");
	int r;

	if (replica_parse_number(set->service.name, name) > 0 || replica_list_has(names, name))
		return 0;
	(void)json_array_append_new(names, json_string(name));
	r = write_file(set, e);
	(void)saved_commands_report(set->host_conf);

	return r;
}
