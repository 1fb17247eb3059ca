#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# security-model - who reaches what, by the tables of docs/security.md; see tests/README.md
# covers: docs/{security,nftables,rootless,allow-lists}.md docs/start/plugins.md lib/firewall/{ruleset,elements,forward}/* libexec/users/port-forward.*
# covers: tests/scenarios/pairs/{security*,*probes.py}

load ../../lib/base
load ../../lib/engine
load compose

# The networks that each way can make.
COMMON=plain,twin,proxy,inner,egress

# `make deps-test` leaves ufw out on a machine with systemd.
security() {
	local ufw
	ufw=$(command -v ufw) || :
	"$TOP_DIR/tests/scenarios/pairs/security.py" ${ufw:+--ufw} "$@"
}

@test "the security model holds for all clients, Docker's and Podman's own among them, and while a daemon is stopped" {
	local program
	need_dockerd
	need_podman5
	for program in newuidmap slirp4netns systemd-socket-activate; do
		type -P "$program" >/dev/null || skip "$program is not installed"
	done
	security command --stop
}

@test "the security model holds for the plugin guide's conflist" { security guide --only "$COMMON"; }

@test "the security model holds for Compose" {
	need_dockerd
	need_compose
	security compose --only "$COMMON"
}

@test "the security model holds for Podman" {
	need_podman5
	security podman --only "$COMMON"
}

# Without `strict`: netavark's isolate=strict also closes published ports to other networks, and heddle's does not.
# bats test_tags=slow
@test "no cell is open with heddle and closed with Podman's own driver" {
	need_podman5
	security netavark --only plain,twin,open,inner,ipv4,vm,vpn
}

# With one network of the policy same-bridge: between two, upstream also closes published ports, and heddle does not.
@test "no cell is open with heddle and closed with upstream's plugins" {
	[[ -x /usr/lib/cni/bridge ]] || skip "containernetworking-plugins is not installed"
	security upstream --only twin,bare,loose,vm,vpn
}

# bats test_tags=slow
@test "with Compose, the security model holds for all clients, and while a daemon is stopped" {
	need_dockerd
	need_podman5
	need_compose
	security compose --stop
}

# bats test_tags=slow
@test "with Podman, the security model holds for all clients, and while a daemon is stopped" {
	need_dockerd
	need_podman5
	security podman --stop
}
