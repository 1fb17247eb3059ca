# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# bed - the machines around the host, and the functions that obstacles.py calls.  layout.py has the same addresses.
#
#	inet 198.51.100.7 ── router ──┬── up0 192.168.1.10, the host
#	                       │      └── lan 192.168.1.20        │
#	                      vpn ─────────────────────────────── tun0

# ip_batch NAMESPACE COMMAND…
ip_batch() { printf '%s\n' "${@:2}" | ip -n "$1" -batch -; }

place_add() {
	ip netns add "$1"
	nsenter --net="/run/netns/$1" sh -ec 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; ip link set lo up'
}

# machine_configure NAMESPACE IPV4_PREFIX IPV6_PREFIX NUMBER
machine_configure() {
	ip_batch "$1" 'link set eth0 up' "address add $2$4/24 dev eth0" "address add $3$4/64 dev eth0" \
		"route add default via ${2}1" "route add default via ${3}1"
}

# bed_start BR_NETFILTER
bed_start() {
	local place
	mount -t sysfs sysfs /sys
	sysctl -qew net.ipv6.conf.default.accept_dad=0 net.ipv4.conf.{all,default}.rp_filter=2 net.bridge.bridge-nf-call-ip{,6}tables="$1"
	for place in router lan inet; do place_add $place; done
	printf '%s\n' 'link add up0 up type veth peer name host netns router' 'address add 192.168.1.10/24 dev up0' \
		'address add 2001:db8:1::10/64 dev up0' 'route add default via 192.168.1.1' 'route add default via 2001:db8:1::1' | ip -batch -
	ip_batch router 'link add br0 up type bridge' 'link set host master br0 up' \
		'link add lan master br0 up type veth peer name eth0 netns lan' 'link add wan up type veth peer name eth0 netns inet' \
		'address add '{192.168.1.1/24,2001:db8:1::1/64}' dev br0' 'address add '{198.51.100.1/24,2001:db8:7::1/64}' dev wan'
	ip netns exec router sysctl -qew net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-ip{,6}tables=0
	machine_configure lan 192.168.1. 2001:db8:1:: 20
	machine_configure inet 198.51.100. 2001:db8:7:: 7
	echo 'nameserver 192.168.1.1' >/etc/resolv.conf
}

# Adds tun0, whose peer masquerades the host's tunnel address and drops all other sources, as a VPN provider does.
vpn_connect() {
	[[ ! -e /run/netns/vpn ]] || return 0
	place_add vpn
	ip link add tun0 up type veth peer name tun0 netns vpn
	ip address add 10.8.0.2/24 dev tun0
	ip_batch router 'link add vpn up type veth peer name eth0 netns vpn' 'address add 203.0.113.1/24 dev vpn'
	ip_batch vpn 'link set '{tun0,eth0}' up' 'address add 10.8.0.1/24 dev tun0' 'address add 203.0.113.2/24 dev eth0' \
		'route add default via 203.0.113.1'
	ip netns exec vpn sysctl -qw net.ipv4.ip_forward=1
	ip netns exec vpn nft 'table ip vpn {
		chain postrouting { type nat hook postrouting priority 100; ip saddr 10.8.0.2 masquerade; }
		chain forward { type filter hook forward priority 0; iifname tun0 ip saddr != 10.8.0.2 drop; }
	}'
}

# filter_chain HOOK RULES [NAMESPACE]
filter_chain() { ${3:+ip netns exec "$3"} nft "table inet filter { chain $1 { type filter hook $1 priority 0; $2; }; }"; }

# accept_established_input IPTABLES…
accept_established_input() {
	"$@" -A INPUT -i lo -j ACCEPT
	"$@" -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
}

# Enables ufw with its default rules.  Its sysctls, modules and log would affect the machine.
ufw_enable() {
	sed -Ei 's/^(IPT_SYSCTL|IPT_MODULES)=.*/\1=/' /etc/default/ufw
	sed -i 's/^LOGLEVEL=.*/LOGLEVEL=off/' /etc/ufw/ufw.conf
	ufw --force enable
}

# ---- a firewall's files: PLACE is "host", or a network namespace ---------------------------------------------

at_place() {
	if [[ $1 == host ]]; then "${@:2}"; else nsenter --net="/run/netns/$1" "${@:2}"; fi
}

# firewall_save PLACE: the obstacles' tables, as an administrator has them in files
firewall_save() {
	local tool
	mkdir -p "/run/saved/$1"
	at_place "$1" nft list table inet filter >"/run/saved/$1/nft" 2>/dev/null || :
	for tool in iptables ip6tables iptables-legacy; do at_place "$1" $tool-save >"/run/saved/$1/$tool" 2>/dev/null || :; done
}

