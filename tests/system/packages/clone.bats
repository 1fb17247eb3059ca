#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A file:// clone of the last commit: what it installs and packs works once the sources are gone, and it packs the same
# archive as this tree.

# shellcheck disable=SC2016 # the scripts are for the inner shell
load ../../lib/base

setup_file() {
	export CLONE=$BATS_FILE_TMPDIR/clone
	export ARCHIVE=build/dist/heddle-$VERSION-linux-$HOST_ARCH.tar.gz
	unset MAKEFLAGS MFLAGS
	git clone -q "file://$TOP_DIR" "$CLONE"
}

# installed_by COMMAND: runs it in the clone, on an overlay of /usr; then hides both source trees, and
# runs the main job
installed_by() {
	cp "$TOP_DIR/tests/lib/main-job" "$BATS_TEST_TMPDIR/"
	mkdir -p "$BATS_TEST_TMPDIR"/usr.{upper,work}
	"$BIN_DIR/apart" bash -exc '
		tmp=$BATS_TEST_TMPDIR
		mount -t overlay -o "lowerdir=/usr,upperdir=$tmp/usr.upper,workdir=$tmp/usr.work" overlay /usr
		(cd "$CLONE" && eval "$1")
		cd /
		for dir in "$CLONE" "$2"; do mount -t tmpfs none "$dir"; done
		[[ $(command -v heddle) == "$3" && -e $tmp/usr.upper${3#/usr} ]]
		exec busybox sh -exc ". $tmp/main-job; main_job"' bash "$1" "$TOP_DIR" "$2" </dev/null 3>&-
}

@test "make install from a clone: the main job runs with the sources gone" {
	make -s -C "$CLONE" -j"$(nproc)"
	installed_by 'make -s install' /usr/bin/heddle
}

# bats test_tags=soak
@test "make release in a clone, with another path, umask and time zone, writes the same archive" {
	(umask 077 && TZ=Pacific/Kiritimati make -s -C "$CLONE" release "ARCH=$HOST_ARCH")
	cmp "$CLONE/$ARCHIVE" "$TOP_DIR/$ARCHIVE"
	cmp {"$CLONE","$TOP_DIR"}"/build/dist/cni-plugins-heddle-$VERSION-linux-$HOST_ARCH.tgz"
}

@test "installed from the archive: the main job runs with the archive and the sources gone" {
	installed_by 'mkdir -p build/unpacked && tar -xf "$2/$ARCHIVE" -C build/unpacked && build/unpacked/*/install' /usr/local/bin/heddle
}
