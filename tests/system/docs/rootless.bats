#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# rootless.bats - a user types docs/rootless.md under logind, and then stops and restarts single units, and reboots
#
#	make test-docs SUITE=trixie
#
# The same steps run on a shared network, on a private one, and on Podman's own bridge, which shows what a user can expect.

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # for inner shells; bats runs each test in a subshell; the libraries use and set variables
bats_require_minimum_version 1.5.0
load ../../lib/cluster
load ../../lib/systemd
load hosts

UNITS=(db app cache)
QUADLETS=.config/containers/systemd

setup_file() { hosts_root; }
setup() {
	[[ -e $MACHINE_ROOT/usr/libexec/podman/quadlet ]] || skip "the Podman of $SUITE has no Quadlet"
	machine_needs
	hosts_setup
	DISK=$BATS_TEST_TMPDIR/a
	PAGE=$BATS_TEST_TMPDIR/rootless.md
	MACHINE_TARGET=multi-user.target
	on_underlay ip address add 10.99.0.254/24 dev u0
	on_underlay "$PY_DIR/dns.py" serve "$BATS_TEST_TMPDIR/asked" 10.99.0.254=1 3>&- 4>&- &>/dev/null &
}
teardown() {
	[[ -n ${DISK:-} ]] || return 0
	[[ -n ${BATS_TEST_COMPLETED:-} ]] || print_state || :
	hosts_down
}

# print_state: after a wait that has failed, the end of the journal has only its logins, so print the units' own lines too
print_state() {
	on_machine a journalctl --no-pager --lines 60
	as_alice "podman ps --all; systemctl --user status --no-pager --lines 20 ${UNITS[*]}"
}

# ---- the host ------------------------------------------------------------------------

# create_disk: all of it outlives a boot
create_disk() {
	local units=$DISK/kept/etc/systemd/system
	hosts_disk a
	mkdir -p "$DISK"/kept/{layers,var/log/journal} "$DISK/image/etc/containers/systemd/users"
	install_into "$DISK/image"
	machine_mask_units "$DISK"
	ln -sf /dev/null "$units/getty.target"
	rm -f "$units"/multi-user.target.wants/{docker,containerd,incus,lxc}*
	# Quadlet's user units wait for this target, which a network manager would pull in.
	ln -sf /usr/lib/systemd/system/network-online.target "$units/multi-user.target.wants/"
	mv "$DISK"/image/etc/containers/systemd/{container.d,users/}
	printf '[storage]\ndriver = "vfs"\n' >"$DISK/image/etc/containers/storage.conf"
	echo 'nameserver 10.99.0.254' >"$DISK/image/etc/resolv.conf"
	# The boot ID is mounted over a file in /proc, and a user may mount proc only if a fully visible one exists.
	printf '%s\n' '[Unit]' Before=systemd-logind.service '[Service]' Type=oneshot \
		"ExecStart=sh -ec 'mkdir /run/proc; mount -t proc proc /run/proc; mount --make-rshared /'" >"$units/user-mounts.service"
	ln -s ../user-mounts.service "$units/multi-user.target.wants/"
}

power_on() {
	HOSTS_MADE=0
	host_start a
	on_host a ip route add default via 10.99.0.254
	machine_boot a "$DISK"
}

reboot_host() {
	on_machine a systemctl start --no-block --job-mode=replace-irreversibly exit.target
	wait_for is_dead "${HOST_PIDS[a]}"
	machine_off a 2>/dev/null || :
	power_on
}

# as_alice SCRIPT: in a login session of its own
as_alice() { on_machine a systemd-run --quiet --pipe --collect su --login alice --command "$1" 3>&- 4>&-; }

# add_alice: with a web server in place of the page's image
add_alice() {
	local files=$BATS_TEST_TMPDIR/files
	busybox_root "$files"
	mkdir "$files/www"
	echo hello >"$files/www/index.html"
	on_machine a useradd --create-home alice
	tar --create --directory "$files" . | as_alice "podman import --quiet --change 'STOPSIGNAL 9' \
		--change 'CMD [\"/bin/httpd\",\"-f\",\"-p\",\"5432\",\"-h\",\"/www\"]' - docker.io/library/postgres:latest"
}

# ---- the page ------------------------------------------------------------------------

