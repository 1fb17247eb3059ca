#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# compiler - GCC 16 builds everything, and Debian's is fetched only where cc is older
#
# covers: Makefile deps.mk release/{fetch-gcc,debian-fetch,release.mk}

# shellcheck disable=SC2016,SC2154 # for make and other shells; set by capture
load ../../lib/base

setup() {
	unset MAKEFLAGS MFLAGS ALL REST TESTS CHANGED SUITE BASE
	cd "$TOP_DIR" || return
	command -v apt-get >/dev/null || skip "no apt"
	DIR=$BATS_TEST_TMPDIR
	GCC_16=$(make --no-print-directory --eval 'print: ; @$(SAME_CC); echo "$$CC"' print)
	FETCHED=$DIR/cache/gcc-16-$(dpkg --print-architecture)
}

# compiler FILE VERSION: the real compiler, which claims that version and notes its calls in FILE.log
compiler() {
	install -D /dev/stdin "$1" <<-END
		#!/bin/sh
		echo "\$*" >>$1.log
		exec $GCC_16 -U__GNUC__ -D__GNUC__=$2 "\$@"
	END
}

# make_here ARGUMENT…: with the test's cc and cache
make_here() { env -u CC PATH="$DIR/bin:$PATH" HEDDLE_ENGINES="$DIR/cache" make --no-print-directory "BUILD=$DIR/build" CCACHE= "$@"; }
would_fetch() { [[ $(make_here -n "$@") == *"release/fetch-gcc '$FETCHED'"* ]]; }

@test "a cc that is new enough is used as it is, and only make release takes Debian's" {
	compiler "$DIR/bin/cc" 16
	for target in deps deps-demo deps-quick deps-deb; do not would_fetch $target; done
	would_fetch "toolchain-$(dpkg --print-architecture)"
	compiler "$FETCHED/gcc" 16
	make_here "$DIR/build/obj/plugins/none.o"
	grep -q 'std=gnu23.*-fzero-init-padding-bits=all.*plugins/none.c' "$DIR/bin/cc.log"
	[[ ! -e $FETCHED/gcc.log ]]
}

@test "with an older cc the build stops, and the command in its message fetches the compiler that it then uses" {
	compiler "$DIR/bin/cc" 12
	capture make_here cni
	[[ $status != 0 && $errout == *'heddle needs GCC 16, and cc is '*'let make deps-cni fetch it'* && $errout != *$'\n'* ]] || fail 'one line'
	for target in deps deps-cni deps-demo deps-quick deps-deb deps-image; do would_fetch $target; done

	compiler "$DIR/new/gcc" 16
	make_here install_missing=: "fetch_gcc=mkdir -p $DIR/cache && cp -r $DIR/new $FETCHED" deps-cni "$DIR/build/obj/plugins/none.o"
	grep -q plugins/none.c "$DIR/new/gcc.log"
	not would_fetch deps

	# As in a cache that was moved.
	install /bin/false "$FETCHED/gcc"
	fails_with "remove $FETCHED/ and let make deps-cni fetch it" make_here cni
	rm -r "$FETCHED"
	would_fetch deps-cni
	fails_with 'set XDG_CACHE_HOME' release/fetch-gcc "$DIR/my cache/gcc" amd64
}

@test "a compiler that the user names is never replaced" {
	compiler "$DIR/bin/cc" 12
	compiler "$DIR/bin/gcc-15" 15
	compiler "$DIR/bin/gcc-16" 16
	not would_fetch deps CC=gcc-16
	make_here CC=gcc-16 "$DIR/build/obj/plugins/none.o"
	compiler "$FETCHED/gcc" 16
	fails_with 'heddle needs GCC 16, and gcc-15 is ' make_here CC=gcc-15 cni
}

@test "a mirror whose forky has no signature gives no compiler" {
	local suite list arch
	arch=$(dpkg --print-architecture) list=main/binary-$(dpkg --print-architecture)/Packages
	for suite in stable forky; do
		install -D -m 0644 /dev/stdin "$DIR/mirror/dists/$suite/$list" <<<$'Package: any\nVersion: 1\nArchitecture: all\n'
		(cd "$DIR/mirror/dists/$suite" && printf 'Origin: Debian\nSuite: %s\nComponents: main\nArchitectures: %s\nSHA256:\n %s %s %s\n' \
			"$suite" "$arch" "$(sha256sum <"$list" | cut -c 1-64)" "$(stat -c %s "$list")" "$list" >Release)
	done
	mkdir -p "$DIR"/{lists/partial,none}
	echo "deb [trusted=yes] file:$DIR/mirror stable main" >"$DIR/sources.list"
	printf '%s "%s";\n' Dir::Etc::SourceList "$DIR/sources.list" Dir::Etc::SourceParts "$DIR/none" Dir::Etc::Parts "$DIR/none" \
		Dir::State::Lists "$DIR/lists" Dir::Cache "$DIR/lists" APT::Sandbox::User root >"$DIR/apt.conf"
	export APT_CONFIG=$DIR/apt.conf
	apt-get -qq update

	capture release/fetch-gcc "$FETCHED" "$arch"
	[[ $status == 1 && $errout == *'forky Release'*'is not signed'*"Cannot fetch Debian's GCC 16"*'make CC='* ]] || fail 'it should refuse'
	[[ ! -e $FETCHED ]]
}

@test "a static program with an rpath, which would crash, is refused and removed" {
	local plugin=$DIR/build/plugins/loopback
	[[ $(readelf -d "$PLUGINS/loopback") != *NEEDED* ]] || skip 'the plugins are linked dynamically'
	mkdir "$DIR/build"
	cp -a "${PLUGINS%/*}"/{obj,libheddle.a} "$DIR/build"
	fails_with 'adds an rpath' make_here "CC=$GCC_16 -Wl,-rpath,/opt/lib" "$plugin"
	[[ ! -e $plugin ]]
	make_here "CC=$GCC_16 -Wl,-rpath,/opt/lib" STATIC= "$plugin"
	[[ $("$plugin" 2>&1) == 'CNI loopback plugin v'* ]]
}
