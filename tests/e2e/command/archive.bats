#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The static archive, as `make archive` packs it, in a root that has only busybox; and its install script there.
#
# covers: release/* libexec/fastpath/fastpath.mk lib/static/* init/{install-tree,selinux-module} tests/lib/main-job

# shellcheck disable=SC2016 # the scripts are for the shell in that root
load ../../lib/base

setup_file() {
	local archives=("$PLUGINS"/../static/heddle-*-linux-*.tar.gz)
	export ARCHIVE=${archives[-1]}
	mkdir "$BATS_FILE_TMPDIR/release"
	tar -xf "$ARCHIVE" -C "$BATS_FILE_TMPDIR/release" --strip-components 1
}

setup() {
	ROOT=$BATS_TEST_TMPDIR/root
	mkdir -p "$ROOT"/{bin,dev,etc,old,proc,run,sys,tmp,var/lib,opt/cni/bin,some/where}
	cp "$(command -v busybox)" "$ROOT/bin/"
	cp "$TOP_DIR/tests/lib/main-job" "$ROOT/"
	cp -al "$BATS_FILE_TMPDIR/release/." "$ROOT/some/where"
}

# in_root <SCRIPT: runs it with sh -ex and the functions of main-job.  The archive is unpacked in /some/where.
in_root() {
	{ echo '. /main-job'; cat; } >"$ROOT/script"
	unshare --net --mount --uts --pid --fork --kill-child bash -ec '
		mount --bind "$0" "$0"
		cd "$0"
		for device in null urandom; do : >dev/$device; mount --bind /dev/$device dev/$device; done
		mount -t proc proc proc
		mount -t sysfs sys sys
		mount -t tmpfs -o mode=755 run run
		pivot_root . old
		/bin/busybox umount -l /old
		/bin/busybox --install -s /bin
		exec /bin/busybox env -i PATH=/bin:/usr/local/bin:/usr/local/sbin sh -ex /script' "$ROOT" </dev/null 3>&-
}

@test "the archive has a checksum, a licence for each source package in it, and only programs among its plugins" {
	local licences=$ROOT/some/where/share/doc/heddle/licences source version
	(cd "${ARCHIVE%/*}" && sha256sum -c "$ARCHIVE.sha256")
	for source in libbpf elfutils zlib; do grep -q "^$source " "$licences/VERSIONS"; done
	grep -q '^glibc 2\.' "$licences/VERSIONS"
	grep -q '^util-linux 2\.' "$licences/VERSIONS"
	while read -r source version; do
		[[ -n $version && -s $licences/$source ]] || fail "no version or licence of $source"
	done < <(grep -v '^#' "$licences/VERSIONS")
	[[ -s $licences/heddle && -s $licences/common-licenses/LGPL-2.1 ]]
	[[ -z $(find "$ROOT/some/where/libexec" -type f ! -perm -u+x) ]]
}

@test "with only busybox, the unpacked archive runs the basic workflow, an overlay network and netd's metrics" {
	in_root <<-'END'
		PATH=/some/where/bin:/some/where/sbin:$PATH
		main_job
		mkdir -p /etc/heddle
		echo 'metrics = 127.0.0.1:9100' >/etc/heddle/netd.conf
		netd 2>/tmp/log &
		eventually grep -q 'netd .* runs' /tmp/log || { cat /tmp/log; exit 1; }
		netd init >/dev/null
		heddle network create --scope swarm -o encrypted=false --subnet 10.40.0.0/16 blue
		for name in one two; do add_netns $name; heddle attach --network blue --resolv-conf $name; done
		eventually inside one ping -c 1 -W 5 two
		wget -qO- http://127.0.0.1:9100/metrics | grep -q '^# TYPE '
	END
}

@test "with libnss-systemd in nsswitch.conf, lookups of unknown names do not crash, and the basic workflow runs" {
	local module file
	module=$(cc -print-file-name=libnss_systemd.so.2)
	for file in /usr/bin/getent $(ldd "$module" | grep -o '/[^ ]*'); do install -D "$file" "$ROOT$file"; done
	install -D "$module" "$ROOT/lib/$(cc -print-multiarch)/libnss_systemd.so.2"
	printf '%s: files systemd\n' passwd group >"$ROOT/etc/nsswitch.conf"
	echo 'hosts: files dns' >>"$ROOT/etc/nsswitch.conf"
	echo 'root:x:0:0::/:/bin/sh' >"$ROOT/etc/passwd"
	echo 'root:x:0:' >"$ROOT/etc/group"
	in_root <<-'END'
		PATH=/some/where/bin:/some/where/sbin:$PATH
		# Only the module knows this user.
		/usr/bin/getent passwd nobody
		# It looks up the group heddle.
		netd check
		main_job
	END
}

