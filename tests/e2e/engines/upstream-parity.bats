#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# upstream-parity - the same config creates the same network as with the upstream plugins
#
# twins.py defines what is compared; the upstream plugins come from Debian's package.
#
# covers: conf-examples/*.conflist tests/lib/py/twin*.py plugins/*.c lib/cni/result.*

load ../../lib/cni

# twins ARGUMENT…: run twins.py on temporary hosts
twins() {
	# shellcheck disable=SC2016 # for the inner shell
	run unshare --net --mount --propagation private --pid --fork --kill-child --mount-proc bash -ec '
		mount -t tmpfs none /run
		mount -t tmpfs none /var/lib
		mkdir -p /run/netns /run/lock
		exec "$@"' bash "$PY_DIR/twins.py" "$PLUGINS" /usr/lib/cni "$@"
	echo "$output"
	[[ $status -eq 0 ]]
}

@test "the examples create the same network as with the upstream plugins" {
	local short=("$TOP_DIR"/conf-examples/{bridge,parts}.conflist)
	[[ -z ${HEDDLE_FULL:-} ]] || short=("$TOP_DIR"/conf-examples/*.conflist)
	twins "${short[@]}"
}

@test "random configs create the same network as with the upstream plugins" {
	twins --seed 1 --count "$((${#HEDDLE_FULL} > 0 ? 200 : 4))"
}
