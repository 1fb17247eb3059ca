#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# podman-firewall-none - with firewall_driver = "none", the host's input rules decide who reaches a published port
#
# Host a runs Podman, and host b is another machine.
#
# covers: drivers/podman/request.c lib/firewall/ports/port-{conditions,relay-policy}.* host/why/ipv6-port-relay.*
# covers: tests/stored/input-rules-[13].json libexec/ports/client-address.c

# shellcheck disable=SC2034,SC2154 # PLACE_PIDS is an associative array of traffic.bash; the libraries set them

load ../../lib/cluster
load ../../lib/engine
load flows

RELAY=192.0.0.8

setup() {
	need_podman5
	hosts_setup
	host_start a b
	podman5_host a
	on_host a sed -i '/^\[network\]/a firewall_driver = "none"' /etc/containers/containers.conf
	A=$(host_ip a) A6=$(host_ip6 a) B=$(host_ip b)
	host_firewall
}
teardown() {
	flows_end
	podman5_teardown
	docker_teardown
	hosts_teardown
}

# Like ufw, it refuses what no rule accepts.
host_firewall() {
	on_host a nft -f - <<-END
		table inet own {
			chain input {
				type filter hook input priority filter
				iifname != lo th dport 8080-8089 ct state new drop
			}
			chain forward {
				type filter hook forward priority filter
				ip saddr 203.0.113.7 drop
			}
		}
	END
}
allow() { on_host a nft insert rule inet own input th dport "$1" accept; }

# server NAME NETWORK [OPTION…]
server() {
	podman5 a run --detach --name "$1" --network "$2" "${@:3}" bb
	PLACE_PIDS[$1]=$(podman5 a inspect --format '{{.State.Pid}}' "$1")
	listen "$1" 80
}

is_closed() { (($(count_answers "$1" "$3" "$2") == 0)); }
why() { capture on_host a env "PATH=$PODMAN5_PATH:$PATH" "CNI_PATH=$PLUGINS" "$HEDDLE" why "$@"; }

@test "an input rule opens a port by TCP and UDP, to other machines and to neighbours, and a repair keeps that" {
	podman5 a network create --driver heddle web
	server app web -p 8080:80 -p 8080:80/udp -p 8081:80
	server peer web
	(($(count_answers a 8080 127.0.0.1 "$A") == 4))
	is_closed b "$A" 8080
	is_closed peer "$A" 8080
	why "$B" "$A:8080"
	[[ $status != 0 && $out == *'inet own'* ]] || fail "the input rule"

	allow 8080
	[[ $(connect b "$A" 8080) == "$B to "* && $(connect b "$A" 8080 udp) == "$B" ]]
	[[ $(connect peer "$A" 8080) == "$RELAY to "* && $(connect peer "$A" 8080 udp) == "$RELAY" ]]
	on_host a ip address add 198.51.100.1/32 dev lo
	on_host b ip route add 198.51.100.1 via "$A"
	[[ $(connect b 198.51.100.1 8080 udp) == "$B" ]]
	why "$B" "$A:8080"
	((status == 0)) || fail "relayed"

	# A young lease may belong to an ADD that is about to write its result.
	on_host a sh -c 'rm /var/lib/cni/results/web-*; touch -d -1hour /var/lib/cni/networks/web/10.*'
	heddle a repair
	on_host a nft delete table inet heddle
	heddle a repair
	wait_for connects b "$A" 8080
	not connects b "$A" 8081
	podman5 a rm --force --time 0 app
	not grep -E '808[01]|chain g[0-9a-z]{13}' <(on_host a nft list table inet heddle)
}

@test "a port that is not relayed stays closed, also under an ingress list" {
	podman5 a network create --driver heddle --opt relay=off web
	server app web -p 8080:80
	allow 8080
	not connects b "$A" 8080
	why "$B" "$A:8080"
	[[ $out == *'firewall was off'*'relay=off'* ]] || fail "the cause"
	heddle a network update --allow-ingress "$B/32" web
	not connects b "$A" 8080
	heddle a network update --opt-rm relay web
	wait_for connects b "$A" 8080
}

