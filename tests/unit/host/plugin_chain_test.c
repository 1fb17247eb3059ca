/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * plugin_chain_test - running plugin chains, with mock plugins that record their calls
 *
 * The plugins are shell scripts in a temporary directory.  Each appends its name and the verb to
 * "log", and saves its stdin in NAME.VERB.
 */
#include "host/attachments/plugin-chain.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/network/network.h"

struct lab {
	char dir[64];
	struct host_conf host_conf;
	struct network net;
	struct chain_attachment attachment;
	struct err err;
};

#define VERSION_IS(list)                                                                           \
	"if [ $CNI_COMMAND = VERSION ]; then "                                                     \
	"echo '{\"cniVersion\":\"1.1.0\",\"supportedVersions\":[" list "]}'; exit; fi\n"
#define ALL_VERSIONS VERSION_IS("\"0.3.1\",\"0.4.0\",\"1.0.0\",\"1.1.0\"")
#define RESULT(mac)                                                                                \
	"[ $CNI_COMMAND != ADD ] || echo '{\"cniVersion\":\"1.0.0\","                              \
	"\"interfaces\":[{\"name\":\"eth0\",\"mac\":\"" mac "\"}]}'\n"
#define FAILS_AT(verb)                                                                             \
	"if [ $CNI_COMMAND = " verb " ]; then "                                                    \
	"echo '{\"code\":11,\"msg\":\"try again\",\"details\":\"later\"}'; exit 1; fi\n"
#define TEXT(conf)                                                                                 \
	"{" conf ",\"name\":\"n\",\"plugins\":["                                                   \
	"{\"type\":\"one\",\"capabilities\":{\"mac\":true}},{\"type\":\"two\"}]}"

static void install_plugin(const struct lab *lab, const char *name, const char *script)
{
	char path[128];
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", lab->dir, name);
	f = fopen(path, "we");
	assert_non_null(f);
	fprintf(f,
		"#!/bin/sh\ncd %s\n"
		"echo \"${0##*/} $CNI_COMMAND $CNI_CONTAINERID $CNI_NETNS $CNI_IFNAME $CNI_ARGS\" "
		">>log\ncat >${0##*/}.$CNI_COMMAND\n%s",
		lab->dir, script);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(chmod(path, 0755), 0);
}

static void set_conf(struct lab *lab, const char *text)
{
	json_decref(lab->net.conflist);
	lab->net.conflist = json_loads(text, 0, NULL);
	assert_non_null(lab->net.conflist);
}

static int lab_setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/plugin_chain_test.XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	lab->host_conf = (struct host_conf){ .cache_dir = lab->dir, .plugin_path = lab->dir };
	lab->attachment = (struct chain_attachment){
		.network = "n",
		.container_id = "c1",
		.ifname = "eth0",
		.netns_path = "/run/netns/c1",
		.cni_args = "IgnoreUnknown=1;K=V",
		.capability_args = json_pack("{s:s}", "mac", "02:00:00:00:00:01"),
		.heddle_metadata = json_pack("{s:s}", "name", "c1"),
	};
	lab->net.name = strdup("n");
	set_conf(lab, TEXT("\"cniVersion\":\"1.0.0\""));
	install_plugin(lab, "one", RESULT("02:00:00:00:00:0a"));
	install_plugin(lab, "two", RESULT("02:00:00:00:00:0b"));
	*state = lab;

	return 0;
}

static int lab_teardown(void **state)
{
	struct lab *lab = *state;
	char command[128];

	snprintf(command, sizeof(command), "rm -r %s", lab->dir);
	assert_int_equal(system(command), 0);
	json_decref(lab->attachment.capability_args);
	json_decref(lab->attachment.heddle_metadata);
	json_decref(lab->net.conflist);
	free(lab->net.name);
	free(lab);

	return 0;
}

/* ---- recorded calls -------------------------------------------------------- */

