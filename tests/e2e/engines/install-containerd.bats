#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle install --engine containerd, judged by the CRI of a running containerd 1.6, 1.7 and 2.1
#
# covers: cli/install/containerd* host/base/toml-edit.*

# shellcheck disable=SC2154 # capture sets them
load ../../lib/host

V3='plugins."io.containerd.cri.v1.runtime"'

setup() {
	hosts_setup
	host_start a
	host_mount_etc a
	on_host a sh -ec 'mkdir -p /etc/containerd; mount -t tmpfs none /etc/containerd; mount -t tmpfs none /opt'
	CONFIG=/proc/${HOST_PIDS[a]}/root/etc/containerd/config.toml
	SAVED=$BATS_TEST_TMPDIR/saved.toml
}

teardown() {
	daemon_stop a containerd
	hosts_teardown
}

# use_containerd ENGINE: the one that tests/lib/bin/fetch has unpacked with that Docker
use_containerd() {
	PACKAGE=$ENGINES_DIR/$1
	[[ -e $PACKAGE/complete ]] || skip "no such containerd: run tests/lib/bin/fetch $1"
	PATH=$PACKAGE/usr/bin:$PATH
}

install() { capture heddle a install --engine containerd "$@"; }
config_is() { printf '%s\n' "$@" | tee "$SAVED" >"$CONFIG"; }

start_containerd() {
	: >"$BATS_TEST_TMPDIR/containerd-a.log"
	daemon_start a containerd containerd
	wait_for grep -q 'successfully booted' "$BATS_TEST_TMPDIR/containerd-a.log"
}

query_cri() { SETTINGS=$(on_host a "$PY_DIR/cri.py" /run/containerd/containerd.sock settings); }

# read_settings: sets SETTINGS to those of a newly started containerd
read_settings() {
	start_containerd
	wait_for 30 query_cri
	daemon_stop a containerd
}

setting_is() { [[ $(jq -r "$1" <<<"$SETTINGS") == "$2" ]] || fail "$1 should be $2: $SETTINGS"; }

# assert_round_trip TEXT: with that config.toml, the settings take effect, and --undo reverts them
assert_round_trip() {
	config_is "$1"
	capture heddle a --cni-conf-dir /etc/cni/pods install --engine containerd --drain --write
	[[ $status == 0 && $out != *unverified* && -z $errout ]] || fail "it should be written and verified"
	read_settings
	setting_is '.plugin_dirs[0]' "$PLUGINS"
	setting_is .conf_dir /etc/cni/pods
	setting_is .runtime "$HEDDLE-runc"
	install --drain --undo
	assert_ok
	not grep heddle-runc "$CONFIG"
	grep -qF "$PLUGINS" "$CONFIG"
	install --undo
	assert_ok
	cmp "$SAVED" "$CONFIG"
	read_settings
	[[ $SETTINGS != *@("$PLUGINS"|heddle-runc|/etc/cni/pods)* ]] || fail "a setting is left: $SETTINGS"
}

assert_stock_files_work() {
	assert_round_trip "$(<"$PACKAGE/etc/containerd/config.toml")"
	assert_round_trip "$(containerd config default)"

	# The file of Docker's package containerd.io has only this setting.  dockerd needs containerd to start with it.
	config_is 'disabled_plugins = ["cri"]' '' '#root = "/var/lib/containerd"'
	install --write
	[[ $status == 0 && $out == *'remove that word'* ]] || fail "it should say that the CRI is off"
	start_containerd
	daemon_stop a containerd
	sed -i '/^disabled_plugins/ s/"cri"//' "$CONFIG" "$SAVED"
	read_settings
	setting_is '.plugin_dirs[0]' "$PLUGINS"
	install --undo
	cmp "$SAVED" "$CONFIG"
	assert_round_trip "$(<"$SAVED")"
}

# assert_refused TEXT [OPTION…]: the preview warns, and --write fails without a change
assert_refused() {
	install "${@:2}"
	[[ $status == 0 && $errout == *"--write would fail: "*"$1"* ]] || fail "the preview should warn"
	install "${@:2}" --write
	[[ $status == 1 && $errout == *"$1"* ]] || fail "it should fail"
	cmp "$SAVED" "$CONFIG"
}

