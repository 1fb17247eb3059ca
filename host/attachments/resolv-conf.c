/* SPDX-License-Identifier: GPL-2.0-or-later */
/* resolv-conf - see resolv-conf.h */
#include "host/attachments/resolv-conf.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/ip.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/result.h"
#include "lib/names/zone-file.h"

/* ---- resolv-file -------------------------------------------------------------------- */

#define MARK		  "# Written by heddle attach."
#define HOST_SERVERS_MARK "# The host's servers, until the container has a network with DNS again."
#define MAX_FILE_SIZE	  65536

static void resolv_file_path(const char *netns, const char *file, char ret[PATH_MAX])
{
	snprintf(ret, PATH_MAX, NETNS_ETC_DIR "/%s%s%s", netns, *file ? "/" : "", file);
}

void resolv_file_clear(struct resolv_file *file)
{
	strlist_clear(&file->servers);
	strlist_clear(&file->search);
	strlist_clear(&file->options);
}

/* Return: 1: it is heddle's; 0: the user's; -ENOENT; or another errno. */
static int resolv_file_is_ours(const char *path)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	char first[sizeof(MARK) - 1];
	ssize_t n;

	if (fd < 0)
		return errno == ELOOP ? 0 : -errno;
	n = read(fd, first, sizeof(first));

	return n == (ssize_t)sizeof(first) && memcmp(first, MARK, sizeof(first)) == 0;
}

int resolv_file_check_writable(const char *netns, struct err *e)
{
	char path[PATH_MAX];
	int r;

	resolv_file_path(netns, "resolv.conf", path);
	r = resolv_file_is_ours(path);
	if (r == 0) {
		r = err_msg(e, EEXIST, "%s exists, and heddle has not written it", path);
		return err_advise(e, r, ": ",
				  "edit it, and leave out --resolv-conf, --dns, --dns-search and "
				  "--dns-option");
	}

	if (r < 0 && r != -ENOENT)
		return err_sys(e, -r, "read %s", path);
	return 0;
}

/* ---- its text ------------------------------------------------------------ */

static void append_unique_strings(struct strlist *to, char *const *from)
{
	for (; from && *from; from++) {
		size_t i = 0;

		while (i < to->count && strcmp(to->items[i], *from) != 0)
			i++;
		if (i == to->count)
			strlist_add_csv(to, *from);
	}
}

void resolv_conf_default_to_host_servers(struct strlist *servers)
{
	static const char *const paths[] = { HOST_RESOLV_CONF, RESOLVED_UPLINK_CONF };

	for (size_t i = 0; i < ARRAY_SIZE(paths) && servers->count == 0; i++) {
		AUTO(cni_dns_clear) struct cni_dns dns = resolv_conf_load(paths[i]);
		struct ip_addr ip;

		for (char **server = dns.nameservers; server && *server; server++)
			if (ip_parse(*server, &ip) == 0 && !ip_is_loopback(&ip))
				strlist_add(servers, *server);
	}
}

/* Adds the host's search domains and options to @all, and its servers if @all has none. */
static void merge_host_resolv_conf(struct resolv_file *all)
{
	AUTO(cni_dns_clear) struct cni_dns dns = resolv_conf_load(HOST_RESOLV_CONF);

	resolv_conf_default_to_host_servers(&all->servers);
	append_unique_strings(&all->search, dns.search);
	append_unique_strings(&all->options, dns.options);
}

static void resolv_file_print_list(FILE *f, const char *key, const struct strlist *words)
{
	for (size_t i = 0; i < words->count; i++)
		fprintf(f, "%s%s", i ? " " : key, words->items[i]);
	if (words->count > 0)
		fputc('\n', f);
}

static void print_servers_and_search(FILE *f, const struct strlist *servers,
				     const struct strlist *search)
{
	for (size_t i = 0; i < servers->count; i++)
		fprintf(f, "nameserver %s\n", servers->items[i]);
	/* "." is how Docker and Podman are told to leave out the domains. */
	if (search->count != 1 || strcmp(search->items[0], ".") != 0)
		resolv_file_print_list(f, "search ", search);
}