static void assert_log(const struct lab *lab, const char *want)
{
	char path[128], text[1024];
	AUTO_FD int fd = -1;
	ssize_t n;

	snprintf(path, sizeof(path), "%s/log", lab->dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	n = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
	assert_true(n >= 0);
	text[n] = '\0';
	assert_string_equal(text, want);
}

/* Discard the calls recorded so far. */
static void clear_log(const struct lab *lab)
{
	char path[128];

	snprintf(path, sizeof(path), "%s/log", lab->dir);
	assert_int_equal(unlink(path), 0);
}

/* Return what a plugin received on stdin; the caller owns it. */
static json_t *stdin_of(const struct lab *lab, const char *file)
{
	char path[128];
	json_t *doc;

	snprintf(path, sizeof(path), "%s/%s", lab->dir, file);
	doc = json_load_file(path, 0, NULL);
	assert_non_null(doc);

	return doc;
}

static const char *mac_of(const json_t *result)
{
	return json_string_value(
		json_object_get(json_array_get(json_object_get(result, "interfaces"), 0), "mac"));
}

static size_t count_cached(const struct lab *lab)
{
	AUTO(cache_clear) struct cache c = { 0 };

	assert_int_equal(cache_load_attachments(&lab->host_conf, NULL, NULL, &c, NULL), 0);

	return c.count;
}

static int run_add(struct lab *lab)
{
	return plugin_chain_run_add(&lab->host_conf, &lab->net, &lab->attachment, NULL, &lab->err);
}

static void attach(struct lab *lab)
{
	assert_int_equal(run_add(lab), 0);
	clear_log(lab);
}

#define LINE(name, verb) name " " verb " c1 /run/netns/c1 eth0 IgnoreUnknown=1;K=V\n"

/* ---- ADD ----------------------------------------------------------------- */

static void each_plugin_gets_the_result_of_the_one_before(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *result = NULL, *one = NULL, *two = NULL;

	assert_int_equal(plugin_chain_run_add(&lab->host_conf, &lab->net, &lab->attachment, &result,
					      NULL),
			 0);
	assert_log(lab, LINE("one", "ADD") LINE("two", "ADD"));
	one = stdin_of(lab, "one.ADD");
	two = stdin_of(lab, "two.ADD");
	assert_null(json_object_get(one, "prevResult"));
	assert_string_equal(mac_of(json_object_get(two, "prevResult")), "02:00:00:00:00:0a");
	assert_string_equal(mac_of(result), "02:00:00:00:00:0b");
	assert_string_equal(json_string_value(
				    json_object_get(json_object_get(one, "runtimeConfig"), "mac")),
			    "02:00:00:00:00:01");
	assert_null(json_object_get(two, "runtimeConfig"));
}

static void an_attachment_is_cached(void **state)
{
	struct lab *lab = *state;
	AUTO(cache_clear) struct cache c = { 0 };

	attach(lab);
	assert_int_equal(cache_load_attachments(&lab->host_conf, "n", "c1", &c, NULL), 0);
	assert_int_equal(c.count, 1);
	assert_true(json_equal(c.entries[0].add_conflist, lab->net.conflist));
	assert_true(json_equal(c.entries[0].heddle_metadata, lab->attachment.heddle_metadata));
	assert_true(json_equal(c.entries[0].capability_args, lab->attachment.capability_args));
	assert_string_equal(mac_of(c.entries[0].result), "02:00:00:00:00:0b");
	assert_int_equal(json_array_size(c.entries[0].cni_args), 2);
}

static void a_result_of_another_version_is_converted(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *two = NULL;
	const json_t *prev;

	install_plugin(lab, "one",
		       "[ $CNI_COMMAND != ADD ] || echo '{\"cniVersion\":\"0.3.1\","
		       "\"ips\":[{\"version\":\"4\",\"address\":\"10.1.0.5/24\"}],\"dns\":{}}'\n");
	assert_int_equal(run_add(lab), 0);
	two = stdin_of(lab, "two.ADD");
	prev = json_object_get(two, "prevResult");
	assert_string_equal(json_string_value(json_object_get(prev, "cniVersion")), "1.0.0");
	assert_null(json_object_get(json_array_get(json_object_get(prev, "ips"), 0), "version"));
}

/* As in libcni, the result is assumed to have the config's version. */
static void a_result_without_a_version_gets_the_config_version(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *two = NULL;
	const json_t *prev;

	install_plugin(
		lab, "one",
		"[ $CNI_COMMAND != ADD ] || echo '{\"ips\":[{\"address\":\"10.1.0.5/24\"}]}'\n");
	assert_int_equal(run_add(lab), 0);
	two = stdin_of(lab, "two.ADD");
	prev = json_object_get(two, "prevResult");
	assert_string_equal(json_string_value(json_object_get(prev, "cniVersion")), "1.0.0");
	assert_int_equal(json_array_size(json_object_get(prev, "ips")), 1);
}

static void a_failed_add_is_rolled_back_by_all_plugins(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *undo = NULL;

	install_plugin(lab, "two", FAILS_AT("ADD"));
	assert_int_equal(run_add(lab), -EAGAIN);
	assert_int_equal(lab->err.cni_code, CNI_E_AGAIN);
	assert_non_null(strstr(lab->err.msg, "network n: two: try again"));
	assert_string_equal(lab->err.details, "later");
	assert_log(lab,
		   LINE("one", "ADD") LINE("two", "ADD") LINE("two", "DEL") LINE("one", "DEL"));
	assert_int_equal(count_cached(lab), 0);
	/* The partial result is passed on for plugins that need one. */
	undo = stdin_of(lab, "one.DEL");
	assert_string_equal(mac_of(json_object_get(undo, "prevResult")), "02:00:00:00:00:0a");
}

static void an_add_fails_if_its_cache_entry_cannot_be_written(void **state)
{
	struct lab *lab = *state;
	char path[128];

	/* Put a regular file in place of the cache directory. */
	snprintf(path, sizeof(path), "%s/results", lab->dir);
	assert_int_equal(close(creat(path, 0600)), 0);
	assert_true(run_add(lab) < 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(count_cached(lab), 0);
}

static void a_killed_plugin_is_reported(void **state)
{
	struct lab *lab = *state;

	install_plugin(lab, "two", "[ $CNI_COMMAND = DEL ] || kill -KILL $$\n");
	assert_true(run_add(lab) < 0);
	assert_non_null(strstr(lab->err.msg, "two was killed by signal 9"));
	assert_log(lab,
		   LINE("one", "ADD") LINE("two", "ADD") LINE("two", "DEL") LINE("one", "DEL"));
}

static void an_add_with_an_invalid_result_fails_and_is_not_cached(void **state)
{
	struct lab *lab = *state;

	install_plugin(lab, "two", "[ $CNI_COMMAND != ADD ] || echo Hello\n");
	assert_true(run_add(lab) < 0);
	assert_non_null(strstr(lab->err.msg, "output of two"));
	assert_int_equal(count_cached(lab), 0);
}

static void a_missing_plugin_is_reported_before_any_plugin_runs(void **state)
{
	struct lab *lab = *state;
	char path[128];

	snprintf(path, sizeof(path), "%s/two", lab->dir);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(run_add(lab), -ENOENT);
	assert_non_null(strstr(lab->err.msg, "no plugin \"two\""));
	assert_non_null(strstr(lab->err.msg, lab->dir));
	assert_log(lab, "");
}

static void a_second_add_of_an_attachment_is_refused(void **state)
{
	struct lab *lab = *state;

	attach(lab);
	assert_int_equal(run_add(lab), -EEXIST);
	assert_non_null(strstr(lab->err.msg, "with interface eth0 already"));
	assert_int_equal(count_cached(lab), 1);
}

static void an_invalid_name_is_refused_before_any_plugin_runs(void **state)
{
	struct lab *lab = *state;

	lab->attachment.ifname = "eth/0";
	assert_int_equal(run_add(lab), -EINVAL);
	lab->attachment.ifname = "eth0";
	lab->attachment.container_id = "../c1";
	assert_int_equal(run_add(lab), -EINVAL);
	assert_log(lab, "");
}

/* Simulate a descriptor that this process inherited without knowing. */
static void plugins_inherit_no_extra_descriptors(void **state)
{
	struct lab *lab = *state;
	AUTO_FD int fd = dup(STDERR_FILENO); /* not close-on-exec */
	char script[128];

	assert_true(fd > STDERR_FILENO);
	snprintf(script, sizeof(script), "[ ! -e /proc/self/fd/%d ] || exit 9\n", fd);
	install_plugin(lab, "one", RESULT("02:00:00:00:00:0a"));
	install_plugin(lab, "two", script);
	/*
	 * The plugin prints no result, which is a separate error; a leaked fd 9 would be reported.
	 */
	assert_true(run_add(lab) < 0);
	assert_null(strstr(lab->err.msg, "status 9"));
}

/* ---- versions ------------------------------------------------------------ */

static void with_a_single_cni_version_no_plugin_is_asked_for_its_versions(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(run_add(lab), 0);
	assert_log(lab, LINE("one", "ADD") LINE("two", "ADD"));
}

static void the_newest_common_version_is_used(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *conf = NULL;

	set_conf(lab, TEXT("\"cniVersion\":\"0.4.0\","
			   "\"cniVersions\":[\"0.4.0\",\"1.0.0\",\"1.1.0\",\"7.0.0\"]"));
	install_plugin(lab, "one", ALL_VERSIONS RESULT("02:00:00:00:00:0a"));
	install_plugin(lab, "two", VERSION_IS("\"0.4.0\",\"1.0.0\"") RESULT("02:00:00:00:00:0b"));
	assert_int_equal(run_add(lab), 0);
	conf = stdin_of(lab, "one.ADD");
	assert_string_equal(json_string_value(json_object_get(conf, "cniVersion")), "1.0.0");
}

static void a_plugin_without_a_common_version_is_reported(void **state)
{
	struct lab *lab = *state;

	set_conf(lab, TEXT("\"cniVersions\":[\"1.0.0\",\"1.1.0\"]"));
	install_plugin(lab, "one", ALL_VERSIONS);
	install_plugin(lab, "two", VERSION_IS("\"0.3.1\""));
	assert_true(run_add(lab) < 0);
	assert_int_equal(lab->err.cni_code, CNI_E_VERSION);
	assert_non_null(strstr(lab->err.msg, "/two supports no version"));
	assert_int_equal(count_cached(lab), 0);
}

/* ---- DEL ----------------------------------------------------------------- */

static void del_calls_the_plugins_in_reverse_order_with_the_arguments_of_add(void **state)
{
	struct lab *lab = *state;
	struct chain_attachment a = { .network = "n", .container_id = "c1", .ifname = "eth0" };
	AUTO_JSON json_t *one = NULL;

	attach(lab);
	assert_int_equal(plugin_chain_run_del(&lab->host_conf, NULL, &a, NULL), 0);
	assert_log(lab, "two DEL c1  eth0 IgnoreUnknown=1;K=V\none DEL c1  eth0 "
			"IgnoreUnknown=1;K=V\n");
	one = stdin_of(lab, "one.DEL");
	assert_string_equal(mac_of(json_object_get(one, "prevResult")), "02:00:00:00:00:0b");
	assert_non_null(json_object_get(json_object_get(one, "runtimeConfig"), "mac"));
	assert_int_equal(count_cached(lab), 0);
}

static void del_without_a_cache_entry_uses_the_network_config(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *one = NULL;

	assert_int_equal(plugin_chain_run_del(&lab->host_conf, &lab->net, &lab->attachment, NULL),
			 0);
	assert_log(lab, LINE("two", "DEL") LINE("one", "DEL"));
	one = stdin_of(lab, "one.DEL");
	assert_null(json_object_get(one, "prevResult"));
}

static void del_of_an_unknown_attachment_is_an_error(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(plugin_chain_run_del(&lab->host_conf, NULL, &lab->attachment, &lab->err),
			 -ENOENT);
	assert_log(lab, "");
}

static void del_stops_at_a_failure_and_keeps_the_cache_entry(void **state)
{
	struct lab *lab = *state;

	attach(lab);
	install_plugin(lab, "two", FAILS_AT("DEL"));
	assert_int_equal(plugin_chain_run_del(&lab->host_conf, &lab->net, &lab->attachment,
					      &lab->err),
			 -EAGAIN);
	assert_log(lab, LINE("two", "DEL"));
	assert_int_equal(count_cached(lab), 1);
	install_plugin(lab, "two", "");
	assert_int_equal(plugin_chain_run_del(&lab->host_conf, &lab->net, &lab->attachment, NULL),
			 0);
	assert_int_equal(count_cached(lab), 0);
}

/* ---- CHECK --------------------------------------------------------------- */

static void check_gets_the_result(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *one = NULL;

	attach(lab);
	assert_int_equal(plugin_chain_run_check(&lab->host_conf, &lab->net, &lab->attachment, NULL),
			 0);
	assert_log(lab, LINE("one", "CHECK") LINE("two", "CHECK"));
	one = stdin_of(lab, "one.CHECK");
	assert_string_equal(mac_of(json_object_get(one, "prevResult")), "02:00:00:00:00:0b");
}

static void check_stops_at_the_first_failure(void **state)
{
	struct lab *lab = *state;

	attach(lab);
	install_plugin(lab, "one", FAILS_AT("CHECK"));
	assert_int_equal(plugin_chain_run_check(&lab->host_conf, &lab->net, &lab->attachment, NULL),
			 -EAGAIN);
	assert_log(lab, LINE("one", "CHECK"));
}

static void check_of_an_unknown_attachment_is_an_error(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(plugin_chain_run_check(&lab->host_conf, &lab->net, &lab->attachment,
						&lab->err),
			 -ENOENT);
	assert_log(lab, "");
}

static void check_calls_no_plugin_if_the_network_disables_it(void **state)
{
	struct lab *lab = *state;

	set_conf(lab, TEXT("\"cniVersion\":\"1.0.0\",\"disableCheck\":true"));
	attach(lab);
	assert_int_equal(plugin_chain_run_check(&lab->host_conf, &lab->net, &lab->attachment, NULL),
			 0);
	set_conf(lab, TEXT("\"cniVersion\":\"0.3.1\""));
	lab->attachment.ifname = "eth1";
	attach(lab);
	assert_int_equal(plugin_chain_run_check(&lab->host_conf, &lab->net, &lab->attachment,
						&lab->err),
			 -ENOTSUP);
	assert_log(lab, "");
}

/* ---- GC and STATUS ------------------------------------------------------- */

static void gc_passes_the_valid_attachments_and_keeps_the_cache(void **state)
{
	struct lab *lab = *state;
	AUTO_JSON json_t *valid = json_pack("[{s:s, s:s}]", "containerID", "c1", "ifname", "eth0");
	AUTO_JSON json_t *one = NULL;

	set_conf(lab, TEXT("\"cniVersion\":\"1.1.0\""));
	attach(lab);
	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, valid, false, NULL), 0);
	assert_log(lab, "one GC    \ntwo GC    \n");
	one = stdin_of(lab, "one.GC");
	assert_true(json_equal(json_object_get(one, "cni.dev/valid-attachments"), valid));
	assert_int_equal(count_cached(lab), 1);
}