type_page() { /usr/bin/python3 "$TOP_DIR/tests/system/docs/typist.py" "$@" "$PAGE" "a=${HOST_PIDS[a]}"; }

# follow_page OPTIONS: as root and as alice, who creates her network with OPTIONS in place of the page's.  Leaves the unit db running.
follow_page() {
	grep -q 'podman network create --driver heddle -o network=web web$' "$TOP_DIR/docs/rootless.md"
	sed "s/--driver heddle -o network=web/$1/" "$TOP_DIR/docs/rootless.md" >"$PAGE"
	create_disk
	power_on
	add_alice
	type_page
	type_page -u alice -s 'With Podman 5'
	wait_for db_is_published
	as_alice 'podman rm --force db'
	# Otherwise db's unit would find helpers that are running already.
	wait_for has_no_helper
	sed -n '/^\[Container\]$/,/^```$/p' "$PAGE" | sed '$d' | as_alice "mkdir -p $QUADLETS; cat >$QUADLETS/db.container"
	type_page -u alice -s 'After a reboot'
	wait_for db_is_published
}

# ---- what must work ------------------------------------------------------------------

db_is_published() { [[ $(on_machine a curl -s -m 5 127.0.0.1:5432) == hello ]]; }
app_is_published() { [[ $(on_underlay curl -s -m 5 --noproxy '*' 10.99.0.1:8080) == hello ]]; }
has_no_helper() {
	not on_machine a pgrep -u alice '^(heddle-|names-|ports-|aardvark)' >/dev/null &&
		[[ -z $(as_alice "systemctl --user list-units --all --no-legend 'heddle-*'") ]]
}

# resolves_names CONTAINER PEER: the peer's name, and one outside
resolves_names() {
	[[ $(as_alice "podman exec $1 /bin/sh -c 'wget -qO- $2:5432 && nslookup -type=a www.example.com.'") == hello*192.0.2.1* ]]
}

# assert_working UNIT…: each of these containers resolves the one before it, and has its published port
assert_working() {
	local unit peer=${*: -1}
	for unit; do
		wait_for resolves_names "$unit" "$peer"
		[[ $unit == cache ]] || wait_for "${unit}_is_published"
		peer=$unit
	done
}

# assert_units_are_independent: any of them may have started the helpers.  The others are checked before the next start,
# which would replace helpers that have ended.
assert_units_are_independent() {
	local unit
	for unit in "${UNITS[@]}"; do
		as_alice "systemctl --user stop $unit"
		# shellcheck disable=SC2068 # drops the emptied element
		assert_working ${UNITS[@]/$unit/}
		as_alice "systemctl --user start $unit"
	done
	as_alice 'systemctl --user restart db'
	assert_working "${UNITS[@]}"
}

# assert_everyday_use: with two more units like the page's
assert_everyday_use() {
	as_alice "cd $QUADLETS
		sed 's/=db\$/=app/; s/^PublishPort=.*/PublishPort=8080:5432/' db.container >app.container
		sed 's/=db\$/=cache/; /^PublishPort=/d' db.container >cache.container
		systemctl --user daemon-reload && systemctl --user start app cache"
	assert_units_are_independent

	reboot_host
	# Before alice logs in.
	wait_for db_is_published
	assert_working "${UNITS[@]}"
	assert_clean_shutdown
	assert_units_are_independent

	# The helpers of the only container may still be ending when it starts again.
	as_alice 'systemctl --user stop app cache && systemctl --user restart db'
	assert_working db
	as_alice 'systemctl --user stop db'
	wait_for has_no_helper
}

# assert_clean_shutdown: each teardown has succeeded, and no helper has delayed the shutdown
assert_clean_shutdown() {
	on_machine a journalctl --boot -1 --output cat >"$BATS_TEST_TMPDIR/journal"
	grep -q '^Stopped user@' "$BATS_TEST_TMPDIR/journal"
	not grep -E 'plugin "heddle" failed|^heddle-.*timed out' "$BATS_TEST_TMPDIR/journal"
}

@test "on a shared network" {
	follow_page '--driver heddle -o network=web'
	assert_everyday_use

	type_page -u alice -s 'With Podman 4, rootless Docker or a network namespace'
	wait_for resolves_names db db
}

@test "on a private network" {
	follow_page '--driver heddle'
	assert_everyday_use
}

@test "on Podman's bridge" {
	follow_page '--driver bridge'
	assert_everyday_use
}
