/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * delegate_test - IPAM delegation, to external plugins and to the in-process host-local
 *
 * Delegates are shell scripts in a temporary CNI_PATH.  This program's ELF notes carry the name
 * host-local, so ipam.c treats a copy of it as the host-local of the same build.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "ipam/delegate.h"
#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/base/build-id.h"

STAMP_PLUGIN_NAME("host-local");

#define ONE_ADDRESS "'{\"cniVersion\":\"1.0.0\",\"ips\":[{\"address\":\"10.1.0.5/24\"}]}'"

struct fixture {
	char dir[64];	/* CNI_PATH, and the delegates' output directory */
	char text[512]; /* the config */
	json_t *doc;
	struct cni_request rq;
	struct cni_result res;
	struct err err;
};

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof(*f));

	if (!f)
		return -1;
	snprintf(f->dir, sizeof(f->dir), "/tmp/delegate_test.XXXXXX");
	if (!mkdtemp(f->dir))
		return -1;
	setenv("TEST_DIR", f->dir, 1);
	*state = f;

	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];
	int r;

	snprintf(command, sizeof(command), "rm -rf %s", f->dir);
	r = system(command);
	cni_result_clear(&f->res);
	json_decref(f->doc);
	free(f);

	return r;
}

static struct cni_request *request(struct fixture *f, const char *type, const char *path)
{
	snprintf(f->text, sizeof(f->text),
		 "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"ipam\":{\"type\":\"%s\","
		 "\"dataDir\":\"%s\",\"subnet\":\"10.1.0.0/24\"}}",
		 type, f->dir);
	json_decref(f->doc);
	if (jn_parse(f->text, strlen(f->text), &f->doc, &f->err) < 0)
		fail_msg("%s", f->err.msg);
	f->err = (struct err){ 0 };
	f->rq = (struct cni_request){
		.container_id = "a",
		.netns_path = "/run/netns/x",
		.netns_fd = -1,
		.ifname = "eth0",
		.args = "",
		.cni_path = path,
		.version = CNI_1_0_0,
		.network = "net",
		.conf = jn_root(f->doc),
		.conf_text = f->text,
		.conf_len = strlen(f->text),
	};

	return &f->rq;
}

static int add(struct fixture *f)
{
	cni_result_clear(&f->res);

	return ipam_add(&f->rq, NULL, &f->res, 0, &f->err);
}

/* Install a delegate that runs @script and appends each verb to $0.log. */
static void install_delegate(const struct fixture *f, const char *name, const char *script)
{
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", f->dir, name);
	file = fopen(path, "we");
	assert_non_null(file);
	fprintf(file, "#!/bin/sh\necho $CNI_COMMAND >>\"$0.log\"\n%s\n", script);
	fclose(file);
	assert_int_equal(chmod(path, 0755), 0);
}

