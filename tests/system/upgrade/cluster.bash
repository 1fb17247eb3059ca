# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# cluster - a rolling upgrade of three nodes, under traffic
#
# The old release creates a plain and an encrypted network, a service with a published port and a health check, a valid and a revoked
# token, and rotates the key.  After each switch of a node, every node must list what was stored, and every container reach the others.
# Nodes of both releases create networks and services, rotate keys and admit new nodes.  No ping and no request may be lost.

# shellcheck source=tests/system/upgrade/hosts.bash
. "${BASH_SOURCE[0]%/*}/hosts.bash"

NODES=(n1 n2 n3)
NETWORKS=(grid)
members=3
if command -v wireguard-go >/dev/null || ip link add probe type wireguard 2>/dev/null; then
	NETWORKS+=(vault)
fi

# ---- containers: that of NETWORK on NODE is called NETWORK-NODE ---------------------------

# attach NODE NETWORK[:OPTIONS]
attach() {
	local name=${2%%:*}-$1
	on "$1" ip netns add "$name" && on "$1" heddle attach --resolv-conf --network "$2" "$name"
}

serve() {
	mkdir -p "$WORK/www"
	echo hello >"$WORK/www/index.html"
	service_start "$1" "httpd-$2" ip netns exec "$2-$1" busybox httpd -f -p 80 -h "$WORK/www"
}

# reaches NETWORK FROM-NODE TO-NODE: by name
reaches() { on "$2" ip netns exec "$1-$2" ping -q -c 1 -W 2 "$1-$3"; }

address_of() { on "$2" heddle ps --format '{{.Name}} {{.Addresses}}' | sed -n "s|^$1-$2 \([0-9.]*\).*|\1|p"; }

# ---- the state of the cluster -------------------------------------------------------------

sees_all_members() { (($(on "$1" heddle node ls --format '{{.State}}' | grep -c alive) == members)); }
sees_all_tasks() { (($(on "$1" heddle service ps --json shop | grep -ci '"healthy"') == 3)); }

list_stored() {
	on "$1" heddle network inspect "${NETWORKS[@]}" | jq -cS '.[] | { Name, Id, Created, IPAM, Options, Labels }'
	on "$1" heddle service inspect shop | jq -cS '.[] | { ID, CreatedAt, Spec, Endpoint }'
	on "$1" heddle ps --format '{{.Name}} {{.Addresses}} {{.MacAddress}} {{.Ports}} {{.Status}}' | grep -E '^(grid|vault)-'
	on "$1" heddle token ls --quiet | sort
	on "$1" heddle netd status | jq -c '.cluster | { id, name }'
}

has_what_was_stored() { list_stored "$1" | diff "$WORK/$1/stored" -; }

check_cluster() {
	local node other network
	for node in "${NODES[@]}"; do
		eventually sees_all_members "$node"
		eventually sees_all_tasks "$node"
		eventually has_what_was_stored "$node"
		succeeds on "$node" heddle check "grid-$node"
		eventually client_gets "10.99.0.${node#n}:8080"
		eventually on "$node" ip netns exec "grid-$node" curl -sf -m 2 http://shop/
		for other in "${NODES[@]}"; do
			for network in "${NETWORKS[@]}"; do eventually reaches "$network" "$node" "$other"; done
		done
	done
	echo "$stage: $checks checks, $failures failed"
}

# ---- steps ----------------------------------------------------------------------------------

# switch NODE old|new
switch() {
	stage="$1 at the $2 release"
	if [[ $2 == new ]]; then install_release "$1" "$NEW"; else install_release "$1" "$OLD"; fi
	service_stop "$1" repair netd
	netd_start "$1"
	succeeds on "$1" heddle gc
	succeeds on "$1" heddle repair
	service_start "$1" repair heddle repair --watch
	check_cluster
}

# create_and_remove NODE NETWORK: a network and a service made there work on all nodes, and n2 removes them
create_and_remove() {
	local node
	succeeds on "$1" heddle network create --scope swarm "$2"
	for node in "${NODES[@]}"; do
		eventually on "$node" heddle network inspect "$2"
		succeeds attach "$node" "$2:alias=$2-all"
	done
	succeeds on "$1" heddle service create --network "$2" -p 8090:80 "$2-all"
	serve n2 "$2"
	for node in n1 n3; do succeeds on "$node" heddle service drain -t 0 "$2-$node"; done
	for node in "${NODES[@]}"; do
		eventually reaches "$2" "$node" n1
		eventually reaches "$2" "$node" n3
		eventually client_gets "10.99.0.${node#n}:8090"
	done
	fails on n2 heddle network rm "$2"
	succeeds on n2 heddle service rm "$2-all"
	for node in "${NODES[@]}"; do succeeds on "$node" heddle detach "$2-$node"; done
	eventually on n2 heddle network rm "$2"
	for node in "${NODES[@]}"; do eventually on "$node" test ! -e "/etc/cni/net.d/zz-heddle-$2.conflist"; done
}

key_order_of() { on "$1" heddle netd status | jq .cluster.keys.order; }

# Each step of a rotation must have reached all members before the next one.
rotate_key() {
	local step n
	for step in add use remove; do
		succeeds on "$1" heddle key rotate "$step"
		for ((n = 1; n <= members; n++)); do eventually prints "$(key_order_of "$1")" key_order_of "n$n"; done
	done
}

