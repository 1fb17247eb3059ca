# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # podman-parity.bats sets DRIVER
#
# podman-scenarios - what a container sees and reaches, by the options of podman-network-create(1) and podman-run(1)
#
#	same ID EXPECTED COMMAND…		the command prints EXPECTED, a glob, with both drivers
#	differs ID BRIDGE HEDDLE COMMAND…	it prints one result for each; a comment with ID marks it in the manual
#
# DRIVER is the driver under test, and the name of the host on which its Podman runs.

OUTSIDE=10.99.0.3
OUTSIDE6=fd00:99::3

# ---- running ---------------------------------------------------------------------

# scenarios_prepare HOST: its name server, and the page that containers serve: their hostname and the client's address
scenarios_prepare() {
	on_host "$1" sh -ec "echo nameserver $OUTSIDE >/etc/resolv.conf; mkdir -p /run/www/cgi-bin"
	# shellcheck disable=SC2016 # for that shell
	printf '%s\n' '#!/bin/sh' 'read -r name </etc/hostname' 'printf "\r\n%s %s\n" "$name" "$REMOTE_ADDR"' |
		on_host "$1" install /dev/stdin /run/www/cgi-bin/who
}

# scenarios_run GROUP: in a subshell.  Reports every wrong result, and fails at the end.
scenarios_run() {
	trap - DEBUG ERR
	local -A PIDS=()
	local wrong=0
	HOST_IP=$(host_ip "$DRIVER") HOST_IP6=$(host_ip6 "$DRIVER")
	"scenarios_$1"
	((wrong == 0))
}

# A server may not listen yet, and aardvark-dns reloads its names in the background: a wrong result is retried.
expect() {
	local got
	WAIT_FACTOR=1 wait_for "${SCENARIO_SECONDS:-30}" result_is "${@:2}" 2>/dev/null ||
		{ echo "$1 with -d $DRIVER: '$got' instead of '$2'"; wrong=1; }
}
# result_is GLOB COMMAND…: sets $got
# shellcheck disable=SC2053 # a glob
result_is() { got=$("${@:2}" 2>&1 | xargs); [[ $got == $1 ]]; }
same() { expect "$@"; }
differs() { if [[ $DRIVER == bridge ]]; then expect "$1" "$2" "${@:4}"; else expect "$1" "$3" "${@:4}"; fi; }

# ---- Podman ------------------------------------------------------------------------

pod() { podman5 "$DRIVER" "$@"; }
# network NAME [OPTION…]
network() { pod network create --driver "$DRIVER" "${@:2}" "$1" >/dev/null; }
note_pid() { PIDS[$1]=$(on_host "$DRIVER" cat "/run/pid.$1"); }

# container NAME NETWORK [OPTION…]: a web server
container() {
	pod run --detach --name "$1" --hostname "$1" --pidfile "/run/pid.$1" --volume /run/www:/www:ro --network "$2" "${@:3}" \
		bb httpd -f -h /www >/dev/null
	note_pid "$1"
}

outcome() { if "$@" >/dev/null 2>&1; then echo accepted; else echo refused; fi; }
starts() { outcome pod run --rm --network "$@" bb true; }
inspect() { pod inspect --format "$2" "$1"; }

# ---- observations --------------------------------------------------------------------

# inside CONTAINER APPLET…: with the container's resolv.conf and hosts file, as podman exec would, but cheaper
inside() { nsenter --target "${PIDS[$1]}" --net --mount -- /bin/busybox "${@:2}"; }
ip_json() { nsenter --target "${PIDS[$1]}" --net -- ip -json "${@:3}" | jq -r "$2"; }

addresses() { ip_json "$1" '.[].addr_info[] | select(.scope == "global") | "\(.local)/\(.prefixlen)"' address show dev "${2:-eth0}"; }
address() { addresses "$@" | sed 's,/.*,,;q'; }
interfaces() { ip_json "$1" '[.[].ifname | select(test("^(lo|eth|net)"))] | sort | .[]' link; }
link_value() { ip_json "$1" ".[].$2" link show dev "${3:-eth0}"; }
# routes CONTAINER FAMILY DESTINATION
routes() { ip_json "$1" '.[] | "\(.gateway) \(.metric // 0)"' "-$2" route show "$3"; }
next_hop() { ip_json "$1" '.[].gateway' route get "$2"; }
resolv() { inside "$1" sed -n "s/^$2 //p" /etc/resolv.conf; }

