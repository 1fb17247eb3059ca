/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * result - the result of a CNI ADD, and its JSON form in every CNI version
 *
 * There is one struct; only result.c knows each version's JSON layout.  Everything in a result is
 * owned by it.
 *
 * Source: CNI specification 0.1.0 to 1.1.0, "Result types"; conversions as upstream's pkg/types
 * does them.
 */
#ifndef CNI_RESULT_H
#define CNI_RESULT_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct jnode;

enum cni_version {
	CNI_0_1_0,
	CNI_0_2_0,
	CNI_0_3_0,
	CNI_0_3_1,
	CNI_0_4_0,
	CNI_1_0_0,
	CNI_1_1_0,
	CNI_N_VERSIONS,
};

/* "1.1.0" and so on. */
const char *cni_version_str(enum cni_version v);
/* Return: 0, or -EINVAL if @text is none of them. */
int cni_version_parse(const char *text, enum cni_version *ret);

struct cni_iface {
	char *name;
	char *mac;	   /* as text; NULL: none */
	char *sandbox;	   /* namespace path; NULL: on the host */
	char *socket_path; /* NULL: none */
	char *pci_id;	   /* NULL: none */
	uint32_t mtu;	   /* 0: not set */
};

struct cni_ip {
	int iface_index;	/* index into the interfaces, -1: not set */
	struct ip_net address;	/* the container's, with its subnet's length */
	struct ip_addr gateway; /* unset: none */
};

struct cni_route {
	struct ip_net dst;
	struct ip_addr gw; /* unset: none, the first gateway of its family is used */
	uint32_t mtu;	   /* 0: not set; likewise advmss, priority, table */
	uint32_t advmss;
	uint32_t priority;
	uint32_t table;
	int scope; /* 0..255, -1: not set */
};

struct cni_dns {
	char **nameservers; /* NULL-terminated, or NULL; likewise below */
	char **search;
	char **options;
	char *domain; /* NULL: none */
};

struct cni_result {
	struct cni_iface *ifaces;
	struct cni_ip *ips;
	struct cni_route *routes;
	size_t n_ifaces, n_ips, n_routes;
	struct cni_dns dns;
	bool had_lease_in_dead_netns; /* host-local: the attachment had an address in a namespace that is gone */
	bool ips_never_leased; /* host-local: no neighbour on the bridge has cached the addresses */
};

void cni_result_clear(struct cni_result *res); /* leaves an empty result */
void cni_dns_clear(struct cni_dns *dns);

/* Append an interface; strings are copied, NULL or "" for none.  Return: its index. */
int cni_result_add_iface(struct cni_result *res, const char *name, const char *mac,
			 const char *sandbox);
void cni_result_add_ip(struct cni_result *res, const struct cni_ip *ip);
void cni_result_add_route(struct cni_result *res, const struct cni_route *route);

/* The first address of @family in @res, or NULL. */
const struct cni_ip *cni_result_find_ip(const struct cni_result *res, uint8_t family);
/* Append a copy of a string to one of the lists of struct cni_dns. */
void cni_dns_append_string(char ***list, const char *value);

/* Make a deep copy, for plugins that pass prevResult on. */
void cni_result_copy(const struct cni_result *from, struct cni_result *ret);

/**
 * cni_result_from_json() - parse a result of any CNI version
 * @n:		the result object; n->key names it in errors ("prevResult")
 * @version:	the version it is written in
 * @ret:	filled in, owned by the caller; lacks indexes out of range and wrong-family gateways
 *
 * Return: 0; -EINVAL with the path of the bad value.
 */
int cni_result_from_json(const struct jnode *n, enum cni_version version, struct cni_result *ret,
			 struct err *e);

/**
 * cni_result_to_json() - serialise a result
 * @res:	the result
 * @version:	in which version to write it
 * @ret:	the object, owned by the caller; "cniVersion" is its first key
 *
 * Return: 0; -EINVAL with CNI_E_CONFIG if the version cannot express it (0.1.0 and
 * 0.2.0 need an address), or if it has a string that is not valid UTF-8.
 */
int cni_result_to_json(const struct cni_result *res, enum cni_version version, json_t **ret,
		       struct err *e);

/*
 * Read one entry of a list of routes: dst, gw, mtu, advmss, priority, table, scope.
 * Return: 0, or -EINVAL with the path of the bad value.
 */
int cni_route_from_json(const struct jnode *n, struct cni_route *ret, struct err *e);

/*
 * Read a dns object (nameservers, domain, search, options).  cni_dns_clear() frees @ret.
 * Return: 0; -EINVAL with the path of the bad value.
 */
int cni_dns_from_json(const struct jnode *n, struct cni_dns *ret, struct err *e);
bool cni_dns_is_empty(const struct cni_dns *dns);

/* ---- parsing resolv.conf(5) into a result's dns ---------------------------- */

#define RESOLV_CONF_MAX (1u << 20)

/*
 * Parse nameserver, domain, search and options; @text is overwritten.  Repeated list lines are concatenated, and the last
 * domain wins, as in the upstream plugin.  Other lines are ignored.  Return: cni_dns_clear() frees it.
 */
struct cni_dns resolv_conf_parse(char *text);

/* The same for a file of the host.  As for the C library, it may have any bytes, and is empty if it cannot be read. */
struct cni_dns resolv_conf_load(const char *path);

/* The same for a file that a config names.  Return: 0; the errno of open(); as text_read_file(). */
int resolv_conf_read(const char *path, struct cni_dns *ret, struct err *e);

#endif
