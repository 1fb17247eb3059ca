/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * backup_fuzz - fuzz the file in which the tuning plugin saves old values
 *
 * DEL loads it as root, so it must only ever yield settings below /proc/sys/net.  The same must
 * hold when the input is used as a sysctl key.
 */
#include "tests/fuzz/fuzz.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/interface/tuning-backup.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/cni/owner-tag.h"

static char dir[] = "/dev/shm/backup_fuzz.XXXXXX";
static char file[64];

static void tear_down(void)
{
	unlink(file);
	rmdir(dir);
}

static void set_up(void)
{
	MUST(mkdtemp(dir));
	snprintf(file, sizeof(file), "%s/id_eth0.json", dir);
	atexit(tear_down);
}

static void put(const uint8_t *data, size_t size)
{
	AUTO_FD int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	MUST(fd >= 0 && file_write(fd, (const char *)data, size) == 0);
}

static void must_be_below_net(const char *path)
{
	MUST(strncmp(path, "net/", 4) == 0 && path[4] && strlen(path) < NETSYSCTL_PATH_SIZE);
	for (const char *s = strchr(path, '/'); s; s = strchr(s + 1, '/')) {
		size_t len = strcspn(s + 1, "/");

		MUST(!(len <= 2 && strspn(s + 1, ".") >= len));
	}
}

static void try_key(const uint8_t *data, size_t size)
{
	AUTO_FREE char *key = strndup((const char *)data, size);
	char path[NETSYSCTL_PATH_SIZE];

	if (netsysctl_key_to_path(key, "eth0.7", path) == 0)
		must_be_below_net(path);
}

static void try_file(const uint8_t *data, size_t size)
{
	struct owner owner;
	const struct backup_location place = {
		.dir = dir, .container_id = "id", .ifname = "eth0", .owner = &owner
	};
	struct backup b = { 0 };
	struct err e = { 0 };
	int r;

	owner_init_attachment_tags(&owner, "tuned", "id", "eth0");
	put(data, size);
	r = tuning_backup_load(&place, &b, &e);
	MUST(r == 0 || r == 1);
	for (size_t i = 0; i < b.n_sysctls; i++) {
		must_be_below_net(b.sysctls[i].path);
		MUST(b.sysctls[i].old_value && b.sysctls[i].new_value);
	}
	tuning_backup_clear(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (!*file)
		set_up();
	try_file(data, size);
	try_key(data, size);

	return 0;
}
