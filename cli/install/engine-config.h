/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-config - the configuration that makes each container engine use heddle
 *
 *	podman		a containers.conf drop-in that selects CNI with our plugins first; for
 *			Podman 5, which has no CNI, the directory of our netavark plugin
 *	containerd	keys of the CRI plugin in config.toml; in containerd 1, an imported
 *			file would replace the whole table
 *	crio		a crio.conf drop-in
 *	docker		the path of the driver's socket, if it is not the default
 *	with --drain	heddle-runc and heddle-crun as the OCI runtimes of Podman, Docker and
 *			containerd's CRI
 *	lxc		a file that a container's config includes
 *	incus, lxd	a profile with the same hooks
 *	dhcpcd		a denyinterfaces line: by default, the host's DHCP client configures
 *			addresses and routes on every interface, including containers' veths
 *
 * Source: containers.conf(5); containerd-config.toml(5); crio.conf.d(5); Docker's
 * documentation of plugin discovery; lxc.container.conf(5); dhcpcd.conf(5), denyinterfaces.
 */
#ifndef INSTALL_ENGINE_CONFIG_H
#define INSTALL_ENGINE_CONFIG_H

#include <limits.h>

struct host_conf;
struct err;
struct install_plan;
struct toml_key;

struct install_options {
	const char *root_dir;	    /* "" or the directory that /etc is in */
	const char *driver_socket;  /* the Docker driver's socket */
	bool applies_changes;	    /* apply our settings */
	bool undo;		    /* remove our settings */
	bool assumes_netavark;	    /* assume that Podman has no CNI support */
	bool drains_before_stop;    /* drain a service's tasks before they stop */
	char plugin_dir[PATH_MAX];  /* with our plugins, below @root_dir; "" for undo */
	char heddle_path[PATH_MAX]; /* the heddle binary, for hooks */
};

struct install_engine {
	const char *name;
	/* Return: 0; -ENOTSUP if this engine cannot use us; the errno of reading its files. */
	int (*plan)(const struct host_conf *host_conf, const struct install_options *o,
		    struct install_plan *p, struct err *e);
};

extern const struct install_engine install_engines[]; /* ends with a NULL name */

#define PODMAN_DROP_IN "/etc/containers/containers.conf.d/50-heddle.conf"
#define PODMAN_DRAIN   "/etc/containers/containers.conf.d/50-heddle-drain.conf"

/* The file name of the wrapper around runc, and its name as a runtime of Docker. */
#define RUNC_WRAPPER "heddle-runc"

/*
 * Whether this host's Podman supports CNI.  Return: 1; 0 for Podman 5 and later; -ENOENT if Podman
 * is not installed.
 */
int podman_supports_cni(struct err *e);

/**
 * podman_plan_backend_change() - plan the migration of Podman's networks to the other network backend
 * @o: with undo, from CNI to netavark; otherwise from netavark to CNI
 *
 * Return: 0; -EBUSY naming the running containers; -ENOTSUP if a container could not start after
 * the change; -EIO if podman ps fails; the errno of reading networks.
 */
int podman_plan_backend_change(const struct host_conf *host_conf, const struct install_options *o,
			       struct install_plan *p, struct err *e);

/* Return: the value that Podman's files other than @drop_in give @key, owned by the caller; or NULL. */
char *podman_get_other_setting(const char *root, const char *drop_in, const struct toml_key *key);

/* Sets the plan's verify(), or notes why Podman cannot be queried.  Call it before the files change. */
void podman_plan_verification(const struct install_options *o, struct install_plan *p);

/* Adds daemon.json to the plan, for --drain.  Return: 0; -EEXIST if the user must undo it; the errno of reading. */
int install_plan_docker_runtime(const struct install_options *o, struct install_plan *p,
				struct err *e);

/* Sets @o->heddle_path to this executable's path.  Return: 0 or a negative errno. */
int install_find_own_binary(struct install_options *o, struct err *e);

/* Return: the shell command by which a hook runs heddle with the directories of @host_conf, owned by the caller. */
char *install_format_hook_command(const struct host_conf *host_conf,
				  const struct install_options *o);

/* The plan() of containerd. */
int install_plan_containerd(const struct host_conf *host_conf, const struct install_options *o,
			    struct install_plan *p, struct err *e);

/* The plan() of --host-names. */
int install_plan_host_names(const struct host_conf *host_conf, const struct install_options *o,
			    struct install_plan *p, struct err *e);

/* Appends to the allocated string *@text, which it replaces. */
void append_format(char **text, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* The plugin path as a TOML list, with heddle's directory first.  Return: owned by the caller. */
char *install_format_plugin_dirs(const struct host_conf *host_conf,
				 const struct install_options *o);

/* Adds the note that --drain --undo keeps the network settings of @engine. */
void install_note_network_settings_kept(struct install_plan *p, const char *engine);

/* Run --swarm against the running Docker, and print the outcome.  Return: 0 or an errno. */
int install_swarm(const struct install_options *o, bool json, struct err *e);

#endif
