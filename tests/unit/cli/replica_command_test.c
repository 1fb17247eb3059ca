/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replica_command_test - engine commands for service replicas, and the file that stores a command
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/print/subcommand-args.h"
#include "cli/services/replica-command.h"
#include "cli/services/replica-set.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

/* Split a command line into a JSON array of arguments. */
static json_t *split_command(const char *text)
{
	AUTO_FREE char *copy = strdup(text);
	json_t *ret = json_array();

	for (char *at = strtok(copy, " "); at; at = strtok(NULL, " "))
		json_array_append_new(ret, json_string(at));

	return ret;
}

static void assert_command(json_t *command, const char *text)
{
	AUTO_JSON json_t *got = command, *want = split_command(text);
	AUTO_FREE char *a = json_dumps(got, 0), *b = json_dumps(want, 0);

	assert_string_equal(a, b);
}

static void only_run_commands_with_arguments_are_accepted(void **state)
{
	static const struct {
		const char *text;
		int want;
	} rows[] = {
		{ "podman run nginx", 0 },	 { "podman --root /srv run -d nginx", 0 },
		{ "docker run", -EINVAL },	 { "podman", -EINVAL },
		{ "podman start web", -EINVAL },
	};
	struct err e;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *command = split_command(rows[i].text);

		assert_int_equal(replica_command_check(command, &e), rows[i].want);
	}
}

static void engine_commands_are_built_for_replicas(void **state)
{
	AUTO_JSON json_t *command = split_command("podman --root /srv run -e A=1 nginx --fast");
	AUTO_JSON json_t *once = split_command("docker run --rm nginx");
	const struct replica_service s = { "hello", "web", command, 7 },
				     t = { "hello", "web", once, 8 };

	(void)state;
	assert_command(
		replica_build_run_command(&s, "hello.3"),
		"podman --root /srv run --detach --name hello.3 --network web --network-alias "
		"hello "
		"--label heddle.service=hello --label heddle.command=e40e1bc3 "
		"--label heddle.started=7 --restart always -e A=1 nginx --fast");
	assert_command(replica_build_run_command(&t, "hello.1"),
		       "docker run --detach --name hello.1 --network web --network-alias hello "
		       "--label heddle.service=hello --label heddle.command=3e96d8dc "
		       "--label heddle.started=8 --rm nginx");
}

static void only_options_before_the_image_suppress_the_restart_policy(void **state)
{
	static const struct {
		const char *text;
		bool restarts;
	} rows[] = {
		{ "docker run image --rm", true },
		{ "docker run image tool --restart=now", true },
		{ "docker run -e A=1 --name=x image --rm", true },
		{ "docker run --init image --rm", true },
		{ "docker run -it image --rm", true },
		{ "docker run -p80:80 image --rm", true },
		{ "docker run -- image --rm", true },
		{ "docker run -e A=1 --rm image", false },
		{ "docker run -itp 80:80 --rm image", false },
		{ "docker run --oom-score-adj -1 --restart no image", false },
		{ "docker run --unknown-switch --rm image", false },
		{ "docker run --unknown-option value --restart=no image", false },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *command = split_command(rows[i].text);
		const struct replica_service s = { "hello", "web", command };
		AUTO_JSON json_t *run = replica_build_run_command(&s, "hello.1");
		AUTO_FREE char *text = json_dumps(run, JSON_COMPACT);

		if ((strstr(text, "\"--restart\",\"always\"") != NULL) != rows[i].restarts)
			fail_msg("%s: %s", rows[i].text, text);
	}
}

