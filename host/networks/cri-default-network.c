/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cri-default-network - see cri-default-network.h */
#include "host/networks/cri-default-network.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"

/* ---- CRI-O ----------------------------------------------------------------- */

#define TIMEOUT_MS 2000

bool crio_socket_exists(void)
{
	struct stat st;

	return stat(CRIO_SOCKET, &st) == 0 && S_ISSOCK(st.st_mode);
}

/* CRI-O prints one key per line, and this key occurs in only one TOML table. */
static bool crio_has_default_network(void)
{
	static const char key[] = "cni_default_network";
	AUTO(dockerd_closep) FILE *settings = NULL;
	char line[256];

	/* The client for dockerd works here too. */
	settings = dockerd_open(CRIO_SOCKET, "/config", TIMEOUT_MS);
	while (settings && fgets(line, sizeof(line), settings)) {
		const char *text = line + strspn(line, " \t");

		if (strncmp(text, key, strlen(key)) != 0)
			continue;
		text += strlen(key);
		text += strspn(text, " \t=");
		return (*text == '"' || *text == '\'') && text[1] != *text;
	}

	return false;
}

/* ---- pod network ----------------------------------------------------------- */

#define CONTAINERD_SOCKET "/run/containerd/containerd.sock"

static bool path_exists(const char *path)
{
	return access(path, F_OK) == 0;
}

static bool is_docker_only_containerd(const char *socket)
{
	return strcmp(socket, CONTAINERD_SOCKET) == 0 && path_exists(DOCKERD_SOCKET) &&
	       !path_exists("/run/containerd/io.containerd.runtime.v2.task/k8s.io") &&
	       !path_exists("/var/lib/kubelet");
}

const char *find_cri_runtime_socket(void)
{
	static const char *const sockets[] = {
		CONTAINERD_SOCKET,
		"/run/k3s/containerd/containerd.sock",
		CRIO_SOCKET,
	};
	struct stat st;

	for (size_t i = 0; i < ARRAY_SIZE(sockets); i++)
		if (stat(sockets[i], &st) == 0 && S_ISSOCK(st.st_mode) &&
		    !is_docker_only_containerd(sockets[i]) &&
		    !(strcmp(sockets[i], CRIO_SOCKET) == 0 && crio_has_default_network()))
			return sockets[i];

	return NULL;
}
