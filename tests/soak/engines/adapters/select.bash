# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# select - load the adapter of $ENGINE, and set ADAPTER to the prefix of its functions; run-check lists them

case $ENGINE in
runc | crun) ADAPTER=oci ;;
"containerd CRI") ADAPTER=cri ;;
"ctr run --cni") ADAPTER=ctr ;;
"ip netns") ADAPTER=netns ;;
Podman) ADAPTER=podman ;;
Docker) ADAPTER=docker ;;
LXC) ADAPTER=lxc ;;
*) echo "there is no engine $ENGINE" >&2; exit 1 ;;
esac
# shellcheck source=/dev/null
source "$ENGINE_TESTS_DIR/adapters/$ADAPTER.bash"