# libc_address CONTAINER NAME: the address that libc finds
libc_address() { inside "$1" ping -c 1 -W 1 "$2" 2>/dev/null | sed -n 's/^PING [^(]*(\([^)]*\)).*/\1/p' | grep . || echo unknown; }
# records CONTAINER NAME TYPE: from the first server of resolv.conf
records() {
	inside "$1" nslookup -type="$3" "$2" "$(resolv "$1" nameserver | head -n 1)" 2>&1 |
		sed -n '3,$ { s/^Address: //p; s/.*name = //p; }' | sort -u
}

# fetch FROM TARGET: "SERVER CLIENT-ADDRESS", or "blocked".  FROM is a container, "host" or "outside".
fetch() {
	local enter=(inside "$1")
	[[ $1 != host ]] || enter=(on_host "$DRIVER" busybox)
	[[ $1 != outside ]] || enter=(on_host outside busybox)
	"${enter[@]}" timeout 2 wget -q -Y off -O - "http://$2/cgi-bin/who" 2>/dev/null | sed 's/::ffff://; s/[][]//g' | grep . || echo blocked
}

# ---- the list --------------------------------------------------------------------------

scenarios_one_network() {
	network web --subnet 10.81.0.0/24
	container db web:alias=sql,alias=replica
	container app web --network-alias replica
	same interfaces 'eth0 lo' interfaces db
	same first-address 10.81.0.2/24 addresses db
	same default-route '10.81.0.1 100' routes db 4 default
	same default-mtu 1500 link_value db mtu
	same inspect-address '10.81.0.2 10.81.0.1' inspect db '{{with .NetworkSettings.Networks.web}}{{.IPAddress}} {{.Gateway}}{{end}}'
	same reach-neighbour 'db 10.81.0.3' fetch app 10.81.0.2
	same reach-outside "outside $HOST_IP" fetch app $OUTSIDE
	same host-reaches-container 'db 10.81.0.1' fetch host 10.81.0.2
	same name 10.81.0.2 libc_address app db
	same name-upper-case 10.81.0.2 libc_address app DB
	same name-alias 10.81.0.2 libc_address app sql
	same name-short-id 10.81.0.2 libc_address app "$(inspect db '{{slice .ID 0 12}}')"
	same name-dns-podman 10.81.0.2 libc_address app db.dns.podman
	same name-shared '10.81.0.2 10.81.0.3' records app replica a
	same name-unknown unknown libc_address app nosuch.dns.podman
	same name-external 192.0.2.80 records app www.example.com a
	differs name-of-host 10.81.0.1 "$HOST_IP" libc_address app host.containers.internal
	differs name-reverse '*db*sql*' db.heddle.internal records app 2.0.81.10.in-addr.arpa ptr
	differs resolv-server 10.81.0.1 '169.254.53.53 169.254.53.* 169.254.53.* 169.254.53.*' resolv app nameserver
	differs resolv-search dns.podman heddle.internal resolv app search
	differs link-local 'fe80::*' '' ip_json db '.[].addr_info[].local // empty' -6 address show dev eth0
	pod stop --time 0 db >/dev/null
	same name-of-stopped unknown libc_address app db.dns.podman
	pod start db >/dev/null
	same name-after-restart 'db 10.81.0.3' fetch app db
	pod network reload app >/dev/null
	same reload 'db 10.81.0.3' fetch app db
	same remove-in-use refused outcome pod network rm web
}

