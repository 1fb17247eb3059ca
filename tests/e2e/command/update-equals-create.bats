#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# `network update` accepts whatever `network create` has stored, refuses the settings that create refuses, and writes the
# conflist of a new network with the final settings.  SEEDS='7 8' chooses other settings.
#
# covers: lib/network/{validate,update,ip-range,conflist-patch}.* host/networks/create.*

# shellcheck disable=SC2016,SC2034,SC2154 # jq programs; tables are read by name; bats sets output
load ../../lib/cluster

BRIDGE=--opt=com.docker.network.bridge

# Flags that no update changes.  A network gets one word of each row; "-" is none.
FIXED_bridge=(
	"- $BRIDGE.gateway_mode_ipv6=routed $BRIDGE.gateway_mode_ipv4=routed $BRIDGE.inhibit_ipv4=true --opt=gateway_mode=routed"
	'- - --opt=isolate=false --opt=isolate=strict'
)
FIXED_macvlan=('- --opt=parent=lan0' '- - --opt=macvlan_mode=vepa')
FIXED_overlay=('- --opt=multicast=true' '- --opt=pin=false')

# Settings that an update changes, each with its values; "-" is the default.
ANY=('mtu - 1280 1400' 'label - a b')
LOCAL=('ip-range - 10.60.0.128/25 10.60.0.64/26' 'aux-address - 10.60.0.70 10.60.0.200')
ROUTED=(
	'internal - - true' 'ip-masq - - false' 'egress_rate - 1mbit' 'host_binding_ipv4 - 127.0.0.1 0.0.0.0'
	'dns-servers - - 203.0.113.53' 'allow-egress - - all internet dev=lan0' 'allow-ingress - - - any:80'
)
CHANGING_bridge=("${ANY[@]}" "${LOCAL[@]}" "${ROUTED[@]}" 'icc - false' 'block-routed-except - none')
CHANGING_macvlan=("${ANY[@]}" "${LOCAL[@]}" 'host-access - 10.60.0.77 10.60.0.200')
CHANGING_overlay=("${ANY[@]}" "${ROUTED[@]}" 'block-unpublished-tcp - true')

setup() { hosts_setup; }
teardown() { hosts_teardown; }

network() {
	echo "network $*"
	heddle a network "$@"
}

# choose WORD…: set $chosen to one of them
choose() {
	shift $((RANDOM % $#))
	chosen=$1
}

# set_flag NAME VALUE: set $flag to the flag of create or update for that setting
set_flag() {
	case $1=$2 in
	internal=*) flag=--internal=${2/-/false} ;;
	ip-range=*) flag=--ip-range=${2/-/10.60.0.0/24} ;;
	label=- | aux-address=-) flag=--$1-rm=nas ;;
	label=* | aux-address=*) flag=--$1=nas=$2 ;;
	*=-) flag=--opt-rm=$1 ;;
	*) flag=--opt=$1=$2 ;;
	esac
}

# choose_flags DRIVER: set $first and $final for create, and $change for the update between them
choose_flags() {
	local -n fixed=FIXED_$1 changing=CHANGING_$1
	local row words chosen was flag ipv6=(--ipv6 --subnet=fd60::/64)
	first=("--driver=$1" --subnet=10.60.0.0/24) change=()
	# The default gateway follows a new network's range.  A macvlan takes the LAN's router.
	[[ $1 == macvlan ]] || first+=(--gateway=10.60.0.1)
	((RANDOM % 4)) || first+=(--disable-dns)
	for row in "${fixed[@]}"; do
		read -ra words <<<"$row"
		choose "${words[@]}"
		[[ $chosen == - ]] || first+=("$chosen")
	done
	final=("${first[@]}")
	choose never always added
	[[ $chosen == never ]] || final+=("${ipv6[@]}")
	case $1-$chosen in
	*-always | overlay-added) first+=("${ipv6[@]}") ;;
	*-added) change+=("${ipv6[@]}") ;;
	esac
	for row in "${changing[@]}"; do
		read -ra words <<<"$row"
		choose "${words[@]:1}"
		was=$chosen
		set_flag "${words[0]}" "$was"
		[[ $was == - ]] || first+=("$flag")
		choose "${words[@]:1}"
		set_flag "${words[0]}" "$chosen"
		[[ $chosen == - ]] || final+=("$flag")
		[[ $chosen == "$was" ]] || change+=("$flag")
	done
}

