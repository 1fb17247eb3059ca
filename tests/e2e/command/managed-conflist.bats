#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A conflist that another tool manages, with its own mode and owner or behind a symlink, and the limit of its size.
# covers: lib/base/{file,json-file}.* host/networks/store.*

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell

load ../../lib/command
load simulated-engine

setup() {
	lab_setup
	heddle_setup
	heddle_ok network create --subnet 10.60.0.0/24 web
	FILE=$CNI_CONF_DIR/zz-heddle-web.conflist
	MANAGED=$BATS_TEST_TMPDIR/managed
}
teardown() { lab_teardown; }

# link_file: FILE leads to MANAGED/1/web through a relative and an absolute symlink, and the directory link MANAGED/current
link_file() {
	mkdir -p "$MANAGED/1"
	mv "$FILE" "$MANAGED/1/web"
	ln -s 1 "$MANAGED/current"
	ln -s "$MANAGED/current/web" "$MANAGED/link"
	ln -s ../managed/link "$FILE"
}

is_applied() { compgen -G "/run/cni/heddle.applied/$(stat -Lc %i "$(netns_path host)")-*-web"; }
has_mtu() { [[ $(link_json a eth0 .mtu) == "$1" ]]; }

@test "an update keeps the file's mode and owner, and writes through symlinks" {
	chown 1:4 "$FILE"
	chmod 440 "$FILE"
	heddle_ok network update --label a=b web
	[[ $(stat -c '%a %u %g' "$FILE") == '440 1 4' ]]

	chmod 640 "$FILE"
	link_file
	heddle_ok network update -o mtu=1400 web
	[[ -L $FILE && -L $MANAGED/link && $(stat -c '%a %u %g' "$MANAGED/1/web") == '640 1 4' && $(ls -A "$MANAGED/1") == web ]]
	jq_true '.plugins[0].mtu == 1400' <"$MANAGED/1/web"

	# Who may not give the file away may still update it.
	HEDDLE_CMD=(setpriv --bounding-set=-chown --inh-caps=-chown "${HEDDLE_CMD[@]}")
	heddle_ok network update --label-rm a web
	[[ $(stat -c '%a %u' "$MANAGED/1/web") == '640 0' ]]
}

@test "an update fails if a symlink's target is read-only" {
	link_file
	cp "$FILE" "$BATS_TEST_TMPDIR/before"
	chmod 444 "$FILE"
	heddle_refused "symlink to $MANAGED/1/web, which is read-only" network update -o mtu=1400 web
	heddle_refused 'which is read-only' network update --dry-run -o mtu=1400 web
	heddle_ok network update --internal=false web

	chmod 644 "$FILE"
	# shellcheck disable=SC2016 # for that shell
	HEDDLE_CMD=(unshare --mount sh -c 'mount --bind -o ro "$0" "$0" && exec "$@"' "$MANAGED" "${HEDDLE_CMD[@]}")
	heddle_refused 'which is read-only' network update -o mtu=1400 web
	[[ -L $FILE ]]
	cmp "$FILE" "$BATS_TEST_TMPDIR/before"
}

@test "another user's symlink leads an update only to that user's own file" {
	link_file
	cp "$FILE" "$BATS_TEST_TMPDIR/before"
	chown -h 1 "$MANAGED/link"
	heddle_refused 'through a symlink of a user who does not own that file' network update -o mtu=1400 web
	heddle_refused 'chown -h' network update --dry-run -o mtu=1400 web
	cmp "$FILE" "$BATS_TEST_TMPDIR/before"
	chown -h root "$MANAGED/link"
	heddle_ok network update -o mtu=1400 web

	chown -h 1 "$MANAGED/link" "$MANAGED/1/web"
	heddle_ok network update -o mtu=1300 web
	jq_true '.plugins[0].mtu == 1300' <"$MANAGED/1/web"
}

@test "the watcher applies a change behind a symlink" {
	netns_add a
	heddle_attach a web
	link_file
	rm -rf /run/cni/heddle.applied # of earlier tests, whose host may have had this inode number
	watcher_start
	wait_for 30 is_applied
	mkdir "$MANAGED/2"
	jq '.plugins[0].mtu = 1400' "$FILE" >"$MANAGED/2/web"
	ln -sfn 2 "$MANAGED/current"
	wait_for 60 has_mtu 1400
}

@test "no command writes a conflist that is too large to be read" {
	local i labels=()
	for i in 1 2 3 4 5 6; do labels+=(--label "$i=$(printf '%0100000d' 0)"); done
	heddle_refused 'heddle reads only 1048576' network update "${labels[@]}" web
	heddle_refused 'heddle reads only 1048576' network update --dry-run "${labels[@]}" web
	heddle_refused 'heddle reads only 1048576' network create "${labels[@]}" large
	[[ ! -e $CNI_CONF_DIR/zz-heddle-large.conflist ]]
	heddle_ok network update "${labels[@]:2}" web
	heddle_ok network update --label-rm 2 web
}
