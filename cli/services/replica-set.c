/* SPDX-License-Identifier: GPL-2.0-or-later */
/* replica-set - see replica-set.h */
#include "cli/services/replica-set.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli/services/drain.h"
#include "host/engines/engine.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/cni/cni.h"

#define LOCK_MS 2000

/* ---- the stored file ------------------------------------------------------- */

/* Return: the path of the file that has a service with this name, for free(); or NULL. */
static char *find_file_by_name(const struct host_paths *env, const char *name)
{
	AUTO_FREE char *directory = xasprintf("%s/services", env->state_dir);
	AUTO_DIR DIR *dir = opendir(directory);
	const struct dirent *file;

	while (dir && (file = readdir(dir))) {
		AUTO_FREE char *path = xasprintf("%s/%s", directory, file->d_name);
		AUTO_JSON json_t *doc = *file->d_name != '.' ? json_load_file(path, 0, NULL) : NULL;

		if (doc && strcmp(json_text(doc, "service"), name) == 0)
			return MOVE_PTR(path);
	}

	return NULL;
}

static int read_service(struct replica_set *set, struct err *e)
{
	struct replica_service *s = &set->service;
	json_error_t where;
	int r;

	if (json_unpack_ex(set->doc, &where, 0, "{s:s, s:s, s:o}", "service", &s->name, "network",
			   &s->network, "command", &s->command) < 0)
		return err_msg(e, EINVAL, "%s: %s", set->path, where.text);
	r = replica_check_names(s, e);

	return r < 0 ? r : replica_command_check(s->command, e);
}

int replica_set_open(const struct host_paths *env, const char *id, const char *name,
		     struct replica_set *ret, struct err *e)
{
	AUTO_FREE char *lock = xasprintf("service tasks %s", name);
	AUTO_FREE char *by_id = id ? xasprintf("%s/services/%s.json", env->state_dir, id) : NULL;
	json_error_t where;
	struct timeval now;

	/* A user who may not lock has a state directory of their own, or none. */
	*ret = (struct replica_set){ .env = env, .lock = lock_acquire(lock, LOCK_MS) };
	(void)gettimeofday(&now, NULL);
	ret->service.started = (int64_t)now.tv_sec * 1000000 + now.tv_usec;
	if (ret->lock == -ETIMEDOUT)
		return err_msg(e, EBUSY,
			       "another heddle command is changing the tasks of service %s on this "
			       "host: wait for it, or interrupt it",
			       name);
	ret->path = by_id && (access(by_id, F_OK) == 0 || errno != ENOENT)
			    ? MOVE_PTR(by_id)
			    : find_file_by_name(env, name);
	if (!ret->path)
		return err_msg(e, ENOENT,
			       "this host has no command that starts a task: append one, such as "
			       "-- podman run IMAGE");
	ret->doc = json_load_file(ret->path, 0, &where);

	return ret->doc ? read_service(ret, e)
			: err_msg(e, EINVAL, "%s: %s", ret->path, where.text);
}

void replica_set_clear(struct replica_set *set)
{
	if (set->env && set->lock >= 0)
		close(set->lock);
	free(set->path);
	json_decref(set->doc);
	json_decref(set->running);
	json_decref(set->ended);
	json_decref(set->outdated);
	*set = (struct replica_set){ .env = NULL };
}

static int write_file(const struct replica_set *set, struct err *e)
{
	AUTO_FREE char *dir = xasprintf("%s/services", set->env->state_dir);
	const char *name = strrchr(set->path, '/') + 1;
	AUTO_FREE char *temp = xasprintf(".%s.%d.tmp", name, getpid());
	int r = file_make_dirs(dir, 0700);
	AUTO_FD int fd = -1;

	if (r < 0)
		return err_sys(e, -r, "make directory %s", dir);
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, errno, "open %s", dir);
	r = json_file_save(fd, set->doc, JSON_INDENT(2),
			   (struct file_new){
				   .name = name, .temp = temp, .mode = 0600, .durable = true });

	return r < 0 ? err_sys(e, -r, "write %s", set->path) : 0;
}

