# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # scripts for sed; the libraries set and read what is not here
#
# set-ups - hosts as the last release's guides leave them before they clean up, and the comparison across their upgrade

# shellcheck source=tests/system/guides-upgrade/hosts.bash
. "${BASH_SOURCE[0]%/*}/hosts.bash"

UNTIL_GO_BACK='/^## Go back/,$d'

set_up_compose() {
	old_hosts_up docker heddle a
	import_library_images a docker
	type_old_page README.md '' -s 'A first network'
	type_old_page docs/start/compose.md "$UNTIL_GO_BACK"
}

set_up_podman_compose() {
	old_hosts_up podman 'heddle heddle-podman' a
	import_library_images a podman
	if [[ $(print_old_page docs/start/podman.md) == *$'\npodman compose up'* ]]; then
		type_old_page docs/start/podman.md '/^podman compose down/d' -s Compose
		return
	fi
	# The guide of 3.1.0 has no such block.  It refers to the Compose guide's stack, and to podman.md for the network.
	type_old_page docs/start/compose.md '/^docker compose/d' -s '2. Start a stack'
	print_old_page docs/podman.md | sed -n '/^### Compose/,/^```$/p' | sed '1,/^```yaml/d; $d' | on_machine a tee -a /srv/shop/compose.yaml
	on_machine a sh -ec 'systemctl start podman.socket; cd /srv/shop; podman compose up --detach' 3>&-
}

podman_of_alice() { on_machine a systemd-run --quiet --pipe --collect su --login alice --command "podman ${*@Q}"; }

# rootless.md and networks.md each create the network web, which they share here.
set_up_engines() {
	old_hosts_up 'docker podman' 'heddle heddle-podman' a
	import_library_images a docker
	import_library_images a podman
	type_old_page docs/start/podman.md "$UNTIL_GO_BACK"
	type_old_page docs/networks.md '/# clean up$/d' -s 'IPv4 and IPv6'
	type_old_page docs/rootless.md ''
	type_old_page docs/networks.md '/^heddle network create web$|# clean up$|^heddle detach/d' -s 'Docker, Podman and a namespace'

	# The boot ID is mounted over a file in /proc, and a user may mount proc only if a fully visible one exists.
	on_machine a sh -ec 'mkdir /run/proc; mount -t proc proc /run/proc; mount --make-rshared /; useradd --create-home alice
		install -d -o alice /home/alice/.config /home/alice/.config/containers
		printf "[storage]\ndriver = \"vfs\"\n" >/home/alice/.config/containers/storage.conf'
	import_image docker.io/library/postgres:latest 5432 podman_of_alice
	type_old_page docs/rootless.md '' -u alice -s 'With Podman 5'
}

set_up_cluster() {
	local host
	old_hosts_up docker 'heddle heddle-netd' first second third
	for host in "${HOSTS[@]}"; do
		import_library_images "$host" docker
		on_machine "$host" sh -ec 'mkdir /srv/shop; cd /srv/shop; touch db.env app.env nginx.conf'
	done
	for host in first second; do import_image localhost/app:1 8000 on_machine "$host" docker; done
	import_image postgres:17 5432 on_machine third docker
	type_old_page docs/start/cluster.md "$UNTIL_GO_BACK"
	type_old_page docs/start/swarm.md 's/registry.example.com/localhost/g; /^## 3/,$d'
}

# With public addresses, heddle encrypts the guides' networks.
set_up_public_cluster() {
	LAN=203.0.113
	set_up_cluster
}

# run_comparison ACTION [OPTION…]: compare.py on the hosts that are up
run_comparison() {
	local hosts
	mapfile -t hosts < <(list_hosts)
	"$TOP_DIR/tests/system/guides-upgrade/compare.py" "$1" "$BATS_TEST_TMPDIR/record.json" "$UNDERLAY_PID" "${hosts[@]}" "${@:2}" 3>&- 4>&-
}

# record_down_and_up SET_UP: needed first if the set-up has a stack
record_down_and_up() {
	"set_up_$1"
	run_comparison record
	old_hosts_discard
}

# assert_upgrade_is_announced SET_UP: the upgrade changes just what differences.tsv lists for it
assert_upgrade_is_announced() {
	local log=$BATS_TEST_TMPDIR/comparison
	"set_up_$1"
	run_comparison upgrade --set-up "$1" --packages /debs/new &>"$log" || { cat "$log"; return 1; }
	sed -n 's/^compared /# /p' "$log" >&3
}
