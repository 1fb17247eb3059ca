#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The ARM archives of `make release` in qemu, and the arm64 image.

load ../../lib/base

setup() {
	JOB=$BATS_TEST_TMPDIR/job
	mkdir "$JOB"
	(cd "$TOP_DIR" && cp --parents tests/demos/local tests/lib/{*.bash,bin/apart,bin/confined} "$JOB")
	cp "$BATS_TEST_DIRNAME"/arm-{host,cluster} "$JOB"
}

# unpack ARCH
unpack() {
	mkdir "$JOB/$1"
	tar -xf "$TOP_DIR/build/dist/heddle-$VERSION-linux-$1.tar.gz" -C "$JOB/$1" --strip-components 1
}

# boot SCRIPT [ARGUMENT…]
boot() {
	run "$BATS_TEST_DIRNAME/boot-arm" "$JOB" "$@"
	echo "$output"
	((status == 0))
}

@test "arm64: the demo, and 50 containers with different names" {
	unpack arm64
	[[ $(readelf -h "$JOB/arm64/bin/heddle") == *ELF64*AArch64* ]]
	boot arm-host arm64
	[[ $output == *'The demo is complete'*$'\n50 different addresses'* ]]
}

@test "arm64: containers take the fast path" {
	unpack arm64
	cp "$TOP_DIR/tests/lib/main-job" "$JOB"
	install -m 0755 /dev/stdin "$JOB/start" <<-'END'
		#!/bin/bash -ex
		. ./main-job
		PATH=/job/arm64/bin:$PATH
		heddle network create --subnet 192.168.7.0/24 -o fastpath=force web
		for name in one two; do ip netns add $name; heddle attach --network web $name; done
		ip netns exec one socat -u /dev/zero,readbytes=$((16 << 20)) TCP-LISTEN:7 &
		[ "$(ip netns exec two socat -u TCP:192.168.7.2:7,retry=60 - | wc -c)" = $((16 << 20)) ]
		[ "$(port_bytes)" -gt 0 ]
		[ "$(port_bytes)" -lt $((8 << 20)) ]
	END
	boot start
}

@test "armhf: the demo, and 50 containers with different names" {
	unpack armhf
	[[ $(readelf -h "$JOB/armhf/bin/heddle") == *ELF32*'hard-float ABI'* ]]
	boot arm-host armhf
	[[ $output == *'The demo is complete'*$'\n50 different addresses'* ]]
}

@test "armhf: time_t is as wide as in the libraries that are linked in" {
	local macros
	# shellcheck disable=SC2016 # for make
	macros=$(env -u MAKEFLAGS make -s -C "$TOP_DIR" --eval 'macros: ; @$(call gcc_of,armhf) -dM -E -x c /dev/null' macros)
	if readelf -sW "$TOP_DIR/build/armhf/sysroot/usr/lib/arm-linux-gnueabihf/libdbus-1.a" | grep -q __clock_gettime64; then
		[[ $macros == *'_TIME_BITS 64'* ]]
	else
		[[ $macros == *__ARM_EABI__* && $macros != *_TIME_BITS* ]]
	fi
}

@test "arm64 and armhf: the confined processes work, and none of their system calls is refused" {
	unpack arm64
	unpack armhf
	install -m 0755 /dev/stdin "$JOB/start" <<-'END'
		#!/bin/bash -e
		for arch in arm64 armhf; do PLUGINS=/job/$arch/lib/heddle/plugins tests/lib/bin/apart tests/lib/bin/confined; done
	END
	boot start
}

@test "an arm64 and an armhf node form a cluster, and their containers reach each other by name" {
	unpack arm64
	unpack armhf
	boot arm-cluster
}

@test "the arm64 image says so, and its programs start with the libraries in it" {
	local oci=$BATS_TEST_TMPDIR/oci manifest
	mkdir -p "$JOB/root" "$oci"
	tar -xf "$TOP_DIR/build/dist/heddle-image-$VERSION-arm64.tar" -C "$oci"
	blob() { echo "$oci/blobs/sha256/$(jq -r "$1.digest[7:]" "$2")"; }
	manifest=$(blob '.manifests[0]' "$oci/index.json")
	[[ $(jq -r .architecture "$(blob .config "$manifest")") == arm64 ]]
	tar -xf "$(blob '.layers[0]' "$manifest")" -C "$JOB/root"
	install -m 0755 /dev/stdin "$JOB/start" <<-'END'
		#!/bin/bash -e
		for program in heddle netd heddle-kubernetes; do chroot root /usr/bin/$program --version; done
		chroot root /plugins/bridge
	END
	boot start
	[[ $output == *"heddle-kubernetes"*"$VERSION"*'CNI bridge plugin'* ]]
}
