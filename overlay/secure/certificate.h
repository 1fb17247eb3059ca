/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * certificate - the membership certificate, which binds a node's key to its name
 *
 * The cluster has its own key pair, which acts as a CA.  Join tokens contain the public key, and
 * every node verifies with it.  The founding node and the admitters that the operator chooses hold
 * the secret key; an admitter receives it encrypted (identity_encrypt_secret()).  A certificate (`admission`
 * in messages) is a single signature, so it fits into every profile, and no list of current
 * admitters is needed.
 */
#ifndef OVERLAY_CERTIFICATE_H
#define OVERLAY_CERTIFICATE_H

#include "overlay/base/identity.h"

/* Whether @name is a valid member name: 1 to 63 of a-z, 0-9 and '-', no '-' at an end. */
bool certificate_name_is_valid(const char *name);

/**
 * certificate_sign_membership() - admit a node
 * @cluster:	the cluster's identity
 * @key:	the node's public key
 * @name:	valid
 * @ret:	the admission
 */
void certificate_sign_membership(const struct identity *cluster, const uint8_t key[NODE_KEY_LEN],
				 const char *name, uint8_t ret[NODE_SIG_LEN]);

/* Whether @certificate admits @key under @name to the cluster of @cluster_key. */
bool certificate_verify_membership(const uint8_t cluster_key[NODE_KEY_LEN],
				   const uint8_t key[NODE_KEY_LEN], const char *name,
				   const uint8_t certificate[NODE_SIG_LEN]);

#endif
