# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2004,SC2016,SC2034,SC2154 # associative arrays; jq programs; variables of and for the other files
#
# profile - run a row of profiles.txt, and compare its wrong cells with limits.txt
#
# The hosts a and b have the row's policy.  a has the clients' containers, and b the tasks of two services, one of them on an
# encrypted network; with the option `public`, the other is encrypted by default.
# The hosts `client` and `banned` share their LAN, and the underlay is the router and the internet.
#
# A cell is one probe of probes.py at one step.  The steps are these, or those that STEPS names:
#
#	bare		the services' ports, while a has never had a container
#	start		all probes
#	late		with that option, the policy is applied
#	rotate		the WireGuard keys change, and no datagram may be lost
#	reload, save	those of the policy
#	nft_save	the output of `nft list ruleset` is loaded
#
# From `late` on, a step runs under open connections, and all probes follow it.  Doctor may never have more than notes.

# shellcheck source=tests/scenarios/underlays/scenario.bash
. "${BASH_SOURCE[0]%/*}/scenario.bash"
# shellcheck source=tests/lib/engine.bash
. "$SCENARIOS/../../lib/engine.bash"
# shellcheck source=tests/scenarios/underlays/policies.bash
. "$SCENARIOS/policies.bash"

NUMBER+=([client]=9 [banned]=66)

# ---- the bed --------------------------------------------------------------------

probes() { python3 -S "$SCENARIOS/probes.py" "$BATS_TEST_TMPDIR/places" "$OPTIONS" "$LIMIT_CELLS" "$@"; }

# place NAME PATH: a network namespace for the probes
place() { ln -s "$2" "$BATS_TEST_TMPDIR/places/$1"; }

# serve PLACE:PORT…
serve() { read -r _ < <(probes serve "$@" 3>&- 4>&-); }

# on_both FUNCTION
on_both() { "$1" a; "$1" b; }

profile_hosts() {
	local host bridged=0
	! has_option public || HOSTS_PREFIX=198.51.100
	mkdir "$BATS_TEST_TMPDIR/places"
	place world "/proc/$UNDERLAY_PID/ns/net"
	on_underlay sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables=0
	! has_option br_netfilter || bridged=1
	for host in a b client banned; do
		machines "$host"
		on_lan "$host"
		does "$host" "ip address add 2001:db8::${NUMBER[$host]}/64 dev eth0; ip route add default via 2001:db8::fe"
		place "$host" "/proc/${HOST_PIDS[$host]}/ns/net"
	done
	unset 'OWN[client]' 'OWN[banned]'
	on_underlay sh -ec 'ip address add 2001:db8::fe/64 dev lan nodad
		ip address add 203.0.113.9/32 dev lo; ip address add 2001:db8:9::9/128 dev lo'
	does client "ip route add 10.10.0.0/24 via ${OWN[a]}; ip route add fd10::/64 via 2001:db8::1"
	for host in a b; do
		host_mount_etc "$host"
		on_host "$host" sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables=$bridged
	done
}

# network NAME NUMBER OPTION…
network() {
	local ipv6=(--ipv6 --subnet "fd$2::/64" --ip-range "fd$2::1:0/112")
	! has_option ipv4 || ipv6=()
	heddle a network create --subnet "10.$2.0.0/24" --ip-range "10.$2.0.128/25" "${ipv6[@]}" "${@:3}" "$1" >/dev/null
}

# container HOST NAME NETWORK NUMBER LAST-BYTE OPTION…
container() {
	local ipv6=(--ip6 "fd$4::$5")
	! has_option ipv4 || ipv6=()
	container_attach "$1" "$2" --network "$3" --ip "10.$4.0.$5" "${ipv6[@]}" "${@:6}"
	place "$2" "/proc/${HOST_PIDS[$1]}/root/run/netns/$2"
}

# service NAME NUMBER PORT OPTION…: an overlay network with these options, and a service with one task on b
service() {
	local ipv6=(--ip "fd$2::20")
	! has_option ipv4 || ipv6=()
	network "$1" "$2" --scope swarm "${@:4}"
	network_everywhere "$1" a b
	container b "$1-task" "$1" "$2" 12 --alias "$1-web"
	heddle a service create --network "$1" --ip "10.$2.0.20" "${ipv6[@]}" -p "$3:80" -p "$3:80/udp" "$1-web" >/dev/null
	serve "$1-task:80"
}

# ---- a firewall that lacks the rule for encrypted networks ------------------------

trial_carries() { in_container a trial ping -q -n -c 1 -W 1 "$(container_address b trial 4)" >/dev/null; }

attach_to_trial() {
	local host
	network_everywhere trial a b
	for host in a b; do container_attach "$host" trial --network trial; done
}

assert_trial_works_or_is_refused() {
	local host
	capture heddle a network create --driver overlay trial
	if ((status == 0)); then
		attach_to_trial
		wait_for 5 trial_carries || { echo 'the overlay was created, and carries nothing'; return 1; }
	else
		[[ $errout == *heddle-wg* && $errout == *4789* ]] || fail "the refusal should name the missing rule"
		for host in a b; do not heddle "$host" network inspect trial; done
	fi
}

# add_missing_rule: an overlay with default settings may be refused before it, and works after it
add_missing_rule() {
	local host
	assert_trial_works_or_is_refused
	ARGUMENT=
	on_both "policy_$POLICY"
	if ! has_conflist a trial; then
		heddle a network create --driver overlay trial
		attach_to_trial
	fi
	wait_for trial_carries
	for host in a b; do heddle "$host" detach trial; done
	wait_for heddle a network rm trial
}

