/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd_client_test - which requests reach dockerd's socket, and how responses are read; the test listens there */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"

static void a_path_with_a_space_or_control_character_is_not_sent(void **state)
{
	static const char *const invalid[] = { "/containers/a b/json", "/containers/a\r\nb/json",
					       "/containers/a\tb/json", "/containers/a\177/json" };
	static const char valid_line[] = "GET /networks/caf\303\251 HTTP/1.0\r\n";
	AUTO_FD int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	AUTO_FD int client = -1;
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	char dir[] = "/tmp/heddle-dockerd-XXXXXX", line[sizeof(valid_line)] = "";

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(at.sun_path, sizeof(at.sun_path), "%s/socket", dir);
	assert_int_equal(bind(listener, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(listener, 16), 0);
	dockerd_set_timeout(1);
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		AUTO_FREE char *why = NULL;

		assert_null(dockerd_get_json(at.sun_path, invalid[i]));
		assert_int_equal(dockerd_call(at.sun_path, "DELETE", invalid[i], NULL, &why),
				 -EINVAL);
		assert_non_null(why);
	}
	assert_null(dockerd_get_json(at.sun_path, "/networks/caf\303\251"));

	/* The first connection is that of the valid path. */
	client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_int_equal(read(client, line, sizeof(line) - 1), sizeof(line) - 1);
	assert_string_equal(line, valid_line);
	assert_int_equal(unlink(at.sun_path), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* The server's end stays open until the client has closed its own. */
static void a_response_ends_at_its_content_length(void **)
{
	static const char response[] = "HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\n{\"a\":1}";
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	AUTO_FD int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char dir[] = "/tmp/dockerd-client-XXXXXX", request[256];
	json_t *body = NULL;
	pid_t server;

	assert_non_null(mkdtemp(dir));
	snprintf(at.sun_path, sizeof(at.sun_path), "%s/socket", dir);
	assert_int_equal(bind(listener, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(listener, 1), 0);
	server = fork();
	if (server == 0) {
		const int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

		/* A client that reads on gets invalid JSON. */
		if (read(client, request, sizeof(request)) > 0 &&
		    dprintf(client, "%s and more", response) > 0)
			while (read(client, request, sizeof(request)) > 0)
				;
		_exit(0);
	}
	assert_int_equal(dockerd_request(at.sun_path, "GET", "/x", NULL, 60000, &body), 200);
	assert_int_equal(json_integer_value(json_object_get(body, "a")), 1);
	json_decref(body);
	assert_int_equal(waitpid(server, NULL, 0), server);
	assert_int_equal(unlink(at.sun_path), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* Return: true once the child @pid sleeps; false if it has exited, or still runs after a minute. */
static bool wait_until_blocked(pid_t pid)
{
	AUTO_FREE char *path = xasprintf("/proc/%d/stat", pid);

	for (int i = 0; i < 60000; i++, usleep(1000)) {
		AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
		AUTO_FREE char *text = NULL;

		if (file_read(fd, 4096, &text, NULL) < 0 || strstr(text, ") Z "))
			return false;
		if (strstr(text, ") S "))
			return true;
	}

	return false;
}

/* The client is stopped and continued, as by Ctrl-Z and fg, before each part of the response. */
static void a_signal_does_not_end_the_wait_for_a_response(void **)
{
	static const char *const parts[] = { "HTTP/1.1 2", "00 OK\r\nContent-", "Length: 7\r\n\r\n",
					     "{\"a\"", ":1}" };
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	AUTO_FD int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), connection = -1;
	char dir[] = "/tmp/dockerd-client-XXXXXX";
	pid_t client;
	int status;

	assert_non_null(mkdtemp(dir));
	snprintf(at.sun_path, sizeof(at.sun_path), "%s/socket", dir);
	assert_int_equal(bind(listener, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(listener, 1), 0);
	client = fork();
	if (client == 0) {
		json_t *body = NULL;

		status = dockerd_request(at.sun_path, "GET", "/x", NULL, 60000, &body);
		_exit(status != 200 || json_integer_value(json_object_get(body, "a")) != 1);
	}
	connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_int_equal(unlink(at.sun_path), 0);
	assert_int_equal(rmdir(dir), 0);
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
		assert_true(wait_until_blocked(client));
		assert_int_equal(kill(client, SIGSTOP), 0);
		assert_int_equal(waitpid(client, &status, WUNTRACED), client);
		assert_true(WIFSTOPPED(status));
		assert_int_equal(kill(client, SIGCONT), 0);
		assert_true(send(connection, parts[i], strlen(parts[i]), MSG_NOSIGNAL) > 0);
	}
	assert_int_equal(waitpid(client, &status, 0), client);
	assert_int_equal(status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_path_with_a_space_or_control_character_is_not_sent),
		cmocka_unit_test(a_response_ends_at_its_content_length),
		cmocka_unit_test(a_signal_does_not_end_the_wait_for_a_response),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
