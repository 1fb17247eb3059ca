#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# container-lookup - which container a command takes, what an attach keeps, and when an engine is asked
#
# The engines are scripts here.  docker-typed-commands.bats and podman5-typed-commands.bats have real ones.
#
# covers: host/attachments/{container-attach,container-detach,container-find,netns-attachments}.* host/engines/find-container.c
# covers: cli/{disconnect,network-connect}.* tests/stored/member-*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # scripts and jq programs; each test is a subshell; capture sets what a command said
load ../../lib/host

ID=db0123456789db0123456789db0123456789db0123456789db0123456789db01

setup() {
	hosts_setup
	host_start a
	heddle a network create --subnet 10.71.0.0/24 front >/dev/null
	heddle a network create --subnet 10.72.0.0/24 back >/dev/null
}
teardown() { hosts_teardown; }

namespaces() { on_host a sh -ec 'for name; do ip netns add "$name"; done' - "$@"; }
attach() { heddle a attach "$@" >/dev/null; }
attached() { heddle a ps --format '{{.Name}}/{{.Network}}' | sort | xargs; }

# hold VARIABLE: the PID of a process in a new network namespace
hold() {
	read -r "$1" < <(on_host a unshare --net sh -c 'echo $$; exec sleep 1800 >/dev/null 2>&1' 3>&-)
}

# mock_podman SCRIPT
mock_podman() {
	printf '#!/bin/sh\necho "$*" >>/run/podman-ran\n%s\n' "$1" | install -D /dev/stdin "$BATS_TEST_TMPDIR/bin/podman"
	on_host a mkdir -p /run/libpod
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
}

# podman_has NAME ID PID: its only container
podman_has() {
	mock_podman "for last; do :; done; case \$last in $1 | $2) ;; *) exit 125 ;; esac
		echo '[{\"Id\": \"$2\", \"Name\": \"$1\", \"State\": {\"Pid\": $3}}]'"
}

# mock_dockerd SCRIPT: it logs each request line to /run/requests, and then runs SCRIPT as the response
mock_dockerd() {
	printf '%s\n' 'read -r line; echo "$line" >>/run/requests' "$1" | on_host a tee /run/api >/dev/null
	host_background a socat -t 600 UNIX-LISTEN:/run/docker.sock,fork EXEC:'sh /run/api' >/dev/null 2>&1
	wait_for on_host a sh -c 'ss -Hx state listening src /run/docker.sock | grep -q .'
}

@test "a name is never taken for the prefix of another" {
	namespaces web web2 c10 a-long-name-of-a-namespace
	attach --network front web2
	attach --network front c10
	attach --network front a-long-name-of-a-namespace
	fails_with 'web is on no network' heddle a detach web
	for command in detach check repair 'network disconnect front' 'network connect back'; do
		# shellcheck disable=SC2086 # words
		fails_with 'No such container: c1' heddle a $command c1
	done
	heddle a network connect back web
	heddle a detach "$(heddle a ps --quiet | grep ^a-)"
	[[ $(attached) == 'c10/front web/back web2/front' ]]
}

@test "an engine's container of that name wins over the prefix of an ID, and an exact match asks no engine" {
	local pid
	namespaces other
	hold pid
	podman_has db "${ID//db/aa}" "$pid"
	attach --network front --name "$ID" other
	heddle a check "$ID" >/dev/null
	heddle a check "${ID:0:12}" >/dev/null
	heddle a network connect back other
	heddle a network disconnect back other
	on_host a test ! -e /run/podman-ran
	fails_with "container db is on none of heddle's networks" heddle a detach db
	heddle a detach db0
	[[ -z $(attached) ]]
}

@test "a running container wins over a dead one of its name, which detach still finds" {
	local old new
	hold old
	hold new
	podman_has web "$ID" "$old"
	attach --network front web
	kill_and_wait "$old"
	podman_has web "${ID//db/aa}" "$new"
	heddle a network connect back web
	heddle a check web | grep -q '^back '
	heddle a detach web
	[[ $(attached) == web/front ]]
	heddle a detach web
	[[ -z $(attached) ]]
}