static void resources_that_two_tasks_cannot_share_are_found(void **state)
{
	static const char *const rows[][2] = {
		{ "docker run -v data:/data image", "a writable volume" },
		{ "docker run -v ro:/data image", "a writable volume" },
		{ "docker run -itv/srv:/srv:z image", "a writable volume" },
		{ "docker run --volumes-from=db image", "a writable volume" },
		{ "docker run --mount type=bind,src=/a,dst=/b,ro=false image",
		  "a writable volume" },
		{ "docker run -v /a:/b:z,ro --mount type=volume,dst=/c,readonly image", "" },
		{ "docker run --mount=type=tmpfs,dst=/c -e p -P image -v /a -p 80", "" },
		{ "docker run --init -p80:80 image", "a host port" },
		{ "docker run --publish=80:80 image", "a host port" },
		{ "docker run --ip 10.1.0.5 image", "a fixed address" },
		{ "docker run -v data:/data --ip 10.1.0.5 image", "a fixed address" },
		{ "podman run --network back:ip=10.1.0.5 image", "a fixed address" },
		{ "podman run --network back image", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *command = split_command(rows[i][0]);

		if (strcmp(replica_find_exclusive_resource(command) ?: "", rows[i][1]) != 0)
			fail_msg("%s", rows[i][0]);
	}
}

static void the_replica_list_is_split_into_running_and_exited(void **state)
{
	static const char text[] =
		"hello.10 running networks=back,web\nhello.2 exited\nhello.1 Up 2 seconds ago\n"
		"hello.x running\nhello running\nhellos.4 running\n"
		"hello.1-old exited\nhello.3.task running\nhello.04 running\n"
		"front running networks=\nhello.5 running networks=web2\n";
	const struct replica_service s = { "hello", "web", NULL };
	AUTO_JSON json_t *fixed = split_command("front");
	AUTO(replica_lists_clear) struct replica_lists lists = replica_parse_list(&s, text, fixed);

	(void)state;
	assert_command(json_incref(lists.running), "front hello.1 hello.5 hello.10");
	assert_command(json_incref(lists.stopped), "hello.2");
	assert_command(json_incref(lists.running_off_service_net), "hello.5");
}

static void a_pull_has_the_image_and_the_registry_options_of_run(void **state)
{
	static const char *const rows[][2] = {
		{ "docker container run -it -e A=1 app:2 --pull never", "docker pull -- app:2" },
		{ "docker --context container run -- app",
		  "docker --context container pull -- app" },
		{ "podman run --tls-verify=false --rm --authfile a.json app sh",
		  "podman pull --tls-verify=false --authfile a.json -- app" },
		{ "docker run --pull=never app", NULL },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *command = split_command(rows[i][0]);
		const struct replica_service s = { "hello", "web", command };

		if (rows[i][1])
			assert_command(replica_build_pull_command(&s), rows[i][1]);
		else
			assert_null(replica_build_pull_command(&s));
	}
}

static void only_the_image_of_a_registry_is_pulled_again(void **)
{
	static const struct {
		const char *command, *tag, *digest, *identity;
		bool is_pulled;
	} rows[] = {
		/* Docker's classic store: pulled or pushed, built, and built for another registry */
		{ "docker run shop/app", "shop/app:latest", "shop/app@sha256:2", "{}", true },
		{ "docker run shop/app:2", "shop/app:2", "", "{}", false },
		{ "docker run shop/app", "shop/app:latest", "a.example/shop/app@sha256:2", "{}",
		  false },
		{ "docker run shop/app", "shop/app:latest", "shop/apple@sha256:2", "{}", false },
		/* containerd's store */
		{ "docker run shop/app", "shop/app:latest", "shop/app@sha256:1", "{}", false },
		{ "docker run shop/app", "shop/app:latest", "shop/app@sha256:1",
		  "{\"Pull\": [{\"Repository\": \"docker.io/shop/app\"}]}", true },
		{ "docker run shop/app", "shop/app:latest", "shop/app@sha256:1",
		  "{\"Pull\": [{\"Repository\": \"docker.io/library/base\"}]}", false },
		{ "podman run shop/app", "docker.io/shop/app:latest", "docker.io/shop/app@sha256:2",
		  "{}", false },
		{ "podman run shop/app", "a.example/shop/app:latest", "a.example/shop/app@sha256:2",
		  "{}", true },
		{ "podman run shop/app", "localhost/shop/app:latest", "localhost/shop/app@sha256:2",
		  "{}", false },
		{ "podman run localhost/app", "localhost/app:latest", "localhost/app@sha256:2",
		  "{}", false },
		{ "docker run --pull never shop/app", "shop/app:latest", "shop/app@sha256:2", "{}",
		  false },
		{ "docker run app", "app:latest", "app@sha256:2", "{}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *command = split_command(rows[i].command);
		AUTO_JSON json_t *local = json_pack("{s:s, s:[s], s:[s], s:o}", "Id", "sha256:1",
						    "RepoTags", rows[i].tag, "RepoDigests",
						    rows[i].digest, "Identity",
						    json_loads(rows[i].identity, 0, nullptr));

		if (replica_image_is_from_registry(command, local) != rows[i].is_pulled)
			fail_msg("row %zu", i);
	}
}

static void the_cause_is_found_among_the_lines_of_an_engine(void **state)
{
	static const char *const rows[][2] = {
		{ "Unable to find image 'a' locally\ndocker: denied\n\nRun 'docker run --help' for "
		  "more\n",
		  "docker: denied" },
		{ "Trying to pull a...\nError: 2 errors:\n\t* one\n\t* two\n",
		  "Error: 2 errors:; * one; * two" },
		{ "unknown flag: --x\n\nUsage:  docker run\nSee 'docker run --help'.\n",
		  "unknown flag: --x" },
		{ "1\n2\n3\r\n4", "2; 3; 4" },
		{ "", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_FREE char *cause = replica_parse_engine_error(rows[i][0]);

		assert_string_equal(cause, rows[i][1]);
	}
}

/* A directory occupies the file's path. */
static void a_failed_save_leaves_no_file_behind(void **state)
{
	AUTO_JSON json_t *command = split_command("podman run nginx");
	char dir[] = "/tmp/heddle-replicas-XXXXXX", services[64], file[80];
	const struct host_conf host_conf = { .state_dir = dir };
	AUTO(replica_set_clear) struct replica_set set = { .host_conf = &host_conf, .lock = -1 };
	struct err e;

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(services, sizeof(services), "%s/services", dir);
	snprintf(file, sizeof(file), "%s/1.json", services);
	assert_int_equal(mkdir(services, 0700), 0);
	assert_int_equal(mkdir(file, 0700), 0);
	set.service = (struct replica_service){ "hello", "web", command };
	assert_int_equal(replica_set_store_command(&set, "1", &e), -EISDIR);
	assert_int_equal(rmdir(file), 0);
	assert_int_equal(rmdir(services), 0);
	assert_int_equal(rmdir(dir), 0);
}

static void an_id_or_name_that_is_a_path_or_an_option_is_refused(void **state)
{
	static const char *const rows[][3] = {
		{ "../1", "hello", "web" },
		{ "1", "--log-level=debug", "web" },
		{ "1", "hello", "ns:/run/netns/other" },
	};
	AUTO_JSON json_t *command = split_command("podman run nginx");
	char dir[] = "/tmp/heddle-replicas-XXXXXX";
	const struct host_conf host_conf = { .state_dir = dir };
	struct err e;

	(void)state;
	assert_non_null(mkdtemp(dir));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO(replica_set_clear)
		struct replica_set set = { .host_conf = &host_conf, .lock = -1 };

		set.service = (struct replica_service){ rows[i][1], rows[i][2], command };
		assert_int_equal(replica_set_store_command(&set, rows[i][0], &e), -EINVAL);
	}
	assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_run_commands_with_arguments_are_accepted),
		cmocka_unit_test(engine_commands_are_built_for_replicas),
		cmocka_unit_test(only_options_before_the_image_suppress_the_restart_policy),
		cmocka_unit_test(resources_that_two_tasks_cannot_share_are_found),
		cmocka_unit_test(the_replica_list_is_split_into_running_and_exited),
		cmocka_unit_test(a_pull_has_the_image_and_the_registry_options_of_run),
		cmocka_unit_test(only_the_image_of_a_registry_is_pulled_again),
		cmocka_unit_test(the_cause_is_found_among_the_lines_of_an_engine),
		cmocka_unit_test(a_failed_save_leaves_no_file_behind),
		cmocka_unit_test(an_id_or_name_that_is_a_path_or_an_option_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
