#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The short form of `make test-days`: a reboot, a flushed firewall and a clean-up.
#
# covers: tests/soak/days/{run,engines-host.bash} init/heddle-repair.service tests/lib/py/reach.py

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

@test "containers of all engines have connectivity after a reboot, a firewall flush and a cleanup" {
	! ldd "$NETD" | grep -q libasan || skip "netd is built with sanitizers, which do not run in its sandbox"
	need_unpacked_docker
	# Its hosts reboot in `make test-engines`: cluster.bats.
	[[ $(command podman --version) == *' 4.'* ]] || skip "this Podman has no CNI: $(command podman --version)"
	machine_needs
	RECOVERY=60 "$TOP_DIR/tests/soak/days/run" reboot flush gc >&2 3>&-
}