@test "the entry of a container's old namespace goes when its engine has a new one, though that is still mounted" {
	local old new
	hold old
	hold new
	on_host a ip netns attach netns-old "$old"
	podman_has web "$ID" "$old"
	attach --network front web
	kill_and_wait "$old"
	podman_has web "$ID" "$new"
	attach --network front web
	[[ $(attached) == web/front ]]
	nsenter --target "$new" --net ip link show eth0
	not on_host a ip -n netns-old link show eth0
}

@test "attach and connect give a network to the container that has the name now" {
	local old new gone
	hold old
	hold new
	podman_has web "$ID" "$old"
	attach --network front web
	# The first container is renamed, and keeps running.
	podman_has web "${ID//db/aa}" "$new"
	heddle a network connect back web
	attach --network front web
	[[ $(nsenter --target "$old" --net ip -o link show type veth | wc -l) == 1 ]]
	[[ $(nsenter --target "$new" --net ip -o link show type veth | wc -l) == 2 ]]

	hold gone
	attach --network front --name job "$gone"
	kill_and_wait "$gone"
	hold new
	podman_has job "${ID//db/bb}" "$new"
	heddle a network connect back job
	nsenter --target "$new" --net ip link show eth0
}

@test "nerdctl's container is found by its name and its ID, although its results have the ID with a namespace" {
	local pid
	add_as_nerdctl() {
		on_host a env CNI_PATH="$PLUGINS" CNI_ARGS='IgnoreUnknown=1;NERDCTL_CNI_DHCP_HOSTNAME=web' "$PY_DIR/run_conflist.py" ADD \
			/etc/cni/net.d/zz-heddle-front.conflist /var/lib/cni "default-$ID" "/proc/$pid/ns/net" >/dev/null
	}
	hold pid
	podman_has web "$ID" "$pid"
	mv "$BATS_TEST_TMPDIR"/bin/{podman,nerdctl}
	on_host a rmdir /run/libpod
	add_as_nerdctl
	heddle a network disconnect front web
	[[ -z $(attached) ]]
	add_as_nerdctl
	kill_and_wait "$pid"
	heddle a detach "$ID"
	[[ -z $(attached) ]]
}

@test "detach keeps what was attached for another container in the namespace, unless the network is named" {
	local pid
	namespaces vpn
	attach --network front vpn
	read -r pid < <(on_host a ip netns exec vpn sh -c 'echo $$; exec sleep 1800 >/dev/null 2>&1' 3>&-)
	podman_has job "$ID" "$pid"
	fails_with 'run `heddle detach --network front job`' heddle a detach job
	attach --network back job
	heddle a detach job
	[[ $(attached) == vpn/front ]]
	heddle a detach --network front job
	[[ -z $(attached) ]]
}

@test "the command docker is asked if its user has chosen another context" {
	local pid
	hold pid
	podman_has web "$ID" "$pid"
	mv "$BATS_TEST_TMPDIR"/bin/{podman,docker}
	on_host a rmdir /run/libpod
	mock_dockerd 'printf "HTTP/1.0 404\r\n\r\n{}"'
	on_host a touch /run/docker.pid
	not attach --network front web
	echo '{"currentContext": "second"}' >"$BATS_TEST_TMPDIR/config.json"
	DOCKER_CONFIG=$BATS_TEST_TMPDIR attach --network front web
}

@test "a lookup does not connect to the socket of a stopped dockerd" {
	on_host a mkdir -p /run/systemd/system
	mock_dockerd 'printf "HTTP/1.0 404\r\n\r\n{}"'
	fails_with 'there is no network namespace web' heddle a attach --network front web
	fails_with 'No such container: web' heddle a detach web
	on_host a test ! -e /run/requests
	on_host a touch /run/docker.pid
	fails_with 'No such container: web' heddle a detach web
	on_host a grep -q /containers/web/json /run/requests
}

@test "attach and connect keep the attachments of a namespace whose first process has ended" {
	local first second
	hold first
	read -r second < <(nsenter --target "$first" --net sh -c 'echo $$; exec sleep 1800 >/dev/null 2>&1' 3>&-)
	attach --name box --network front "$first"
	kill_and_wait "$first"
	fails_with 'heddle attach --name box PID' heddle a network connect back box
	attach --name box --network back "$second"
	[[ $(nsenter --target "$second" --net ip -o link show type veth | wc -l) == 2 ]]
	kill_and_wait "$second"
}

