#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# components - cni, helpers, cli and netd build and install alone, and a named test gets only what it needs
#
# covers: Makefile deps.mk init/install.mk tests/{tests,needs}.mk

# shellcheck disable=SC2016,SC2154 # for make and other shells; set by capture
load ../../lib/base

setup() {
	# The make that runs this file exports the variables of its command line.
	unset MAKEFLAGS MFLAGS ALL REST TESTS CHANGED SUITE BASE HEDDLE_FASTPATH
	cd "$TOP_DIR" || return
	BUILD=$BATS_TEST_TMPDIR/build
}

# value_of EXPRESSION [VARIABLE=VALUE…]
value_of() { make --no-print-directory --eval "print: ; @echo $1" print "${@:2}"; }

# alone COMPONENT COMMAND…: without the headers, libraries and pkg-config files that only other components need.  They are deleted
# from overlays, which then cover the real directories in a private mount namespace.
alone() {
	local packages
	read -ra packages < <(value_of "\$(filter lib%-dev,\$(filter-out \$(DEPS_$1),\$(DEPS) \$(DEPS_BPF) \$(DEPS_UNITS)))")
	mkdir -p "$BATS_TEST_TMPDIR/layers"
	{ dpkg -L "${packages[@]}" 2>/dev/null || :; } >"$BATS_TEST_TMPDIR/files"
	unshare --mount --propagation private bash -ec '
		mount -t tmpfs none "$0/layers"
		for dir in /usr/include "/usr/lib/$(cc -print-multiarch)"; do
			layer=$0/layers/${dir##*/}
			mkdir -p "$layer"/{upper,work,merged}
			mount -t overlay none -o "lowerdir=$dir,upperdir=$layer/upper,workdir=$layer/work" "$layer/merged"
			sed -n "s,^$dir/\(.*\.\(h\|a\|so\|pc\)\)$,$layer/merged/\1,p" "$0/files" | xargs -r rm -f
			mount --bind "$layer/merged" "$dir"
		done
		exec "$@"' "$BATS_TEST_TMPDIR" "${@:2}"
}

need_overlays() {
	local why
	command -v dpkg >/dev/null || skip "no dpkg"
	why=$(alone cni true 2>&1) || skip "cannot hide libraries: $why"
}

# reuse_objects: fills BUILD with the objects of the real build, so that make only links
reuse_objects() {
	mkdir "$BUILD"
	cp -a "${PLUGINS%/*}/obj" "$BUILD"
}

# list_files DIRECTORY…: their files together, with types and modes
list_files() { find "$@" ! -type d ! -name manifest -printf '%P %y %m %l\n' | sort; }

@test "cni builds and installs with the libraries of the other components hidden" {
	local root=$BATS_TEST_TMPDIR/root
	need_overlays
	reuse_objects
	rm "$BUILD/obj/plugins/none.o"
	alone cni make -s "BUILD=$BUILD" CCACHE= cni install-cni "DESTDIR=$root"
	[[ $(ls "$root/usr/lib/cni") == "$(basename -s .c plugins/*.c | sort)" ]]
	[[ $("$root/usr/lib/cni/none" 2>&1) == 'CNI none plugin v'* && -s $root/usr/share/man/man8/heddle-bridge.8 ]]

	# The reused objects were compiled with all headers present.
	grep -rhE '^#include <' lib ipam plugins | sort -u >"$BATS_TEST_TMPDIR/includes.c"
	alone cni "${CC:-cc}" -D_GNU_SOURCE -E -o /dev/null "$BATS_TEST_TMPDIR/includes.c"
	fails_with ev.h alone cni "${CC:-cc}" -E -include ev.h -x c /dev/null

	fails_with 'are missing: libev. On Debian, make deps-helpers installs them' alone cni make "BUILD=$BUILD.new" helpers
	fails_with 'are missing: dbus-1 smartcols sqlite3 libsodium libnl-genl-3.0 lmdb libmicrohttpd libev nanopb. ' alone cni make "BUILD=$BUILD.new"
}

# bats test_tags=slow
@test "helpers, cli and netd build and install alone, and the four components together are make install" {
	local component
	need_overlays
	reuse_objects
	for component in helpers cli netd; do
		alone "$component" make -s "BUILD=$BUILD" "install-$component" "DESTDIR=$BATS_TEST_TMPDIR/$component"
	done
	make -s install-cni "DESTDIR=$BATS_TEST_TMPDIR/cni"
	make -s install "DESTDIR=$BATS_TEST_TMPDIR/all"
	diff <(list_files "$BATS_TEST_TMPDIR"/{cni,helpers,cli,netd}) <(list_files "$BATS_TEST_TMPDIR/all" | grep -v '/heddle-fastpath ')
}

@test "components add to one manifest, and make uninstall removes them all" {
	local root=$BATS_TEST_TMPDIR/root
	make -s -j2 install-helpers install-netd "DESTDIR=$root"
	make -s install-cni "DESTDIR=$root"
	[[ -x $root/usr/lib/cni/bridge && -x $root/usr/lib/cni/heddle-names && -x $root/usr/sbin/netd && ! -e $root/usr/bin ]]
	make -s uninstall "DESTDIR=$root"
	[[ -z $(find "$root" ! -type d) ]]
}

@test "without dbus-1, helpers leaves out heddle-firewalld and says so" {
	capture make -n "BUILD=$BUILD" HELPER_PKGS=no-such-dbus helpers
	assert_ok
	[[ $out == *plugins/heddle-names* && $out != *plugins/heddle-firewalld* && $out == *'heddle-firewalld is left out'* ]]
}

@test "netd does not compile with another major version of LMDB, unless ANY_LMDB=1" {
	printf '%s\n' '#include_next <lmdb.h>' '#undef MDB_VERSION_MAJOR' '#define MDB_VERSION_MAJOR 1' >"$BATS_TEST_TMPDIR/lmdb.h"
	set -- "BUILD=$BUILD" "CPPFLAGS=-I$BATS_TEST_TMPDIR" "$BUILD/obj/netd/node/lmdb-store.o"
	fails_with 'make ANY_LMDB=1' make "$@"
	make ANY_LMDB=1 "$@"
}

@test "make deps-cni cni finds the libraries that it has just installed" {
	local installed=$BATS_TEST_TMPDIR/installed
	printf '#!/bin/sh\ntest -e %s && exec pkg-config "$@"\n' "$installed" >"$BATS_TEST_TMPDIR/pkg-config"
	chmod +x "$BATS_TEST_TMPDIR/pkg-config"
	set -- "BUILD=$BUILD" "PKG_CONFIG=$BATS_TEST_TMPDIR/pkg-config" "need=touch $installed" "$BUILD/obj/plugins/none.o"
	fails_with 'libraries are missing' make -n deps-cni "$@"
	[[ ! -e $installed ]]
	make deps-cni "$@"
	[[ -s $BUILD/obj/plugins/none.o ]]
}

# plan TEST: sets $out to the packages, the downloads and the programs of make test for it
plan() {
	out=$(make -n deps-named built "BUILD=$BUILD" "TESTS=$1" 'need=install $(1)' |
		sed -n "s,^install ,,p; s,^tests/lib/bin/fetch ,,p; s,.*'LINK' '$BUILD/\(.*\)',\1,p" | tr ' ' '\n')
}

# plan_has WORD…; a word with a minus must be absent
plan_has() {
	local word
	for word; do
		if [[ $word == -* ]]; then not grep -qx -- "${word#-}"; else grep -qx -- "$word"; fi <<<"$out" || fail "not true of the plan: $word" || return
	done
}

@test "a named test installs and builds only what it needs" {
	[[ $(make -n test "TESTS=$BUILD/unit/lib/ip_test" "BUILD=$BUILD" MAKE=: 'need=install $(1)') != *podman* ]]
	plan "$BUILD/unit/lib/ip_test"
	plan_has libcmocka-dev unit/lib/ip_test -libev-dev -bats -podman -chromium -docker-28 -plugins/bridge
	plan tests/e2e/plugins/bridge.bats
	plan_has bats plugins/bridge -libev-dev -graphviz -podman -plugins/heddle-names -heddle -netd
	plan tests/e2e/plugins/sbr.bats
	plan_has containernetworking-plugins plugins/heddle-names -clang -podman -docker-28 -heddle -netd
	plan tests/e2e/command/heddle-map.bats
	plan_has chromium heddle -podman -netd
	plan tests/e2e/engines/docker.bats
	plan_has containerd docker-28 netd plugins/heddle-docker -chromium
}
