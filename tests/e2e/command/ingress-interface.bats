#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats sets some variables
#
# ingress-interface - dev= in an ingress list.  The host b reaches a by the LAN and by vpn0.
#
# covers: lib/firewall/lists/allow-{match,rules}.* host/repair/list-verdict.* host/why/allow-list-steps.* cli/doctor/allow-lists.c

load ../../lib/cluster
load ../../lib/traffic

setup() { hosts_setup; }
teardown() { stop_listeners; hosts_teardown; }

add_vpn() {
	host_link a vpn0 b vpn0
	on_host a sh -ec 'ip address add 10.77.0.1/24 dev vpn0; ip address add fd77::1/64 dev vpn0 nodad'
	on_host b sh -ec 'ip address add 10.77.0.2/24 dev vpn0; ip address add fd77::2/64 dev vpn0 nodad'
}

answers_only_by_vpn() {
	wait_for connects b 10.77.0.1 8080
	wait_for connects b fd77::1 8080
	not connects b "$(host_ip a)" 8080
	not connects b "$(host_ip6 a)" 8080
}

is_established() { [[ $(on_host a conntrack -L -p tcp --state ESTABLISHED -d "$1" 2>/dev/null) == *dport=8081* ]]; }
has_logged() { heddle a network log web | grep -F "$1"; }

@test "a port answers only by the listed interface, which may come later; why, doctor, the log and an update understand that" {
	local address
	host_start a b
	fails_with 'needs a local network' heddle a network create --scope swarm --allow-ingress dev=vpn0 wide
	heddle a network create --ipv6 --allow-ingress dev=vpn0:8080 web
	container_attach a app --network web -p 8080:90 -p 8081:80
	track_namespace app a app
	listen app 90
	container_serve a app PIPE
	not connects b "$(host_ip a)" 8080
	fails_with 'through vpn0, but that interface does not exist' heddle a why "$(host_ip b)" "$(host_ip a):8080"
	heddle a doctor | grep 'arrives by vpn0, but that interface does not exist'

	add_vpn
	answers_only_by_vpn
	heddle a why 10.77.0.2 10.77.0.1:8080
	fails_with 'depends on the client: the list allow-ingress of network web allows this port through vpn0' heddle a why outside "$(host_ip a):8080"
	fails_with 'is not the one by which this client arrives' heddle a why "$(host_ip b)" "$(host_ip a):8080"
	[[ $output == *"--allow-ingress-add $(host_ip b):8080 web"* ]]
	heddle a network update --allow-ingress-add "$(host_ip b):8080" web
	wait_for connects b "$(host_ip a)" 8080
	fails_with '--allow-ingress-add dev=vpn0:8081 web' heddle a why 10.77.0.2 10.77.0.1:8081
	not connects b 10.77.0.1 8081
	wait_for has_logged 10.77.0.2
	heddle a network inspect -f '{{.AllowLists.SuggestedIngress}}' web | grep -F dev=vpn0:8081

	heddle a network update --allow-ingress-add "dev=vpn0:8081,$(host_ip b):8081" web
	heddle a network inspect web | jq_true '.[0].AllowLists.Refused | length > 0 and all(.Port == 8080)'
	for address in 10.77.0.1 "$(host_ip a)"; do
		host_background b socat -u "TCP:$address:8081" /dev/null
		wait_for is_established "$address"
	done
	heddle a network update --json --allow-ingress dev=vpn0 web | jq_true '.endedConnections == 1'
	is_established 10.77.0.1

	on_host a ip link delete vpn0
	add_vpn
	accept_in_all_chains a eth0
	answers_only_by_vpn
	# The VPN's address is of no use on the LAN.
	on_host b ip route add 10.77.0.1 via "$(host_ip a)" src 10.77.0.2
	not connects b 10.77.0.1 8080
}
