#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# call-layers - make lint rejects a circle of files, and a call that goes up in private.h
#
# covers: tests/checks/{layers,circles.txt}

# shellcheck disable=SC2154 # capture sets what a command said
load ../../lib/base

# top.c calls middle.c, which calls bottom.c.
setup() {
	cd "$BATS_TEST_TMPDIR" || return
	mkdir -p part obj/part
	: >circles.txt
	printf '%s\n' 'int top(void), middle(void), bottom(void), side(void);' 'extern int top_count;' \
		'static inline int twice_top(void) { return 2 * top(); }' >part/all.h
	write top 'int top_count; int top(void) { return middle(); }'
	write middle 'int middle(void) { return bottom(); }'
	write bottom 'int bottom(void) { return 0; }'
}

# write NAME CODE: compiles part/NAME.c
write() {
	printf '#include "all.h"\n%s\n' "$2" >"part/$1.c"
	gcc -O2 -c -o "obj/part/$1.o" "part/$1.c"
}

check_layers() { capture "$TOP_DIR/tests/checks/layers" obj circles.txt part/*.c; }

@test "an upward call, one through an inline function and a use of data each close a circle" {
	local use
	check_layers
	assert_silent
	for use in 'top():top' 'twice_top():top' top_count:top_count; do
		write bottom "int bottom(void) { return ${use%:*}; }"
		check_layers
		[[ $status == 1 && $errout == 'part: a circle of files has gained bottom, middle, top: '*"bottom.c uses ${use#*:} of top.c"* ]] ||
			fail "${use%:*} should be named"
	done
}

@test "a listed circle passes, may not grow, and must leave the list when it is gone" {
	write bottom 'int bottom(void) { return middle(); }'
	echo 'part: bottom middle' >circles.txt
	check_layers
	assert_silent
	write bottom 'int bottom(void) { return top(); }'
	check_layers
	[[ $status == 1 && $errout == 'part: a circle of files has gained top: '* ]] || fail "top.c is new in it"
	write bottom 'int bottom(void) { return 0; }'
	check_layers
	[[ $status == 1 && $errout == 'circles.txt: remove bottom from part: it is in no circle'* ]] || fail "the list is too long"
}

@test "a call that goes up in private.h is reported, although it closes no circle" {
	printf ' *\t%s.c\tits subject\n' side top middle bottom >part/private.h
	echo ' * Each file calls only those below it.' >>part/private.h
	write side 'int side(void) { return 0; }'
	check_layers
	assert_silent
	write bottom 'int bottom(void) { return side(); }'
	check_layers
	[[ $status == 1 && $errout == 'part/bottom.c uses side of side.c, which stands above it in private.h' ]] || fail "one finding"
}
