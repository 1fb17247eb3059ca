#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# security-model - what docs/security.md says that containers and the LAN can and cannot do; see tests/README.md
# covers: docs/security.md docs/start/plugins.md lib/firewall/{ruleset,elements,forward}/* tests/scenarios/pairs/{security*,*probes}.py

load ../../lib/base
load ../../lib/engine
load compose

# `make deps-test` leaves ufw out on a machine with systemd.
security() {
	local ufw
	ufw=$(command -v ufw) || :
	"$TOP_DIR/tests/scenarios/pairs/security.py" ${ufw:+--ufw} "$@"
}

@test "the security model holds for heddle network create" { security command; }
@test "the security model holds for the plugin guide's conflist" { security guide; }
@test "the security model holds for overlays" { security overlay; }

@test "the security model holds for Compose" {
	need_dockerd
	need_compose
	security compose
}

@test "the security model holds for Podman" {
	need_podman5
	security podman
}

@test "without its firewall entry, the guide's network is open to the LAN and to other networks" {
	local claim address
	sed -n '/^{$/,/^}$/p' "$TOP_DIR/docs/start/plugins.md" | jq -s '.[0] | del(.plugins[] | select(.type == "firewall"))' >"$BATS_TEST_TMPDIR/guide"
	run "$TOP_DIR/tests/scenarios/pairs/security.py" guide --guide "$BATS_TEST_TMPDIR/guide"
	((status == 1)) || fail "$output"
	for claim in 'LAN cannot "unpublished ports"' 'container cannot "the unpublished ports of other networks"'; do
		for address in 10.128.1. fd01:1::; do
			[[ $output == *"$claim: must fail, but arrives: udp to $address"* ]] || fail "$claim holds for $address: $output"
		done
	done
}
