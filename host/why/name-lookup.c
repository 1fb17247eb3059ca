/* SPDX-License-Identifier: GPL-2.0-or-later */
/* name-lookup - see name-lookup.h */
#include "host/why/name-lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/kernel/netns.h"

#define MAX_FILE_BYTES	  (1 << 20) /* of a file */
#define LOOKUP_TIMEOUT_MS 15000	    /* for all names of the search list, and their servers */

/* ---- the client's files ----------------------------------------------------------------------- */

/*
 * Reduces nsswitch.conf to "files" and "dns", which libc has built in. Other NSS modules are host
 * libraries: the container must not choose them, and lacks their daemons.
 */
static char *filter_nsswitch(char *text)
{
	char services[64] = "hosts: files dns\n", *line;
	size_t len = strlen("hosts:");

	while ((line = strsep(&text, "\n"))) {
		char *word = strtok(line, " \t\r");

		if (!word || strcmp(word, "hosts:") != 0)
			continue;
		while ((word = strtok(NULL, " \t\r")) && *word != '#' &&
		       len + sizeof(" files") < sizeof(services))
			if (strcmp(word, "files") == 0 || strcmp(word, "dns") == 0)
				len += (size_t)sprintf(services + len, " %s", word);
	}

	return xstrdup(services);
}

/* ---- resolving inside the client ------------------------------------------- */

/*
 * Mounts a private /etc with the client's files. @has_container_rootfs: also hide the host's
 * daemons in /run.
 */
static int mount_private_etc(char *const texts[], const char *const names[], size_t n,
			     bool has_container_rootfs)
{
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0 ||
	    mount("tmpfs", "/etc", "tmpfs", 0, NULL) < 0 ||
	    (has_container_rootfs && mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0))
		return -errno;
	for (size_t i = 0; i < n; i++) {
		AUTO_FREE char *path = xasprintf("/etc/%s", names[i]);
		AUTO_FD int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

		if (fd < 0 || file_write(fd, texts[i], strlen(texts[i])) < 0)
			return -errno;
	}

	return 0;
}

static int resolve_name_in_container(const struct why_end_point *client, const char *name,
				     struct resolver_result *ret)
{
	const int netns = client ? client->netns : -1;
	const char *netns_name = client ? client->netns_name : "";
	static const char *const names[] = { "resolv.conf", "hosts", "nsswitch.conf", "host.conf",
					     "gai.conf" };
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG };
	AUTO_FD int container_root = -1, root = -1;
	struct addrinfo *list = NULL;
	char *texts[ARRAY_SIZE(names)];
	int r;

	if (client)
		container_root = confined_open_container_root(client->netns, client->pid);
	root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		AUTO_FREE char *path = xasprintf("/etc/%s", names[i]);
		AUTO_FREE char *netns_file =
			xasprintf(NETNS_ETC_DIR "/%s/%s", netns_name, names[i]);
		const bool has_netns_file = container_root < 0 && *netns_name &&
					    access(netns_file, F_OK) == 0;

		texts[i] = confined_read_container_file(container_root < 0 ? root : container_root,
							has_netns_file ? netns_file : path,
							MAX_FILE_BYTES);
		if (!texts[i])
			texts[i] = xstrdup("");
	}
	if (container_root >= 0)
		texts[2] = filter_nsswitch(texts[2]);
	if (netns >= 0) {
		r = mount_private_etc(texts, names, ARRAY_SIZE(names), container_root >= 0);
		if (r < 0)
			return r;
		r = netns_enter(netns, NULL);
		if (r < 0)
			return r;
	}
	(void)unsetenv("LOCALDOMAIN");
	(void)unsetenv("HOSTALIASES");
	(void)setenv("RES_OPTIONS", "timeout:1 attempts:1", 1);
	if (getaddrinfo(name, NULL, &hints, &list) == 0)
		for (const struct addrinfo *a = list; a && ret->n_ips < WHY_MAX_ADDRESSES;
		     a = a->ai_next)
			ret->ips[ret->n_ips++] = ip_from_sockaddr(a->ai_addr, NULL);
	ret->n_servers = confined_parse_nameservers(texts[0], ret->servers);
	ret->hosts_file_ip = confined_parse_hosts_entry(texts[1], name);

	return 0;
}

struct lookup {
	const struct why_end_point *client;
	const char *name;
};

struct lookup_result {
	int status;
	struct resolver_result answer;
};

static void run_name_lookup(const void *ctx, void *result)
{
	const struct lookup *lookup = ctx;
	struct lookup_result *ret = result;

	ret->status = resolve_name_in_container(lookup->client, lookup->name, &ret->answer);
}

int lookup_resolve_name(const struct why_end_point *client, const char *name,
			struct resolver_result *ret, struct err *e)
{
	const struct lookup lookup = { client, name };
	struct lookup_result result = { 0 };
	const int r = confined_run_in_child(run_name_lookup, &lookup, &result, sizeof(result),
					    LOOKUP_TIMEOUT_MS)
			      ?: result.status;

	if (r < 0)
		return err_sys(e, -r, "look up %s", name);
	*ret = result.answer;

	return 0;
}

bool lookup_finds_nothing(const struct why_end_point *client, const char *name)
{
	struct resolver_result result = { 0 };

	return lookup_resolve_name(client, name, &result, NULL) == 0 && result.n_ips == 0;
}
