#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle install: engines pick up the settings that it writes, and users' own settings are preserved
#
# dhcpcd, which must ignore container interfaces, is a mock; one test uses the real one.  The engines run on a
# host of namespaces whose /etc is a copy of the machine's.  Debian 12 has no CRI-O, so its drop-in is only inspected.
#
# covers: cli/install/* host/base/toml-edit.* cli/oci-{drain-wrapper,runtime-args}.* host/networks/netavark.* init/networkd/*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell
bats_require_minimum_version 1.5.0
load ../../lib/host

setup() {
	hosts_setup
	host_make a
	on_host a mkdir -p /run/lock /run/netns /var/lib/cni
	# Tests read and edit the host's /etc from outside.
	ROOT=$BATS_TEST_TMPDIR/root
	mkdir -p "$ROOT/etc"
	cp -a /etc/. "$ROOT/etc"
	rm -rf "$ROOT"/etc/{containers/containers.conf.d,docker,cni,lxc/heddle.conf}
	on_host a mount --bind "$ROOT/etc" /etc
}

teardown() {
	# dhcpcd gets no signal when its parent exits.
	[[ ! -e $BATS_TEST_TMPDIR/dhcpcd ]] || kill "$(<"$BATS_TEST_TMPDIR/dhcpcd")" || :
	hosts_teardown
}

install() { capture heddle a install --engine "$@"; }

written() {
	install "$@" --write
	assert_ok
	[[ $out == *": written"* ]] || fail "it should be written"
	install "$@" --write
	assert_ok
	[[ $out == *": as it should be"* ]] || fail "a second time there is nothing to do"
}

undone() {
	install "$@" --undo
	assert_ok
	[[ $out == *": undone"* ]] || fail "it should be undone"
	install "$@" --undo
	assert_ok
}

# etc_files: list the files in /etc, with their content
etc_files() { (cd "$ROOT/etc" && find . -type f -exec sha256sum {} + | sort -k 2); }

assert_etc_is() { diff <(echo "$1") <(etc_files) || fail "what was in /etc is not as before"; }

# podman_is VERSION: fake the output of `podman --version`
podman_is() {
	mkdir -p "$BATS_TEST_TMPDIR/bin"
	printf '#!/bin/sh\necho podman version %s\n' "$1" >"$BATS_TEST_TMPDIR/bin/podman"
	chmod +x "$BATS_TEST_TMPDIR/bin/podman"
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
}

@test "Podman uses the CNI backend with heddle's plugins" {
	[[ $(podman --version) == *' 4.'* ]] || skip "this Podman has no CNI: $(podman --version)"
	local before podman=(podman --cgroup-manager cgroupfs info --format)
	before=$(etc_files)
	install podman
	assert_ok
	[[ $out == *"50-heddle.conf should have:"*'network_backend = "cni"'* ]] || fail "it should be shown"
	assert_etc_is "$before"

	written podman
	[[ $(on_host a "${podman[@]}" '{{.Host.NetworkBackend}}') == cni ]]
	on_host a podman --cgroup-manager cgroupfs network create --subnet 10.77.0.0/24 n >/dev/null
	[[ $(on_host a podman --cgroup-manager cgroupfs network ls --format '{{.Name}}') == *n* ]] ||
		fail "podman should find the plugins of a network"
	install podman --json
	[[ $(jq -r '.files[0].state' <<<"$out") == there ]] || fail "it is there"
	undone podman
	on_host a rm -rf /etc/cni # Podman's
	assert_etc_is "$before"
}

@test "a Podman without CNI gets the directory of the driver" {
	local file=$ROOT/etc/containers/containers.conf.d/50-heddle.conf driver
	driver=$(dirname "$HEDDLE")/netavark
	podman_is 4.3.1
	# With the driver installed, Podman 4 lists heddle's networks before it can use them.
	heddle a network create web
	mkdir -p "$ROOT/etc/containers/networks"
	echo '{"name": "web", "driver": "heddle"}' >"$ROOT/etc/containers/networks/web.json"
	notes() { heddle a doctor --json | jq -r '.[] | select(.check == "podman") | "\(.severity): \(.fix)"'; }
	[[ $(notes) == 'note: heddle install --engine podman --write' ]] || fail "doctor should name the missing step"
	printf '[network]\nnetwork_backend = "cni"\n' >"$ROOT/etc/containers/containers.conf"
	[[ -z $(notes) ]] || fail "the administrator has chosen CNI"
	rm "$ROOT/etc/containers/containers.conf"
	rm "$ROOT/etc/containers/networks/web.json"
	written podman # as before the system was upgraded
	echo '{"name": "web", "driver": "heddle"}' >"$ROOT/etc/containers/networks/web.json"
	[[ -z $(notes) ]] || fail "that step is done"
	rm "$ROOT/etc/containers/networks/web.json"
	podman_is 5.4.2
	capture heddle a doctor --json
	[[ $(jq -r '.[] | select(.check == "podman").fix' <<<"$out") == "heddle install --engine podman --write" ]] ||
		fail "doctor should tell why Podman refuses all commands"
	written podman
	[[ $(<"$file") == *"netavark_plugin_dirs = [\"$driver\", "*'"/usr/lib/netavark"]'* ]] || fail "ours comes first"
	! grep -q cni "$file" || fail "such a Podman does not start with the backend cni"
	undone podman

	# With another root directory Podman is not queried, and the driver must exist.
	capture "$HEDDLE" --cni-plugin-path "$PLUGINS" install --engine podman --root "$ROOT" --netavark
	((status == 1)) || fail "there are no plugins below that root"
	command install -D -t "$ROOT/$PLUGINS" "$PLUGINS/bridge"
	capture "$HEDDLE" --cni-plugin-path "$PLUGINS" install --engine podman --root "$ROOT" --netavark
	[[ $errout == *"driver for it is not in $ROOT/usr/lib/netavark"* ]] || fail "it should say what is missing"
	command install -D -t "$ROOT/usr/lib/netavark" "$driver/heddle"
	capture "$HEDDLE" --cni-plugin-path "$PLUGINS" install --engine podman --root "$ROOT" --netavark
	assert_ok
	[[ $out == *'netavark_plugin_dirs = ["/usr/lib/netavark", '* ]] || fail "it should be found"
}