static void merge_result_dns(struct resolv_file *all, const struct cache *cached)
{
	for (size_t i = 0; i < cached->count; i++) {
		AUTO(cni_dns_clear) struct cni_dns dns = { 0 };
		const struct jnode root = jn_root(cached->entries[i].result);
		struct jnode node;

		if (!jn_get(&root, "dns", &node) || cni_dns_from_json(&node, &dns, NULL) < 0)
			continue;
		append_unique_strings(&all->servers, dns.nameservers);
		append_unique_strings(&all->search, dns.search);
	}
}

/* Prints the servers and domains of a container's networks.  Return: whether there is a server. */
static bool print_network_dns(FILE *f, const struct cache *cached)
{
	AUTO(resolv_file_clear) struct resolv_file all = { 0 };

	merge_result_dns(&all, cached);
	if (all.servers.count > 0)
		print_servers_and_search(f, &all.servers, &all.search);

	return all.servers.count > 0;
}

/* ---- the file ------------------------------------------------------------ */

/* Uses link(), not rename(), so as not to replace a file that the user has just created. */
static int install_resolv_conf(const char *netns, const char *text, size_t len)
{
	char path[PATH_MAX], temporary[PATH_MAX];
	AUTO_FD int fd = -1;
	int r;

	resolv_file_path(netns, "", path);
	r = file_make_dirs(path, 0755);
	if (r < 0)
		return r;
	resolv_file_path(netns, "resolv.conf", path);
	resolv_file_path(netns, ".heddle", temporary);
	(void)unlink(temporary);
	fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	if (fd < 0)
		return -errno;
	r = file_write(fd, text, len);
	if (r == 0 && resolv_file_is_ours(path) > 0)
		(void)unlink(path);
	if (r == 0 && link(temporary, path) < 0)
		r = -errno;
	(void)unlink(temporary);

	return r;
}

int resolv_file_write(const char *netns, const struct resolv_file *file, const struct cache *cached,
		      struct err *e)
{
	AUTO(resolv_file_clear) struct resolv_file all = { 0 };
	const struct strlist *servers = file->servers.count ? &file->servers : &all.servers;
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *f = xcheck_alloc(open_memstream(&text, &len));
	int r;

	merge_result_dns(&all, cached);
	merge_host_resolv_conf(&all);
	fputs(MARK "  heddle detach removes the file, unless you remove this line.\n", f);
	print_servers_and_search(f, servers, file->search.count ? &file->search : &all.search);
	resolv_file_print_list(f, "options ", file->options.count ? &file->options : &all.options);
	(void)xcheck_alloc(fclose(f) == 0 ? text : NULL);
	if (servers->count == 0) {
		r = err_msg(e, ENOENT,
			    "neither the networks nor " HOST_RESOLV_CONF
			    " name a DNS server that %s can reach",
			    netns);
		return err_advise(e, r, ": ", "name one with --dns");
	}
	r = install_resolv_conf(netns, text, len);
	if (r < 0)
		return err_sys(e, -r, "write " NETNS_ETC_DIR "/%s/resolv.conf", netns);

	return 0;
}

int resolv_file_remove(const char *netns, struct err *e)
{
	char path[PATH_MAX];
	int r;

	resolv_file_path(netns, "resolv.conf", path);
	r = resolv_file_is_ours(path);
	if (r <= 0)
		return 0;
	if (unlink(path) < 0 && errno != ENOENT)
		return err_sys(e, errno, "remove %s", path);
	resolv_file_path(netns, "", path);
	(void)rmdir(path); /* unless the user has files there */

	return 0;
}

/* Return: the name in `ip netns` of the namespace at @path, borrowed; NULL if it has none. */
static const char *get_name_in_path(const char *path)
{
	if (strncmp(path, NAMED_NETNS_DIR "/", strlen(NAMED_NETNS_DIR "/")) != 0)
		return NULL;
	return path + strlen(NAMED_NETNS_DIR "/");
}

static const char *get_netns_name(const struct cache_entry *entry)
{
	return get_name_in_path(cache_entry_netns(entry));
}

bool resolv_file_exists(const char *netns_path)
{
	const char *name = get_name_in_path(netns_path);
	char path[PATH_MAX];

	if (!name)
		return false;
	resolv_file_path(name, "resolv.conf", path);

	return access(path, F_OK) == 0;
}