int replica_set_store_command(struct replica_set *set, const char *id, const char *name,
			      const char *network, json_t *command, struct err *e)
{
	AUTO_FREE char *before = NULL;
	int r = cni_validate_id(id, "the service's ID", CNI_E_CONFIG, e);
	json_t *doc;

	if (r < 0)
		return r;
	doc = json_pack("{s:s, s:s, s:O, s:O*, s:O*}", "service", name, "network", network,
			"command", command, "scale", json_object_get(set->doc, "scale"), "update",
			json_object_get(set->doc, "update"));
	if (!doc)
		return err_msg(e, EINVAL, "cannot store the command: a name is not UTF-8");
	before = set->path;
	set->path = xasprintf("%s/services/%s.json", set->env->state_dir, id);
	json_decref(set->doc);
	set->doc = doc;
	if ((r = read_service(set, e)) < 0 || (r = write_file(set, e)) < 0)
		return r;
	/* That file belonged to an earlier service with this name. */
	if (before && strcmp(before, set->path) != 0)
		(void)unlink(before);

	return 0;
}

int replica_set_store_scale(struct replica_set *set, unsigned int count, struct err *e)
{
	if (json_integer_value(json_object_get(set->doc, "scale")) == count)
		return 0;
	(void)json_object_set_new(set->doc, "scale", json_integer(count));

	return write_file(set, e);
}

unsigned int replica_set_get_progress(const struct replica_set *set, const char *key)
{
	return (unsigned int)json_integer_value(
		json_object_get(json_object_get(set->doc, "update"), key));
}

int replica_set_store_progress(struct replica_set *set, const char *key, unsigned int value,
			       struct err *e)
{
	AUTO_JSON json_t *update = NULL;

	if (replica_set_get_progress(set, key) == value)
		return 0;
	update = json_object();
	(void)json_object_update(update, json_object_get(set->doc, "update"));
	if (value > 0)
		(void)json_object_set_new(update, key, json_integer(value));
	else
		(void)json_object_del(update, key);
	if (json_object_size(update) > 0)
		(void)json_object_set(set->doc, "update", update);
	else
		(void)json_object_del(set->doc, "update");

	return write_file(set, e);
}

/* ---- the engine ------------------------------------------------------------ */

int replica_run_engine(json_t *command, char **ret, struct err *e)
{
	AUTO_JSON json_t *owned = command;
	size_t n = json_array_size(owned);
	AUTO_FREE const char **argv = xcalloc(n + 1, sizeof(*argv));
	AUTO(subprocess_result_clear) struct subprocess_result end = { .status = 0 };
	int r;

	for (size_t i = 0; i < n; i++)
		argv[i] = json_string_value(json_array_get(owned, i));
	r = subprocess_run_within(argv, "", ret ? ENGINE_PATIENT_TIMEOUT_S : 0, &end, e);
	if (r < 0)
		return r;
	if (end.status != 0)
		return err_msg(e, EIO, "%s failed: %.*s", argv[0], (int)strcspn(end.errors, "\n"),
			       end.errors);
	if (ret)
		*ret = MOVE_PTR(end.output);

	return 0;
}

unsigned int replica_number_at(const json_t *list, size_t i)
{
	return (unsigned int)json_integer_value(json_array_get(list, i));
}

bool replica_list_has(const json_t *list, unsigned int number)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (replica_number_at(list, i) == number)
			return true;

	return false;
}

/* Inspect containers or images.  @ret: gets a new array with an entry for each of @names */
static int inspect_in_engine(const struct replica_service *s, const char *kind, json_t *names,
			     json_t **ret, struct err *e)
{
	AUTO_JSON json_t *all = NULL;
	AUTO_FREE char *text = NULL;
	const int r = replica_run_engine(replica_build_inspect_command(s, kind, names), &text, e);

	if (r < 0)
		return r;
	all = json_load_lenient(text, strlen(text), NULL);
	if (json_array_size(all) != json_array_size(names))
		return err_msg(e, EIO, "cannot parse the engine's output of `%s inspect`", kind);
	*ret = MOVE_PTR(all);

	return 0;
}

