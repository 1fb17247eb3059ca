# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# engine - real container engines on the hosts of host.bash: all of docker.bash, podman.bash and traffic.bash
#
#	load ../../lib/cluster
#	load ../../lib/engine
#
#	setup()    { need_dockerd; need_podman5; hosts_setup; host_start a; docker_host a; podman5_host a; }
#	teardown() { podman5_teardown; docker_teardown; hosts_teardown; }
#
# In a script that bats does not run, set BATS_TEST_TMPDIR to a directory for the logs.

# shellcheck source=tests/lib/docker.bash
. "${BASH_SOURCE[0]%/*}/docker.bash"
# shellcheck source=tests/lib/podman.bash
. "${BASH_SOURCE[0]%/*}/podman.bash"
# shellcheck source=tests/lib/traffic.bash
. "${BASH_SOURCE[0]%/*}/traffic.bash"
