#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# compare-releases - the release check's comparison notices what has changed; see tests/README.md
# covers: tests/scenarios/pairs/{compare,differences}.*

load ../../lib/base

# The earlier release is this build, with a command that ignores icc=false, and whose doctor always exits with 1.
setup() {
	OLD=$BATS_TEST_TMPDIR/old INTENDED=$BATS_TEST_TMPDIR/intended
	mkdir -p "$OLD/build"
	ln -s "${PLUGINS%/*}"/{plugins,netd,ask} "$OLD/build"
	cat >"$OLD/build/heddle" <<-END
		#!/bin/bash
		[[ \$* == *doctor* ]] || exec "${PLUGINS%/*}/heddle" "\${@/icc=false/icc=true}"
		"${PLUGINS%/*}/heddle" "\$@"
		exit 1
	END
	chmod +x "$OLD/build/heddle"
}

# intend COMBINATION PATTERN [WORDS]
intend() { printf '%s\t%s\t%s\n' "$1" "$2" "${3:-Upgrade steps}" >>"$INTENDED"; }
compare() { "$TOP_DIR/tests/scenarios/pairs/compare.py" --intended "$INTENDED" "$OLD" "$@"; }

@test "a difference of a probe or of doctor's status fails, unless it is listed for that row" {
	intend icc=no '*-neighbour-*: arrives, now fails'
	intend mtu=1300 'doctor: *'
	fails_with '1 of 2 rows have unintended differences' compare icc=no mtu=1300
	[[ $output == *'FAILED icc=no'*' intended: app-neighbour-tcp4: arrives, now fails'*' unintended: doctor: status 1, now status 0'* ]]
	[[ $output == *'ok     mtu=1300'*' intended: doctor: '* ]]
}

@test "an intended difference needs an entry in NEWS.md" {
	intend icc=no 'doctor: *' 'words that it lacks'
	fails_with 'intended:1: NEWS.md does not say "words that it lacks"' compare icc=no
}
