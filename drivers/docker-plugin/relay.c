/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * relay - the program in Docker's plugin heddle:swarm
 *
 *	relay SOCKET DRIVER
 *
 * Docker's swarm accepts only managed plugins, which dockerd starts itself from a directory with a
 * config.json.  heddle-docker is a service of the host, so the plugin is this proxy: it forwards
 * each connection on SOCKET to heddle-docker's socket DRIVER.  If the driver is not running, the
 * connection is closed and dockerd retries.
 *
 * It is linked statically, because nothing else is in the plugin's directory.
 *
 * Source: docker/docs, "Plugin Config Version 1 of Plugin V2".
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define BACKLOG	 64
#define PAUSE_NS 100000000 /* after accept() or a thread's start fails */

/* PID 1 of a namespace ignores SIGTERM unless it installs a handler. */
static void on_sigterm(int)
{
	_exit(0);
}

static int make_unix_address(const char *path, struct sockaddr_un *ret)
{
	*ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
	if (strlen(path) >= sizeof(ret->sun_path))
		return -ENAMETOOLONG;
	memcpy(ret->sun_path, path, strlen(path));

	return 0;
}

static int listen_unix(const char *path)
{
	struct sockaddr_un addr;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), r = make_unix_address(path, &addr);

	if (fd < 0 || r < 0)
		return fd < 0 ? -errno : r;
	if (connect(fd, (const struct sockaddr *)&addr, sizeof(addr)) == 0)
		return -EADDRINUSE;
	/* A relay that was killed leaves its socket. */
	if (errno == ECONNREFUSED)
		(void)unlink(path);
	if (bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0 || listen(fd, BACKLOG) < 0)
		return -errno;

	return fd;
}

/* ---- one connection -------------------------------------------------------- */

struct direction {
	int from, to;
};

struct connection {
	const char *driver_path;
	int dockerd_fd;
};

static int write_all(int fd, const char *data, ssize_t len)
{
	while (len > 0) {
		ssize_t n = write(fd, data, (size_t)len);

		if (n < 0)
			return -1;
		data += n;
		len -= n;
	}

	return 0;
}

/* Copy one direction.  When either side closes, shut both down. */
static void *copy_stream(void *data)
{
	const struct direction *direction = data;
	char buffer[16384];
	ssize_t n;

	while ((n = read(direction->from, buffer, sizeof(buffer))) > 0)
		if (write_all(direction->to, buffer, n) < 0)
			break;
	shutdown(direction->from, SHUT_RDWR);
	shutdown(direction->to, SHUT_RDWR);

	return NULL;
}

static void *proxy_connection(void *data)
{
	struct connection *c = data;
	const int driver = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct direction requests = { c->dockerd_fd, driver },
			 responses = { driver, c->dockerd_fd };
	struct sockaddr_un addr;
	pthread_t thread;

	if (driver >= 0 && make_unix_address(c->driver_path, &addr) == 0 &&
	    connect(driver, (const struct sockaddr *)&addr, sizeof(addr)) == 0 &&
	    pthread_create(&thread, NULL, copy_stream, &responses) == 0) {
		copy_stream(&requests);
		pthread_join(thread, NULL);
	}
	if (driver >= 0)
		close(driver);
	close(c->dockerd_fd);
	free(c);

	return NULL;
}

static int start_connection_thread(int dockerd, const char *driver_path)
{
	struct connection *c = malloc(sizeof(*c));
	pthread_t thread;

	if (!c)
		return -1;
	*c = (struct connection){ driver_path, dockerd };
	if (pthread_create(&thread, NULL, proxy_connection, c) != 0) {
		free(c);
		return -1;
	}

	return pthread_detach(thread);
}

int main(int argc, char **argv)
{
	static const struct timespec pause = { .tv_nsec = PAUSE_NS };
	int fd = -EINVAL;

	if (argc == 3)
		fd = listen_unix(argv[1]);
	if (fd < 0) {
		fprintf(stderr, "relay SOCKET DRIVER: %s\n", strerror(-fd));
		return 1;
	}
	signal(SIGPIPE, SIG_IGN);
	signal(SIGTERM, on_sigterm);
	for (;;) {
		int dockerd = accept4(fd, NULL, NULL, SOCK_CLOEXEC);

		if (dockerd >= 0 && start_connection_thread(dockerd, argv[2]) == 0)
			continue;
		if (dockerd >= 0)
			close(dockerd);
		nanosleep(&pause, NULL);
	}
}