@test "before Podman is installed its settings are not guessed" {
	mkdir "$BATS_TEST_TMPDIR/none"
	capture on_host a env PATH="$BATS_TEST_TMPDIR/none" "$HEDDLE" --cni-plugin-path "$PLUGINS" install --engine podman --write
	[[ $status == 1 && $errout == *"install it first"* ]] || fail "it should say what is missing"
	[[ ! -e $ROOT/etc/containers/containers.conf.d ]] || fail "it has written settings"
}

# podman_with_netavark: 4.3.1 as Debian 12 installs it; its containers are in $BATS_TEST_TMPDIR/containers
podman_with_netavark() {
	podman_is 4.3.1
	cat >"$BATS_TEST_TMPDIR/bin/podman" <<-END
		#!/bin/sh
		case \$1 in
		--version) echo podman version 4.3.1 ;;
		info) [ "\$CONTAINERS_CONF" != /dev/null ] && grep -qs '"cni"' /etc/containers/containers.conf.d/50-heddle.conf &&
			echo cni || echo netavark ;;
		ps) cat "$BATS_TEST_TMPDIR/containers" ;;
		esac
	END
	on_host a mkdir -p /etc/containers/networks
	on_host a sh -c 'cat >/etc/containers/networks/shop.json' <<-'END'
		{ "name": "shop", "driver": "bridge", "network_interface": "podman1", "dns_enabled": true,
		  "subnets": [ { "subnet": "10.61.0.0/24", "gateway": "10.61.0.1" } ] }
	END
}

# podman_has STATE NETWORK: a container `seller`, besides one on the host's own network
podman_has() {
	jq -n --arg state "$1" --arg network "$2" '[ { Names: [ "seller" ], State: $state, Networks: [ $network ] },
		{ Names: [ "plain" ], State: "running", Networks: [] } ]' >"$BATS_TEST_TMPDIR/containers"
}

@test "Podman 4 is switched from netavark and back only if all its containers can restart" {
	local net=$ROOT/etc/cni/net.d/zz-heddle-shop.conflist before verb
	podman_with_netavark
	before=$(etc_files)
	for verb in --write --undo; do
		podman_has running shop
		install podman "$verb"
		((status == 1)) || fail "$verb: the container would lose its network"
		[[ $errout == *"podman stop seller" ]] || fail "$verb: it should say what to stop: $errout"
		podman_has exited lan
		install podman "$verb"
		((status == 1)) || fail "$verb: the container would not start again"
		[[ $errout == *"seller"*"its network lan is for "*"podman rm seller" ]] || fail "$verb: it should say why: $errout"
		podman_has exited shop
		[[ $verb == --undo ]] || written podman
		[[ $(jq -c '.plugins[0] | [.bridge, .ipam.ranges[0][0].subnet]' "$net") == '["podman1","10.61.0.0/24"]' ]]
	done
	undone podman
	assert_etc_is "$before"
}

@test "--undo protects running containers if only containers.conf selects netavark" {
	podman_with_netavark
	podman_has exited shop
	written podman
	# Without any settings, this Podman chooses CNI.
	sed -i 's/echo netavark/echo cni/' "$BATS_TEST_TMPDIR/bin/podman"
	printf '[network]\nnetwork_backend = "netavark"\n' >"$ROOT/etc/containers/containers.conf"
	podman_has running shop
	install podman --undo
	[[ $status == 1 && $errout == *"podman stop seller" ]] || fail "the container would lose its network"
	sed -i s/netavark/cni/ "$ROOT/etc/containers/containers.conf"
	undone podman
}