# Fails also if create ignores dns-servers, because update refuses that option then.
create_directly() {
	run network create "$@" web
	echo "$output"
	[[ $status == 0 && $output != *'dns-servers is ignored'* ]]
}

create_from_template() {
	local flag own=() copied=()
	for flag; do
		case $flag in
		--driver=* | --internal=* | --disable-dns) own+=("$flag") ;;
		*) copied+=("$flag") ;;
		esac
	done
	network create --config-only "${copied[@]}" template || return
	create_directly --config-from template "${own[@]}"
}

# The conflist of web, without what differs between any two networks.  Routes and exclusions are sets.
conflist() {
	on_host a cat "$(heddle a network inspect -f '{{.File}}' web)" | jq_sorted '
		del(.heddle | .created, .configFrom, .netd, .change) | del(.plugins[] | select(.type == "overlay").bridge)
		| (.. | objects | .routes, .exclude | arrays) |= sort'
}

remove_networks() {
	heddle a network rm -f web >/dev/null
	heddle a network rm -f template >/dev/null
}

# compare_seed DRIVER CREATE SEED: increments $compared if the settings are valid
compare_seed() {
	local first final change updated=refused created=refused
	echo "seed $3"
	RANDOM=$3
	choose_flags "$1"
	if ! "$2" "${first[@]}"; then
		remove_networks
		[[ $2 == create_directly ]] || not create_directly "${first[@]}"
		remove_networks
		return
	fi
	run network update "${first[@]}" web
	[[ $status == 0 && $output == *"already has these settings"* ]] || fail "$output"
	if network update "${change[@]}" web; then updated=$(conflist); fi
	remove_networks
	if create_directly "${final[@]}"; then
		created=$(conflist)
		[[ $created == *plugins* ]]
		compared=$((compared + 1))
	fi
	remove_networks
	diff <(echo "$created") <(echo "$updated") || fail "the updated network (>) differs from a new one (<)"
}

# compare DRIVER CREATE SEED…
compare() {
	local seed compared=0
	for seed in ${SEEDS:-${*:3}}; do compare_seed "$1" "$2" "$seed"; done
	((compared > 0)) || fail "no seed gives valid settings"
}

# The IPv6 router is link-local, as after a router advertisement.
add_lan() {
	on_host a ip -batch - <<-END
		link add lan0 up type veth peer name router0
		link set router0 up
		address add 10.60.0.10/24 dev lan0
		address add fd60::10/64 dev lan0 nodad
		route replace default via 10.60.0.254
		route replace ::/0 via fe80::1 dev lan0
	END
}

@test "an updated bridge network equals a new one" {
	host_start a
	compare bridge create_directly {1..12}
}

@test "an updated network from a template equals a new one without a template" {
	host_start a
	compare bridge create_from_template {13..24}

	# Containers could not reach the DNS server through a bridge without an address.
	network create --config-only --subnet=10.60.0.0/24 "$BRIDGE.inhibit_ipv4=true" -o dns-servers=203.0.113.53 template
	run network create --config-from template web
	[[ $status == 0 && $output == *'dns-servers is ignored'* ]] || fail "$output"
	conflist | jq_true '.plugins[0] | has("names") | not'
}

