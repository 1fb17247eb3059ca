#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # scripts for the host's shell; bats sets some variables
#
# allow-lists-engines - the table of command/allow-lists.bats with containers of Docker and Podman, and across a reboot
#
# covers: lib/firewall/lists/allow-{bridge,rules}.* lib/network/allow-options.* host/attachments/gwbridge-port.* drivers/docker/{default-route,endpoint}.c

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/engine
load ../../lib/allow

setup() { hosts_setup; }
teardown() { show_api || :; podman5_teardown; docker_teardown; hosts_teardown; }

PORTS=(-p 8080:443 -p 8080:443/udp -p 8081:80 --ip 10.60.0.2 --ip6 fd60::2)
LIST=internet:443,host:9090-9091

# rename_gwbridge HOST: docker_gwbridge as an administrator creates it who omits the option for the device's name
has_unused_spares() { [[ -n $(on_host "$1" ip link show master docker_gwbridge) && -z $(on_host "$1" ip link show up master docker_gwbridge) ]]; }
# put_on_gwbridge HOST: the spares are up, and can carry traffic
put_on_gwbridge() { on_host "$1" sh -ec 'for port in $(ip -json link show master docker_gwbridge | jq -r ".[].ifname"); do ip link set "$port" up; done'; }
# hide_gwbridge HOST: renames the device under the running containers
hide_gwbridge() { on_host "$1" sh -ec 'ip link set docker_gwbridge down; ip link set docker_gwbridge name gw0 up'; }
rename_gwbridge() {
	docker "$1" network rm docker_gwbridge
	docker "$1" network create --subnet 10.200.0.0/24 docker_gwbridge
}
has_spare() { [[ -n $(in_docker "$1" "$2" ip address show to 10.200.0.0/24) ]]; }

# compare_with_model PID: the network has $LIST from the engine's own option
compare_with_model() {
	local netns=/proc/$1/ns/net
	allow_table egress --container "$netns" --unchanged -- "$LIST"
	allow_table egress --container "$netns" -- none lan,host internet,except=203.0.113.2 dev=vpn0 all "$LIST"
	allow_table ingress --container "$netns" --address 10.60.0.2 --address fd60::2 -- none 192.0.2.0/24,2001:db8::/64 any:8081 all
	pin_gateway nsenter --target "$1" --net
	on_host a nft flush ruleset
	allow_table egress --container "$netns" --unchanged --closed -- "$LIST"
	heddle a repair
	allow_table egress --container "$netns" --unchanged -- "$LIST"
}

@test "Docker: the driver option gives the same table, also after a flush; docker_gwbridge is no way out" {
	need_dockerd
	host_start a
	allow_outside
	docker_host a
	network_new a web "${WEB_SUBNETS[@]}" -o "allow-egress=$LIST"
	allow_neighbours
	run_on a app web "${PORTS[@]}" --cap-add NET_ADMIN
	pid=$(docker a inspect -f '{{.State.Pid}}' app)
	compare_with_model "$pid"

	[[ $(docker a port app 80/tcp) == *:8081* ]]
	docker a stats --no-stream app
	gateway=$(on_host a ip -4 -j address show docker_gwbridge | jq -r '.[0].addr_info[0].local')
	docker a exec app sh -ec "ip link set eth1 up; ip route add 203.0.113.1 via $gateway dev eth1"
	run ! docker a exec app ping -c 1 -W 2 203.0.113.1
	on_host a ip -j link show master docker_gwbridge | jq_true 'length == 1 and all(.flags | index("UP") | not)'
}

@test "Docker: gw-priority keeps the default route on a network with a list, without dockerd's API" {
	need_dockerd
	host_start a
	docker_host a
	(($(docker_major a) >= 28)) || skip "this Docker has no gw-priority"
	heddle a network create --subnet 10.7.3.0/24 --allow-egress internet web
	network_new a listed -o network=web --subnet 10.7.3.0/24
	network_new a ahead --subnet 10.7.2.0/24
	docker a create --name first -p 80 --network name=listed,gw-priority=1 --network ahead bb
	docker a create --name last -p 80 --network name=listed,gw-priority=-1 --network ahead bb
	run_tracked connected listed -p 80
	hide_api
	hidden_docker start first last
	hidden_docker network connect --gw-priority -1 ahead connected
	track_hidden first last
	routes_via first 10.7.3.1
	routes_via last 10.7.2.1
	routes_via connected 10.7.3.1
}

@test "Docker: a list is refused while a container uses docker_gwbridge" {
	need_dockerd
	host_start a b
	docker_host a
	network_new a web
	run_on a app web -p 8090:80
	wait_for has_unused_spares a
	put_on_gwbridge a
	for flag in --allow-egress --allow-ingress; do
		run heddle a network update $flag none web
		[[ $status -ne 0 && $output == *docker_gwbridge* ]]
	done

	# heddle cannot find a spare on a device with another name, so a container gets none.
	docker a rm --force app
	rename_gwbridge a
	run_on a app web -p 8080:80
	not has_spare a app
	track app
	listen app 80
	wait_for connects b "$(host_ip a)" 8080
	heddle a network update --allow-ingress none web
	connects a "$(host_ip a)" 8080
	not connects b "$(host_ip a)" 8080

	# dockerd also adds that interface if a network has no gateway.
	on_host a tee /etc/cni/net.d/manual.conflist <<<'{"cniVersion": "1.0.0", "name": "manual", "plugins": [{"type": "bridge",
		"bridge": "manual0", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.7.9.0/24"},
		"firewall": {"egress": [{"to": "network"}]}}]}'
	network_new a gatewayless -o network=manual --subnet 10.7.9.0/24
	run_on a job gatewayless
	not has_spare a job
	[[ -z $(in_docker a job ip route show default) ]]
}