static void read_back(const struct fixture *f, const char *name, char *ret, size_t size)
{
	char path[128];
	AUTO_FD int fd = -1;
	ssize_t len;

	snprintf(path, sizeof(path), "%s/%s", f->dir, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	len = fd < 0 ? 0 : read(fd, ret, size - 1);
	ret[len < 0 ? 0 : len] = '\0';
}

static void assert_calls(const struct fixture *f, const char *want)
{
	char got[64];

	read_back(f, "plugin.log", got, sizeof(got));
	assert_string_equal(got, want);
}

/* ---- finding the delegate -------------------------------------------------- */

static void a_type_is_configured_unless_it_is_missing_or_empty(void **state)
{
	static const struct {
		const char *conf;
		bool configured;
	} cases[] = {
		{ "{}", false },
		{ "{\"ipam\":{}}", false },
		{ "{\"ipam\":{\"type\":\"\"}}", false },
		{ "{\"ipam\":{\"type\":null}}", false },
		{ "{\"ipam\":{\"type\":\"dhcp\"}}", true },
		{ "{\"ipam\":{\"type\":7}}", true },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = json_loads(cases[i].conf, 0, NULL);
		const struct cni_request rq = { .conf = jn_root(doc) };

		assert_int_equal(ipam_configured(&rq), cases[i].configured);
	}
}

static void the_error_for_a_missing_delegate_names_the_search_path(void **state)
{
	struct fixture *f = *state;
	char path[128], want[256];

	snprintf(path, sizeof(path), "/nowhere:%s", f->dir);
	snprintf(
		want, sizeof(want),
		"ipam.type: there is no plugin \"plugin\" in CNI_PATH, which is \"%s\"; install it "
		"there",
		path);
	request(f, "plugin", path);
	assert_int_equal(add(f), -EINVAL);
	assert_string_equal(f->err.msg, want);
	assert_int_equal(f->err.cni_code, CNI_E_CONFIG);

	request(f, "../plugin", f->dir);
	assert_int_equal(add(f), -EINVAL);
	assert_string_equal(f->err.msg,
			    "ipam.type: \"../plugin\" is not the name of a file in CNI_PATH");
}

static void the_first_regular_file_in_the_path_is_run(void **state)
{
	struct fixture *f = *state;
	char first[128], path[256];

	install_delegate(f, "plugin", "echo " ONE_ADDRESS);
	snprintf(first, sizeof(first), "%s/first", f->dir);
	assert_int_equal(mkdir(first, 0755), 0);
	snprintf(path, sizeof(path), "%s/plugin", first);
	assert_int_equal(mkdir(path, 0755), 0);
	snprintf(path, sizeof(path), "::%s:%s:/nowhere", first, f->dir);
	request(f, "plugin", path);
	assert_int_equal(add(f), 0);
	assert_calls(f, "ADD\n");
}

/* ---- running the delegate -------------------------------------------------- */

static void a_delegate_gets_config_and_variables_and_gives_a_result(void **state)
{
	struct fixture *f = *state;
	char got[1024], want[1024];

	install_delegate(f, "plugin",
			 "cat >$TEST_DIR/stdin\n"
			 "env | grep ^CNI_ | LC_ALL=C sort >$TEST_DIR/env\n"
			 "echo " ONE_ADDRESS);
	setenv("CNI_COMMAND", "VERSION", 1);
	setenv("CNI_ARGS", "IP=192.0.2.1", 1);
	setenv("CNI_NETNS_OVERRIDE", "1", 1);
	request(f, "plugin", f->dir);
	assert_int_equal(add(f), 0);
	assert_int_equal(f->res.n_ips, 1);

	read_back(f, "stdin", got, sizeof(got));
	assert_string_equal(got, f->text);
	read_back(f, "env", got, sizeof(got));
	snprintf(want, sizeof(want),
		 "CNI_COMMAND=ADD\nCNI_CONTAINERID=a\nCNI_IFNAME=eth0\nCNI_NETNS=/run/netns/x\n"
		 "CNI_NETNS_OVERRIDE=1\nCNI_PATH=%s\n",
		 f->dir);
	assert_string_equal(got, want);
	unsetenv("CNI_COMMAND");
	unsetenv("CNI_ARGS");
	unsetenv("CNI_NETNS_OVERRIDE");
}

static void a_result_is_parsed_in_its_declared_version(void **state)
{
	struct fixture *f = *state;

	install_delegate(f, "plugin",
			 "echo '{\"cniVersion\":\"0.2.0\",\"ip4\":{\"ip\":\"10.1.0.5/24\"}}'");
	request(f, "plugin", f->dir);
	assert_int_equal(add(f), 0);
	assert_int_equal(f->res.n_ips, 1);
}

static void other_verbs_are_forwarded(void **state)
{
	struct fixture *f = *state;

	install_delegate(f, "plugin", "exit 0");
	request(f, "plugin", f->dir);
	assert_int_equal(ipam_check(&f->rq, &f->err), 0);
	assert_int_equal(ipam_status(&f->rq, &f->err), 0);
	assert_int_equal(ipam_gc(&f->rq, &f->err), 0);
	assert_int_equal(ipam_del(&f->rq, &f->err), 0);
	assert_calls(f, "CHECK\nSTATUS\nGC\nDEL\n");
}

/* SIGPIPE is ignored here, but must still kill a delegate. */
static void a_delegate_starts_with_default_signal_handling(void **state)
{
	struct fixture *f = *state;
	sigset_t all, old;

	install_delegate(f, "plugin", "kill -PIPE $$; kill -TERM $$; exit 0");
	request(f, "plugin", f->dir);
	signal(SIGPIPE, SIG_IGN);
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &old);
	assert_int_equal(ipam_check(&f->rq, &f->err), -EINTR);
	sigprocmask(SIG_SETMASK, &old, NULL);
	assert_string_equal(f->err.msg, "plugin was killed by signal 13 (Broken pipe)");
}

