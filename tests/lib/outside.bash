# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034 # variables for the tests
#
# outside - a host that stands for the Internet, at the uplink of a host of host.bash
#
#	   outside                      host
#	198.51.100.2 ------------- 198.51.100.1
#	2001:db8::2                2001:db8::1
#	server on port 80
#
# outside has no route to the host's networks, so whatever it can reply to was masqueraded.

HOST_IP=198.51.100.1
HOST_IP6=2001:db8::1
HOST_IP6_LONG=2001:0db8:0000:0000:0000:0000:0000:0001 # as the server writes it
OUTSIDE_IP=198.51.100.2
OUTSIDE_IP6=2001:db8::2

# serve_caller HOST 4|6 [COMMAND…]: a server on port 80 that answers with the caller's address, until the calling process ends.
# It is on the host, or in the network namespace that COMMAND enters from there.  $! is the server.
serve_caller() {
	local only=
	[[ $2 == 4 ]] || only=,ipv6only=1
	host_background "$1" "${@:3}" socat -t30 "TCP$2-LISTEN:80,reuseaddr,fork$only" "SYSTEM:echo \$SOCAT_PEERADDR" >/dev/null 2>&1
	wait_for serves_caller "$@"
}
serves_caller() { [[ -n $(on_host "$1" "${@:3}" ss "-Hltn$2" 'sport = :80') ]]; }

# outside_start HOST: create the host `outside` with its servers.  Both ends of the cable are named uplink.
outside_start() {
	host_make outside $OUTSIDE_IP $OUTSIDE_IP6
	host_link "$1" uplink outside uplink
	on_host "$1" ip address add $HOST_IP/24 dev uplink
	on_host "$1" ip address add $HOST_IP6/64 dev uplink nodad
	on_host outside ip address add $OUTSIDE_IP/24 dev uplink
	on_host outside ip address add $OUTSIDE_IP6/64 dev uplink nodad
	serve_caller outside 4
	serve_caller outside 6
}