@test "install: works without the archive and across an upgrade; uninstall leaves only third-party files and state" {
	echo foreign >"$ROOT/opt/cni/bin/calico"
	in_root <<-'END'
		/some/where/install --cni-bin-dir /opt/cni/bin/
		mv /some/where /some/other
		grep -qx 'ExecStart=/opt/cni/bin/heddle-docker' /usr/local/lib/systemd/system/heddle-docker.service
		start_containers
		check_containers

		before=$(stat -c %i /opt/cni/bin/heddle-names)
		/some/other/install
		[ "$(stat -c %i /opt/cni/bin/heddle-names)" != "$before" ]
		[ ! -e /usr/local/libexec/heddle ]
		check_containers

		# Another project has replaced one of our plugins since.
		rm /opt/cni/bin/vlan
		echo foreign >/opt/cni/bin/vlan
		/some/other/install --uninstall
		[ "$(find /opt /usr ! -type d | sort | xargs)" = '/opt/cni/bin/calico /opt/cni/bin/vlan' ]
		[ "$(cat /opt/cni/bin/* | xargs)" = 'foreign foreign' ]
		/some/other/bin/heddle ps | grep -q web
	END
}

@test "install: an upgrade from an archive without heddle-fastpath puts running containers on the fast path, only with the option" {
	need_fastpath_kernel
	in_root <<-'END'
		helper=libexec/heddle/cni/heddle-fastpath
		mv /some/where/$helper /tmp/
		/some/where/install
		start_containers
		heddle network update -o fastpath=force lows-network
		heddle repair
		[ "$(slow_mebibytes)" -ge 64 ]
		# A helper is tried again if it is newer than this record of its failure, in whole seconds.
		grep -q 'not installed' /run/cni/heddle.fastpath
		touch -d 2020-01-01 /run/cni/heddle.fastpath

		mv /tmp/heddle-fastpath /some/where/$helper
		/some/where/install
		[ "$(slow_mebibytes)" -lt 32 ]
		heddle network update --opt-rm fastpath lows-network
		[ "$(slow_mebibytes)" -ge 64 ]

		# After a downgrade the helper is still in the manifest.
		rm /some/where/$helper
		/some/where/install
		/some/where/install --uninstall
		[ -z "$(find /usr ! -type d)" ]
	END
}

@test "install: aborts on a third-party plugin of the same name, and keeps it when installing elsewhere" {
	install -m 0755 "$(command -v busybox)" "$ROOT/opt/cni/bin/bridge"
	in_root <<-'END'
		if /some/where/install --cni-bin-dir /opt/cni/bin 2>/tmp/error; then exit 1; fi
		grep -q '^/opt/cni/bin/bridge belongs to another project' /tmp/error
		grep -q 'Nothing was installed. Choose another --prefix or --cni-bin-dir' /tmp/error
		[ ! -e /usr ]
		if /some/where/install --uninstall --cni-bin-dir /opt/cni/bin; then exit 1; fi

		/some/where/install --prefix=/opt/heddle
		grep -qx 'ExecStart=/opt/heddle/sbin/netd' /opt/heddle/lib/systemd/system/heddle-netd.service
		grep -qx 'Environment=CNI_PATH=/opt/heddle/libexec/heddle/cni' /opt/heddle/lib/systemd/system/heddle-docker.service
		/opt/heddle/lib/heddle/plugins/bridge 2>&1 | grep -q '^CNI bridge plugin'
		/some/where/install --prefix /opt/heddle --cni-bin-dir /opt/cni/bin --uninstall
		[ "$(find /opt ! -type d)" = /opt/cni/bin/bridge ]
		cmp /opt/cni/bin/bridge /bin/busybox
	END
}