# bats test_tags=slow
@test "containerd 1.6 follows install and --undo in Debian's, its own and Docker's file" {
	use_containerd docker-20
	assert_stock_files_work
	config_is 'version = 3'
	assert_refused 'would ignore'
}

# bats test_tags=slow
@test "containerd 1.7 follows install and --undo in Debian's, its own and Docker's file" {
	use_containerd docker-26
	assert_stock_files_work
}

# bats test_tags=slow
@test "containerd 2.1 follows install and --undo in Debian's, its own and Docker's file" {
	use_containerd docker-28
	assert_stock_files_work
}

@test "the lines that 2.4.0 wrote into a file without a version move to the table that containerd 2.1 reads" {
	use_containerd docker-28
	config_is '# no version' '[plugins.cri.containerd.runtimes.runc.options] # heddle install' \
		'  BinaryName = "/usr/bin/heddle-runc" # heddle install' '[plugins.cri.cni] # heddle install' "  bin_dir = \"$PLUGINS\" # heddle install"
	install --write
	read_settings
	setting_is '.plugin_dirs[0]' "$PLUGINS"
	setting_is .runtime "$HEDDLE-runc"
}

@test "bin_dir moves into bin_dirs, and a directory that the user adds there survives --write" {
	use_containerd docker-28
	config_is 'version = 3' "[$V3.cni]" "bin_dir = '/srv/cni'" "bin_dirs = [ # it's the default" "  '/usr/lib/cni', '/opt/cni/bin'," ']'
	install --write
	assert_ok
	sed -i '/^bin_dirs/ s|]|, "/srv/more"]|' "$CONFIG"
	install --write
	[[ $out == *'as it should be' ]] || fail "nothing should change"
	read_settings
	setting_is '.plugin_dirs | join(" ")' "$PLUGINS /srv/cni /usr/lib/cni /opt/cni/bin /srv/more"

	sed -i '/^bin_dirs/ s|, |,\n|' "$CONFIG"
	install --undo
	[[ $status == 1 && $errout == *'would reject'* ]] || fail "half of the line would be left"
	sed -i '/^bin_dirs/ { N; s|\n| | }' "$CONFIG"
	install --undo
	[[ $status == 0 && $errout == *'"/srv/more" is removed'* && $errout != */srv/cni* ]] || fail "it should name the added directory"
	cmp "$SAVED" "$CONFIG"
}

@test "a file that containerd would reject or ignore is not written" {
	use_containerd docker-28
	config_is 'version = 2' 'disabled_plugins = ["cri"]'
	assert_refused 'invalid disabled plugin'

	config_is 'version = 3' 'imports = ["gpu.toml"]'
	printf '%s\n' 'version = 3' "[$V3.containerd.runtimes.runc.options]" 'BinaryName = "/usr/bin/gpu"' >"${CONFIG%/*}/gpu.toml"
	assert_refused /etc/containerd/gpu.toml --drain
	sed -i "\$c $(grep -o 'BinaryName = "[^"]*"' <<<"$errout")" "${CONFIG%/*}/gpu.toml"
	install --drain --write
	assert_ok
}

@test "--drain warns if it replaces the administrator's runtime, or misses the default one" {
	use_containerd docker-28
	config_is 'version = 3' "[$V3.containerd.runtimes.runc.options]" 'BinaryName = "/usr/bin/gpu"'
	install --drain --write
	[[ $status == 0 && $errout == *'replaces containerd'*/usr/bin/gpu* ]] || fail "it should name the runtime"
	# shellcheck disable=SC2086 # words
	heddle a ${errout##*run: heddle }
	read_settings
	setting_is .runtime /usr/bin/gpu

	config_is 'version = 3' "[$V3.containerd]" 'default_runtime_name = "kata"'
	install --drain --write
	[[ $status == 0 && $errout == *kata*'not drained'* && $out != *'are drained'* ]] || fail "it should promise no draining"
}
