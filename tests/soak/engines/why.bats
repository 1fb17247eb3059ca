#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle why with rules written by other programs: it names the program, and its fix restores connectivity
#
#	host a: container web 10.30.0.2, port 81 of the host ── host b 10.99.0.2: port 80

load ../../lib/cluster
load ../../lib/engine

setup() {
	hosts_setup
	host_start a b
	heddle a network create --subnet 10.30.0.0/24 lan
	container_new a web
	heddle a attach --network lan web
	echo_server a 81
	echo_server b 80
}
teardown() {
	docker_teardown
	hosts_teardown
}

# echo_server HOST PORT
echo_server() {
	daemon_start "$1" echo socat "TCP-LISTEN:$2,fork,reuseaddr" EXEC:cat
	wait_for on_host "$1" socat -u /dev/null "TCP:127.0.0.1:$2"
}

# why STATUS TEXT TARGET: check the verdict for web; sets $fix to the suggested fix
why() {
	local status=0 said
	said=$(heddle a why web "$3") || status=$?
	fix=$(sed -n '2s/^ *//p' <<<"$said")
	[[ $status == "$1" && ${said%%$'\n'*} == "$2"* ]] || { echo "why says, with $status: $said"; return 1; }
}
# assert_fixed TARGET
assert_fixed() {
	on_host a env PATH="${HEDDLE%/*}:$PATH" CNI_PATH="$PLUGINS" sh -c "$fix"
	why 0 'It connects: web' "$1"
}

@test "Docker" {
	need_dockerd
	why 0 'It connects: web' 10.99.0.2:80
	# Whichever program enables forwarding, dockerd or another, decides the policy.
	on_host a sysctl -qw net.ipv4.ip_forward=0
	docker_host a
	why 1 "Docker's policy \"drop\" of iptables' chain FORWARD drops the packet" 10.99.0.2:80
	assert_fixed 10.99.0.2:80
	on_host a iptables -I DOCKER-USER -d 10.99.0.2 -j REJECT
	why 1 "an administrator's rule rejects the packet: table ip filter, chain DOCKER-USER" 10.99.0.2:80
	assert_fixed 10.99.0.2:80
}

# of_docker STATUS TEXT FROM TARGET
of_docker() {
	local status=0 said
	said=$(heddle a why "$3" "$4") || status=$?
	[[ $status == "$1" && ${said%%$'\n'*} == *"$2"* ]] || { echo "why says, with $status: $said"; return 1; }
}

@test "heddle why diagnoses containers on Docker's own networks" {
	local db
	need_dockerd
	docker_host a
	docker a network create back >/dev/null
	run_on a shop back
	run_on a db back --publish 8080:80
	run_on a lone bridge
	db=$(docker_ip a db back)
	of_docker 1 'no program of db listens on port 80' shop db:80
	of_docker 1 'port 8080 of this host is forwarded to db, and no program of db listens on port 80' outside 10.99.0.1:8080
	daemon_start a db nsenter --target "$(docker a inspect -f '{{.State.Pid}}' db)" --net -- socat TCP-LISTEN:80,fork,reuseaddr EXEC:cat
	wait_for of_docker 0 "It connects: shop → db ($db)" shop db:80
	of_docker 0 'It connects: a machine outside → ' outside 10.99.0.1:8080
	of_docker 1 'a rule of Docker drops the packet' lone "$db:80"
	of_docker 1 'no container and no machine has the name dbb' shop dbb:80
	docker a stop --time 0 db >/dev/null
	of_docker 1 "port 8080 was published for db, a container of docker that stopped at 20" outside 10.99.0.1:8080
}

@test "ufw" {
	command -v ufw >/dev/null || skip "no ufw"
	on_host a sh -ec 'cp -a /etc/ufw /etc/default /run && mount --bind /run/ufw /etc/ufw && mount --bind /run/default /etc/default'
	on_host a ufw --force enable
	why 1 'ufw drops packets to port 81 of this host' 10.30.0.1:81
	[[ $fix == 'ufw allow '*' port 81' ]]
	assert_fixed 10.30.0.1:81
	on_host a ufw route deny proto tcp to 10.99.0.2 port 80
	why 1 'ufw drops packets to port 80 of 10.99.0.2' 10.99.0.2:80
	on_host a ufw --force disable
}

@test "Kubernetes: kube-proxy" {
	local proxy=${HEDDLE_KUBERNETES:-${XDG_CACHE_HOME:-$HOME/.cache}/heddle/kubernetes-1.34}/bin/kube-proxy
	[[ -x $proxy ]] || skip "no kube-proxy: tests/system/kubernetes/programs fetches it"
	daemon_start a apiserver python3 "$BATS_TEST_DIRNAME/apiserver.py" 8001
	wait_for on_host a curl -sf -o /dev/null http://127.0.0.1:8001/api/v1/services
	daemon_start a kube-proxy "$proxy" --master=http://127.0.0.1:8001 --proxy-mode=iptables --hostname-override=a \
		--cluster-cidr=10.30.0.0/24 --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 \
		--conntrack-tcp-timeout-close-wait=0
	wait_for 60 has_rule 10.96.0.10
	on_host a ip route add default via 10.99.0.2
	why 1 'the Kubernetes Service default/shop has no endpoints' 10.96.0.10:80
	[[ $fix == 'kubectl -n default describe service shop' ]]
	why 0 'It connects: web' 10.99.0.2:80
}
has_rule() { on_host a iptables -w -S KUBE-SERVICES | grep -qF "$1"; }