static void gc_of_an_older_version_calls_only_heddle_plugins(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, NULL, false, NULL), 0);
	assert_log(lab, "");
	install_plugin(lab, "one", ALL_VERSIONS);
	install_plugin(lab, "two", ALL_VERSIONS);
	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, NULL, true, NULL), 0);
	assert_log(lab, "one VERSION dummy dummy dummy \ntwo VERSION dummy dummy dummy \n"
			"one GC    \ntwo GC    \n");
}

static void gc_continues_after_a_failure(void **state)
{
	struct lab *lab = *state;

	set_conf(lab, TEXT("\"cniVersion\":\"1.1.0\""));
	install_plugin(lab, "one", FAILS_AT("GC"));
	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, NULL, false, NULL),
			 -EAGAIN);
	assert_log(lab, "one GC    \ntwo GC    \n");
}

static void disable_gc_is_ignored_in_heddles_own_networks(void **state)
{
	struct lab *lab = *state;

	set_conf(lab, TEXT("\"cniVersion\":\"1.1.0\",\"disableGC\":true"));
	lab->net.origin = NETWORK_FOREIGN;
	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, NULL, false, NULL), 0);
	assert_log(lab, "");
	lab->net.origin = NETWORK_OURS;
	assert_int_equal(plugin_chain_run_gc(&lab->host_conf, &lab->net, NULL, false, NULL), 0);
	assert_log(lab, "one GC    \ntwo GC    \n");
}