# firewall_reload PLACE: only ufw's own files have changed meanwhile.  A single host loads them as at a boot, without heddle's tables.
firewall_reload() {
	local tool
	[[ $1 != host ]] || nft list tables | sed -n '/ heddle/s/^/delete /p' | nft -f -
	[[ ! -s /run/saved/$1/nft ]] || at_place "$1" nft "delete table inet filter; include \"/run/saved/$1/nft\""
	for tool in iptables ip6tables iptables-legacy; do
		[[ ! -s /run/saved/$1/$tool ]] || at_place "$1" $tool-restore <"/run/saved/$1/$tool"
	done
	! grep -q ufw-before-input "/run/saved/$1/iptables" || ufw reload
}

# ---- clusters: h1, h2 and h3 are further machines on the LAN, at 192.168.1.11 to .13 -------------------------

# on_node HOST COMMAND…
on_node() { nsenter --target "$(<"/run/$1.pid")" --mount --net -- "${@:2}"; }

# retry COMMAND…: until it succeeds, for two minutes at least
retry() {
	for _ in {1..1200}; do
		! "$@" >/dev/null 2>&1 || return 0
		sleep 0.1
	done
	"$@"
}

# node_add HOST NUMBER BR_NETFILTER HAS_IPV6: a machine with netd and its own files.  Its network namespace is also /run/netns/HOST.
node_add() {
	local pid
	place_add "$1"
	ip_batch router "link add $1 master br0 up type veth peer name eth0 netns $1"
	ip_batch "$1" 'link set eth0 up' "address add 192.168.1.$2/24 dev eth0" 'route add default via 192.168.1.1'
	(($4 == 0)) || ip_batch "$1" "address add 2001:db8:1::$2/64 dev eth0" 'route add default via 2001:db8:1::1'
	# shellcheck disable=SC2016 # for the host's shell
	read -r pid < <(exec nsenter --net="/run/netns/$1" unshare --mount --propagation private sh -ec '
		for dir in /run /var/lib /etc/cni /etc/netns /etc/heddle; do mount -t tmpfs -o mode=755 tmpfs $dir; done
		mount -t sysfs sysfs /sys
		echo $$
		exec sleep infinity >/dev/null 2>&1')
	echo "$pid" >"/run/$1.pid"
	on_node "$1" sysctl -qew net.ipv4.conf.{all,default}.rp_filter=2 net.bridge.bridge-nf-call-ip{,6}tables="$3"
	echo "name = $1" | on_node "$1" tee /etc/heddle/netd.conf >/dev/null
	# shellcheck disable=SC2016 # for the host's shell
	on_node "$1" sh -c 'echo $$ >/run/netd.pid; exec netd' >"/run/$1.log" 2>&1 &
	retry on_node "$1" ask status
}

# node_join HOST
node_join() { on_node "$1" heddle cluster join "$(on_node h1 ask token.create | jq -r .token)" 192.168.1.11; }

# nodes_agree HOST…: they see each other and no further node, have the same rows, and have programmed their kernels
nodes_agree() {
	local host
	for host; do on_node "$host" ask node.list | jq -e --argjson n $# '[.nodes[] | select(.state | IN("alive", "suspect"))] | length == $n and all(.state == "alive")' || return; done
	for host; do on_node "$host" ask status; done | jq -es 'all(.networks | .programming or .publishing or .confirming | not)
		and ([.[].networks.digests // {} | to_entries[]] | group_by(.key) | all(unique | length == 1))'
}

# node_stop_netd HOST
node_stop_netd() {
	kill "$(on_node "$1" cat /run/netd.pid)"
	retry netd_is_stopped "$1"
}
netd_is_stopped() { ! on_node "$1" ask status; }

# add_failing_check HOST SERVICE: the service's new tasks stay in the state "starting"
add_failing_check() { on_node "$1" heddle service update --health-tcp 9 --health-start-period 1h "$2"; }

# node_place_add HOST CONTAINER: the links let the other functions and traffic.py find it
node_place_add() {
	local root
	root=/proc/$(<"/run/$1.pid")/root
	on_node "$1" sh -ec "ip netns add $2; nsenter --net=/run/netns/$2 sysctl -qw net.ipv6.conf.default.accept_dad=0"
	ln -s "$root/run/netns/$2" /run/netns
	ln -s "$root/etc/netns/$2" /etc/netns
}

# admit_only_private_sources HOST: as is common with ufw and Docker
admit_only_private_sources() {
	local subnet
	on_node "$1" iptables -N DOCKER-USER
	on_node "$1" iptables -I FORWARD -j DOCKER-USER
	for subnet in 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16; do
		on_node "$1" iptables -I DOCKER-USER -s $subnet -j RETURN
		on_node "$1" iptables -A DOCKER-USER -d $subnet -p tcp --syn -j DROP
	done
}