scenarios_create_options() {
	network full --subnet 10.82.0.0/24 --gateway 10.82.0.9 --ip-range 10.82.0.128/25 --interface-name br7 --label team=a \
		--route 10.98.0.0/16,10.82.0.5,70 --route 10.97.0.0/16,10.82.0.6 -o mtu=1400 -o mode=managed --disable-dns
	container one full
	same ip-range 10.82.0.129/24 addresses one
	same gateway '10.82.0.9 100' routes one 4 default
	same route '10.82.0.5 70' routes one 4 10.98.0.0/16
	same route-without-metric '10.82.0.6 100' routes one 4 10.97.0.0/16
	same mtu 1400 link_value one mtu
	same interface-name 'br7 UP 10.82.0.9/24' on_host "$DRIVER" ip -4 -brief address show dev br7
	same label full pod network ls --quiet --filter label=team=a
	same disable-dns $OUTSIDE resolv one nameserver
	same ignore accepted outcome network full --ignore
	same subnet-in-use refused outcome network more --subnet 10.82.0.0/25
	same gateway-outside-subnet refused outcome network more --subnet 10.83.0.0/24 --gateway 10.84.0.1
	same unknown-option refused outcome network more -o nosuch=1

	network typed --subnet 10.83.0.1/24 --ip-range 10.83.0.50-10.83.0.60 -o no_default_route=true
	container two typed
	same host-bits 10.83.0.0/24 pod network inspect --format '{{range .Subnets}}{{.Subnet}}{{end}}' typed
	same ip-range-bounds 10.83.0.50/24 addresses two
	same no-default-route '' routes two 4 default
	same no-default-route-names 192.0.2.80 records two www.example.com a

	network dual --ipv6 --subnet 10.84.0.0/24 --subnet fd00:84::/64
	container three dual
	same dual-stack '10.84.0.2/24 fd00:84::2/64' addresses three
	same dual-stack-route 'fd00:84::1 100' routes three 6 default
	same dual-stack-name fd00:84::2 records three three aaaa
	same dual-stack-outside 'outside fd00:0099:*:000[12]' fetch three "[$OUTSIDE6]"

	network six --subnet fd00:85::/64
	container four six --network-alias vier
	same ipv6-only fd00:85::2/64 addresses four
	same ipv6-only-name fd00:85::2 libc_address four vier

	expect network-dns accepted outcome network more1 --ignore --dns $OUTSIDE
	differs ipam-none accepted refused outcome network more2 --ignore --ipam-driver none
	differs vrf accepted refused outcome network more3 --ignore -o vrf=blue
	differs unmanaged accepted refused outcome network more4 --ignore -o mode=unmanaged
	differs two-subnets accepted refused outcome network more5 --ignore --subnet 10.86.0.0/24 --subnet 10.87.0.0/24
	# The driver of Podman 6 wants a value.
	if ((PODMAN_MAJOR == 5)); then
		same bare-isolate accepted outcome network more6 --ignore -o isolate
	fi
	network automatic
	differs default-subnet '10.89.*.0/24' '10.*.0/20' pod network inspect --format '{{range .Subnets}}{{.Subnet}}{{end}}' automatic
}

scenarios_run_options() {
	network web --subnet 10.81.0.0/24 --subnet fd00:81::/64
	container one web --ip 10.81.0.77 --ip6 fd00:81::77 --mac-address 02:00:00:00:00:77 --hostname mail.example.com. \
		--add-host nas:10.1.2.3 --dns-search corp.example --dns-option ndots:2
	container two web:interface_name=net7 --dns 10.99.0.9
	same static-addresses '10.81.0.77/24 fd00:81::77/64' addresses one
	same static-mac 02:00:00:00:00:77 link_value one address
	same add-host 10.1.2.3 libc_address one nas
	same dns-search '*corp.example' resolv one search
	same dns-option ndots:2 resolv one options
	same container-interface-name 'lo net7' interfaces two
	same hostname-final-dot mail.example.com. inside one cat /etc/hostname
	same hostname-long accepted starts web --hostname "$(printf 'x%.0s' {1..64})"
	same alias-not-ascii accepted starts web --network-alias bücher
	same address-in-use refused starts web --ip 10.81.0.77
	same address-outside-subnet refused starts web --ip 10.82.0.5
	same run-dns '' records two www.example.com a
	differs host-interface-name accepted refused starts web:host_interface_name=side0
	pod pod create --name group --network web --infra-image bb --infra-command '/bin/sleep 100000' >/dev/null
	pod run --detach --pod group --volume /run/www:/www:ro bb httpd -f -h /www >/dev/null
	same pod-name '10.81.0.*' records one group a
	same pod-reached 'group *' fetch one "$(records one group a)"
}

udp_echo() { on_host outside socat -t 1 - "UDP4:$HOST_IP:$1" <<<echoed; }

