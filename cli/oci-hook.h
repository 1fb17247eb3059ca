/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle oci-hook: networks for a bare runc or crun container.
 *
 * One program serves both hooks: createRuntime attaches according to the annotations, and poststop
 * detaches. The state on stdin tells which one is running.
 *
 * The namespace is not bind-mounted, because poststop doesn't always run and the namespace would
 * outlive its container. So DEL runs without a namespace, which the plugins allow, and gc cleans up
 * after a missed poststop.
 */
#ifndef OCI_HOOK_H
#define OCI_HOOK_H

#include <jansson.h>
#include <limits.h>
#include <stdint.h>

#define OCI_CONFIG_FILE	      "config.json" /* in a bundle */
#define OCI_ANNOTATION_PREFIX "io.heddle."

struct attach_options;
struct err;

/*
 * Parse the state and the annotations that an OCI runtime passes to a hook
 *
 *	io.heddle.networks	lows-network:ip=192.168.1.5; back-end
 *	io.heddle.ports		8080:80, 53:53/udp
 *	io.heddle.ip, .ip6, .mac, .ifname	in the only network
 *	io.heddle.name		the display name; default: the container's ID
 *
 * Pure.
 *
 * Source: OCI runtime specification 1.1, "State", "Linux namespaces" and "POSIX-platform
 * Hooks".
 */

/* Strings are borrowed from the document. */
struct oci_state {
	const char *id, *bundle;
	uint32_t pid;	     /* 0: no process */
	bool stopped;	     /* the hook is poststop */
	json_t *annotations; /* borrowed, NULL: none */
};

/* Parse the state document. Return: 0 or -EINVAL. */
int oci_state_parse(json_t *doc, struct oci_state *ret, struct err *e);

/**
 * oci_get_netns_path() - the container's network namespace, by its config.json
 * @config:	that document
 * @ret:	its path
 *
 * Return: 1; 0 if the container is in the host's; -EINVAL if config.json is invalid, or the
 * process with that namespace is gone.
 */
int oci_get_netns_path(const struct oci_state *state, json_t *config, char ret[PATH_MAX],
		       struct err *e);

/**
 * oci_parse_annotations() - read the annotations
 * @ret:	their options are added to it
 * @ret_name:	io.heddle.name, borrowed; untouched without it
 *
 * Annotations outside of io.heddle are ignored; an unknown one within it is an
 * error.
 *
 * Return: 0; -EINVAL with the annotation.
 */
int oci_parse_annotations(const struct oci_state *state, struct attach_options *ret,
			  const char **ret_name, struct err *e);

#endif
