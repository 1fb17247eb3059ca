#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The archive of the plugins alone, installed and removed with the commands of its page, and under containerd.
#
# covers: release/{archive-cni,pack.bash,release.mk} docs/plugins-only.md

load ../../lib/host

setup() {
	ARCHIVE=${PLUGINS%/*}/static/cni-plugins-heddle-$(<"$TOP_DIR/build/gen/version")-linux-$(dpkg --print-architecture).tgz
	DIR=$BATS_TEST_TMPDIR
	cp "$ARCHIVE" "$ARCHIVE.sha256" "$DIR"
	hosts_setup
	host_start a outside
	on_host a mount -t tmpfs none /opt
}

teardown() {
	[[ -z ${pod:-} ]] || cri remove "$pod" >/dev/null
	daemon_stop a containerd
	hosts_teardown
}

# type_section HEADING: runs the commands of that section of the page on the host
type_section() {
	local commands
	# shellcheck disable=SC2016 # for sed
	commands=$(sed -n "/^## $1\$/,/^## /p" "$TOP_DIR/docs/plugins-only.md" | sed -n '/^```sh$/,/^```$/{/^```/!p}')
	[[ $commands == *tar* ]] || fail "the section $1 has no commands"
	on_host a env -C "$DIR" sh -ec "${commands//cni-plugins-heddle-VERSION-linux-ARCH.tgz/${ARCHIVE##*/}}"
}

cri() { "$PY_DIR/cri.py" "$DIR/containerd.sock" "$@"; }

containerd_start() {
	cat >"$DIR/config.toml" <<-END
		version = 2
		root = "/var/lib/containerd"
		state = "/run/containerd"
		[grpc]
		  address = "$DIR/containerd.sock"
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "docker.io/library/bb:latest"
		  restrict_oom_score_adj = true
		  disable_cgroup = true
		[plugins."io.containerd.grpc.v1.cri".containerd]
		  snapshotter = "native"
		[plugins."io.containerd.grpc.v1.cri".cni]
		  bin_dir = "/opt/cni/bin"
		  conf_dir = "/etc/cni/net.d"
	END
	daemon_start a containerd containerd --config "$DIR/config.toml"
	wait_for 60 cri status >/dev/null 2>&1
	"$PY_DIR/cri.py" image "$DIR/bb.tar"
	on_host a ctr --address "$DIR/containerd.sock" -n k8s.io images import "$DIR/bb.tar" >/dev/null
	wait_for 60 cri has docker.io/library/bb:latest >/dev/null 2>&1
}

says_hello() { [[ $(on_host outside "$PY_DIR/addresses.py" tcp "$1" 8080 10) == hello ]]; }

@test "the archive has the plugins, their programs and the licences, and nothing else" {
	local program name
	mkdir "$DIR/bin"
	tar -C "$DIR/bin" -xzf "$ARCHIVE"
	diff <(tar -tzf "$ARCHIVE" | sort) \
		<({ basename -s .c "$TOP_DIR"/plugins/*.c && printf '%s\n' heddle-{names,ports,log,firewalld} LICENSE.heddle; } | sed 's,^,./,' | sort)
	for program in "$DIR"/bin/[a-z]*; do
		# There are no libraries in that root.
		[[ $(chroot "$DIR/bin" "/${program##*/}" 2>&1 </dev/null) == *"${program##*/}"*' v'[0-9]* ]] || fail "$program does not run"
	done
	for name in heddle glibc libmnl libnftnl jansson libmd libev dbus common-licenses/LGPL-2.1; do
		grep -qx "==== $name" "$DIR/bin/LICENSE.heddle" || fail "no licence of $name"
	done
}

@test "the page's way back restores the directory, also after an upgrade, and keeps a plugin that has changed since" {
	local before
	list() { on_host a sh -c 'cd /opt/cni/bin && stat -c "%n %a" . * && sha256sum *'; }
	on_host a sh -ec 'mkdir -p /opt/cni/bin; cd /opt/cni/bin; chmod 750 .; echo old | tee bridge portmap calico >LICENSE'
	on_host a sh -c 'echo new >/opt/cni/bin/calico'
	before=$(list)
	on_host a sh -c 'echo old >/opt/cni/bin/calico'
	type_section Install
	type_section Install
	[[ $(on_host a /opt/cni/bin/bridge 2>&1) == "$("$PLUGINS/bridge" 2>&1)" && $(on_host a stat -c %a /opt/cni/bin) == 750 ]]
	on_host a sh -c 'echo new >/opt/cni/bin/calico'
	type_section 'Go back'
	[[ $(list) == "$before" ]]
}

@test "with only the archive in /opt/cni/bin, containerd runs a container on its example conflist" {
	command -v containerd >/dev/null || skip "no containerd"
	type_section Install
	# The settings of the network that containerd's installation script writes.
	on_host a mkdir -p /etc/cni/net.d
	on_host a tee /etc/cni/net.d/10-containerd-net.conflist >/dev/null <<-'END'
		{"cniVersion": "1.0.0", "name": "containerd-net", "plugins": [
		 {"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true, "promiscMode": true,
		  "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.88.0.0/16"}], [{"subnet": "2001:db8:4860::/64"}]],
		           "routes": [{"dst": "0.0.0.0/0"}, {"dst": "::/0"}]}},
		 {"type": "portmap", "capabilities": {"portMappings": true}}]}
	END
	containerd_start
	host_background outside socat -u TCP-LISTEN:7777 "SYSTEM:echo \$SOCAT_PEERADDR >$DIR/client"
	wait_for_server tcp 7777 on_host outside

	pod=$(cri run web 8080:80)
	[[ $(cri ip "$pod") == 10.88.0.2 ]]
	cri start "$pod" "/bin/busybox nc $(host_ip outside) 7777 -e /bin/busybox true; exec /bin/busybox nc -ll -p 80 -e /bin/busybox echo hello" >/dev/null
	wait_for says_hello "$(host_ip a)"
	wait_for says_hello "$(host_ip6 a)"
	wait_for grep -qx "$(host_ip a)" "$DIR/client"
	[[ $(on_host a nft list map inet heddle port4) == *8080* ]]

	cri remove "$pod" >/dev/null
	pod=
	[[ $(on_host a nft list ruleset) != *10.88.0.2* ]]
	on_host a test ! -e /var/lib/cni/networks/containerd-net/10.88.0.2
}