scenarios_ports() {
	network web --subnet 10.81.0.0/24 --subnet fd00:81::/64
	network plain --subnet 10.82.0.0/24
	container one web -p 8080:80 -p 127.0.0.1:8081:80 -p '[::1]:8081:80' -p "$HOST_IP:8082:80" -p 9079-9081:79-81 -p 5000:5000/udp -p 80
	container two web
	container far plain -p 8090:80 -p "[$HOST_IP6]:8091:80"
	nsenter --target "${PIDS[one]}" --net -- socat UDP4-RECVFROM:5000,fork PIPE >/dev/null 2>&1 &
	local echo=$!
	same port-from-outside "one $OUTSIDE" fetch outside "$HOST_IP:8080"
	same port-by-ipv6 "one $OUTSIDE6" fetch outside "[$HOST_IP6]:8080"
	same port-from-localhost 'one 10.81.0.1' fetch host 127.0.0.1:8080
	same port-from-host 'one *' fetch host "$HOST_IP:8080"
	same port-from-neighbour 'one *' fetch two "$HOST_IP:8080"
	if ((PODMAN_MAJOR == 5)); then
		same port-from-other-network 'one *' fetch far "$HOST_IP:8080"
	else
		differs port-from-other-network-6 blocked 'one *' fetch far "$HOST_IP:8080"
	fi
	same port-at-loopback 'one 10.81.0.1' fetch host 127.0.0.1:8081
	same port-at-loopback-from-outside blocked fetch outside "$HOST_IP:8081"
	same port-at-ipv6-loopback blocked fetch host '[::1]:8081'
	same port-at-address "one $OUTSIDE" fetch outside "$HOST_IP:8082"
	same port-at-other-address blocked fetch host 127.0.0.1:8082
	same port-range "one $OUTSIDE" fetch outside "$HOST_IP:9080"
	same port-udp echoed udp_echo 5000
	same port-random "one $OUTSIDE" fetch outside "$HOST_IP:$(pod port one 80 | sed -n '/:\(808[0-2]\|9080\)$/d; s/.*://p' | head -n 1)"
	same port-in-use refused starts web -p 8080:80
	same port-beside-ipv6-address "far $OUTSIDE" fetch outside "$HOST_IP:8090"
	same port-for-ipv6-clients blocked fetch outside "[$HOST_IP6]:8090"
	kill "$echo"
	pod stop --time 0 one >/dev/null
	same port-after-stop blocked fetch outside "$HOST_IP:8080"
}

scenarios_two_networks() {
	network front --subnet 10.81.0.0/24 --subnet fd00:81::/64
	network back --subnet 10.82.0.0/24 --subnet fd00:82::/64 -o metric=50
	network slow --subnet 10.83.0.0/24 --subnet fd00:83::/64 -o metric=200
	network inner --subnet 10.84.0.0/24 --internal --route 10.98.0.0/16,10.84.0.250
	network nameless --subnet 10.85.0.0/24 --disable-dns
	container proxy front
	container db back
	container vault inner
	container app front --network back -p 8080:80
	same two-interfaces 'eth0 eth1 lo' interfaces app
	same two-names-front 10.81.0.2 records app proxy a
	same two-names-back 10.82.0.2 records app db a
	same names-of-other-network unknown libc_address proxy db.dns.podman
	same two-port "app $OUTSIDE" fetch outside "$HOST_IP:8080"
	same lower-metric 10.82.0.1 next_hop app $OUTSIDE
	same lower-metric-ipv6 fd00:82::1 next_hop app $OUTSIDE6
	pod network disconnect back app
	same disconnect-neighbour 'proxy *' fetch app proxy
	same disconnect-external 192.0.2.80 records app www.example.com a
	same disconnect-forgets unknown libc_address app db.dns.podman
	same disconnect-port "app $OUTSIDE" fetch outside "$HOST_IP:8080"
	pod network connect --alias late --ip 10.83.0.77 slow app
	same connect-alias 10.83.0.77 records app late a
	same higher-metric 10.81.0.1 next_hop app $OUTSIDE
	same higher-metric-ipv6 fd00:81::1 next_hop app $OUTSIDE6
	network detour --subnet 10.86.0.0/24 --route 10.96.0.0/16,10.81.0.9
	differs route-by-other-network accepted refused outcome pod network connect detour app

	# Equal metrics.  Podman's own driver sends the UDP reply from the other network's address.
	network side --subnet 10.80.0.0/24
	container both front -p 8081:80 -p 8081:81/udp --sysctl net.ipv4.conf.all.rp_filter=1
	pod network connect side both
	same two-port-rp-filter "both $OUTSIDE" fetch outside "$HOST_IP:8081"
	nsenter --target "${PIDS[both]}" --net -- timeout 120 "$PY_DIR/ports.py" serve both 81 >/dev/null 2>&1 &
	differs two-udp-port '*' "both 81 $OUTSIDE" on_host outside "$PY_DIR/ports.py" ask briefly udp "$HOST_IP" 8081
	kill $!

	same internal-no-default-route '' routes vault 4 default
	same internal-outside blocked fetch vault $OUTSIDE
	same internal-external-name '' records vault www.example.com a
	pod network connect inner proxy
	same internal-neighbour 'vault 10.84.0.3' fetch proxy vault
	same internal-beside-external 192.0.2.80 records proxy www.example.com a
	pod network disconnect front proxy
	same internal-left-alone 'vault 10.84.0.3' fetch proxy vault
	same internal-left-alone-external '' records proxy www.example.com a
	pod network connect nameless vault
	differs internal-beside-nameless '' 192.0.2.80 records vault www.example.com a
	pod network disconnect nameless vault
	same internal-without-nameless '' records vault www.example.com a
	container leaver nameless --network inner
	pod network disconnect inner leaver
	same disconnect-last-dns '' inside leaver grep nameserver /etc/resolv.conf
	pod restart --time 0 leaver >/dev/null
	note_pid leaver
	same disconnect-last-dns-restarted 192.0.2.80 records leaver www.example.com a

	network sandbox --subnet 10.79.0.0/24 --internal --disable-dns
	network gated --subnet 10.78.0.0/24 --gateway 10.78.0.1 --internal --disable-dns
	container cell sandbox --network gated
	host_background "$DRIVER" /bin/busybox httpd -f -p 7000 -h /run/www
	same internal-nameless-host blocked fetch cell 10.79.0.1:7000
	same internal-nameless-gateway '* 10.78.0.2' fetch cell 10.78.0.1:7000
}