/* Remove from @numbers the containers that have the service's label only from their image. */
static int omit_foreign_containers(const struct replica_service *s, json_t *numbers, struct err *e)
{
	AUTO_JSON json_t *names = json_array(), *containers = NULL, *images = json_object();
	int r;

	if (json_array_size(numbers) == 0)
		return 0;
	for (size_t i = 0; i < json_array_size(numbers); i++) {
		AUTO_FREE char *name = replica_get_name(s, replica_number_at(numbers, i));

		(void)json_array_append_new(names, json_string(name));
	}
	if ((r = inspect_in_engine(s, "container", names, &containers, e)) < 0)
		return r;
	for (size_t i = json_array_size(numbers); i-- > 0;) {
		const json_t *container = json_array_get(containers, i);
		const char *id = json_text(container, "Image");
		AUTO_JSON json_t *ids = json_pack("[s]", id), *found = NULL;

		if (!json_object_get(images, id)) {
			if ((r = inspect_in_engine(s, "image", ids, &found, e)) < 0)
				return r;
			(void)json_object_set(images, id, json_array_get(found, 0));
		}
		if (!replica_has_own_label(container, json_object_get(images, id)))
			(void)json_array_remove(numbers, i);
	}

	return 0;
}

int replica_set_list(struct replica_set *set, struct err *e)
{
	const struct replica_service *s = &set->service;
	AUTO_JSON json_t *current = NULL, *current_ended = NULL;
	AUTO_FREE char *all = NULL, *same = NULL, *images = NULL;
	int r = replica_run_engine(replica_build_list_command(s), &all, e);

	if (r == 0 && *all)
		r = replica_run_engine(replica_build_list_current_command(s), &same, e);
	if (r == 0 && *all)
		r = replica_run_engine(replica_build_list_images_command(s), &images, e);
	if (r < 0)
		return r;
	json_decref(set->running);
	json_decref(set->ended);
	json_decref(set->outdated);
	replica_parse_list(s, all, &set->running, &set->ended);
	replica_parse_list(s, same ?: "", &current, &current_ended);
	set->outdated = json_array();
	/* Usually no image has the label, and nothing needs to be inspected. */
	if (images && *images &&
	    ((r = omit_foreign_containers(s, set->running, e)) < 0 ||
	     (r = omit_foreign_containers(s, set->ended, e)) < 0))
		return r;
	for (size_t i = 0; i < json_array_size(set->running); i++)
		if (!replica_list_has(current, replica_number_at(set->running, i)))
			(void)json_array_append(set->outdated, json_array_get(set->running, i));

	return 0;
}

int replica_set_remove(const struct replica_set *set, const json_t *numbers, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < json_array_size(numbers); i++)
		r = replica_run_engine(replica_build_remove_command(&set->service,
								    replica_number_at(numbers, i)),
				       NULL, e);

	return r;
}

int replica_set_recover(struct replica_set *set, struct err *e)
{
	const unsigned int starting = replica_set_get_progress(set, "starting");
	const unsigned int drained = replica_set_get_progress(set, "drained");
	AUTO_FREE char *new_name = replica_get_name(&set->service, starting);
	AUTO_FREE char *drained_name = replica_get_name(&set->service, drained);
	struct err ignored = { 0 };
	int r = starting ? replica_set_list(set, e) : 0;

	/* If the start failed because the name is taken, that container is not in these lists. */
	if (r == 0 && starting &&
	    (replica_list_has(set->running, starting) || replica_list_has(set->ended, starting)))
		r = replica_run_engine(replica_build_remove_command(&set->service, starting), NULL,
				       e);
	if (r < 0)
		return r;
	if (starting)
		(void)service_hold_container(set->env, new_name, false, &ignored);
	if (drained) {
		(void)service_hold_container(set->env, drained_name, false, &ignored);
		(void)service_undrain_container(set->env, drained_name, &ignored);
	}
	r = replica_set_store_progress(set, "starting", 0, e);

	return r < 0 ? r : replica_set_store_progress(set, "drained", 0, e);
}