# ---- the steps ------------------------------------------------------------------

ask_doctor() {
	local host
	for host in a b; do
		heddle "$host" doctor --json | tee -a "$BATS_TEST_TMPDIR/findings" |
			jq -r --arg at "$STEP doctor-$host" '.[] | select(.severity != "note") | "\($at): \(.finding)"'
	done >>"$CELLS"
}

# under_traffic COMMAND…: the connections stay open until all probes have been tried after it.  Those of a rotation end first: they
# may lose no datagram, and the burst of probes overflows the receive buffer of wireguard-go.
under_traffic() {
	local holder flag=$BATS_TEST_TMPDIR/holding
	probes hold "$STEP" "$flag" >>"$CELLS" 3>&- 4>&- &
	holder=$!
	wait_for test -e "$flag"
	"$@"
	[[ $STEP == rotate ]] || probes ask "$STEP" . >>"$CELLS"
	rm "$flag"
	wait "$holder"
	[[ $STEP != rotate ]] || probes ask "$STEP" . >>"$CELLS"
	ask_doctor
}

step_bare() { probes ask bare '^(plain|secret)-port(-host|-direct)?$' >>"$CELLS"; }

step_start() {
	network web 10
	network closed 11 --allow-egress none
	container a app web 10 2 -p 8080:80 -p 8080:80/udp
	container a db web 10 3
	container a jail closed 11 2
	container a plain-peer plain 20 11
	has_option ipv4 || container a secret-peer secret 21 11
	serve app:80
	! has_option late || return 0
	probes ask start . >>"$CELLS"
	ask_doctor
}

step_late() { ! has_option late || under_traffic on_both "policy_$POLICY"; }

has_only_new_key() { [[ $(on_host "$1" ip -brief link | grep -o '^heddle-wg[01]') == heddle-wg1 ]]; }
rotate_keys() {
	netd_ask a key.rotate '{"step": "add"}' >/dev/null
	wait_for netd_ask a key.rotate '{"step": "use"}' >/dev/null
	wait_for 60 has_only_new_key a
	wait_for 60 has_only_new_key b
}
step_rotate() { has_option tunnel || has_option ipv4 || under_traffic rotate_keys; }

step_reload() { ! declare -F "reload_$POLICY" >/dev/null || under_traffic on_both "reload_$POLICY"; }
step_save() { ! declare -F "save_$POLICY" >/dev/null || under_traffic on_both "save_$POLICY"; }

# nft cannot load its own listing of iptables' matches, nor of a table that firewalld owns.  That file then changes nothing.
load_listing() {
	does "$1" '{ echo flush ruleset; nft list ruleset; } >/run/saved.nft 2>/dev/null'
	on_host "$1" nft -f /run/saved.nft 2>/dev/null || [[ $POLICY == @(ufw|firewalld2|docker) ]]
}
step_nft_save() { under_traffic on_both load_listing; }

# ---- a row ----------------------------------------------------------------------

# count_clear_vxlan: for nothing_leaked, TCP and UDP of both families inside VXLAN on the LAN
count_clear_vxlan() {
	local rule='add rule bridge wires in udp dport 4789 @th,224,16'
	on_underlay nft "add table bridge wires; add counter bridge wires plain
		add chain bridge wires in { type filter hook prerouting priority 0; }
		$rule 0x800 @th,312,8 { 6, 17 } counter name plain; $rule 0x86dd @th,288,8 { 6, 17 } counter name plain"
}

# judge_cells ROW LIMIT-ROW LIMIT-NAME: the last two are "" without a limit
judge_cells() {
	local wrong
	wrong=$(grep -vxE -e "$LIMIT_CELLS" "$CELLS") || :
	[[ -z $wrong ]] || fail "$1 has wrong cells:"$'\n'"$wrong"
	[[ -n $2 ]] || return 0
	[[ -s $CELLS || $2 == *\? ]] || fail "$1 has no limit now: delete its line in tests/scenarios/underlays/limits.txt, and correct the manual"
	grep -qF "$3" "$BATS_TEST_TMPDIR/findings" || fail "$1: doctor does not name $3"
	grep -qF "$3" "$TOP_DIR/docs/nftables.md" "$TOP_DIR/man/heddle-firewall.8.scd" || fail "$1: the manual does not name $3"
	echo "# $1 has a stated limit: $3" >&3
}

# profile ROW
profile() {
	local limit='' name=''
	read -r _ POLICY ARGUMENT OPTIONS < <(grep "^$1\s" "$SCENARIOS/profiles.txt") || fail "no row $1"
	IFS=$'\t' read -r limit name LIMIT_CELLS < <(grep -E "^$1\??\s" "$SCENARIOS/limits.txt") || :
	[[ $ARGUMENT != - ]] || ARGUMENT=
	CELLS=$BATS_TEST_TMPDIR/cells
	profile_hosts
	has_option late || on_both "policy_$POLICY"
	cluster_form
	key_share b a >/dev/null
	repair_watch a b
	[[ $ARGUMENT != ports ]] || add_missing_rule
	service plain 20 8081
	has_option ipv4 || service secret 21 8082 -o encrypted
	! has_option public || count_clear_vxlan
	serve world:80 a:22 a:9000
	for STEP in ${STEPS:-bare start late rotate reload save nft_save}; do "step_$STEP"; done
	judge_cells "$1" "$limit" "$name"
	! has_option public || nothing_leaked || fail "$1: the probes have crossed the LAN in clear text"
}