has_no_default_route() { [[ -z $(at "$1" ip route show default) ]]; }

# bats test_tags=slow
@test "Docker: under an egress list, a conflist without a gateway has the default route that the plugins choose" {
	need_dockerd
	host_start a b
	on_host a sh -c 'echo nameserver 127.0.0.53 >/run/resolv && mount --bind /run/resolv /etc/resolv.conf'
	name_server a 127.0.0.53 1
	docker_host a
	on_host a mkdir -p /etc/cni/net.d
	on_host a tee /etc/cni/net.d/manual.conflist <<<'{"cniVersion": "1.0.0", "name": "manual", "plugins": [{"type": "bridge",
		"bridge": "manual0", "isGateway": true, "ipMasq": true,
		"ipam": {"type": "host-local", "subnet": "10.7.9.0/24", "routes": [{"dst": "0.0.0.0/0"}]},
		"firewall": {"egress": [{"cidr": "'"$(host_ip b)"'/32", "protocol": "tcp", "port": 80}]}}]}'
	network_new a gatewayless -o network=manual --subnet 10.7.9.0/24
	run_tracked job gatewayless
	listen b 80 81
	wait_for connects job "$(host_ip b)" 80
	not connects job "$(host_ip b)" 81
	# dockerd would forward the query from the host's namespace, past the list.  Docker 20.10 always does, as heddle-docker(8) warns.
	if (($(docker_major a) >= 26)); then
		not resolves job leak.example 192.0.2.1
	else
		wait_for resolves job leak.example 192.0.2.1
	fi

	# It has none if dockerd allocates the container's ports.
	on_host a sed -i 's/}]}$/}, {"type": "portmap", "capabilities": {"portMappings": true}}]}/' /etc/cni/net.d/manual.conflist
	docker a rm --force job
	run_tracked server gatewayless -p 8080:80 --stop-timeout 0
	wait_for has_no_default_route server
	fails_with 'network manual names no gateway' heddle a doctor
	fails_with 'Add the key gateway beside the subnet' heddle a why server "$(host_ip b):80"
	on_host a sed -i 's/"subnet"/"gateway": "10.7.9.1", &/' /etc/cni/net.d/manual.conflist
	docker a restart server
	track server
	wait_for connects server "$(host_ip b)" 80
	not connects server "$(host_ip b)" 81
}

# has_spare_guard CONTAINER
has_spare_guard() { at "$1" nft list table inet heddle-spare-guard >/dev/null 2>&1; }

# bats test_tags=slow
@test "Docker: after a prune, a container that also has one of Docker's bridges can be restricted, and returns at boot" {
	local i
	need_dockerd
	host_start a b
	docker_host a
	docker a network create front
	network_new a web
	# dockerd joins a container's networks in a varying order, and the order matters.
	for i in 0 1 2; do
		run_on a app$i front --restart always --stop-timeout 0 -p 808$i:80
		docker a network connect web app$i
	done
	# The watcher would create docker_gwbridge again.
	driver_end a
	host_background a "$PLUGINS/heddle-docker"
	wait_for socket_listens a /run/docker/plugins/heddle.sock
	docker a network prune --force
	not docker_has a docker_gwbridge
	heddle a network update --allow-egress none web
	[[ $(heddle a doctor) != *"no device is called"* ]]

	dockerd_stop a
	dockerd_start a
	listen b 80
	for i in 0 1 2; do
		track app$i
		listen app$i 80
		wait_for connects b "$(host_ip a)" 808$i
	done
	for i in 0 1 2; do wait_for has_spare_guard app$i; done

	# The spare that replaces Docker's bridge is blocked, also while no watcher sets it down.
	wait_for connects app0 "$(host_ip b)" 80
	docker a network disconnect front app0
	not connects app0 "$(host_ip b)" 80
}

@test "Docker: a container that also has one of Docker's bridges gets no spare on a renamed docker_gwbridge" {
	need_dockerd
	host_start a
	docker_host a
	docker a network create --subnet 10.200.0.0/24 docker_gwbridge
	docker a network create front
	network_new a web -o allow-egress=none
	run_on a app front -p 80
	docker a network connect web app
	docker a network disconnect front app
	not has_spare a app
}

