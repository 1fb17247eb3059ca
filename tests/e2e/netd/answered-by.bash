# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016 # a script for a host's shell
#
# answered-by - which hosts get a service's connections, if each task prints its host's name

# answered_by HOSTS ADDRESS: 16 connections from host a all succeed, and the tasks of exactly these hosts answer
answered_by() {
	local all
	all=$(on_host a bash -c 'for _ in {1..16}; do timeout 1 cat <"/dev/tcp/$0" || exit; done' "$2") &&
		[[ $(sort -u <<<"$all" | xargs) == "$1" ]]
}
