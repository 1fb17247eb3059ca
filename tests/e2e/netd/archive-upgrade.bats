#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What every installer checks and converts before it replaces a file, shown with the static archive under a real systemd.
# upgrade-gate.bats in ../command has the containers of 3.0.0, and tests/system/upgrade/gates.bats a real old release.
#
# covers: init/{prepare-upgrade,install-tree} release/install

# shellcheck disable=SC2016,SC2154 # for inner shells; tests/lib sets variables
load ../../lib/cluster
load ../../lib/systemd

setup() {
	local archives=("$PLUGINS"/../static/heddle-*-linux-*.tar.gz) disk=$BATS_TEST_TMPDIR/a
	machine_needs
	hosts_setup
	mkdir -p "$disk/image/opt/release"
	tar -xf "${archives[-1]}" -C "$disk/image/opt/release" --strip-components 1
	host_start a
	machine_boot a "$disk"
	PATH=/usr/local/bin:/usr/local/sbin:$PATH
	upgrade
}

teardown() {
	hosts_teardown
	machine_leave
}

upgrade() { on_machine a /opt/release/install; }
installed_inodes() { on_machine a stat -c %i /usr/local/bin/heddle /usr/local/libexec/heddle/cni/bridge; }
start_containers() { on_machine a sh -ec 'heddle network create web; for name in one two; do ip netns add $name; heddle attach --network web $name; done'; }

# bats test_tags=slow
@test "the installation refuses while a container of 2.5.0 runs, and works after its restart; a lost or torn record stops nothing" {
	local before
	start_containers
	on_machine a sh -ec 'sed -i "s/,\"adminChain\":true//" $(grep -l "\"one\"" /run/cni/heddle.attached/*)'
	before=$(installed_inodes)
	fails_with $'Running: one\nheddle: Restart or stop them' upgrade
	[[ $(installed_inodes) == "$before" ]]

	on_machine a sh -ec 'heddle detach one; heddle attach --network web one'
	upgrade
	[[ $(installed_inodes) != "$before" ]]

	on_machine a sh -ec 'cd /run/cni/heddle.attached; truncate -s 60 $(grep -l "\"one\"" ./*); rm $(grep -l "\"two\"" ./*)'
	upgrade
	on_machine a heddle repair
	upgrade
}

# bats test_tags=slow
@test "after a container of 2.5.0 has ended, heddle gc lets the installation pass" {
	start_containers
	on_machine a sh -ec 'systemctl stop heddle-repair; sed -i "s/,\"adminChain\":true//" /run/cni/heddle.attached/*; ip -all netns delete'
	fails_with "run 'heddle gc' first" upgrade
	gc_and_upgrade() { on_machine a heddle gc && upgrade; }
	wait_for gc_and_upgrade
}

@test "an installation over 3.0.0 refuses while containers run, and asks for a reboot once they have stopped" {
	start_containers
	on_machine a sh -ec 'version=$(heddle --version | sed "s/^heddle //; s/+.*//")
		LC_ALL=C sed -i "s/$version/3.0.0/g" /usr/local/bin/heddle'
	fails_with $'Running: one two\nheddle: Stop them, install this release, and reboot. Or go through 3.1.0.' upgrade
	[[ $(on_machine a heddle --version) == 'heddle 3.0.0'* ]]

	on_machine a sh -ec 'heddle detach one; heddle detach two'
	capture upgrade
	[[ $status -eq 0 && $errout == *'reboot after this installation'* ]] || fail 'it should install, and ask for a reboot'
	capture upgrade
	[[ $status -eq 0 && -z $errout ]] || fail 'the next upgrade should be silent'
}

# bats test_tags=slow
@test "files in UTF-16 are converted before netd restarts, and keep their mode, their links and a copy" {
	on_machine a bash -exc '
		store() { printf "$3" | iconv -f UTF-8 -t "$2" >"$1"; }
		mkdir -p /etc/heddle
		systemctl start heddle-netd
		heddle network create --subnet 10.5.0.0/24 --label city=Zürich web
		cd /etc/cni/net.d
		store zz-heddle-web.conflist UTF-16LE "$(<zz-heddle-web.conflist)"
		store own.conflist UTF-16BE "{\"cniVersion\": \"1.0.0\", \"name\": \"own\", \"plugins\": [{\"type\": \"bridge\"}]}"
		printf "\\xff\\xfeodd" >/etc/heddle/users
		mkdir /etc/site
		store /etc/site/netd.conf UTF-16 "# Zürich\r\nname = renamed\r\n"
		ln -s ../site/netd.conf /etc/heddle/netd.conf
		chmod 0640 /etc/site/netd.conf
		chgrp heddle-netd /etc/site/netd.conf
		cp /etc/site/netd.conf /run/original
		echo earlier >zz-heddle-web.conflist.utf-16
		# Links that netd could have made.
		mkdir /run/foreign
		store /run/foreign/other.conf UTF-16 text
		ln -s /run/foreign/other.conf zz-heddle-link.conflist
		ln -s /run/foreign directory
		ln -s /run/foreign own.conflist.utf-16
		ln -s /run/foreign own.conflist.utf-8
		chown -h heddle-netd zz-heddle-link.conflist directory own.conflist.utf-*

		/opt/release/install
		cmp /run/original /etc/site/netd.conf.utf-16
		[[ -L /etc/heddle/netd.conf && $(stat -c "%a %G" /etc/site/netd.conf) == "640 heddle-netd" ]]
		[[ $(</etc/heddle/users) == *odd && $(ls /run/foreign) == other.conf && $(<zz-heddle-web.conflist.utf-16) == earlier ]]
		rm zz-heddle-link.conflist
		heddle cluster init
		[[ $(heddle node ls) == *renamed* ]]
		[[ $(heddle network inspect -f "{{.Labels.city}}" web) == Zürich ]]
		heddle network inspect own'
}

# bats test_tags=slow
@test "a unit that was enabled or required under a former name still runs, and an unused name goes" {
	on_machine a bash -exc '
		units=/usr/local/lib/systemd/system
		# As 2.8.0 installed them.
		install_aliases() {
			for pair in heddle-docker.socket:$units/heddle-netd-docker.socket heddle-docker-sync.service:$units/heddle-docker-names.service \
				heddle-docker:/usr/local/libexec/heddle/cni/heddle-docker-names; do
				ln -s "${pair%:*}" "${pair#*:}"
				echo "$(echo "${pair%:*}" | sha256sum | cut -c -64)  ${pair#*:}" >>/usr/local/lib/heddle/manifest
			done
		}
		install_aliases
		/opt/release/install
		[[ -z $(find /usr/local /etc/systemd -name "heddle-docker-names*" -o -name "heddle-netd-docker*") ]]

		install_aliases
		systemctl disable --now heddle-docker.socket heddle-docker-sync.service
		mkdir -p /var/snap/docker /etc/systemd/system/site.target.wants
		printf "[Unit]\nRequires=heddle-netd-docker.socket\n" >/etc/systemd/system/site.target
		ln -s $units/heddle-docker-names.service /etc/systemd/system/site.target.wants/
		/opt/release/install
		systemctl start site.target
		systemctl is-active heddle-docker.socket'
	wait_for on_machine a systemctl is-active heddle-docker-sync.service
}
