/* SPDX-License-Identifier: GPL-2.0-or-later */
/* member-profile - sign, parse and verify a member's node record */
#include "lib/base/memory.h"
#include "overlay/members/member-profile.h"

#include <errno.h>
#include <stdlib.h>

#include <pb_decode.h>
#include <pb_encode.h>

#include "overlay/members/member.pb.h"

static_assert(member_SignedProfile_size <= PROFILE_MAX, "a signed profile fits into its room");

static struct profile *alloc_member_profile(size_t len)
{
	struct profile *p = xcalloc(1, sizeof(*p) + len);

	p->len = (uint16_t)len;
	return p;
}

void member_profile_free(struct profile *p)
{
	free(p);
}

struct profile *member_profile_sign(const struct env *env, const struct profile *fields,
				    const uint8_t certificate[NODE_SIG_LEN])
{
	static_assert(member_Profile_size <= sizeof(((member_SignedProfile *)0)->profile.bytes),
		      "the largest profile can be signed");
	member_SignedProfile s = member_SignedProfile_init_zero;
	pb_ostream_t inner = pb_ostream_from_buffer(s.profile.bytes, sizeof(s.profile.bytes));
	uint8_t bytes[PROFILE_MAX];
	pb_ostream_t outer = pb_ostream_from_buffer(bytes, sizeof(bytes));
	member_Profile m = {
		.port = fields->addr.port,
		.generation = fields->generation,
		.version = fields->profile_version,
		.protocol = PROTOCOL_VERSION,
		.drained = fields->is_drained,
		.admitter = fields->is_admitter,
		.features = fields->features,
		.signed_kind = SIGNED_PROFILE,
		.ip.size = (pb_size_t)ip_size(fields->addr.ip.family),
	};
	struct profile *p;

	memcpy(m.key, fields->key, sizeof(m.key));
	memcpy(m.admission, certificate, sizeof(m.admission));
	memcpy(m.ip.bytes, fields->addr.ip.bytes, m.ip.size);
	memcpy(m.name, fields->name, sizeof(m.name));
	if (version_is_known(&fields->software_version)) {
		version_pack(&fields->software_version, m.software.bytes);
		m.software.size = VERSION_PACKED_LEN;
	}
	/* Both buffers have room for the largest message, as asserted above. */
	(void)pb_encode(&inner, member_Profile_fields, &m);
	s.profile.size = (pb_size_t)inner.bytes_written;
	env->ops->sign(env->ctx, s.profile.bytes, s.profile.size, s.signature);
	(void)pb_encode(&outer, member_SignedProfile_fields, &s);

	p = alloc_member_profile(outer.bytes_written);
	memcpy(p->key, fields->key, sizeof(p->key));
	memcpy(p->name, fields->name, sizeof(p->name));
	memcpy(p->bytes, bytes, p->len);
	node_id_of_key(p->key, &p->id);
	p->addr = fields->addr;
	p->generation = fields->generation;
	p->profile_version = fields->profile_version;
	p->protocol_version = PROTOCOL_VERSION;
	p->is_drained = fields->is_drained;
	p->is_admitter = fields->is_admitter;
	p->software_version = fields->software_version;
	p->features = fields->features;
	return p;
}

/* Whether a name is one DNS label, so that it can be shown and looked up. */
static bool is_dns_label(const char *name)
{
	const char *c;

	for (c = name; *c; c++)
		if (!(*c >= 'a' && *c <= 'z') && !(*c >= '0' && *c <= '9') && *c != '-')
			return false;
	return c > name && *name != '-' && c[-1] != '-';
}

static int member_profile_from_protobuf(struct profile *p, const member_Profile *m)
{
	if (m->ip.size != 4 && m->ip.size != 16)
		return -EBADMSG;
	p->addr.ip.family = m->ip.size == 4 ? AF_INET : AF_INET6;
	memcpy(p->addr.ip.bytes, m->ip.bytes, m->ip.size);
	if (ip_is_unspecified(&p->addr.ip) || ip_is_multicast(&p->addr.ip) || m->port == 0 ||
	    m->port > UINT16_MAX || !signed_kind_matches(m->signed_kind, SIGNED_PROFILE) ||
	    !is_dns_label(m->name))
		return -EBADMSG;
	if (m->protocol + 1 < PROTOCOL_VERSION)
		return -EPROTONOSUPPORT;

	memcpy(p->key, m->key, sizeof(p->key));
	memcpy(p->name, m->name, sizeof(p->name));
	p->addr.port = (uint16_t)m->port;
	p->generation = m->generation;
	p->profile_version = m->version;
	p->protocol_version = m->protocol;
	p->is_drained = m->drained;
	p->is_admitter = m->admitter;
	p->features = m->features;
	if (m->software.size == VERSION_PACKED_LEN)
		p->software_version = version_unpack(m->software.bytes);
	node_id_of_key(p->key, &p->id);
	return 0;
}

int member_profile_parse(const struct env *env, const uint8_t *bytes, size_t len,
			 struct profile **ret)
{
	member_SignedProfile s = member_SignedProfile_init_zero;
	member_Profile m = member_Profile_init_zero;
	pb_istream_t outer = pb_istream_from_buffer(bytes, len), inner;
	struct profile *p;
	int r;

	if (len > PROFILE_MAX || !pb_decode(&outer, member_SignedProfile_fields, &s))
		return -EBADMSG;
	inner = pb_istream_from_buffer(s.profile.bytes, s.profile.size);
	if (!pb_decode(&inner, member_Profile_fields, &m))
		return -EBADMSG;

	p = alloc_member_profile(len);
	memcpy(p->bytes, bytes, len);
	r = member_profile_from_protobuf(p, &m);
	if (r == 0 &&
	    (!env->ops->verify(env->ctx, m.key, s.profile.bytes, s.profile.size, s.signature) ||
	     !env->ops->is_admitted(env->ctx, m.key, m.name, m.admission)))
		r = -EKEYREJECTED;
	if (r < 0) {
		member_profile_free(p);
		return r;
	}
	*ret = p;
	return 0;
}