@test "an updated macvlan network equals a new one, and keeps the routers that it took from the host" {
	host_start a
	add_lan
	compare macvlan create_directly {1..8}

	create_directly --driver macvlan --subnet 10.60.0.0/24 --ipv6 --subnet fd60::/64
	before=$(conflist | jq .plugins)
	[[ $before == *10.60.0.254*fe80::1* ]]
	on_host a ip route replace default via 10.60.0.253
	on_host a ip route replace ::/0 via fe80::2 dev lan0
	network update --label a=b web
	[[ $(conflist | jq .plugins) == "$before" ]]
	remove_networks

	# Neither the user's own router nor the IPv6 one is displaced by another link-local address.
	create_directly --driver macvlan --ipv6 --subnet fd60::/64 --aux-address DefaultGatewayIPv6=fd60::9
	[[ $(conflist) != *fe80::* ]]
	remove_networks
	on_host a ip route replace default via 169.254.0.1 dev lan0 onlink
	create_directly --driver macvlan --subnet 10.60.0.0/24 --ipv6 --subnet fd60::/64
	[[ $(conflist) == *fe80::2* ]]
}

@test "an updated overlay equals a new one" {
	cluster_start a
	compare overlay create_directly {1..8}

	# netd could write no conflist with this option, so the network would vanish from every host.
	run network create --driver overlay --disable-dns -o dns-servers=203.0.113.53 web
	[[ $status == 0 && $output == *'dns-servers is ignored'* ]] || fail "$output"
	fails_with 'has no DNS' network update -o dns-servers=203.0.113.53 web
	network inspect web
}

# ---- create --update ------------------------------------------------------------------

attach_two() { for name in c1 c2; do heddle a attach --network web $name >/dev/null; done; }
detach_two() { for name in c1 c2; do heddle a detach $name >/dev/null; done; }

# Whether c1 reaches its neighbour, its host and another host.
reachability() {
	local address
	for address in "$(heddle a ps --format '{{.Name}} {{.Addresses}}' | sed -n 's,^c2 \([0-9.]*\).*,\1,p')" 10.60.0.1 "$(host_ip b)"; do
		if in_container a c1 ping -c 1 -W 1 "$address" >/dev/null 2>&1; then echo yes; else echo no; fi
	done
}

stored() { on_host a sh -c 'stat -c "%i %z" "$0" && cat "$0"' "$(heddle a network inspect -f '{{.File}}' web)"; }

# converge_seed DRIVER SEED: a line A, and then a line B with --update, of which every fourth has other fixed flags
converge_seed() {
	local first final change a flag staying=() before dry result real updated probe=:
	echo "seed $2"
	RANDOM=$2
	choose_flags "$1"
	a=("${first[@]}")
	((RANDOM % 4)) || choose_flags "$1"
	create_directly "${a[@]}" || { remove_networks; return; }
	[[ $1 != bridge || ${a[*]} == *inhibit* ]] || { probe=reachability; attach_two; }
	before=$(stored)
	dry=$(heddle a network create --update --json --dry-run "${final[@]}" web | jq -c .changes)
	[[ $(stored) == "$before" ]]
	echo "to ${final[*]}"
	result=$(heddle a network create --update --json "${final[@]}" web) || [[ -z $dry ]]
	real=$(jq -c .changes <<<"$result")
	# Only a restart gives a container of a formerly internal network its default route, and the update says so.
	if [[ ${a[*]} == *--internal=true* && $result == *'"restart": ['$'\n'* ]]; then
		detach_two
		attach_two
	fi
	[[ $real == "$dry" ]] || fail "the dry run has $dry, and the real one $real"
	if [[ $real ]]; then
		before=$(stored)
		network create --update --dry-run --exit-code "${final[@]}" web
		heddle a network create --update --json "${final[@]}" web | jq_true '.changes == []'
		updated=$(conflist; $probe)
	fi
	[[ $(stored) == "$before" ]]
	[[ $probe == : ]] || detach_two
	remove_networks
	[[ $real ]] || return 0
	for flag in "${a[@]}"; do
		case $flag in --ip-range=* | --ipv6 | --subnet=fd60*) [[ ${final[*]} == *"${flag%%=10.*}"* ]] || staying+=("$flag") ;; esac
	done
	network create "${final[@]}" "${staying[@]}" web
	[[ $probe == : ]] || attach_two
	diff <(conflist; $probe) <(echo "$updated") || fail "the updated network (>) differs from a new one (<)"
	compared=$((compared + 1))
	[[ $probe == : ]] || detach_two
	remove_networks
}

