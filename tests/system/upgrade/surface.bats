#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The session of surface.txt is recorded with both releases.  surface.py says what is compared.

# shellcheck disable=SC2034,SC2030,SC2031 # installation.bash prints $stage; the test is a subshell

load installation

setup() { upgrade_setup; }
teardown() { upgrade_teardown; }

# record HOST COMMAND: saves the command, its exit status and its output for the comparison
record() {
	local file output status=0
	printf -v file '%s/%s/%03d' "$BATS_TEST_TMPDIR" "$side" $((++step))
	output=$(on_host "$side$1" env ASK="$BATS_TEST_DIRNAME/ask.py" timeout 90 bash -c "$2" 2>"$file.err" </dev/null 3>&- 4>&-) || status=$?
	printf '%s\n%s\n%s\n' "$2" "$status" "$output" >"$file"
}

# record_section NAME: the commands under [NAME] in surface.txt, on the first host
record_section() {
	local line
	while IFS= read -r line; do
		record 1 "$line"
	done < <(sed -n "/^\[$1\]/,/^\[/ { /^[[#]/d; /^\$/d; p }" "$BATS_TEST_DIRNAME/surface.txt")
}

# The old release's example configs, with the plugins of the release under test.
record_examples() {
	local list
	# shellcheck disable=SC2016 # for that shell
	on_host "${side}1" sh -c 'mkdir /run/examples; for link in wire0 card0 trunk0; do
		ip link add $link up type veth peer name $link-end; ip link set $link-end up; done'
	for list in "$OLD_INSTALL"/usr/share/doc/heddle/conf-examples/*.conflist; do
		on_host "${side}1" sh -c "rm -f /run/examples/*; cp $list /run/examples/"
		record 1 ": ${list##*/}; export NETCONFPATH=/run/examples; ip netns add e; heddle attach -n $(jq -r .name "$list") e >&2 && heddle check e >&2 && cat /var/lib/cni/results/*-e-*; status=\$?; heddle detach e >&2; ip netns delete e; exit \$status"
	done
}

record_config_keys() {
	local key
	while read -r key; do
		record 1 "echo '$key =' >/run/probe.conf; ! netd -c /run/probe.conf check 2>&1 | grep -i 'unknown\|no key'"
	done < <(sed -n 's/^\\fB\([a-z\\-]*\)\\fR = .*/\1/p' "$OLD_INSTALL/usr/share/man/man5/netd.conf.5" | tr -d "\\\\")
	record 1 "sed 's/^# *\([a-z-]* = \)/\1/' $OLD_INSTALL/usr/share/doc/heddle/conf-examples/netd.conf >/run/probe.conf; netd -c /run/probe.conf check"
}

record_cluster() {
	local a=${side}1 b=${side}2
	record 1 'netd init'
	netd_start "$a"
	netd_start "$b"
	on_host "$b" "$BATS_TEST_DIRNAME/ask.py" --methods-of "$OLD_INSTALL/usr/sbin/netd" >"$BATS_TEST_TMPDIR/$side.methods"
	heddle "$a" token create | tee >(on_host "$a" tee /run/token >/dev/null) | on_host "$b" tee /run/token >/dev/null
	# shellcheck disable=SC2016 # for that shell
	record 2 'netd join $(cat /run/token) 10.99.0.1'
	record_section cluster-setup
	wait_for heddle "$b" network inspect grid >/dev/null
	record 2 'ip netns add cart; heddle attach --json -n grid:alias=shop cart'
	wait_for on_host "$a" sh -c 'heddle service ps shop | grep -q cart && heddle node ls | grep -qw ok'
	record_section cluster
	on_host "$a" curl -s --unix-socket /run/heddle/metrics.sock http://netd/metrics >"$BATS_TEST_TMPDIR/$side.metrics"
	record 2 'heddle node forget --dry-run --force n1'
	netd_stop "$a"
	record 1 'heddle doctor --json'
	record 2 'heddle node forget --force --wait 20 n1'
	netd_stop "$b"
}

@test "what programs could use in the old release is there in the new one" {
	for side in old new; do
		stage="recording the $side release" step=0
		mkdir "$BATS_TEST_TMPDIR/$side"
		[[ $side == old ]] && release=$OLD_INSTALL || release=$NEW_INSTALL
		host_with_release "${side}1" "$release" 1
		host_with_release "${side}2" "$release" 2
		record_section host
		record_examples
		record_config_keys
		record_cluster
		on_underlay ip link delete "${side}1-eth0"
		on_underlay ip link delete "${side}2-eth0"
	done
	stage=comparison
	report=$("$BATS_TEST_DIRNAME/surface.py" "$OLD_INSTALL" "$NEW_INSTALL" "$BATS_TEST_TMPDIR") || fail "$report"
	echo "# ${report//$'\n'/$'\n# '}" >&3
}
