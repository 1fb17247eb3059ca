# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# engine - real container engines on the hosts of host.bash: all of docker.bash, podman.bash and traffic.bash
#
#	load ../../lib/cluster
#	load ../../lib/engine
#
#	setup()    { need_dockerd; need_podman5; hosts_setup; host_start a; docker_host a; podman5_host a; }
#	teardown() { podman5_teardown; docker_teardown; hosts_teardown; }
#
# In a script that bats does not run, set BATS_TEST_TMPDIR to a directory for the logs.

# shellcheck source=tests/lib/docker.bash
. "${BASH_SOURCE[0]%/*}/docker.bash"
# shellcheck source=tests/lib/podman.bash
. "${BASH_SOURCE[0]%/*}/podman.bash"
# shellcheck source=tests/lib/traffic.bash
. "${BASH_SOURCE[0]%/*}/traffic.bash"

# make_rootfs: the image's files, to which a test may add before it starts an engine
make_rootfs() {
	ROOTFS=${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/rootfs
	[[ -e $ROOTFS ]] || busybox_root "$ROOTFS"
}

# busybox_import COMMAND…: the image bb, a static busybox that sleeps, as in: busybox_import docker a import
busybox_import() {
	make_rootfs
	tar -C "$ROOTFS" -c . | "$@" --change 'CMD ["/bin/sleep", "100000"]' - bb:latest >/dev/null
}

# engine_state HOST: everything that an attachment may own there: links, addresses, heddle's nftables tables, leases, cached results
# and namespaces.  The chains of Debian's portmap and firewall are excluded.  The chains "guard" and "loopback" stay from the first
# published port to the next flush, and rules fill the set "ways_by_index".  The chains "relay…" come and go with heddle-ports.
engine_state() {
	# shellcheck disable=SC2016 # for that shell
	on_host "$1" sh -c '
		ip -brief address | sed "s/@[^ ]*//"
		for family in inet bridge; do nft --stateless list ruleset $family; done | sed -E "/chain (guard|loopback|relay(ed)?(_[a-z]+)?) \{|set ways_by_index \{/,/^\t\}/d; /^$/d"
		find /var/lib/cni /run/netns ! -type d ! -name ".*" ! -name lock ! -name "last_reserved_ip.*"'
}
