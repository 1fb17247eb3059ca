# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # host.bash sets them
#
# reach - containers that come back at each boot of a machine of systemd.bash, and which of them reach each other
#
# Each container serves port 80.  py/reach.py describes the lines of places and of connections.

# The command in each container.  It ends with the container's name, by which reach_places finds it.
REACH_SERVER=(/bin/busybox httpd -f -p 80 -r)

# reach_install_namespaces DISK PORT NETWORK…: attach-namespaces.service, which runs bin/attach-namespaces
reach_install_namespaces() {
	install -D -t "$1/image/usr/bin" "$BIN_DIR/attach-namespaces"
	cat >"$1/kept/etc/systemd/system/attach-namespaces.service" <<-END
		[Unit]
		Description=plain namespaces with a network
		Wants=heddle-netd.service
		After=heddle-netd.service
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		KillMode=none
		ExecStart=attach-namespaces ${*:2}
	END
}

# reach_run HOST docker|podman NAME NETWORK [PORT]: a container of the image bb
reach_run() {
	local engine=(on_machine "$1" podman)
	[[ $2 == podman ]] || engine=(machine_docker "$1")
	# busybox ignores SIGTERM as PID 1, and engines wait 10 s for it to exit.
	"${engine[@]}" run --detach --restart always --stop-signal KILL --name "$3" --network "$4" ${5:+--publish "$5:80"} \
		bb:latest "${REACH_SERVER[@]}" "$3" >/dev/null
}

# reach_places HOST: "NAME NETNS" for each of its containers
reach_places() {
	local pid name
	while read -r pid name; do
		echo "$name /proc/${HOST_PIDS[$1]}/root/proc/$pid/ns/net"
	done < <(on_machine "$1" pgrep --list-full --full "^${REACH_SERVER[*]} " | sed 's/ .* / /')
}

# reach_probe SUBNET… <PLACES: print the connections that work
reach_probe() { /usr/bin/python3 "$PY_DIR/reach.py" "$@"; }

# reach_pairs SUBNET NAME…: what reach_probe prints for containers that reach one another
reach_pairs() {
	local from to
	for from in "${@:2}"; do
		for to in "${@:2}"; do
			[[ $from == "$to" ]] || echo "$from $to $1"
		done
	done
}