@test "Podman's backend is not changed while podman ps fails" {
	local before
	podman_with_netavark
	before=$(etc_files)
	install podman --write
	((status == 1)) || fail "containers may be running"
	[[ $errout == *"podman ps --all failed"* ]] || fail "it should say why: $errout"
	assert_etc_is "$before"
}

@test "an --undo that is refused for an edited drop-in keeps Podman's networks" {
	podman_with_netavark
	podman_has exited shop
	written podman
	echo 'dns_bind_port = 5300' >>"$ROOT/etc/containers/containers.conf.d/50-heddle.conf"
	install podman --undo
	((status == 1)) || fail "it should be refused"
	[[ -e $ROOT/etc/cni/net.d/zz-heddle-shop.conflist ]] || fail "Podman still uses CNI, and needs the network"
}

# refused_by FILE KEY ARGUMENT…: both forms of the command fail, naming the file and the key
refused_by() {
	local verb
	for verb in '' --write; do
		install "${@:3}" ${verb:+"$verb"}
		((status == 1)) || fail "it should not be ${verb:-shown}"
		[[ $errout == *"$1 is read later, and its $2 replaces that of heddle: set $2 = "* ]] || fail "it should name both"
	done
}

# obey FILE [TABLE]: follow the message's advice
obey() {
	local line=${errout##*: set }
	on_host a sh -c 'cat >"$0"' "$1" <<<"[${2:-network}]"$'\n'"${line%% there, or*}"
}

@test "a later drop-in is reported if it overrides heddle's settings, but not if it appends to a list" {
	local dir=/etc/containers/containers.conf.d crio=/etc/crio/crio.conf.d before
	podman_is 4.3.1
	on_host a mkdir -p "$dir" "$crio"
	on_host a sh -c 'echo "[network]
		network_backend = \"netavark\"" >"$0/60-site.conf"' "$dir"
	before=$(etc_files)
	refused_by "$dir/60-site.conf" network_backend podman
	assert_etc_is "$before"
	obey "$dir/60-site.conf"
	written podman
	# Now heddle's drop-in exists, and another file sorts after it.
	on_host a sh -c 'printf "[network]\ncni_plugin_dirs = [ # ours\n  \"/opt/cni/bin\" ]\n" >"$0/70-site.conf"' "$dir"
	refused_by "$dir/70-site.conf" cni_plugin_dirs podman
	on_host a sh -c 'printf "[network]\ncni_plugin_dirs = [\"/opt/cni/bin\", {append=true}]\n" >"$0/70-site.conf"' "$dir"
	install podman --write
	assert_ok
	on_host a mv "$dir/70-site.conf" "$dir/40-site.conf"
	on_host a sh -c 'echo "[network]
		cni_plugin_dirs = [\"/opt/cni/bin\"]" >"$0/40-site.conf"' "$dir"
	undone podman
	written podman

	on_host a sh -c 'echo "[crio.network]
		plugin_dirs = [\"/opt/other\"]" >"$0/99-site.conf"' "$crio"
	refused_by "$crio/99-site.conf" plugin_dirs crio
	obey "$crio/99-site.conf" crio.network
	written crio
}

@test "reports the networks of a Podman installed under another prefix" {
	podman_is 5.8.2
	mkdir -p "$BATS_TEST_TMPDIR/share/containers"
	install podman
	assert_ok
	[[ $out != *--podman-conf-dir* ]] || fail "its networks are at the usual place"
	printf '[network]\nnetwork_config_dir = "/opt/conda/etc/cni/net.d/"\n' >"$BATS_TEST_TMPDIR/share/containers/containers.conf"
	install podman
	assert_ok
	[[ $out == *'heddle --podman-conf-dir /opt/conda/etc/cni/net.d/ network ls'* ]] || fail "they are not"
}

@test "an edited drop-in is left unchanged" {
	local file=$ROOT/etc/containers/containers.conf.d/50-heddle.conf verb
	podman_is 4.3.1
	written podman
	echo 'dns_bind_port = 5300' >>"$file"
	for verb in --write --undo; do
		install podman "$verb"
		((status == 1)) || fail "$verb should be refused"
		[[ $errout == *"50-heddle.conf was edited, or not written by heddle install"* ]] || fail "it should say why"
		grep -q dns_bind_port "$file"
	done
	sed -i '/dns_bind_port/d' "$file"
	# A drop-in written with other options still counts as heddle's.
	capture on_host a "$HEDDLE" --cni-plugin-path "$PLUGINS:/usr/lib/cni" install --engine podman --write
	assert_ok
	[[ $(<"$file") == *"\"$PLUGINS\", \"/usr/lib/cni\"]"* ]] || fail "the new options should be there"
	undone podman
}

# containerd_dump: the effective settings, quoted as in containerd 1
containerd_dump() { on_host a containerd config dump | tr "'" '"'; }

@test "containerd's CRI runs heddle's plugins, and --undo restores its config" {
	local before config=$ROOT/etc/containerd/config.toml
	cat >"$config" <<-'END'
		version = 2
		[plugins]
		  [plugins."io.containerd.grpc.v1.cri"]
		    sandbox_image = "example.org/pause" # ours
		    [plugins."io.containerd.grpc.v1.cri".cni]
		      bin_dir = "/usr/lib/cni" # Debian's
		      max_conf_num = 1
	END
	before=$(etc_files)
	written containerd
	[[ $(grep -c . "$config") == 9 ]] || fail "two lines more: $(<"$config")"
	# As containerd reads it.
	containerd_dump >"$BATS_TEST_TMPDIR/dump"
	grep -qE "bin_dirs? = .*\"$PLUGINS\"" "$BATS_TEST_TMPDIR/dump"
	grep -qF 'conf_dir = "/etc/cni/net.d"' "$BATS_TEST_TMPDIR/dump"
	grep -qE 'sandbox(_image)? = "example.org/pause"' "$BATS_TEST_TMPDIR/dump"
	undone containerd
	assert_etc_is "$before"
}

@test "the command that install prints for ctr puts the plugins into /opt/cni/bin" {
	on_host a mount -t tmpfs none /opt
	install containerd
	on_host a sh -ec "$(sed -n 's/^ctr run --cni .*, run: //p' <<<"$out")"
	on_host a cmp /opt/cni/bin/bridge "$PLUGINS/bridge"
}

@test "a containerd config is created if missing, and removed by --undo" {
	local before
	rm -r "$ROOT/etc/containerd"
	before=$(etc_files)
	written containerd
	containerd_dump | grep -qE "bin_dirs? = .*\"$PLUGINS\""
	undone containerd
	assert_etc_is "$before"
}

# containerd_imports LINE…: make config.toml import a file of these lines, both in the engine's newest config version
containerd_imports() {
	local version=2 table='[plugins."io.containerd.grpc.v1.cri".cni]'
	if [[ $(containerd --version) == */v2* ]]; then
		version=3 table='[plugins."io.containerd.cri.v1.runtime".cni]'
	fi
	mkdir -p "$ROOT/etc/containerd/conf.d"
	printf 'version = %s\nimports = ["/etc/containerd/conf.d/*.toml"]\n' $version >"$ROOT/etc/containerd/config.toml"
	printf '%s\n' "version = $version" "${@/#\[cni]/$table}" >"$ROOT/etc/containerd/conf.d/20-site.toml"
}

@test "an imported containerd file that keeps pods off heddle is reported with a fix" {
	local key='bin_dir = "/usr/lib/cni"' before advice
	[[ $(containerd --version) != */v2* ]] || key='bin_dirs = ["/srv/cni"]'
	containerd_imports '[cni]' "$key"
	before=$(etc_files)
	install containerd --write
	((status == 1)) || fail "heddle's settings would have no effect, or the CRI would not start"
	[[ $errout == *"imports /etc/containerd/conf.d/20-site.toml, "* ]] || fail "the file should be named"
	assert_etc_is "$before"
	advice=$(sed -nE 's/.*: set (.*) and (conf_dir = .*) there.*/\1\n\2/p' <<<"$errout")
	containerd_imports '[cni]' "$advice"
	written containerd
	containerd_dump | grep -qE "bin_dirs? = .*\"$PLUGINS\""
	undone containerd

	containerd_imports 'disabled_plugins = ["io.containerd.grpc.v1.cri"]'
	sed -i 's,"/etc.*",  # two files\n"conf.d/20-site.toml"\, "/etc/containerd/conf.d/none*",' "$ROOT/etc/containerd/config.toml"
	install containerd
	assert_ok
	[[ $out == *disabled_plugins*" in /etc/containerd/conf.d/20-site.toml turns off"* ]] || fail "no pod would run"
}

@test "containerd's list of plugin directories is extended, unless it already has heddle's" {
	local config=$ROOT/etc/containerd/config.toml
	mkdir -p "$BATS_TEST_TMPDIR/bin"
	# The output of 2.1 and later.
	cat >"$BATS_TEST_TMPDIR/bin/containerd" <<-END
		#!/bin/sh
		cat <<X
		version = 3
		[plugins.'io.containerd.cri.v1.runtime'.cni]
		  bin_dir = ''
		  bin_dirs = ['$PLUGINS']
		  conf_dir = '/etc/cni/net.d'
		X
	END
	chmod +x "$BATS_TEST_TMPDIR/bin/containerd"
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
	printf 'version = 3\n' >"$config"
	written containerd
	grep -qF "bin_dirs = [\"$PLUGINS\"] # heddle install" "$config" || fail "$(<"$config")"
	undone containerd
	# The file as containerd itself writes it.
	containerd >"$config"
	install containerd
	[[ $out == *"config.toml is as it should be"* ]] || fail "nothing is to be changed"
}

@test "handles the config tables of other containerd versions, and files that cannot be edited" {
	local config=$ROOT/etc/containerd/config.toml list
	# No one containerd reads all of these versions, so this one cannot be queried.
	command install -D /bin/false "$BATS_TEST_TMPDIR/bin/containerd"
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
	printf 'disabled_plugins = ["cri"]\n' >"$config" # as Docker's package has it
	install containerd
	[[ $out == *'disabled_plugins = ["cri"]'*'remove that word'* ]] || fail "no pod would run"
	[[ $out == *'unverified: containerd config dump fails'* ]] || fail "it should say that nothing was verified"
	printf 'version = 3\n[plugins."io.containerd.cri.v1.runtime".cni]\nbin_dirs = ["/opt/cni/bin"]\n' >"$config"
	written containerd
	grep -qF "bin_dirs = [\"$PLUGINS\", \"/opt/cni/bin\"] # heddle install" "$config"
	undone containerd
	printf 'version = 4\n' >"$config"
	written containerd
	grep -qxF "bin_dirs = [\"$PLUGINS\"] # heddle install" <(sed 's/^[ \t]*//' "$config")
	undone containerd
	# Our directory comes first, and once.
	for list in "\"$PLUGINS\", \"/a\", \"/b\"" "\"/a\", \"$PLUGINS\", \"/b\"" "\"/a\", \"/b\", \"$PLUGINS\""; do
		printf 'version = 3\n[plugins."io.containerd.cri.v1.runtime".cni]\nbin_dirs = [%s]\n' "$list" >"$config"
		install containerd --write
		assert_ok
		grep -q "^bin_dirs = \[\"$PLUGINS\", \"/a\", \"/b\"\]" "$config" || fail "$(<"$config")"
	done
	undone containerd
	printf '[plugins.cri]\n' >"$config"
	written containerd
	grep -qF '[plugins.cri.cni]' "$config"
	undone containerd

	printf 'version = 9\n' >"$config"
	install containerd --write
	[[ $errout == *"config.toml: version 9 is not known"* ]] || fail "the version should be named"
	printf 'version =\xc2\xa02\n' >"$config"
	install containerd --write
	[[ $errout == *"config.toml: "*"version"*"U+00A0"* ]] || fail "the no-break space should be named"
	printf 'version = 2\n[plugins."io.containerd.grpc.v1.cri"]\ncni = { bin_dir = "/x" }\n' >"$config"
	install containerd --write
	[[ $errout == *"config.toml"*"set bin_dir ="*"yourself"* ]] || fail "it should say what to do"
	printf 'version = 2\nbin_dir\n' >"$config"
	install containerd --write
	[[ $errout == *"config.toml: line 2, column 8: "* ]] || fail "the line should be named"
	[[ $(<"$config") == $'version = 2\nbin_dir' ]]
}

@test "Docker connects to the socket named in the plugin's file" {
	local socket=$BATS_TEST_TMPDIR/netd.sock before
	# Only here, since it puts Docker's containerd first on PATH.
	load ../../lib/docker
	need_dockerd
	before=$(etc_files)
	install docker --write
	assert_ok
	[[ $out == *"where dockerd looks by default"* ]] || fail "nothing is to be written"
	written docker --socket "$socket"

	socket_start "$socket"
	dockerd_start a --bridge none --iptables=false
	run ! docker a network create --driver heddle n
	[[ $output == *"no network for you"* ]]
	grep -q 'POST /Plugin.Activate' "$BATS_TEST_TMPDIR/asked"
	dockerd_stop a
	undone docker --socket "$socket"
	rm -f "$ROOT/etc/docker/key.json" # an older dockerd's
	assert_etc_is "$before"
}

# A mock in netd's place logs the requests and offers nothing.
socket_start() {
	cat >"$BATS_TEST_TMPDIR/answer" <<-'END'
		#!/bin/sh
		head -n 1 >>"${0%/*}/asked"
		printf 'HTTP/1.1 500 no\r\nContent-Length: 18\r\nConnection: close\r\n\r\nno network for you'
	END
	chmod +x "$BATS_TEST_TMPDIR/answer"
	daemon_start a mock socat "UNIX-LISTEN:$1,fork" "EXEC:$BATS_TEST_TMPDIR/answer"
	wait_for 30 test -S "$1"
}

@test "containerd: --write without --drain keeps the drain setting" {
	local before
	written containerd --drain
	before=$(etc_files)
	install containerd --write
	assert_ok
	assert_etc_is "$before"
}

@test "--drain: Podman, Docker and containerd call heddle's runtime wrappers" {
	local before
	written podman --drain
	if command -v podman >/dev/null; then
		[[ $(on_host a podman --cgroup-manager cgroupfs info --format '{{.Host.OCIRuntime.Path}}') == "${HEDDLE%/*}"/heddle-* ]]
	fi
	undone podman
	[[ -z $(on_host a ls /etc/containers/containers.conf.d) ]]

	# Each --undo reverts only its own part: the network settings were there before.
	written podman
	before=$(etc_files)
	written podman --drain
	undone podman --drain
	assert_etc_is "$before"
	undone podman

	written docker --drain
	[[ $(on_host a jq -r '.runtimes[."default-runtime"].path' /etc/docker/daemon.json) == "$HEDDLE-runc" ]]
	undone docker --drain
	[[ $(jq -c '[."default-runtime", .runtimes."heddle-runc".path]' "$ROOT/etc/docker/daemon.json") == '["runc","runc"]' ]]
	cp "$TOP_DIR/tests/stored/daemon-alias-1.json" "$ROOT/etc/docker/daemon.json"
	written docker --drain
	on_host a sh -c 'mkdir -p /etc/docker && echo "{\"debug\": true}" >/etc/docker/daemon.json'
	install docker --drain --undo
	[[ $status -eq 0 && $(<"$ROOT/etc/docker/daemon.json") == '{"debug": true}' ]]
	for before in '{"default-runtime": "nvidia"}' '{"debug": true,}' '[]'; do
		echo "$before" >"$ROOT/etc/docker/daemon.json"
		install docker --drain --write
		[[ $status -eq 1 && $(<"$ROOT/etc/docker/daemon.json") == "$before" ]] || fail "$before"
	done
	echo '{"runtimes": {"gpu": {"path": "gpu"}}, "debug": true}' >"$ROOT/etc/docker/daemon.json"
	written docker --drain
	[[ $(jq -c '[.debug, ."default-runtime", .runtimes[].path]' "$ROOT/etc/docker/daemon.json") == '[true,"heddle-runc","gpu","'$HEDDLE'-runc"]' ]]
	# No container has the runtime in an image where Docker has never run.
	command install -D "$ROOT/etc/docker/daemon.json" "$BATS_TEST_TMPDIR/image/etc/docker/daemon.json"
	capture "$HEDDLE" install --engine docker --drain --undo --root "$BATS_TEST_TMPDIR/image"
	assert_ok
	[[ $(jq '. == {runtimes: {gpu: {path: "gpu"}}, debug: true}' "$BATS_TEST_TMPDIR/image/etc/docker/daemon.json") == true ]]
	# A link stays, and its target loses the keys, even if it has no others.
	jq '{"default-runtime", runtimes: (.runtimes | del(.gpu))}' "$ROOT/etc/docker/daemon.json" >"$BATS_TEST_TMPDIR/image/etc/docker/managed"
	ln -sf managed "$BATS_TEST_TMPDIR/image/etc/docker/daemon.json"
	capture "$HEDDLE" install --engine docker --drain --undo --root "$BATS_TEST_TMPDIR/image"
	[[ $status -eq 0 && -L $BATS_TEST_TMPDIR/image/etc/docker/daemon.json && $(<"$BATS_TEST_TMPDIR/image/etc/docker/managed") == '{}' ]]
	# The lines were added by hand.
	before=$(jq -n --arg path "$HEDDLE-runc" '{debug: true, runtimes: {"heddle-runc": {path: $path}}, "default-runtime": "heddle-runc"}')
	echo "$before" >"$ROOT/etc/docker/daemon.json"
	install docker --drain
	[[ $status -eq 0 && $out == *"daemon.json is as it should be"* && $out != *"add these lines"* ]]
	printf '\xef\xbb\xbf%s\r\n' "$before" >"$ROOT/etc/docker/daemon.json"
	install docker --drain
	[[ $status -eq 0 && $out == *"daemon.json is as it should be"* ]] || fail "with a byte-order mark"
	iconv -t UTF-16 <<<"$before" >"$ROOT/etc/docker/daemon.json"
	install docker --drain --write
	[[ $status -eq 1 && $errout == *'daemon.json: the text is UTF-16'* ]] || fail "UTF-16"
	echo "$before" >"$ROOT/etc/docker/daemon.json"
	install docker --drain --write
	[[ $status -eq 0 ]]
	install docker --drain --undo
	[[ $status -eq 0 && $(jq -c '[.debug, ."default-runtime", .runtimes[].path]' "$ROOT/etc/docker/daemon.json") == '[true,"runc","runc"]' ]] ||
		fail "a stopped dockerd may have containers with that runtime"

	written containerd --drain
	containerd_dump | grep -A 30 'runtimes.runc]' >"$BATS_TEST_TMPDIR/dump"
	grep -qF "BinaryName = \"$HEDDLE-runc\"" "$BATS_TEST_TMPDIR/dump"
	grep -qF 'runtime_type = "io.containerd.runc.v2"' "$BATS_TEST_TMPDIR/dump"
	undone containerd
	written containerd
	before=$(etc_files)
	written containerd --drain
	undone containerd --drain
	assert_etc_is "$before"
	[[ $(on_host a containerd config dump) != *heddle-runc* ]]
	undone containerd
	install crio --drain
	[[ $status == 125 && $errout == *"is for --engine podman, docker and containerd"* ]]
}

@test "the dhcpcd line is added at the top of its file, and the user's lines stay" {
	local file=$ROOT/etc/dhcpcd.conf before
	rm -f "$file"
	before=$(etc_files)
	written dhcpcd
	undone dhcpcd
	assert_etc_is "$before"

	printf 'duid\ninterface eth0\nstatic ip_address=192.0.2.7/24\n' >"$file"
	install dhcpcd
	[[ $out == *"dhcpcd.conf should have:"*"denyinterfaces hv"* && $out != *duid* ]] || fail "it should show its line alone"
	written dhcpcd
	[[ $(sed -n 's/^denyinterfaces //p;3q' "$file") == $(sed -n 's/^Name=//p' "$TOP_DIR/init/networkd/00-heddle.network") ]] ||
		fail "both programs should leave the same interfaces alone"
	echo 'static routers=192.0.2.1' >>"$file"
	undone dhcpcd
	[[ $(<"$file") == $'duid\ninterface eth0\nstatic ip_address=192.0.2.7/24\nstatic routers=192.0.2.1' ]]
}

# dhcpcd_stands_in: mimic what dhcpcd does to interfaces without a DHCP server
dhcpcd_stands_in() {
	cat <<-'END'
		[ "$1 $2" = "restart dhcpcd" ] || exit 1
		mkdir -p /run/dhcpcd
		set -f
		denied=$(sed -n 's/^denyinterfaces //p' /etc/dhcpcd.conf)
		for name in $(ip -o link | sed -E 's/^[0-9]+: ([^:@]+).*/\1/'); do
			for pattern in lo $denied; do
				case $name in $pattern) continue 2 ;; esac
			done
			ip address replace 169.254.7.7/16 dev "$name"
		done
	END
}

# dhcpcd_runs: start the real dhcpcd as its unit does, but without its hooks and without waiting for udev
dhcpcd_runs() {
	echo "started=$BATS_TEST_TMPDIR/dhcpcd"
	cat <<-'END'
		[ "$1 $2" = "restart dhcpcd" ] || exit 1
		mkdir -p /run/dhcpcd /var/lib/dhcpcd
		if [ -e "$started" ]; then
			read -r pid <"$started"
			kill "$pid"
			timeout 30 tail -s 0.1 --pid="$pid" -f /dev/null
		fi
		dhcpcd --nodev --script /bin/true -B >/dev/null 2>&1 3>&- 4>&- &
		echo $! >"$started"
	END
}

# dhcpcd_host SYSTEMCTL: a container on a host with that command, which has started dhcpcd
dhcpcd_host() {
	mkdir -p "$BATS_TEST_TMPDIR/bin"
	{ echo '#!/bin/sh -e'; "$1"; } >"$BATS_TEST_TMPDIR/bin/systemctl"
	printf '#!/bin/sh\nexec %s --cni-plugin-path %s "$@"\n' "$HEDDLE" "$PLUGINS" >"$BATS_TEST_TMPDIR/bin/heddle"
	chmod +x "$BATS_TEST_TMPDIR/bin/"*
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
	[[ -e $ROOT/etc/dhcpcd.conf ]] || printf 'duid\npersistent\n' >"$ROOT/etc/dhcpcd.conf"
	on_host a ip link add plain0 up type veth peer name plain1
	on_host a ip link set plain1 up
	on_host a heddle network create --subnet 10.61.0.0/24 n
	host_make c1
	on_host a heddle attach --network n --name c1 "/proc/${HOST_PIDS[c1]}/ns/net"
	on_host a systemctl restart dhcpcd
	wait_for 60 dhcpcd_finding
	wait_for 60 has_link_local plain0
}
dhcpcd_finding() { on_host a heddle doctor --json | jq -er '.[] | select(.check == "dhcpcd").fix'; }
has_link_local() { [[ -n $(on_host a ip -4 address show dev "$1" to 169.254.0.0/16) ]]; }

# assert_dhcpcd_is_fixed: after doctor's fix, the host's interface keeps its address and a new container's gets none
assert_dhcpcd_is_fixed() {
	local before
	before=$(on_host a ip -4 -brief address show dev plain0)
	on_host a sh -ec "$(dhcpcd_finding)"
	! dhcpcd_finding || fail "it should be fixed"
	[[ $(on_host a ip -4 -brief address show dev plain0) == "$before" ]] || fail "the host's address should stay"
	host_make c2
	on_host a heddle attach --network n --name c2 "/proc/${HOST_PIDS[c2]}/ns/net"
}

@test "doctor finds a dhcpcd that configures interfaces of containers, and its fix ends that" {
	dhcpcd_host dhcpcd_stands_in
	assert_dhcpcd_is_fixed
	on_host a systemctl restart dhcpcd
	! dhcpcd_finding || fail "the next start should leave them alone"
}

@test "the real dhcpcd ignores container interfaces after doctor's fix" {
	[[ -e $ENGINES_DIR/dhcpcd/complete ]] || skip "no dhcpcd: run tests/lib/bin/fetch dhcpcd"
	PATH=$ENGINES_DIR/dhcpcd/usr/sbin:$PATH
	dhcpcd_host dhcpcd_runs
	assert_dhcpcd_is_fixed
	# It handles this interface after the containers'.
	on_host a ip link add plain2 up type veth peer name plain3
	on_host a ip link set plain3 up
	wait_for 60 has_link_local plain2
	! dhcpcd_finding || fail "a new container's interface should be left alone"
}

@test "--swarm --undo finds a task on the last of many networks" {
	mkdir -p "$BATS_TEST_TMPDIR/bin"
	cat >"$BATS_TEST_TMPDIR/bin/docker" <<-'END'
		#!/bin/sh
		case $* in
		'plugin ls'*) echo heddle:swarm true heddle ;;
		'network ls'*) seq 100 ;;
		'network inspect'*' 100') echo web.1 ;;
		esac
	END
	chmod +x "$BATS_TEST_TMPDIR/bin/docker"
	PATH=$BATS_TEST_TMPDIR/bin:$PATH install docker --swarm --undo
	((status == 1)) || fail "the task would lose its network driver"
	[[ $errout == *"container web.1 is on a network of heddle:swarm"* ]] || fail "it should name the task: $errout"
}

