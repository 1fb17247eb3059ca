/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * register-names - register an attachment's names with the containers' DNS server
 *
 * The names are written to the network's zone file (zone-file.h), and heddle-names is started if
 * necessary (server-setup.h). They are K8S_POD_NAME from CNI_ARGS, runtimeConfig.aliases, and the short
 * container ID. HEDDLE_LINKS in CNI_ARGS adds aliases for other containers.
 */
#ifndef NAMES_REGISTER_NAMES_H
#define NAMES_REGISTER_NAMES_H

struct cni_request;
struct cni_result;
struct err;
struct jnode;
struct dns_server_host;

/**
 * dns_register() - register the names of an attachment
 * @domain: of the network, "" for none
 * @res: has the interfaces and addresses; the server and the domain are added to its dns
 * @host: as for dns_server_ensure()
 *
 * Return: 0; or an errno, after rolling back.
 */
int dns_register(const struct cni_request *rq, const char *domain, struct cni_result *res,
		 const struct dns_server_host *host, struct err *e);

/* Unregister the attachment's names. Return: 0, even if there are none; or an errno. */
int dns_unregister(const struct cni_request *rq, struct err *e);

/* Both need a prevResult. Return: 0; -ESTALE if the check finds something missing; or an errno. */
int dns_registration_check(const struct cni_request *rq, const char *domain, struct err *e);
int dns_registration_repair(const struct cni_request *rq, const char *domain, struct err *e);

/*
 * The same for a network without DNS: if the attachment has an entry without names (zone-file.h), its
 * flag "internal" follows the config.
 */
int dns_nameless_entry_check(const struct cni_request *rq, struct err *e);
int dns_nameless_entry_repair(const struct cni_request *rq, struct err *e);

/* Unregister all attachments that are not in the request's list of valid ones. */
int dns_registration_gc(const struct cni_request *rq, struct err *e);

/* Parse the domain in a plugin's config; a JN_CALL callback. */
int dns_parse_domain_option(const struct jnode *n, void *ret, struct err *e);

#endif
