#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; bats sets some variables
#
# migrated-networks - a repair closes the networks that old releases have stored open
#
# covers: lib/network/conflist-migration.* tests/stored/{routed-?,block-routed-1}.conflist

bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/allow

setup() {
	hosts_setup
	host_start a
	host_mount_etc a
	allow_outside
	on_host a mkdir -p /etc/cni/net.d /etc/containers/networks
}
teardown() { hosts_teardown; }

FRONT=/etc/cni/net.d/zz-heddle-front.conflist ROUTED=/etc/cni/net.d/zz-heddle-routed.conflist
CLOSED='.heddle.routesPublished and .plugins[0].firewall.unpublished != "open"'

# store SAMPLE FILE FILTER: on one line
store() { jq -c "$3" "$TOP_DIR/tests/stored/$1" | on_host a tee "$2" >/dev/null; }
file_has() { on_host a cat "$1" | jq_true "$2"; }
repair_keeps_files() { [[ $(heddle a repair --automatic) != *' file '* ]]; }

# upgrade NETWORK: the second run changes nothing
upgrade() {
	[[ $(heddle a repair --automatic) == *"repaired file "*" of $1: "* ]]
	repair_keeps_files
}

# serve CONTAINER PORT…
serve() {
	local port
	for port in "${@:2}"; do
		host_background a ip netns exec "$1" socat "TCP6-LISTEN:$port,fork" PIPE
		disown
		wait_for_server tcp "$port" in_container a "$1"
	done
}

# is_open ADDRESS:PORT SECONDS: from outside
is_open() { in_container a far socat /dev/null "TCP:$1,connect-timeout=$2"; }

# why_says CLIENT TARGET TEXT
why_says() {
	run heddle a why "$1" "$2"
	[[ $output == *"$3"* ]] || fail "$output"
}

# runtime_add FILE CONTAINER: as a CNI runtime does, which passes on the file's plugin as it is
runtime_add() {
	container_new a "$2"
	on_host a jq '{cniVersion, name} + .plugins[0]' "$1" |
		on_host a env CNI_COMMAND=ADD CNI_CONTAINERID="$2" CNI_IFNAME=eth0 CNI_NETNS="/run/netns/$2" CNI_PATH="$PLUGINS" "$PLUGINS/bridge" >/dev/null
}

@test "a routed network that opened all ports keeps only the published ones, also for its running container" {
	in_container a far ip route add fd58::/64 via 2001:db8::10
	for filter in . '.heddle.options.isolate = "false" | .plugins[0].firewall.ingressPolicy = "open"'; do
		# Its container started with these plugins, which are today's for nat-unprotected.
		store routed-1.conflist $FRONT '.heddle.options |= map_values("nat-unprotected") + {"ip-masq": "false"} | '"$filter"
		container_attach a "web${#filter}" --network front --ip6 fd58::2 -p 8080:80
		serve "web${#filter}" 80 5432
		wait_for is_open '[fd58::2]:5432' 2
		store routed-1.conflist $FRONT "$filter"
		upgrade front
		is_open '[fd58::2]:80' 20
		run ! is_open '[fd58::2]:5432' 1
		heddle a doctor
		run -0 heddle a network update --label team=blue front
		[[ $output != *warning* ]]
		file_has $FRONT "$CLOSED"
		[[ $filter != . ]] || why_says 2001:db8::1 '[fd58::2]:5432' 'Publish the port with -p 5432'
		heddle a detach "web${#filter}"
	done
}

@test "the watcher migrates a restored file for CNI runtimes, and keeps its hand edits, owner and mode" {
	in_container a far ip route add 10.58.0.0/24 via 192.0.2.10
	store routed-1.conflist /run/backup '.mine = 1 | .plugins[0].mtu = 1400'
	on_host a sh -c 'chown 1234:1235 /run/backup && chmod 0640 /run/backup'
	# From the second time on, the migrated file is the one that was last applied.
	for time in first before-the-start watched; do
		on_host a sh -c "cp -p /run/backup /etc/cni/net.d/restored && mv /etc/cni/net.d/restored $FRONT"
		[[ $time != first ]] || heddle a repair
		[[ $time != before-the-start ]] || repair_watch a
		wait_for file_has $FRONT "$CLOSED"
	done
	file_has $FRONT '.mine == 1 and .plugins[0].mtu == 1400'
	[[ $(on_host a stat -c '%u:%g %a' $FRONT) == '1234:1235 640' ]]
	runtime_add $FRONT web
	serve web 5432
	on_host a socat /dev/null TCP:10.58.0.2:5432
	run ! is_open 10.58.0.2:5432 1
}

