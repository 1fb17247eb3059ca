#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle-faults - fail and kill the command at every system call of a recorded run; see heddle_faults.py.  make test
# covers all of create and samples the others, whose faults mostly hit plugins; HEDDLE_FULL=1 covers everything.
#
# covers: host/attachments/container-attach.* host/networks/{create,store}.* host/gc/network-remove.* lib/base/file.*
# covers: tests/lib/py/{heddle_,}faults.py

load ../../lib/lab

teardown_file() { netns_sweep; }

# faults SCENARIO EVERY: EVERY must be odd, since errors and kills alternate
faults() {
	local sample=(--each "$2")
	[[ -z ${HEDDLE_FULL:-} ]] || sample=(--every-error)
	# The command scans all processes and their network namespaces.  Those of other tests come and go, so a run
	# would not repeat the recorded system calls.
	# shellcheck disable=SC2016 # the shell in there is meant
	unshare --mount --pid --fork --kill-child --mount-proc sh -c 'mount -t tmpfs none /run && exec "$@"' sh \
		"$PY_DIR/heddle_faults.py" "${sample[@]}" "$1"
}

@test "network create" { faults create 1; }

@test "network rm" { faults rm 11; }

@test "attach" { faults attach 41; }

@test "detach" { faults detach 41; }

@test "network connect" { faults connect 59; }
