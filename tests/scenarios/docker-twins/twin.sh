#!/usr/bin/env bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# twin - make the namespaces of tests/lib/bin/apart a host on a LAN, and run twin.py there
#
# The LAN's router, "outside", has a name server, and routes to the containers' subnets.
set -e
here=$(dirname "$(realpath "$0")")
[[ -n ${HEDDLE_APART:-} && $PPID == 1 ]] || { echo "this script would change the machine: run it by run.py" >&2; exit 2; }
# shellcheck source=tests/lib/base.bash
. "$here/../../lib/base.bash"
# shellcheck source=tests/lib/engine.bash
. "$here/../../lib/engine.bash"

mkdir -p /run/cgroup /run/docker/plugins /run/image/{bin,etc}
mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys
mount --rbind /run/cgroup /sys/fs/cgroup
cp "$(command -v busybox)" /run/image/bin/sleep
reset_sysctls env

ip netns add outside
ip link add up0 up type veth peer name up0 netns outside
ip -n outside -batch - <<-END
	link set lo up
	link set up0 up
	address add 192.0.2.1/24 dev up0
	address add 2001:db8::1/64 dev up0 nodad
	route add 10.61.0.0/16 via 192.0.2.10
	route add fd00:61::/32 via 2001:db8::10
END
ip -batch - <<-END
	address add 192.0.2.10/24 dev up0
	address add 2001:db8::10/64 dev up0 nodad
	route add default via 192.0.2.1
	route add ::/0 via 2001:db8::1
END
echo 'nameserver 192.0.2.1' >/etc/resolv.conf
ip netns exec outside dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --address=/#/ \
	--host-record=www.example.org,192.0.2.1,2001:db8::1 >&2

TWIN_DOCKERD=$(dockerd_command) TWIN_PLUGINS=$PLUGINS DOCKER_HOST=unix:///run/docker.sock exec python3 -B "$here/twin.py"