@test "install: aborts before writing any file if a directory or symlink is in the way" {
	in_root <<-'END'
		mkdir -p /opt/cni/bin/vlan /usr/local/bin/heddle-runc
		ln -s /nowhere /opt/cni/bin/vrf
		if /some/where/install --cni-bin-dir /opt/cni/bin 2>/tmp/error; then exit 1; fi
		[ "$(grep -c 'belongs to another project' /tmp/error)" = 3 ]
		[ "$(find /opt /usr ! -type d)" = /opt/cni/bin/vrf ]
	END
}

@test "install: a second run completes an interrupted one; uninstall removes it all and stops no third-party unit" {
	in_root <<-'END'
		mkdir -p /run/systemd/system /mock
		printf '#!/bin/sh\necho "$*" >>/tmp/calls\n' >/mock/systemctl
		cp /mock/systemctl /mock/systemd-sysusers
		chmod +x /mock/*
		PATH=/mock:$PATH
		# A function, as busybox's shell prefers its own applets to PATH.
		sed -i '1a mv() { case ${FAIL:-}$* in 1*/sbin/netd) return 1 ;; esac; command mv "$@"; }' /some/where/libexec/heddle/install-tree
		interrupted() { if FAIL=1 /some/where/install "$@"; then exit 1; fi; }

		interrupted
		/some/where/install --uninstall
		[ -z "$(find /usr ! -type d)" ]
		interrupted
		/some/where/install
		grep -q 'enable --now heddle-repair.service' /tmp/calls
		interrupted --cni-bin-dir /opt/cni/bin
		/some/where/install --cni-bin-dir /opt/cni/bin

		sed -i '$a # of the next release' /some/where/lib/udev/rules.d/90-heddle.rules
		interrupted
		: >/usr/local/lib/systemd/system/heddle-backup.service
		/some/where/install --uninstall
		grep -q 'disable --now heddle-repair.service' /tmp/calls
		if grep heddle-backup /tmp/calls; then exit 1; fi
		[ "$(find /opt /usr ! -type d)" = /usr/local/lib/systemd/system/heddle-backup.service ]
	END
}

@test "install: under SELinux the module is loaded before the units start, and removed, but not for another prefix" {
	in_root <<-'END'
		mkdir -p /run/systemd/system /mock
		printf '#!/bin/sh\necho "${0##*/} $*" >>/tmp/calls\n[ "$1" != -l ] || echo heddle-contexts\n' >/mock/systemctl
		chmod +x /mock/systemctl
		for name in systemd-sysusers selinuxenabled semodule restorecon; do cp /mock/systemctl /mock/$name; done
		PATH=/mock:$PATH
		/some/where/install --prefix /opt/heddle
		/some/where/install --prefix /opt/heddle --uninstall
		if grep semodule /tmp/calls; then exit 1; fi

		/some/where/install
		sed -n '/^semodule .* -i /,$p' /tmp/calls | sed -n '/^restorecon .*users.sock/,$p' | grep -q 'enable --now heddle-repair'
		/some/where/install --uninstall
		grep -q '^semodule .* -r heddle-contexts' /tmp/calls

		# A package that was installed afterwards needs the module too.
		/some/where/install
		mkdir -p /usr/lib/heddle
		cp /some/where/lib/heddle/selinux-module /usr/lib/heddle/
		: >/tmp/calls
		/some/where/install --uninstall
		if grep semodule /tmp/calls; then exit 1; fi
	END
}

@test "install: a bad command line is refused, and nothing is written" {
	in_root <<-'END'
		refuses() {
			message=$1
			shift
			if /some/where/install "$@" 2>/tmp/error; then exit 1; fi
			grep -qF -e "$message" /tmp/error
		}
		refuses 'give an absolute path' --prefix usr
		refuses 'give an absolute path' --prefix=
		refuses 'only letters, digits' --cni-bin-dir '/opt/a b'
		refuses '--prefix needs a directory' --prefix
		refuses "unknown argument '--force'" --force
		refuses 'the archive is unpacked there' --prefix /some/where
		refuses 'cannot write to the directory /main-job' --cni-bin-dir /main-job/bin
		[ ! -e /usr ]
		mkdir -p /usr/bin
		: >/usr/bin/heddle
		refuses 'heddle is installed in /usr,'
		[ ! -e /usr/local ]
	END
}