int resolv_file_remove_by_attachment(const struct cache_entry *entry, struct err *e)
{
	if (!get_netns_name(entry))
		return 0;
	return resolv_file_remove(get_netns_name(entry), e);
}

/*
 * Copies the lines of @text, which it modifies, to @f, except for the servers: those that still apply
 * go to @kept.  @offered: by the container's networks.  Return: whether any server no longer applies.
 */
static bool filter_servers(char *text, const struct strlist *offered, FILE *f, struct strlist *kept)
{
	const bool has_host_servers = strstr(text, HOST_SERVERS_MARK);
	bool has_dropped = false;
	char *line;

	while ((line = strsep(&text, "\n"))) {
		char server[64];
		struct ip_addr ip;

		if (sscanf(line, "nameserver %63s", server) != 1) {
			if (*line && strcmp(line, HOST_SERVERS_MARK) != 0)
				fprintf(f, "%s\n", line);
		} else if (has_host_servers
				   ? offered->count > 0
				   : ip_parse(server, &ip) == 0 && dns_is_server_address(&ip) &&
					     !strlist_has(offered, server)) {
			has_dropped = true;
		} else {
			strlist_add(kept, server);
		}
	}

	return has_dropped;
}

/* In place: `ip netns exec` has bind-mounted this inode for the programs that are running. */
static int replace_servers(int fd, const char *path, const struct cache *cached, struct err *e)
{
	AUTO(resolv_file_clear) struct resolv_file offered = { 0 }, kept = { 0 };
	AUTO_FREE char *old = NULL, *text = NULL;
	const struct strlist *servers;
	bool has_dropped;
	size_t len;
	FILE *f;
	int r = file_read(fd, MAX_FILE_SIZE, &old, NULL);

	if (r < 0)
		return err_sys(e, -r, "read %s", path);
	merge_result_dns(&offered, cached);
	f = xcheck_alloc(open_memstream(&text, &len));
	has_dropped = filter_servers(old, &offered.servers, f, &kept.servers);
	if (kept.servers.count + offered.servers.count == 0) {
		merge_host_resolv_conf(&kept);
		fputs(HOST_SERVERS_MARK "\n", f);
	}
	servers = kept.servers.count > 0 ? &kept.servers : &offered.servers;
	print_servers_and_search(f, servers, &(struct strlist){ 0 });
	(void)xcheck_alloc(fclose(f) == 0 ? text : NULL);
	if (!has_dropped)
		return 0;
	if (servers->count == 0) {
		r = err_msg(e, ENOENT,
			    "neither the remaining networks nor " HOST_RESOLV_CONF
			    " name a DNS server that the container can reach");
		return err_advise(e, r, ": ", "write one into %s", path);
	}
	if (lseek(fd, 0, SEEK_SET) < 0)
		return err_sys(e, errno, "write %s", path);
	r = file_write(fd, text, len);
	if (r == 0 && ftruncate(fd, (off_t)len) < 0)
		r = -errno;

	if (r < 0)
		return err_sys(e, -r, "write %s", path);
	return 0;
}

int resolv_file_update_servers(const struct host_conf *host_conf, const char *id, struct err *e)
{
	AUTO(cache_clear) struct cache cached = { 0 };
	const int r = cache_load_attachments(host_conf, NULL, id, &cached, e);
	char path[PATH_MAX];
	AUTO_FD int fd = -1;

	if (r < 0 || cached.count == 0 || !get_netns_name(&cached.entries[0]))
		return r;
	resolv_file_path(get_netns_name(&cached.entries[0]), "resolv.conf", path);
	if (resolv_file_is_ours(path) <= 0)
		return 0;
	fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return err_sys(e, errno, "open %s", path);

	return replace_servers(fd, path, &cached, e);
}

void resolv_file_find_stale(struct strlist *ret)
{
	AUTO_DIR DIR *dir = opendir(NETNS_ETC_DIR);
	const struct dirent *item;

	while (dir && (item = readdir(dir))) {
		char path[PATH_MAX];

		resolv_file_path(item->d_name, "resolv.conf", path);
		if (*item->d_name == '.' || resolv_file_is_ours(path) <= 0)
			continue;
		snprintf(path, sizeof(path), NAMED_NETNS_DIR "/%s", item->d_name);
		if (access(path, F_OK) < 0)
			strlist_add_csv(ret, item->d_name);
	}
}

