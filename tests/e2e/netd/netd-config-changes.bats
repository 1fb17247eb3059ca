#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An edit of netd.conf that netd has not applied, or that names no network: doctor's notes, and its effect on network create.
# netd-systemd.bats runs the commands that they suggest.
#
# covers: cli/doctor/netd-config.* netd/daemon.c netd/node/config.* netd/networks/network-methods.c

# shellcheck disable=SC2154 # capture sets what a command said
load ../../lib/cluster

setup() {
	hosts_setup
	host_start a
}
teardown() { hosts_teardown; }

# notes: doctor's findings about netd's configuration, which must not change its status
notes() {
	capture heddle a doctor --json
	[[ $status == 0 ]] || fail "doctor should succeed"
	NOTES=$(jq -r '.[] | select(.finding | test("^netd (runs with other|cannot load)")) | "\(.severity): \(.finding) | \(.fix)"' <<<"$out")
}

is_applied() { netd_ask a config.changes | jq_true '.changes == [] and (has("error") | not)' >/dev/null; }

reload() {
	netd_signal a HUP
	wait_for is_applied
}

# create OPTION… NAME: a network; its ID is the only output on stdout
create() {
	capture heddle a network create "$@"
	[[ $status == 0 && $out =~ ^[0-9a-f]+$ ]] || fail "the network should be created"
}

is_encrypted() { [[ $(heddle a network ls --filter "name=^$1\$" --format '{{.Encrypted}}') == true ]]; }

@test "doctor notes changed settings, also those that a reload has left, and not a changed comment" {
	netd_configure a 'seeds = 10.99.0.7, 10.99.0.8'
	netd_start a
	netd_configure a '# a comment' 'encrypt = asked' 'seeds=10.99.0.7 10.99.0.8'
	notes
	[[ -z $NOTES ]]

	netd_configure a 'encrypt = all'
	notes
	[[ $NOTES == 'note: netd runs with other settings than /run/netd.conf has: seeds, encrypt | systemctl reload heddle-netd' ]]

	netd_configure a 'encrypt = all' 'vxlan-port = 8472'
	netd_signal a HUP
	wait_for log_has a 'a restart is needed for: vxlan-port'
	notes
	[[ $NOTES == 'note: '*'a reload does not apply all of them: vxlan-port | systemctl restart heddle-netd' ]]
}

@test "doctor notes a file that is invalid or deleted" {
	netd_start a
	netd_configure a $'encrypt = \xff'
	notes
	[[ $NOTES == 'note: netd cannot load its configuration'*'/run/netd.conf: line '*' is not UTF-8'* ]]
	netd_configure a 'encrypt = maybe'
	notes
	[[ $NOTES == 'note: netd cannot load its configuration'*'/run/netd.conf:'*'expected one of asked, all | Correct'* ]]
	on_host a rm /run/netd.conf
	notes
	[[ $NOTES == 'note: netd cannot load its configuration'*'open /run/netd.conf: No such file'* ]]
	netd_stop a

	# Only the default file is optional.
	host_mount_etc a
	on_host a sh -c 'mkdir -p /etc/heddle && printf "name = a\nencrypt = all\n" >/etc/heddle/netd.conf'
	daemon_start a netd "$NETD"
	wait_for netd_answers a
	on_host a rm /etc/heddle/netd.conf
	notes
	[[ $NOTES == *'/etc/heddle/netd.conf has'*'name, encrypt. The file does not exist'* ]]
}

@test "netd does not open a configuration that has come through a pipe again" {
	on_host a mkfifo /run/netd.conf
	host_background a sh -c 'echo "name = piped" >/run/netd.conf'
	netd_start a
	is_applied
}

@test "a new overlay is encrypted if the file says so, even without a reload" {
	cluster_found a
	netd_configure a 'encrypt = all'
	create --driver overlay early
	is_encrypted early
	fails_with 'this node encrypts all networks' heddle a network create --driver overlay -o encrypted=false plain

	netd_configure a 'encrypt = yes'
	fails_with 'cannot tell whether netd.conf sets encrypt = all' heddle a network create --driver overlay plain
	create local
	create --driver overlay -o encrypted secret
	create --driver overlay -o encrypted=false plain
	not is_encrypted plain

	netd_configure a 'encrypt = all'
	reload
	netd_configure a
	create --driver overlay still
	is_encrypted still
}

@test "a reload applies masquerade to a running container" {
	cluster_found a
	host_start b
	create --driver overlay web
	container_attach a one --network web
	container_reaches a one "$(host_ip b)"
	settle a

	# Host b has no route to the overlay.
	netd_configure a 'masquerade = false'
	reload
	wait_for container_misses a one "$(host_ip b)"
	netd_configure a
	reload
	will_reach a one "$(host_ip b)"
}

@test "doctor notes a name in always-in or unguarded that no overlay has, until it is corrected or created" {
	unknown() { heddle a doctor --json | jq -r '.[] | select(.finding | test("no overlay of that name")) | "\(.severity): \(.finding)"'; }
	netd_configure a 'always-in = web, backnd' 'unguarded = later'
	cluster_found a
	wait_for netd_is_up a
	create -d overlay web
	create -d overlay backend
	diff - <(unknown) <<-EOF
		note: netd's setting always-in names backnd, but the cluster has no overlay of that name
		note: netd's setting unguarded names later, but the cluster has no overlay of that name
	EOF

	netd_configure a 'always-in = web, backend' 'unguarded = later'
	netd_stop a
	netd_start a
	wait_for netd_is_up a
	[[ $(unknown) == *'names later'* && $(unknown) != *always-in* ]]
	create -d overlay later
	[[ -z $(unknown) ]]
}
