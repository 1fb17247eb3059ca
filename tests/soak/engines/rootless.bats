#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Rootless Podman: heddle's plugins in a namespace owned by the user
#
#	outside -- host -- slirp4netns -- user's namespace: bridge -- one, two
#
# Podman creates the namespace, runs the plugins in it, and listens for published ports in its own process.  crun requires pure
# cgroup v2, so the host has no other cgroups.

# shellcheck disable=SC2034 # variables that the loaded files read
bats_require_minimum_version 1.5.0
load installed-hosts

setup_file() {
	local missing
	for missing in podman crun slirp4netns newuidmap; do
		type -P "$missing" >/dev/null || skip "$missing is not installed"
	done
	installed_hosts_start
	chmod 755 "$STATE"
	user_up
	user podman load --quiet --input "$STATE/bb.tar"
}

teardown_file() { installed_hosts_stop; }

teardown() {
	user podman rm --all --force --time 0
	user podman network prune --force
}

# /dev/net/tun for everybody, as machines with udev have it.
user_up() {
	heddle a install --engine podman --write
	cp "$BATS_TEST_DIRNAME/../../lib/containers.conf" "$HOST_ETC/containers/containers.conf.d/60-machine.conf"
	on_host a useradd --create-home --home-dir "$STATE/home" weaver
	on_host a sh -ec '
		mount --make-rshared /
		mkdir -p /run/cgroup2 /run/user
		mount -t cgroup2 cgroup2 /run/cgroup2
		umount -R /sys/fs/cgroup
		mount --bind /run/cgroup2 /sys/fs/cgroup
		mknod -m 0666 /run/tun c 10 200
		mount --bind /run/tun /dev/net/tun
		install -d -o weaver -g weaver -m 0700 /run/user/weaver'
}

# user COMMAND...: run COMMAND as an unprivileged user of the host, in a new session's environment
user() {
	on_host a setpriv --reuid weaver --regid weaver --init-groups \
		env -i PATH="$PATH" HOME="$STATE/home" XDG_RUNTIME_DIR=/run/user/weaver "$@" 3>&- 4>&-
}

start() { user podman run --detach --name "$1" --network shed "${@:2}" bb:latest >/dev/null; }

# What the checks of installed-hosts.bash want to know of a container.
ADAPTER=user
user_pid() { user podman inspect --format '{{.State.Pid}}' "$1"; }

shed() { user podman network create --ipv6 --subnet 10.71.0.0/24 --subnet fd00:71::/64 shed; }

@test "two rootless containers reach each other over IPv4 and IPv6" {
	[[ $(user podman info --format '{{.Host.NetworkBackend}} {{.Host.Security.Rootless}}') == "cni true" ]]
	shed
	start one
	start two
	[[ $(address one 4) == 10.71.0.* && $(address two 4) == 10.71.0.* ]]
	pings one "$(address two 4)"
	pings two "$(address one 6)"
	pings one 10.71.0.1
}

@test "the plugins in use are heddle's" {
	shed
	start one
	# In the user's namespace, where the other end of the container's interface is.
	user podman unshare --rootless-netns ip -json link | jq_true 'any(.[]; .ifname | startswith("hv"))'
	user podman unshare --rootless-netns nft list tables | grep -qx 'table inet heddle'
}

@test "published ports work from outside and from the host, and outbound connectivity works" {
	shed
	start one --publish 8080:80
	serve_inside one
	[[ -n $(on_host outside nc -w "$PATIENCE" "$HOST_IP" 8080 </dev/null) ]]
	[[ -n $(on_host a nc -w "$PATIENCE" 127.0.0.1 8080 </dev/null) ]]
	[[ $(inside one nc -w "$PATIENCE" "$OUTSIDE_IP" 80 </dev/null) == "$HOST_IP" ]]
	user podman rm --force --time 0 one
	run ! on_host outside nc -w 1 "$HOST_IP" 8080 </dev/null
}

# why_says STATUS TEXT TARGET: run heddle why as the user, without naming any namespace
why_says() {
	local status=0 said
	said=$(user "$HEDDLE" why one "$3") || status=$?
	[[ $status == "$1" && $said == *"$2"* ]] || { echo "why says, with $status: $said"; return 1; }
}

@test "heddle why diagnoses the user's containers" {
	shed
	start one
	start two
	host_background a nsenter --target "$(user_pid two)" --net -- socat TCP-LISTEN:80,fork,reuseaddr EXEC:cat
	wait_for inside two socat -u /dev/null TCP:127.0.0.1:80
	why_says 0 'It connects: one' "$(address two 4):80"
	why_says 1 'no program of two listens on port 81, but on 80' "$(address two 4):81"
	inside two iptables -A INPUT -p tcp --dport 80 -j DROP
	why_says 1 'the firewall inside two drops the packet' "$(address two 4):80"
}

@test "heddle why diagnoses a container that uses slirp4netns" {
	shed
	user podman run --detach --name one --network slirp4netns bb
	why_says 0 'It connects: one' "$OUTSIDE_IP:80"
	why_says 1 '127.0.0.1 is one itself, where no program listens on port 81' 127.0.0.1:81
}

@test "a static address survives a restart, and removal leaves nothing" {
	shed
	start one --ip 10.71.0.77
	[[ $(address one 4) == 10.71.0.77 ]]
	user podman restart --time 0 one
	[[ $(address one 4) == 10.71.0.77 ]]
	start two
	pings two 10.71.0.77
	user podman rm --force --time 0 one
	# Its address is free again; with the last container the user's namespace ends.
	start three --ip 10.71.0.77
	pings two 10.71.0.77
	[[ $(user podman unshare --rootless-netns ip -json link | jq '[.[] | select(.ifname | startswith("hv"))] | length') == 2 ]]
}
