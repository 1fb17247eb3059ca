# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# lxc - LXC containers, by our hooks; see run-check

lxc_probe() { command -v lxc-start >/dev/null || { echo "lxc is not installed"; return 1; }; }
lxc_up() { :; }
# A stopped container still refers to its network, and would keep other engines from removing one of that name.
lxc_down() { on_host a find /var/lib/lxc -mindepth 2 -maxdepth 2 -name config -delete; }

# lxc_config NAME NETWORK [ip=ADDRESS] [port=PORTS]
lxc_config() {
	local network option ports=''
	network=$(network_name "$2")
	for option in "${@:3}"; do
		case $option in
		ip=*) network+=":$option" ;;
		port=*) ports=" -p ${option#port=}" ;;
		esac
	done
	on_host a mkdir -p "/var/lib/lxc/$1"
	{
		printf '%s\n' "lxc.uts.name = $1" "lxc.rootfs.path = dir:$STATE/rootfs" \
			"lxc.apparmor.profile = unconfined" "lxc.autodev = 0" "lxc.pty.max = 0" "lxc.tty.max = 0"
		if [[ $2 == host ]]; then
			echo "lxc.net.0.type = none"
		else
			sed -e "s|/usr/bin/heddle|$HEDDLE|" -e "s|lows-network -p 8080:80|$network$ports|" \
				"$TOP_DIR/conf-examples/lxc/hooks.conf"
		fi
	} | on_host a tee "/var/lib/lxc/$1/config" >/dev/null
}

lxc_start() {
	lxc_config "$@"
	lxc_run "$1"
}

lxc_run() {
	on_host a lxc-start -n "$1" -l INFO -o "$STATE/lxc.log" -d -- /bin/sleep 100000 </dev/null >/dev/null 2>&1 ||
		{ tail -n 5 "$STATE/lxc.log"; return 1; }
}

lxc_pid() { on_host a lxc-info -n "$1" -pH; }

lxc_stop() {
	on_host a lxc-stop -n "$1" -k >/dev/null 2>&1 || :
	on_host a lxc-wait -n "$1" -s STOPPED -t "$PATIENCE"
}

# post-stop has run once the monitor has exited, shortly after the container.
lxc_remove() {
	lxc_stop "$1"
	wait_for lxc_is_detached "$1"
}

lxc_is_detached() { [[ -z $(on_host a find /var/lib/cni/results -name "*-$1-*") ]]; }

# There is no daemon, so restart the containers.
lxc_restart() {
	local name
	for name; do
		lxc_remove "$name"
		lxc_run "$name"
	done
}

lxc_start_slowly() {
	lxc_config "$@"
	daemon_start a create lxc-start -n "$1" -F -- /bin/sleep 100000
}

# post-stop is not called for a killed monitor, so gc must find the stale state.
lxc_recover() { lxc_stop "$1"; }
