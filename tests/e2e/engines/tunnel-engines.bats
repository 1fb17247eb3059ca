#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and the libraries set them
#
# One network over the cluster tunnel, for Docker, Podman and rootless containers:
#
#	a: public, user's namespace	b: at home, Docker	c: at another home, Podman
#
# covers: netd/tunnel/cluster-tunnel.*

load ../../lib/cluster
load ../../lib/nat
load ../../lib/engine

setup() { hosts_setup; }
teardown() {
	[[ -z ${USER_PID:-} ]] || kill -KILL "$USER_PID" 2>/dev/null || :
	docker_teardown
	hosts_teardown
}

# user_start HOST: start heddle-users; the user nobody may attach one interface to the network web
user_start() {
	on_host "$1" sh -ec "
		chmod 755 /run /var/lib
		mkdir -p /run/cni /run/bin /etc/heddle /var/lib/heddle
		mount -t tmpfs -o mode=755 tmpfs /etc/heddle
		echo 'nobody web interfaces=1' >/etc/heddle/users
		cp -r '$PLUGINS/.' /run/cni
		cp '$HEDDLE' /run/bin/heddle"
	host_background "$1" systemd-socket-activate --seqpacket \
		--listen=/var/lib/heddle/users.sock /run/cni/heddle-users \
		>"$BATS_TEST_TMPDIR/users.log" 2>&1
	wait_for on_host "$1" chmod 666 /var/lib/heddle/users.sock 2>/dev/null
	read -r USER_PID < <(user_runs "$1" unshare --user --map-root-user --net sh -c 'echo $$; exec sleep 600 >/dev/null 2>&1')
	[[ -n $USER_PID ]]
	user_runs "$1" /run/bin/heddle --cni-plugin-path /run/cni attach --network web --name mine "$USER_PID" ||
		{ cat "$BATS_TEST_TMPDIR/users.log"; return 1; }
}

user_runs() { on_host "$1" setpriv --reuid nobody --regid nogroup --clear-groups "${@:2}" 3>&- 4>&-; }

@test "Docker, Podman and rootless containers reach each other over the tunnel" {
	local from to
	declare -A ip net
	need_dockerd
	homes_start fully-random
	heddle a network create --scope swarm --subnet 10.20.0.0/24 web >/dev/null
	network_everywhere web a b c

	user_start a
	docker_host b
	wait_for docker_has b web
	run_on b cb web
	podman_prepare c
	podman_joins c web
	podman_run c web cc >/dev/null

	net=([a]=$USER_PID [b]=$(docker b inspect -f '{{.State.Pid}}' cb) [c]=$(podman c inspect --format '{{.State.Pid}}' cc))
	for from in a b c; do
		ip[$from]=$(nsenter --target "${net[$from]}" --net ip -j -4 address show dev eth0 | jq -r '.[0].addr_info[0].local')
		[[ $(nsenter --target "${net[$from]}" --net ip -j link show dev eth0 | jq '.[0].mtu') == 1280 ]]
	done
	for from in a b c; do
		for to in a b c; do
			[[ $from == "$to" ]] || wait_for nsenter --target "${net[$from]}" --net \
				"${PING_ONCE[@]}" -M "do" -s $((1280 - 28)) "${ip[$to]}" >/dev/null
		done
	done
	docker b rm --force cb >/dev/null
	podman c rm --force --time 0 cc >/dev/null
}