/* ---- resolv-mount ------------------------------------------------------------------- */

#define TEMP_TEMPLATE "/run/heddle-resolv.XXXXXX"
#define RESOLV_CONF   "etc/resolv.conf"

/* glibc has them since 2.36. */
#ifndef OPEN_TREE_CLONE
#define OPEN_TREE_CLONE		1
#define OPEN_TREE_CLOEXEC	O_CLOEXEC
#define MOVE_MOUNT_F_EMPTY_PATH 0x04
#define MOVE_MOUNT_T_EMPTY_PATH 0x40
#define open_tree(...)		(int)syscall(SYS_open_tree, __VA_ARGS__)
#define move_mount(...)		syscall(SYS_move_mount, __VA_ARGS__)
#endif

int open_in_container_root(int root, const char *path, int flags)
{
	struct open_how how = { .flags = (uint64_t)flags | O_CLOEXEC,
				.mode = (flags & O_CREAT) ? 0644 : 0,
				.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };
	long fd = syscall(SYS_openat2, root, path, &how, sizeof(how));

	return fd < 0 ? -errno : (int)fd;
}

/* Copies a file's SELinux label, if it has one.  A confined container may not read files of /run. */
static void copy_selinux_label(int from, int to)
{
	char label[PATH_MAX];
	const ssize_t len = fgetxattr(from, "security.selinux", label, sizeof(label));

	if (len > 0)
		(void)fsetxattr(to, "security.selinux", label, (size_t)len, 0);
}

/*
 * Mounts @tree, a detached mount of @file, over the container's resolv.conf, unless that names a
 * server.  Refuses the host's mount namespace, where the mount would persist.
 *
 * Return: 0 or a negative errno.  Leaves the process in the container's mount namespace.
 */