static void a_failing_delegate_is_reported_and_undone(void **state)
{
	static const struct {
		const char *script, *message, *details;
		int code;
	} cases[] = {
		{ "echo '{\"code\":11,\"msg\":\"later\",\"details\":\"much\"}'; exit 1",
		  "plugin: later", "much", 11 },
		{ "echo '{\"code\":117,\"msg\":\"own\"}'; exit 1", "plugin: own", "", 117 },
		{ "echo '{\"msg\":\"no code\"}'; exit 1", "plugin: no code", "", CNI_E_INTERNAL },
		{ "echo rubbish; exit 3",
		  "plugin failed with status 3 and without a CNI error: \"rubbish\n\"", "",
		  CNI_E_INTERNAL },
		{ "exit 3", "plugin failed with status 3 and without a CNI error: \"\"", "",
		  CNI_E_INTERNAL },
		{ "kill -KILL $$", "plugin was killed by signal 9 (Killed)", "", CNI_E_INTERNAL },
		{ "head -c 3000000 /dev/zero; exit 0",
		  "plugin printed more than 1048576 bytes and was killed", "", 0 },
	};
	struct fixture *f = *state;
	char log[128];

	snprintf(log, sizeof(log), "%s/plugin.log", f->dir);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		install_delegate(f, "plugin", cases[i].script);
		request(f, "plugin", f->dir);
		assert_true(add(f) < 0);
		assert_string_equal(f->err.msg, cases[i].message);
		assert_string_equal(f->err.details, cases[i].details);
		assert_int_equal(f->err.cni_code, cases[i].code);
		assert_calls(f, "ADD\nDEL\n");
		assert_int_equal(unlink(log), 0);
	}
}

static void an_invalid_result_is_reported_and_the_add_is_undone(void **state)
{
	static const char *const scripts[] = {
		"exit 0",
		"echo rubbish",
		"echo '[]'",
		"echo '{\"cniVersion\":\"1.0.0\",\"ips\":[{\"address\":\"10.1.0.5\"}]}'",
	};
	struct fixture *f = *state;
	char log[128];

	snprintf(log, sizeof(log), "%s/plugin.log", f->dir);
	for (size_t i = 0; i < ARRAY_SIZE(scripts); i++) {
		install_delegate(f, "plugin", scripts[i]);
		request(f, "plugin", f->dir);
		assert_int_equal(add(f), -EINVAL);
		assert_int_equal(strncmp(f->err.msg, "plugin: ", 8), 0);
		assert_calls(f, "ADD\nDEL\n");
		assert_int_equal(unlink(log), 0);
	}
}

static void a_result_without_an_address_is_an_error_and_undone(void **state)
{
	struct fixture *f = *state;

	install_delegate(f, "plugin", "echo '{\"cniVersion\":\"1.0.0\"}'");
	request(f, "plugin", f->dir);
	assert_int_equal(add(f), -EINVAL);
	assert_string_equal(f->err.msg, "ipam: the IPAM plugin returned no address");
	assert_calls(f, "ADD\nDEL\n");
}

/* More than the capacity of a pipe. */
static void a_delegate_may_ignore_its_input(void **state)
{
	struct fixture *f = *state;
	const size_t len = 1 << 20;
	AUTO_FREE char *text = malloc(len);

	assert_non_null(text);
	memset(text, ' ', len);
	install_delegate(f, "plugin", "exec <&-; echo " ONE_ADDRESS);
	request(f, "plugin", f->dir);
	f->rq.conf_text = text;
	f->rq.conf_len = len;
	assert_int_equal(add(f), 0);
}

static void a_file_that_cannot_be_run_is_reported(void **state)
{
	struct fixture *f = *state;
	char path[128], want[256];

	snprintf(path, sizeof(path), "%s/plugin", f->dir);
	close(open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
	snprintf(want, sizeof(want), "run %s: Permission denied", path);
	request(f, "plugin", f->dir);
	assert_int_equal(add(f), -EACCES);
	assert_string_equal(f->err.msg, want);
}

/* ---- in-process host-local ------------------------------------------------- */

static void copy_self(const struct fixture *f, const char *name)
{
	char command[256];

	snprintf(command, sizeof(command), "cp /proc/%d/exe %s/%s", (int)getpid(), f->dir, name);
	assert_int_equal(system(command), 0);
}

static void the_builtin_host_local_runs_in_process(void **state)
{
	struct fixture *f = *state;
	char text[IP_NET_STRLEN];

	copy_self(f, "host-local");
	request(f, "host-local", f->dir);
	assert_int_equal(add(f), 0);
	assert_int_equal(f->res.n_ips, 1);
	assert_string_equal(ip_net_str(&f->res.ips[0].address, text), "10.1.0.2/24");
	f->rq.prev_result = &f->res;
	assert_int_equal(ipam_check(&f->rq, &f->err), 0);
	assert_int_equal(ipam_del(&f->rq, &f->err), 0);
	assert_int_equal(ipam_check(&f->rq, &f->err), -ESTALE);
	assert_int_equal(strncmp(f->err.msg, "host-local: 10.1.0.2 is not leased", 34), 0);
}

/* A rejected ADD must not be followed by a DEL, which would release the first ADD's lease. */
static void a_refused_builtin_add_keeps_the_first_lease(void **state)
{
	struct fixture *f = *state;
	char path[128];

	copy_self(f, "host-local");
	request(f, "host-local", f->dir);
	assert_int_equal(add(f), 0);
	assert_int_equal(add(f), -EINVAL);
	snprintf(path, sizeof(path), "%s/net/10.1.0.2", f->dir);
	assert_int_equal(access(path, F_OK), 0);
}

static void another_program_with_the_name_host_local_is_run(void **state)
{
	struct fixture *f = *state;

	install_delegate(
		f, "host-local",
		"echo '{\"cniVersion\":\"1.0.0\",\"ips\":[{\"address\":\"192.0.2.9/24\"}]}'");
	request(f, "host-local", f->dir);
	assert_int_equal(add(f), 0);
	assert_int_equal(f->res.ips[0].address.addr.bytes[0], 192);
}

static bool is_same_build(const struct fixture *f, const char *file, const char *name)
{
	char path[128];
	AUTO_FD int fd = -1;

	snprintf(path, sizeof(path), "%s/%s", f->dir, file);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);

	return build_id_matches_plugin(fd, name);
}