scenarios_isolation() {
	local n=80 mode
	for mode in false true strict; do
		network "$mode" --subnet "10.$((++n)).0.0/24" -o "isolate=$mode"
		container "$mode" "$mode" -p "80$n:80"
	done
	network open --subnet 10.84.0.0/24 -o isolate=false
	network usual --subnet 10.85.0.0/24
	container open open
	container usual usual
	container second strict
	same isolate-false 'false *' fetch open 10.81.0.2
	same isolate-true-from-false 'true *' fetch false 10.82.0.2
	same isolate-true-to-false 'false *' fetch true 10.81.0.2
	same isolate-strict-neighbour 'strict 10.83.0.3' fetch second strict
	same isolate-strict-outside "outside $HOST_IP" fetch strict $OUTSIDE
	same isolate-strict-port "strict $OUTSIDE" fetch outside "$HOST_IP:8083"
	same isolate-strict-from-false blocked fetch false 10.83.0.2
	same isolate-strict-from-true blocked fetch true 10.83.0.2
	same isolate-strict-to-false blocked fetch strict 10.81.0.2
	if ((PODMAN_MAJOR == 5)); then
		differs isolate-default 'true *' blocked fetch usual 10.82.0.2
	else
		differs isolate-default-6 blocked 'false *' fetch usual 10.81.0.2
	fi
	differs isolate-strict-published blocked 'strict *' fetch false "$HOST_IP:8083"
}

scenarios_beside_bridge() {
	pod network create --subnet 10.81.0.0/24 old >/dev/null
	network new --subnet 10.82.0.0/24
	network inner --subnet 10.83.0.0/24 --internal
	container db old:alias=sql
	container cache new
	container app old
	pod network connect new app
	same beside-old-name 10.81.0.2 libc_address app db
	same beside-old-alias 10.81.0.2 libc_address app sql.dns.podman
	same beside-new-name 10.82.0.2 libc_address app cache
	same beside-not-member unknown libc_address cache db.dns.podman
	pod network connect inner app
	pod network disconnect new app
	same beside-internal-old-name 10.81.0.2 libc_address app db
	same beside-internal-external 192.0.2.80 records app www.example.com a
	container late old
	same beside-later-container 10.81.0.4 libc_address app late.dns.podman
	container peer new
	pod network connect old peer
	differs beside-connected-later 10.82.0.2 unknown libc_address peer cache.dns.podman.
	pod network disconnect new peer
	pod network connect new peer
	same beside-connected-again 10.82.0.2 libc_address peer cache
	container lone podman
	pod network connect inner lone
	same internal-beside-default '' records lone www.example.com a
}