@test "a conflist in another directory is migrated, also by a rootless user, and a file of Podman is closed as it is read" {
	local dir=/run/home/.config/cni/net.d
	on_host a mkdir -p $dir
	store routed-1.conflist $dir/zz-heddle-front.conflist .
	heddle a --cni-conf-dir $dir repair
	file_has $dir/zz-heddle-front.conflist "$CLOSED"
	store routed-1.conflist $dir/zz-heddle-front.conflist .
	on_host a chown -R 1234 /run/home
	# It fails in the steps that need root.
	run on_host a setpriv --reuid 1234 --regid 1234 --clear-groups env HOME=/run/home NETCONFPATH=$dir "$HEDDLE" repair
	file_has $dir/zz-heddle-front.conflist "$CLOSED"

	in_container a far ip route add 10.7.1.0/24 via 192.0.2.10
	store podman-2.json /etc/containers/networks/tunnelled.json '.options = {"com.docker.network.bridge.gateway_mode_ipv4": "routed"}'
	container_attach a web --network tunnelled --ip 10.7.1.2 -p 8080:80
	serve web 80 5432
	is_open 10.7.1.2:80 20
	run ! is_open 10.7.1.2:5432 1
}

@test "only the routed family loses its NAT, in a chained portmap too; an update migrates, and a dry run does not" {
	store routed-1.conflist $FRONT 'del(.heddle.options["com.docker.network.bridge.gateway_mode_ipv4"], .plugins[0].portmap) |
		.plugins[0].ipMasq = true | .plugins += [{type: "portmap"}]'
	[[ $(heddle a repair --dry-run) == *'would repair file '* ]]
	file_has $FRONT "$CLOSED | not"
	heddle a network update --label team=blue front
	file_has $FRONT "$CLOSED"' and all(.plugins[]; .routedV6 and .routedV4 == null)'
}

@test "a label, a hand edit of a current file, and a file that 3.0.0 has migrated are left alone" {
	heddle a network create --label gateway_mode=routed -o gateway_mode=nat-unprotected labelled
	store routed-2.conflist $FRONT .
	repair_keeps_files
	heddle a doctor
	store routed-2.conflist $FRONT '.plugins[0].firewall.unpublished = "open"'
	store block-routed-1.conflist $ROUTED '.plugins[0].firewall.blockRoutedExcept |= reverse'
	repair_keeps_files
}

@test "root's link is followed, but not another user's link to root's file" {
	store routed-1.conflist /run/target .
	on_host a sh -c "ln -s /run/target $FRONT && chown -h 1234 $FRONT"
	run -0 heddle a repair --automatic
	[[ $output == *'left file '*'a symlink of a user who does not own that file'* ]]
	file_has /run/target "$CLOSED | not"
	on_host a chown -h 0 $FRONT
	upgrade front
	on_host a test -L $FRONT
	file_has /run/target "$CLOSED"
}

@test "block-routed-except no longer exempts the network's own subnets, unless it names them" {
	exemptions() { on_host a cat $ROUTED | jq -c '[.plugins[0].firewall.blockRoutedExcept[].cidr]'; }
	store block-routed-1.conflist $ROUTED .
	runtime_add $ROUTED before
	in_container a before ip address add 10.60.0.200/32 dev eth0
	serve before 80
	wait_for is_open 10.60.0.200:80 2
	upgrade routed
	[[ $(exemptions) == '["10.200.0.0/24"]' ]]
	runtime_add $ROUTED after
	run ! is_open 10.60.0.200:80 1
	why_says 192.0.2.1 10.60.0.200:80 'block-routed-except=10.200.0.0/24,10.60.0.200/32 routed'

	heddle a network update -o block-routed-except=10.200.0.0/24,10.60.0.0/24 routed
	runtime_add $ROUTED named
	is_open 10.60.0.200:80 20
	repair_keeps_files

	store block-routed-1.conflist $ROUTED '.heddle.options["block-routed-except"] = "none" | del(.plugins[0].firewall.blockRoutedExcept[1])'
	upgrade routed
	[[ $(exemptions) == '[]' ]]
}
