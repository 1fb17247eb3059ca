/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * owner-tag - owner tags, which identify the kernel objects of an attachment
 *
 * The kernel is the database: DEL, CHECK and GC have no record of their own.
 * An attachment is (network, container ID, ifname).  Its hash gives the host-side interface name
 * and a tag; the tag is the comment of its nftables elements and, without rootless containers'
 * names, the alias of its links:
 *
 *	h1:<16 hex of H(network)>:<32 hex of H(network, id, ifname)> lows-network 0a1b2c3d4e5f eth0
 *
 * Only the hashes are compared; the rest is a human-readable description.  An element with
 * dependent elements may carry their count between the two: "…+3 lows…". H is SHA-256 over the
 * parts, each followed by a NUL byte, cut to 8 and 16 bytes.  The interface name carries 65 bits:
 * 48 would collide for 1 in 2e7 at 10,000 links, 32 bits in 1 of 80.
 */
#ifndef OWNER_TAG_H
#define OWNER_TAG_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#define OWNER_TAG_SIZE	  129	   /* nft shows at most 128 characters of a comment */
#define OWNER_NET_LEN	  (3 + 16) /* "h1:" and the network's hash */
#define OWNER_KEY_LEN	  (OWNER_NET_LEN + 1 + 32)
#define OWNER_LINK_PREFIX "hv"

struct owner {
	char host_ifname[IFNAMSIZ]; /* "hv" and 13 characters of a-z2-7 */
	char tag[OWNER_TAG_SIZE];   /* as above, cut to 128 characters */
	/*
	 * The tag for the host-side interface's alias, which is world-readable.  A rootless
	 * container's ID contains its name, so only the UID is kept here.
	 */
	char link_alias[OWNER_TAG_SIZE];
	/* IFLA_GROUP of the network's links: bit 30, and 30 bits of H(network) */
	uint32_t link_group;
	uint8_t hash[32]; /* H(network, id, ifname), untruncated */
};

/**
 * owner_init_attachment_tags() - the tags of one attachment
 * @o:			filled in
 * @network:		network name
 * @container_id:	container ID
 * @ifname:		interface name in the container
 */
void owner_init_attachment_tags(struct owner *o, const char *network, const char *container_id,
				const char *ifname);

/* Sets only @o->link_group and the first OWNER_NET_LEN characters of @o->tag, which GC compares. */
void owner_init_network(struct owner *o, const char *network);

/* Whether @tag (a comment or an alias, @len bytes, NULL for none) belongs to the attachment @o. */
bool owner_tag_matches(const struct owner *o, const char *tag, size_t len);

/* Whether @tag belongs to any attachment of @o's network. */
bool owner_tag_matches_network(const struct owner *o, const char *tag, size_t len);

/**
 * owner_tag_to_ifname() - the host-side interface of a tag's attachment
 * @tag:	a comment or an alias, @len bytes
 * @ret:	its name, as in struct owner; the interface may not exist
 *
 * Return: true, or false if @tag is not of an attachment.
 */
bool owner_tag_to_ifname(const char *tag, size_t len, char ret[IFNAMSIZ]);

/* Whether the names in @tag may be incomplete, so that no decision can rest on the last of them. */
bool owner_tag_is_cut(const char *tag);

/* Format @o's tag with a count of dependent elements. */
void owner_tag_with_count(const struct owner *o, unsigned int count, char ret[OWNER_TAG_SIZE]);
unsigned int owner_tag_count(const char *tag); /* 0 if @tag has no count */

/**
 * owner_tag_description() - the readable part of a tag, for messages that name an owner
 * @tag:	a comment or an alias
 *
 * Return: a pointer into @tag after the hashes, or @tag if it is not ours.
 */
const char *owner_tag_description(const char *tag);

#endif