static void status_calls_each_plugin(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(plugin_chain_run_status(&lab->host_conf, &lab->net, NULL), 0);
	assert_log(lab, "");
	set_conf(lab, TEXT("\"cniVersion\":\"1.1.0\""));
	assert_int_equal(plugin_chain_run_status(&lab->host_conf, &lab->net, NULL), 0);
	assert_log(lab, "one STATUS    \ntwo STATUS    \n");
	install_plugin(lab, "two", FAILS_AT("STATUS"));
	assert_int_equal(plugin_chain_run_status(&lab->host_conf, &lab->net, NULL), -EAGAIN);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, lab_setup, lab_teardown)
	const struct CMUnitTest tests[] = {
		TEST(each_plugin_gets_the_result_of_the_one_before),
		TEST(an_attachment_is_cached),
		TEST(a_result_of_another_version_is_converted),
		TEST(a_result_without_a_version_gets_the_config_version),
		TEST(a_failed_add_is_rolled_back_by_all_plugins),
		TEST(an_add_fails_if_its_cache_entry_cannot_be_written),
		TEST(a_killed_plugin_is_reported),
		TEST(an_add_with_an_invalid_result_fails_and_is_not_cached),
		TEST(a_missing_plugin_is_reported_before_any_plugin_runs),
		TEST(a_second_add_of_an_attachment_is_refused),
		TEST(an_invalid_name_is_refused_before_any_plugin_runs),
		TEST(plugins_inherit_no_extra_descriptors),
		TEST(with_a_single_cni_version_no_plugin_is_asked_for_its_versions),
		TEST(the_newest_common_version_is_used),
		TEST(a_plugin_without_a_common_version_is_reported),
		TEST(del_calls_the_plugins_in_reverse_order_with_the_arguments_of_add),
		TEST(del_without_a_cache_entry_uses_the_network_config),
		TEST(del_of_an_unknown_attachment_is_an_error),
		TEST(del_stops_at_a_failure_and_keeps_the_cache_entry),
		TEST(check_gets_the_result),
		TEST(check_stops_at_the_first_failure),
		TEST(check_of_an_unknown_attachment_is_an_error),
		TEST(check_calls_no_plugin_if_the_network_disables_it),
		TEST(gc_passes_the_valid_attachments_and_keeps_the_cache),
		TEST(gc_of_an_older_version_calls_only_heddle_plugins),
		TEST(gc_continues_after_a_failure),
		TEST(disable_gc_is_ignored_in_heddles_own_networks),
		TEST(status_calls_each_plugin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