/* Return: for how many of the bytes at @start a change makes the file another program. */
static size_t count_bytes_that_matter(int fd, off_t start, size_t len)
{
	size_t n = 0;

	for (off_t at = start; at < start + (off_t)len; at++) {
		uint8_t byte, flipped;

		assert_int_equal(pread(fd, &byte, 1, at), 1);
		flipped = (uint8_t)~byte;
		assert_int_equal(pwrite(fd, &flipped, 1, at), 1);
		n += !build_id_matches_plugin(fd, "host-local");
		assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	}

	return n;
}

/* Corrupt each byte of the headers and the notes in turn: nothing may crash. */
static void a_binary_of_another_build_or_name_is_not_ours(void **state)
{
	const struct fixture *f = *state;
	struct {
		ElfW(Ehdr) elf;
		ElfW(Phdr) segments[32];
	} front;
	size_t foreign = 0;
	char path[128];
	AUTO_FD int fd = -1;

	copy_self(f, "host-local");
	snprintf(path, sizeof(path), "%s/host-local", f->dir);
	fd = open(path, O_RDWR | O_CLOEXEC);
	assert_int_equal(pread(fd, &front, sizeof(front), 0), sizeof(front));
	assert_true(is_same_build(f, "host-local", "host-local"));
	assert_false(is_same_build(f, "host-local", "static"));
	assert_false(is_same_build(f, "host-local", "host-loca"));

	assert_true(count_bytes_that_matter(fd, 0, sizeof(front)) >= SELFMAG);
	for (size_t i = 0; i < front.elf.e_phnum; i++)
		if (front.segments[i].p_type == PT_NOTE)
			foreign += count_bytes_that_matter(fd, (off_t)front.segments[i].p_offset,
							   front.segments[i].p_filesz);
	assert_true(foreign >=
		    strlen(heddle_build_id) + strlen("host-local") + 2 * sizeof(STAMP_OWNER));
	for (off_t len = sizeof(front); len >= 0; len -= 7) {
		assert_int_equal(ftruncate(fd, len), 0);
		(void)build_id_matches_plugin(fd, "host-local");
	}
	assert_false(build_id_matches_plugin(fd, "host-local"));
}

#define TEST(name_) cmocka_unit_test_setup_teardown(name_, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_type_is_configured_unless_it_is_missing_or_empty),
		TEST(the_error_for_a_missing_delegate_names_the_search_path),
		TEST(the_first_regular_file_in_the_path_is_run),
		TEST(a_delegate_gets_config_and_variables_and_gives_a_result),
		TEST(a_result_is_parsed_in_its_declared_version),
		TEST(other_verbs_are_forwarded),
		TEST(a_delegate_starts_with_default_signal_handling),
		TEST(a_failing_delegate_is_reported_and_undone),
		TEST(an_invalid_result_is_reported_and_the_add_is_undone),
		TEST(a_result_without_an_address_is_an_error_and_undone),
		TEST(a_delegate_may_ignore_its_input),
		TEST(a_file_that_cannot_be_run_is_reported),
		TEST(the_builtin_host_local_runs_in_process),
		TEST(a_refused_builtin_add_keeps_the_first_lease),
		TEST(another_program_with_the_name_host_local_is_run),
		TEST(a_binary_of_another_build_or_name_is_not_ours),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