@test "a second attachment under another name, and a second namespace under one name, give a warning" {
	namespaces one two
	attach --network front one
	capture attach --network front --name more one
	[[ $status == 0 && $errout == *'warning: container more was on network front already'* ]] || fail "twice"
	heddle a detach more
	capture attach --network front:ifname=second --name more one
	[[ $status == 0 && -z $errout ]] || fail "ifname="
	capture attach --network back --name one two
	[[ $status == 0 && $errout == *'warning: another network namespace is attached as one'* ]] || fail "the name"
	[[ $(attached) == 'more/front one/back one/front' ]]
}

@test "an attach with an invalid template, or whose resolv.conf cannot be written, is rolled back" {
	host_mount_etc a
	namespaces one
	fails_with IPAddress heddle a attach --network front --network back --format '{{.IP}}' one
	on_host a sh -ec 'mkdir -p /etc/netns; mount -t tmpfs -o ro tmpfs /etc/netns'
	fails_with 'Read-only' heddle a attach --network front --resolv-conf one
	[[ -z $(attached) ]]
}

@test "a namespace that moves to a network without DNS gets the host's name servers" {
	host_mount_etc a
	on_host a sh -c 'rm -f /etc/resolv.conf; echo nameserver 192.0.2.53 >/etc/resolv.conf'
	heddle a network create --disable-dns --subnet 10.73.0.0/24 mute >/dev/null
	namespaces one
	attach --network front --resolv-conf one
	heddle a network disconnect front one
	heddle a network connect mute one
	[[ $(on_host a grep ^nameserver /etc/netns/one/resolv.conf) == 'nameserver 192.0.2.53' ]]
}

@test "an attach that has read a network before its update does not bring the former allow-list back" {
	local dir=$BATS_TEST_TMPDIR/plugins
	on_host a ip address add 192.0.2.1/32 dev lo
	heddle a network create --subnet 10.73.0.0/24 --allow-egress host jobs >/dev/null
	namespaces old new
	attach --network jobs old
	on_host a ip netns exec old ping -q -c 1 -W 10 192.0.2.1
	# The first network's plugin runs the update.
	install -D /dev/stdin "$dir/update" <<-END
		#!/bin/sh
		cat >/dev/null
		[ "\$CNI_COMMAND" = ADD ] || exit 0
		env -i '$KEEP_SANITIZER_LOG' '$HEDDLE' --cni-plugin-path '$PLUGINS' network update --allow-egress none jobs >&2 && echo '{"cniVersion": "1.0.0"}'
	END
	on_host a tee /etc/cni/net.d/first.conflist <<<'{"cniVersion": "1.0.0", "name": "first", "plugins": [{"type": "update"}]}'
	PLUGINS=$PLUGINS:$dir attach --network first --network jobs new
	not on_host a ip netns exec old ping -q -c 1 -W 1 192.0.2.1
	not on_host a ip netns exec new ping -q -c 1 -W 1 192.0.2.1
}

@test "prune and update ask the engines without the store's lock" {
	local probe='flock --nonblock /etc/cni/net.d/.heddle.lock true && echo free >>/run/lock-was || echo held >>/run/lock-was'
	heddle a network create --internal --subnet 10.73.0.0/24 closed >/dev/null
	on_host a sh -ec 'mkdir -p /var/lib/heddle/docker; ln -s closed "/var/lib/heddle/docker/$1"' - "$ID"
	mock_podman "$probe; echo []"
	mock_dockerd 'while read -r line && [ ${#line} -gt 1 ]; do :; done; '"$probe"'; printf "HTTP/1.0 200\r\n\r\n[]"'
	on_host a touch /run/docker.pid
	heddle a network update --internal=false closed
	heddle a network prune --force | grep -qx closed
	[[ $(on_host a sort -u /run/lock-was) == free ]]
	on_host a test -e /run/podman-ran
}

@test "a member's stored attachment is found by the member's name and ID" {
	local results=/var/lib/cni/results sample=$TOP_DIR/tests/stored/member-1.json
	on_host a mkdir -p $results
	for key in name member; do
		on_host a cp "$sample" "$results/$(jq -r '"\(.networkName)-\(.containerId)-\(.ifName)"' "$sample")"
		heddle a detach "$(jq -r ".heddle.$key" "$sample")"
		[[ -z $(on_host a ls $results) ]]
	done
}