static int mount_over_resolv_conf(int file, int tree, pid_t pid, const char *path)
{
	AUTO_FD int mount_ns = -1, process_root = -1, root = -1, fd = -1;
	AUTO_FREE char *text = NULL;
	struct stat own_stat, container_stat;
	char proc[64];

	snprintf(proc, sizeof(proc), "/proc/%d/root", pid);
	process_root = open(proc, O_PATH | O_DIRECTORY | O_CLOEXEC);
	snprintf(proc, sizeof(proc), "/proc/%d/ns/mnt", pid);
	mount_ns = open(proc, O_RDONLY | O_CLOEXEC);
	if (process_root < 0 || mount_ns < 0 || fstat(mount_ns, &container_stat) < 0 ||
	    stat("/proc/self/ns/mnt", &own_stat) < 0)
		return -errno;
	if (container_stat.st_ino == own_stat.st_ino)
		return -EXDEV;
	if (setns(mount_ns, CLONE_NEWNS) < 0)
		return -errno;

	root = open_in_container_root(process_root, path, O_PATH | O_DIRECTORY);
	if (root < 0)
		return root;
	fd = open_in_container_root(root, RESOLV_CONF, O_RDONLY | O_NONBLOCK);
	if (fd == -ENOENT) {
		(void)mkdirat(root, "etc", 0755);
		fd = open_in_container_root(root, RESOLV_CONF, O_RDONLY | O_CREAT);
	}
	if (fd < 0)
		return fd;
	if (file_read(fd, MAX_FILE_SIZE, &text, NULL) < 0 || strncmp(text, "nameserver", 10) == 0 ||
	    strstr(text, "\nnameserver"))
		return 0;
	copy_selinux_label(fd, file);

	if (move_mount(tree, "", fd, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
		return -errno;
	return 0;
}

/* Mounts in a child process, as this one must stay in its own mount namespace. */
static int mount_resolv_conf_in_child(int file, int tree, pid_t pid, const char *root)
{
	pid_t child = fork();
	int status = 0;

	if (child == 0)
		_exit(-mount_over_resolv_conf(file, tree, pid, root));
	while (child > 0 && waitpid(child, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	if (child < 0)
		return -errno;

	return WIFEXITED(status) ? -WEXITSTATUS(status) : -EIO;
}

static int mount_generated_resolv_conf(const char *text, size_t len, pid_t pid, const char *root)
{
	char path[] = TEMP_TEMPLATE;
	AUTO_FD int fd = mkostemp(path, O_CLOEXEC);
	AUTO_FD int tree = -1;
	int r;

	if (fd < 0)
		return -errno;
	r = file_write(fd, text, len);
	if (r == 0 && fchmod(fd, 0644) < 0)
		r = -errno;
	if (r == 0) {
		tree = open_tree(fd, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
		if (tree < 0)
			r = -errno;
		else
			r = mount_resolv_conf_in_child(fd, tree, pid, root);
	}
	/* The file needs its name until it is mounted. */
	(void)unlink(path);

	return r;
}

void resolv_conf_mount_in_container(const struct host_conf *host_conf, const char *id, pid_t pid,
				    const char *root)
{
	AUTO(cache_clear) struct cache cached = { 0 };
	AUTO_FREE char *text = NULL;
	bool has_server = false;
	struct err e = { 0 };
	size_t len;
	FILE *f;
	int r = cache_load_attachments(host_conf, NULL, id, &cached, &e);

	if (r == 0) {
		f = xcheck_alloc(open_memstream(&text, &len));
		has_server = print_network_dns(f, &cached);
		(void)xcheck_alloc(fclose(f) == 0 ? text : NULL);
	}
	if (has_server) {
		r = mount_generated_resolv_conf(text, len, pid, root);
		if (r < 0)
			(void)err_sys(&e, -r, "write its /etc/resolv.conf");
	}
	if (r < 0)
		notice_warn_failure(&e, "container %s cannot resolve other containers' names", id);
}

/* ---- rootless containers --------------------------------------------------- */

static void print_dns_config(FILE *f, const json_t *dns)
{
	const json_t *servers = json_object_get(dns, "nameservers");
	const json_t *search = json_object_get(dns, "search");

	JSON_EACH(item, servers)
		fprintf(f, "nameserver %s\n", json_string_value(item));
	JSON_EACH_AT(i, item, search)
		fprintf(f, "%s%s", i ? " " : "search ", json_string_value(item));
	fputs(json_array_size(search) > 0 ? "\n" : "", f);
}

int resolv_conf_append_rootless(const char *netns, const json_t *dns, struct err *e)
{
	AUTO_FD int root = -1, fd = -1;
	AUTO_FREE char *text = NULL, *lines = NULL;
	struct stat own_stat, container_stat;
	char path[64];
	int pid, end = 0, r;
	size_t len;
	FILE *f;

	if (sscanf(netns, "/proc/%d/ns/net%n", &pid, &end) != 1 || end == 0 || netns[end] ||
	    json_array_size(json_object_get(dns, "nameservers")) == 0)
		return 0;
	snprintf(path, sizeof(path), "/proc/%d/ns/mnt", pid);
	if (stat(path, &container_stat) < 0 || stat("/proc/self/ns/mnt", &own_stat) < 0)
		return err_sys(e, errno, "open the files of process %d", pid);
	if (container_stat.st_ino == own_stat.st_ino)
		return 0;
	snprintf(path, sizeof(path), "/proc/%d/root", pid);
	root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (root < 0)
		fd = -errno;
	else
		fd = open_in_container_root(root, RESOLV_CONF, O_RDWR | O_CREAT | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &container_stat) < 0 || !S_ISREG(container_stat.st_mode))
		return err_sys(e, fd < 0 ? -fd : EINVAL, "write its /etc/resolv.conf");
	r = file_read(fd, MAX_FILE_SIZE, &text, NULL);
	if (r == 0 && (strncmp(text, "nameserver", 10) == 0 || strstr(text, "\nnameserver")))
		return 0;
	f = xcheck_alloc(open_memstream(&lines, &len));
	if (r == 0 && *text && text[strlen(text) - 1] != '\n')
		fputc('\n', f);
	print_dns_config(f, dns);
	(void)xcheck_alloc(fclose(f) == 0 ? lines : NULL);
	if (r == 0)
		r = file_write(fd, lines, len);
	if (r < 0)
		return err_sys(e, -r, "write its /etc/resolv.conf");
	return 0;
}
