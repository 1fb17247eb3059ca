# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # for inner shells; capture sets variables
#
# upgrade - what an upgrade must do to the units of machine a (systemd.bash), however heddle is installed
#
#	upgrade_read_units < <(on_machine a dpkg -L heddle)
#	assert_upgrade_keeps_running COMMAND…
#	assert_upgrade_keeps_stopped COMMAND…

unit_property() { on_machine a systemctl show -P "$2" "$1"; }

# upgrade_read_units <PATHS: sets UNITS to the units among the installed files, without aliases and one-shot services
upgrade_read_units() {
	local unit
	UNITS=()
	while read -r unit; do
		[[ $(unit_property "$unit" Id) != "$unit" || $(unit_property "$unit" Type) == oneshot ]] || UNITS+=("$unit")
	done < <(sed -n 's,.*/systemd/system/,,p')
	[[ ${UNITS[*]} == *heddle-repair.service* ]]
}

# upgrade_start_units: all of them, and heddle-docker-sync as for a Docker that is not docker.service
upgrade_start_units() {
	on_machine a mkdir -p /var/snap/docker
	on_machine a systemctl start "${UNITS[@]}"
}

# upgrade_start_clients: a container with a short DHCP lease, and a user who may join a network
upgrade_start_clients() {
	on_machine a bash -e <<-'END'
		ip link add lan0 up type bridge forward_delay 0
		ip address add 192.168.77.1/24 dev lan0
		printf '%s\n' 'interface lan0' {start,end}' 192.168.77.2' 'lease_file /dev/null' 'min_lease 1' 'option lease 10' \
			'option subnet 255.255.255.0' >/run/udhcpd.conf
		systemd-run -q -p StandardError=file:/run/udhcpd.log busybox udhcpd -f -I 192.168.77.1 -a 10 /run/udhcpd.conf
		heddle network create --subnet 192.168.78.0/24 shared
		echo '{ "cniVersion": "1.0.0", "name": "lan", "plugins": [{ "type": "bridge", "bridge": "lan0", "ipam": { "type": "dhcp" } }] }' \
			>/etc/cni/net.d/lan.conflist
		ip netns add leased
		heddle attach --network lan leased
		useradd upgrader
		mkdir -p /etc/heddle
		echo 'upgrader shared' >>/etc/heddle/users
	END
}

count_dhcp_acks() { on_machine a grep -c 'sending ACK' /run/udhcpd.log; }
has_more_dhcp_acks() { (($(count_dhcp_acks) > $1)); }

# unit_runs_installed_program UNIT: the link of a replaced program ends in " (deleted)"
unit_runs_installed_program() {
	local program
	program=$(on_machine a readlink "/proc/$(unit_property "$1" MainPID)/exe") && [[ $program != *' (deleted)' ]]
}

# assert_upgrade_keeps_running COMMAND…: it restarts each service, and no socket or timer; the clients are served afterwards
assert_upgrade_keeps_running() {
	local unit
	local -A invocations
	upgrade_start_units
	upgrade_start_clients
	for unit in "${UNITS[@]}"; do invocations[$unit]=$(unit_property "$unit" InvocationID); done
	"$@"
	for unit in "${UNITS[@]}"; do
		if [[ $unit == *.service ]]; then
			wait_for unit_runs_installed_program "$unit" || fail "$unit does not run the new program"
		else
			on_machine a systemctl -q is-active "$unit" || fail "$unit was stopped"
			[[ $(unit_property "$unit" InvocationID) == "${invocations[$unit]}" ]] || fail "$unit was restarted"
		fi
	done
	wait_for has_more_dhcp_acks "$(count_dhcp_acks)"
	on_machine a systemd-run -q -u users-container --uid upgrader unshare -Urn sleep infinity
	wait_for on_machine a pgrep -u upgrader -x sleep
	on_machine a setpriv --reuid upgrader --regid upgrader --clear-groups \
		heddle attach --network shared --name box "$(unit_property users-container MainPID)"
	on_machine a ping -c 1 -w 60 192.168.78.2
}

# assert_upgrade_keeps_stopped COMMAND…: it starts no optional unit, whether enabled, disabled or masked, and does not complain
assert_upgrade_keeps_stopped() {
	local unit optional=()
	for unit in "${UNITS[@]}"; do
		[[ $unit == heddle-@(repair.service|docker.*) ]] || optional+=("$unit")
	done
	on_machine a systemctl enable heddle-dhcp.service heddle-users.socket heddle-gc.timer
	on_machine a systemctl disable heddle-netd.service heddle-docker-sync.service
	on_machine a systemctl stop "${optional[@]}"
	on_machine a systemctl mask heddle-host-names.service
	capture "$@"
	[[ $status -eq 0 && $output$errout != *Failed* ]] || fail "the upgrade has complained"
	for unit in "${optional[@]}"; do
		[[ $(unit_property "$unit" ActiveState) == @(inactive|failed) ]] || fail "$unit was started"
	done
}
