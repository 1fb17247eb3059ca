# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034 # text for another shell; for the tests
#
# runtimes - for the tests that run containers of Podman, LXC, runc and crun on lows-network

# Runs a command with a pure cgroup v2 hierarchy, which crun requires.
WITH_CGROUP2=(unshare --mount --propagation private sh -ec '
	mkdir -p /run/cgroup
	mount -t cgroup2 cgroup2 /run/cgroup
	umount -R /sys/fs/cgroup
	mount --move /run/cgroup /sys/fs/cgroup
	exec "$@"' sh)

# in_upper_half ADDRESS: it is in the network's ip-range
in_upper_half() { [[ $1 =~ ^192\.168\.1\.([0-9]+)$ ]] && ((BASH_REMATCH[1] >= 128 && BASH_REMATCH[1] < 255)); }