@test "writes CRI-O's drop-in" {
	local before
	before=$(etc_files)
	written crio
	[[ $(<"$ROOT/etc/crio/crio.conf.d/50-heddle.conf") == *'[crio.network]'*"plugin_dirs = [\"$PLUGINS\"]" ]]
	undone crio
	assert_etc_is "$before"
}

@test "LXC runs the hooks of the included file" {
	local lxc=$BATS_TEST_TMPDIR/lxc before
	before=$(etc_files)
	written lxc
	mkdir -p "$lxc/$$-one"
	echo 'lxc.include = /etc/lxc/heddle.conf' >"$lxc/$$-one/config"
	on_host a lxc-info -P "$lxc" -n "$$-one" -c lxc.hook.start-host | grep -F "$HEDDLE"
	on_host a lxc-info -P "$lxc" -n "$$-one" -c lxc.net.0.type | grep -F empty
	undone lxc
	assert_etc_is "$before"
}

@test "the hook that lxc-config prints runs this heddle with its directories" {
	local program="$BATS_TEST_TMPDIR/my tools/heddle" config
	command install -D "$HEDDLE" "$program"
	heddle a --cni-conf-dir /run/networks network create web
	config=$(on_host a env -C /run "$program" --cni-plugin-path "$PLUGINS" --cni-conf-dir networks lxc-config --name box web)
	on_host a ip link delete "$(sed -n 's/^lxc.net.0.link = //p' <<<"$config")"
	on_host a env LXC_NAME=box LXC_HOOK_TYPE=pre-start sh -c "$(sed -n 's/^lxc.hook.pre-start = //p' <<<"$config")"
	on_host a ip link show "$(sed -n 's/^lxc.net.0.link = //p' <<<"$config")"
}