# join NODE INSTALLATION THROUGH-NODE: with the tokens of the old release
join() {
	host_add "$1" "$2" "${1#n}"
	netd_start "$1"
	fails on "$1" netd join "$revoked_token" "10.99.0.${3#n}"
	succeeds on "$1" netd join "$token" "10.99.0.${3#n}"
	((++members))
	eventually sees_all_members n2
	eventually on "$1" heddle network inspect grid
	succeeds attach "$1" grid
	eventually reaches grid "$1" n2
	eventually reaches grid n3 "$1"
}

# create_cluster [OPTION OF NETD INIT]
create_cluster() {
	local node network
	for node in "${NODES[@]}"; do host_add "$node" "$OLD" "${node#n}"; done
	need on n1 netd init "$@"
	for node in "${NODES[@]}"; do
		netd_start "$node"
		service_start "$node" repair heddle repair --watch
	done
	token=$(on n1 heddle token create --ttl 2h)
	revoked_token=$(on n1 heddle token create --ttl 2h)
	for node in n2 n3; do need on "$node" netd join "$token" 10.99.0.1; done
	eventually sees_all_members n3
	need on n1 heddle token revoke "$revoked_token"
	need on n3 heddle key open "$(on n1 heddle key seal n3)"
	rotate_key n1
	need on n1 heddle network create --scope swarm --subnet 10.20.0.0/22 --ip-range 10.20.2.0/23 --ipv6 --subnet fd20::/64 --label team=a grid
	((${#NETWORKS[@]} == 1)) || need on n2 heddle network create --scope swarm -o encrypted vault
	for node in "${NODES[@]}"; do
		eventually on "$node" heddle network inspect "${NETWORKS[@]}"
		for network in "${NETWORKS[@]}"; do need attach "$node" "$network:alias=${network/grid/shop}"; done
		serve "$node" grid
	done
	need on n2 heddle service create --network grid -p 8080:80 --health-tcp 80 --health-interval 2s -l team=a shop
	for node in "${NODES[@]}"; do
		eventually sees_all_tasks "$node"
		list_stored "$node" >"$WORK/$node/stored"
	done
	check_cluster
	((failures == 0)) || abort 'the old release fails by itself'
}

start_traffic() {
	local n network
	for n in 1 2 3; do
		for network in "${NETWORKS[@]}"; do
			service_start "n$n" "ping-$network" ip netns exec "$network-n$n" ping -i 0.2 "$(address_of "$network" "n$((n % 3 + 1))")"
		done
		ip netns exec client curl -sN -m 10 --rate 3/s -w '%{http_code}\n' -H 'Connection: close' \
			"http://10.99.0.$n:8080/?[1-9999]" >"$WORK/n$n/curl.log" &
		SERVICE_PID[n$n/curl]=$!
	done
}

# Replies are counted up to the last one, as a request may be under way when ping ends.
has_all_replies() {
	awk -F 'icmp_seq=' '/bytes from/ && !seen[$2 + 0]++ { replies++; if ($2 + 0 > last) last = $2 + 0 }
		END { print replies + 0, "of", last + 0; exit !(replies > 0 && replies == last) }' "$1"
}

check_traffic() {
	local node network
	stage='at the end'
	for node in "${NODES[@]}"; do
		service_stop "$node" curl "${NETWORKS[@]/#/ping-}"
		for network in "${NETWORKS[@]}"; do succeeds has_all_replies "$WORK/$node/ping-$network.log"; done
		succeeds grep -q '^200' "$WORK/$node/curl.log"
		fails grep -q '^000' "$WORK/$node/curl.log"
		# Just after a restart a node may not have probed its VXLAN paths yet.
		eventually prints '' on "$node" sh -c "heddle doctor --json | jq -r '.[] | select(.severity == \"error\").finding'"
		fails on "$node" sh -c 'curl -s --unix-socket /run/heddle/metrics.sock http://netd/metrics | grep "^heddle_netd_liars [1-9]"'
	done
}

rolling_upgrade() {
	local node
	create_cluster "$@"
	start_traffic

	switch n1 new
	create_and_remove n1 by-new
	create_and_remove n3 by-old
	rotate_key n1
	join n4 "$OLD" n1
	switch n2 new
	rotate_key n3
	join n5 "$NEW" n3
	switch n3 new
	rotate_key n1

	# What the new release has made works with the old one.
	succeeds on n1 heddle network create --scope swarm --subnet 10.30.0.0/24 kept
	succeeds attach n1 kept
	eventually on n2 heddle network inspect kept
	succeeds attach n2 kept
	switch n1 old
	eventually reaches kept n1 n2
	succeeds on n1 heddle check kept-n1
	succeeds on n1 heddle detach kept-n1
	create_and_remove n1 by-back
	switch n1 new

	check_traffic
	for node in n4 n5; do
		succeeds on "$node" heddle detach "grid-$node"
		succeeds on "$node" heddle netd leave
	done
	finish "$(cat "$WORK"/n?/ping-*.log | grep -c 'bytes from') pings, $(cat "$WORK"/n?/curl.log | grep -c '^200') requests"
}