# bats test_tags=slow
@test "Docker: a node has not applied a list while one of its containers uses docker_gwbridge" {
	need_dockerd
	cluster_start a b
	docker_host b
	repair_watch b
	heddle a network create --scope swarm web
	wait_for docker_has b web
	run_on b app web -p 8090:80
	wait_for has_unused_spares b
	put_on_gwbridge b
	run_on b plain web -p 8091:80
	run heddle a network update --allow-egress none web
	[[ $status -eq 1 && $output == *"node b has not applied"* ]] || fail "$output"
	run heddle b repair
	[[ $status -ne 0 && $output == *app*docker_gwbridge* && $output != *"cannot repair"*plain* ]] || fail "$output"
	[[ $(heddle a cluster status) == *"node b has not applied"* ]]
	docker b rm --force app
	heddle b repair
	has_applied() { [[ $(heddle a doctor) != *"has not applied"* ]]; }
	wait_for has_applied

	# The same for a spare that heddle cannot find, because the device has another name.
	docker b rm --force plain
	heddle a network create --scope swarm shop
	wait_for docker_has b shop
	run_on b app shop -p 8090:80
	run_on b plain shop
	hide_gwbridge b
	run heddle a network update --allow-egress none shop
	[[ $status -eq 1 && $output == *"node b has not applied"* ]] || fail "$output"
	run heddle b repair
	[[ $status -ne 0 && $output == *app*docker_gwbridge* && $output != *"cannot repair"*plain* ]] || fail "$output"
	# With Docker 27 and earlier, doctor also has a note about the window at each start.
	print_fixes() { heddle b doctor --json | jq -r '.[] | select(.severity == "warning" and (.finding | contains("can bypass the"))).fix'; }
	[[ $(print_fixes) == 'docker restart app' ]]
	docker b stop --time 0 app
	on_host b ip link delete gw0
	rename_gwbridge b
	docker b start app
	not has_spare b app
	heddle b doctor --json | jq_true 'all(.finding | contains("can bypass the") | not)'
	heddle b repair
	wait_for has_applied
}

@test "Podman: the driver option gives the same table, also after a flush" {
	need_podman5
	host_start a
	allow_outside
	podman5_host a
	podman5 a network create --driver heddle "${WEB_SUBNETS[@]}" -o "allow-egress=$LIST" web
	podman5 a run --detach --name app --network web "${PORTS[@]}" bb
	allow_neighbours
	compare_with_model "$(podman5 a inspect -f '{{.State.Pid}}' app)"
}

@test "at boot, a container that Docker restarts sends nothing past the list" {
	need_dockerd
	host_start a
	allow_outside
	docker_host a
	network_new a web "${WEB_SUBNETS[@]}" -o allow-egress=203.0.113.2
	in_container a far nft 'table inet count { counter listed {}; counter other {}; chain c { type filter hook input priority 0
		icmp type echo-request ip daddr 203.0.113.2 counter name listed accept; icmp type echo-request counter name other; }; }'
	far_counted() { in_container a far nft -j list counter inet count "$1" | jq '.nftables[1].counter.packets'; }
	has_passed() { (($(far_counted listed) > $1)); }
	docker a run --detach --restart always --name app --network web -p 8080:80 bb \
		sh -c 'while :; do ping -c 1 -W 1 203.0.113.1 & ping -c 1 -W 1 203.0.113.2; sleep 0.05; done'
	wait_for has_passed 0

	# What a reboot takes away: processes, interfaces, rules, /run and the boot ID.
	docker_power_cut a
	on_host a sh -ec "ip link delete $WEB_BRIDGE; nft flush ruleset; rm -rf /run/heddle /run/cni /run/docker/plugins/heddle.sock"
	host_renew_boot_id a
	before=$(far_counted listed)
	driver_start a
	dockerd_start a
	wait_for 60 has_passed $((before + 2))
	[[ $(far_counted other) == 0 ]]
	has_filter
}

# bats test_tags=slow
@test "Docker and Podman have the same tables on an overlay" {
	need_dockerd
	need_podman5
	host_start a
	allow_outside
	cluster_found a
	docker_host a
	podman5_host a
	heddle a network create -d overlay "${WEB_SUBNETS[@]}" --allow-egress "$LIST" web
	podman5 a network create --driver heddle -o network=web joined
	allow_neighbours
	wait_for docker_has a web
	run_on a app web -p 8080:443 -p 8080:443/udp -p 8081:80 --ip 10.60.0.20 --ip6 fd60::20
	podman5 a run --detach --name app --network joined -p 8180:443 -p 8180:443/udp -p 8181:80 --ip 10.60.0.30 --ip6 fd60::30 bb
	of_docker=(--container "/proc/$(docker a inspect -f '{{.State.Pid}}' app)/ns/net")
	of_podman=(--container "/proc/$(podman5 a inspect -f '{{.State.Pid}}' app)/ns/net")
	allow_table egress "${of_docker[@]}" "${of_podman[@]}" --unchanged -- "$LIST"
	allow_table egress "${of_docker[@]}" "${of_podman[@]}" -- none lan,host dev=vpn0 all
	allow_table ingress "${of_docker[@]}" --address 10.60.0.20 --address fd60::20 -- none 192.0.2.0/24,2001:db8::/64 any:8081
	allow_table ingress "${of_podman[@]}" --address 10.60.0.30 --address fd60::30 --published 8180 -- none any:8181 all
	has_no_trace_of_lists
}