@test "a client must pass the ingress list and the input rules, and an update ends only the unlisted client's flows" {
	local stranger=198.51.100.7 source proto
	ask() { on_host b socat -T 1 - "$1:$A:$2,bind=$3,connect-timeout=1" <<<'?' 2>/dev/null; }
	on_host b ip address add $stranger dev lo
	on_host a ip route add $stranger via "$B"
	podman5 a network create --driver heddle web
	server app web -p 8080:80 -p 8080:80/udp -p 8081:80 -p 8082:90 -p 8082:90/udp
	allow 8080
	allow 8082
	echo_in "${PLACE_PIDS[app]}" 90
	for source in "$B" $stranger; do
		for proto in tcp udp; do flow_start "$source.$proto" $proto "$source" "$A" 8082 on_host b; done
	done

	heddle a network update --allow-ingress "$B/32" -o allow-mode=audit web
	[[ $(ask TCP 8080 $stranger) == "$stranger to "* ]]
	[[ $(heddle a network inspect web) == *"$stranger"* ]]
	heddle a network update --opt-rm allow-mode web
	for proto in tcp udp; do
		wait_for flow_is_cut "$stranger.$proto"
		flow_goes_on "$B.$proto"
		[[ $(ask ${proto^^} 8080 "$B") == "$B"* && -z $(ask ${proto^^} 8080 $stranger) ]]
	done
	not connects b "$A" 8081
	why $stranger "$A:8080"
	[[ $status != 0 && $out == *'ingress'*'--allow-ingress-add'* ]] || fail "the list"
	on_host a nft delete table inet heddle
	heddle a repair
	wait_for connects b "$A" 8080
	[[ -z $(ask TCP 8080 $stranger) ]]
}

@test "a redirected client is relayed, but only while the network has no ingress list" {
	local proto
	podman5 a network create --driver heddle --ipv6 web
	server app web -p 8080:80 -p 8080:80/udp -p 8082:90 -p 8082:90/udp -p 53:80/udp
	on_host a nft 'add chain inet own redirects { type nat hook prerouting priority dstnat; }
		add rule inet own redirects meta l4proto { tcp, udp } th dport 80 redirect to 8080
		add rule inet own redirects meta l4proto { tcp, udp } th dport 90 redirect to 8082'
	not connects b "$A" 80
	allow 8080-8082
	wait_for connects b "$A" 80
	# A relayed port 53 must not take the queries for heddle's DNS server.
	podman5 a exec app busybox nslookup -type=a app 169.254.53.53
	[[ $(connect b "$A" 80) == "$B to "* && $(connect b "$A" 80 udp) == "$B" ]]
	[[ $(connect b "$A6" 80) == "$(host_ip6 b) to "* && $(connect b "$A6" 80 udp) == "$(host_ip6 b)" ]]
	echo_in "${PLACE_PIDS[app]}" 90
	for proto in tcp udp; do flow_start $proto $proto "$B" "$A" 90 on_host b; done

	heddle a network update --allow-ingress 198.51.100.7/32 web
	for proto in tcp udp; do wait_for flow_is_cut $proto; done
	(($(count_answers b 80 "$A" "$A6") == 0))
}

# bats test_tags=slow
@test "IPv6 clients obey the input rules, also if the container has two networks, and an internal network stays closed" {
	podman5 a network create --driver heddle --ipv6 one
	podman5 a network create --driver heddle --ipv6 two
	podman5 a network create --driver heddle --internal back
	server db back
	server only6 one -p '[::]:8081:80'
	not connects b "$A6" 8081
	allow 8081
	wait_for connects b "$A6" 8081

	server app one --network two -p 8080:80 -p 8080:80/udp
	is_closed b "$A6" 8080
	allow 8080
	(($(count_answers b 8080 "$A6" "$A") == 4))
	at db ip route replace default via "$(podman5 a network inspect --format '{{(index .Subnets 0).Gateway}}' back)"
	is_closed db "$A" 8080
	podman5 a network disconnect one app
	[[ $(connect b "$A" 8080) == "$B to "* && $(connect b "$A6" 8080) == "$(host_ip6 b) to "* ]]
}

@test "without heddle-ports the start warns that the port is closed" {
	on_host a mount --bind /dev/null "$PLUGINS/heddle-ports"
	podman5 a network create --driver heddle web
	capture server app web -p 8080:80
	[[ $status == 0 && $errout == *'unreachable for other machines'*'heddle-ports is missing'* ]] || fail "the warning"
}

@test "the stored samples leave their port to the input rules, but a list replaces those for the older one, which doctor names" {
	local result
	# load_sample N: only the sample has the port.  The container and its interfaces are this run's.
	load_sample() {
		on_host a cat "$result" | jq -c --slurpfile stored "$TOP_DIR/tests/stored/input-rules-$1.json" \
			'$stored[0] + {containerId, netns, result, heddle}' >"$BATS_TEST_TMPDIR/result"
		on_host a tee "$result" <"$BATS_TEST_TMPDIR/result"
		heddle a repair
	}
	podman5 a network create --driver heddle --subnet 10.61.0.0/24 web
	server app web
	result=/var/lib/cni/results/web-$(podman5 a inspect --format '{{.Id}}' app)-eth0
	load_sample 1
	not connects b "$A" 8080
	heddle a network update --allow-ingress "$B/32" web
	connects b "$A" 8080
	load_sample 3
	not connects b "$A" 8080
	allow 8080
	wait_for connects b "$A" 8080
}
