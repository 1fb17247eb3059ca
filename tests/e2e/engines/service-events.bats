#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What the clients of a service lose when its tasks or their hosts change.  tests/scenarios/service-events/events.bash has the expectations.
#
# covers: tests/scenarios/service-events/* cli/oci-drain-wrapper.c cli/services/{drain,node-drain,replicas}.c netd/plane/services/conntrack-flush.c

load ../../lib/cluster
load ../../lib/systemd

setup() {
	! ldd "$NETD" | grep -q libasan || skip "netd is built with sanitizers, which do not run in its sandbox"
	[[ -x ${PLUGINS%/*}/service-task ]] || fail "the tasks' server is not built: run this file with make test"
	machine_needs
}

need_podman_units() {
	[[ -e $PODMAN5_DIR/complete ]] || skip "no Podman 5: run tests/lib/bin/fetch podman-5"
	[[ -e /lib/systemd/system/podman-restart.service ]] || skip "there is no podman-restart.service: apt-get install podman"
}

events() { "$TOP_DIR/tests/scenarios/service-events/run" "$@"; }

# bats test_tags=slow
@test "a host's maintenance, a restart of netd and a task's replacement fail no new connection, and a power cut refuses none" {
	events attach node-drain node-undrain netd-of-task netd-of-clients replace move power-cycle power-cut
}

# bats test_tags=slow
@test "with public addresses these events fail no more, and a task sends from its published port" {
	HEDDLE_PUBLIC=1 events attach call-out node-drain node-undrain netd-of-task netd-of-clients replace move power-cycle power-cut
}

# bats test_tags=slow
@test "Docker with install --drain: a forced removal refuses no connection" {
	need_unpacked_docker
	# Without a drain, one removal refuses only a few.
	events --drain docker remove remove remove
}

# bats test_tags=slow
@test "Docker with install --drain: scaling, an update, a stop and a reboot fail no new connection" {
	need_unpacked_docker
	events --drain docker scale-up scale-down update slow-stop shutdown checked-boot
}

# bats test_tags=slow
@test "Podman with install --drain: scaling, an update, a stop and a reboot fail no new connection, and a forced removal refuses none" {
	need_podman_units
	events --drain podman scale-up scale-down update slow-stop remove shutdown checked-boot
}

# bats test_tags=slow,soak
@test "Podman with install --drain: a stop and a shutdown with Quadlet, and without a restart policy" {
	need_podman_units
	events --drain quadlet slow-stop shutdown checked-boot
	events --drain podman-run drained-shutdown
}

# bats test_tags=slow,soak
@test "without install --drain, a slow stop refuses no connection, and a service recovers from each stop and from a crash" {
	need_unpacked_docker
	need_podman_units
	events docker stop slow-stop remove crash shutdown
	events podman stop slow-stop remove crash shutdown
}