@test "the archive's --uninstall leaves Docker no runtime with the path of the removed wrapper" {
	local release=$BATS_TEST_TMPDIR/release prefix=/run/prefix
	command install -D "$TOP_DIR/release/install" "$release/install"
	command install -D "$TOP_DIR/init/install-tree" "$release/libexec/heddle/install-tree"
	command install -D "$HEDDLE" "$release/stage$prefix/bin/heddle"
	on_host a mkdir -p $prefix/lib/heddle
	on_host a env MANIFEST=$prefix/lib/heddle/manifest DESTDIR= FORCE= sh "$TOP_DIR/init/install-tree" install "$release/stage"
	HEDDLE=$prefix/bin/heddle written docker --drain
	on_host a "$release/install" --prefix $prefix --uninstall
	on_host a test ! -e $prefix/bin/heddle
	[[ $(jq -r '.runtimes."heddle-runc".path' "$ROOT/etc/docker/daemon.json") == runc ]]
}

@test "installs below another root directory, and rejects usage errors" {
	local image=$BATS_TEST_TMPDIR/image
	mkdir -p "$image/opt/cni/bin"
	cp "$PLUGINS/bridge" "$image/opt/cni/bin"
	capture "$HEDDLE" install --engine crio --root "$image"
	[[ $out == *"repeat the command with --write" ]] || fail "a command without --root would change this host"
	capture "$HEDDLE" install --engine crio --root "$image" --write
	assert_ok
	[[ $(<"$image/etc/crio/crio.conf.d/50-heddle.conf") == *'plugin_dirs = ["/opt/cni/bin", '* ]]
	capture "$HEDDLE" --cni-plugin-path /none install --engine crio
	[[ $errout == *"no directory of /none has heddle's plugins"* ]] || fail "it should say so"
	capture "$HEDDLE" install --engine rkt
	((status == 125)) || fail "no such engine"
	capture "$HEDDLE" install
	((status == 125)) || fail "an engine is needed"
	capture "$HEDDLE" install --engine docker --socket 'x y'
	((status == 125)) || fail "no such socket"
}