# converge DRIVER SEED…
converge() {
	local seed compared=0
	for seed in ${SEEDS:-${*:2}}; do converge_seed "$1" "$seed"; done
	echo "$compared pairs of $1 compared"
	((compared > 0)) || fail "no seed gives valid settings"
}

converge_setup() {
	cluster_start a
	host_start b
	container_new a c1
	container_new a c2
}

@test "create --update makes a network equal to a new one, or changes nothing" {
	converge_setup
	converge bridge {1..6} 115 119
	converge overlay {1..4}
	add_lan
	converge macvlan {1..4}
}

@test "an unchanged create --update finishes one that has only saved the file" {
	local line=(--update --subnet 10.60.0.0/24 web) file
	converge_setup
	network create -o icc=false "${line[@]}"
	file=$(heddle a network inspect -f '{{.File}}' web)
	on_host a cp "$file" /run/closed
	network create "${line[@]}"
	attach_two
	[[ $(reachability | xargs) == 'yes yes yes' ]]
	on_host a cp /run/closed "$file"
	run network create --dry-run --exit-code -o icc=false "${line[@]}"
	[[ $status == 2 && $output == *'would repair'* ]] || fail "$output"
	network create -o icc=false "${line[@]}"
	[[ $(reachability | xargs) == 'no yes yes' ]]
}

@test "create --update ends audit mode, says what it opens, keeps what may have been chosen, and takes only its own networks" {
	local line=(--allow-egress "192.0.2.1,192.0.2.2") id
	host_start a
	run heddle a network create --update --dry-run --exit-code web
	[[ $status == 2 && $output == 'would change network: unset -> web' ]] || fail "$output"
	network create --update "${line[@]}" -o allow-mode=audit -o icc=false "$BRIDGE.name=br-web" --ipv6 web
	opens() { heddle a network create --update --json "$@" web | jq -r '[.changes[] | "\(.name // .setting)=\(.opens)"] | sort | join(" ")'; }
	[[ $(opens "${line[@]}") == 'allow-mode=false icc=true' ]]
	[[ $(opens --allow-egress 192.0.2.1 --internal) == 'allow-egress=false internal=false' ]]
	[[ $(opens "${line[@]}" --internal --subnet 0.0.0.0/20) == 'allow-egress=true' ]]
	[[ $(network create --update web) == *'internal: true -> false (live), which can open traffic'* ]]
	heddle a network inspect web | jq_true '.[0] | .EnableIPv6 and .Options == {"com.docker.network.bridge.name": "br-web"}'
	fails_with 'cannot change the subnet' network create --update --subnet 10.61.0.0/24 web
	fails_with 'cannot change the address families' network create --update --ipv6=false web
	fails_with 'cannot change the driver' network create --update --driver macvlan web

	id=$(heddle a network inspect -f '{{.Id}}' web)
	network create --update --internal "${id:0:12}"
	[[ $(heddle a network inspect -f '{{.Internal}}' web) == false ]]
	on_host a sed -i 's/"creator": "heddle"/"creator": "docker"/' "$(heddle a network inspect -f '{{.File}}' web)"
	fails_with 'Docker created it' network create --update web
}

# bats test_tags=slow,soak
@test "create --update converges for fifty more seeds of each driver" {
	converge_setup
	converge bridge {101..150}
	converge overlay {101..150}
	add_lan
	converge macvlan {101..150}
}

# bats test_tags=slow,soak
@test "the same for fifty more seeds of each driver, and as many with a template" {
	cluster_start a
	for driver in bridge overlay macvlan; do
		[[ $driver != macvlan ]] || add_lan
		compare $driver create_directly {101..150}
		compare $driver create_from_template {151..200}
	done
}
