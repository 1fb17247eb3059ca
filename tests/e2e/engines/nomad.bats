#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# nomad - real Nomad agents on heddle's plugins.  Host a is server and client; the tasks run with the driver raw_exec.
#
# covers: lib/cni/{container-name,foreign-attachment}.*

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cluster

NOMAD=$ENGINES_DIR/nomad/bin/nomad
UPSTREAM=/usr/lib/cni

setup() {
	[[ -x $NOMAD ]] || skip "no Nomad: tests/lib/bin/fetch nomad"
	hosts_setup
	export CHECKPOINT_DISABLE=1 NOMAD_CLI_SHOW_HINTS=0
}

# Tasks and their executors outlive the agent.  All are in the mount namespace of their host.
teardown() {
	local host pid
	[[ -n ${UNDERLAY_PID-} ]] || return 0
	for host in "${!HOST_PIDS[@]}"; do
		[[ -e $BATS_TEST_TMPDIR/nomad-$host.log ]] || continue
		[[ -n ${BATS_TEST_COMPLETED-} ]] || grep -E 'WARN|ERROR' "$BATS_TEST_TMPDIR/nomad-$host.log" | tail -n 20
		for pid in $(pgrep --ns "${HOST_PIDS[$host]}" --nslist mnt); do
			[[ $pid == "${HOST_PIDS[$host]}" ]] || kill -KILL "$pid" 2>/dev/null || :
		done
	done
	hosts_teardown
}

nomad() { on_host a "$NOMAD" "$@"; }

# nomad_configure HOST CNI_PATH: an agent that contacts nobody but the server on a
nomad_configure() {
	on_host "$1" sh -c 'cat >/run/nomad.hcl' <<-END
		name                 = "$1"
		data_dir             = "/var/lib/nomad"
		log_level            = "DEBUG"
		disable_update_check = true
		advertise {
		  http = "$(host_ip "$1")"
		  rpc  = "$(host_ip "$1")"
		  serf = "$(host_ip "$1")"
		}
		consul {
		  auto_advertise   = false
		  server_auto_join = false
		  client_auto_join = false
		}
		server {
		  enabled          = $([[ $1 == a ]] && echo true || echo false)
		  bootstrap_expect = $([[ $1 == a ]] && echo 1 || echo 0)
		  heartbeat_grace  = "10m"
		}
		client {
		  enabled                 = true
		  servers                 = ["$(host_ip a):4647"]
		  cni_path                = "$2"
		  cni_config_dir          = "/etc/cni/net.d"
		  network_interface       = "eth0"
		  cpu_total_compute       = 8000
		  gc_disk_usage_threshold = 100
		  options = {
		    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
		    "driver.allowlist"     = "raw_exec"
		  }
		}
		plugin "raw_exec" {
		  config { enabled = true }
		}
	END
}

node_is_ready() { nomad node status -json 2>/dev/null | jq_true --arg name "$1" 'any(.Name == $name and .Status == "ready")' >/dev/null; }

# nomad_start HOST: with a sysfs that has no cgroups, so that Nomad leaves the machine's alone
nomad_start() {
	[[ -e $BATS_TEST_TMPDIR/nomad-$1.log ]] || on_host "$1" sh -c 'umount -R /sys/fs/cgroup 2>/dev/null; mount -t sysfs sysfs /sys'
	daemon_start "$1" nomad "$NOMAD" agent -config /run/nomad.hcl
	wait_for node_is_ready "$1"
}

# nomad_restart HOST N: its N allocations must pass CHECK
nomad_restart() {
	# A killed agent may not have saved its allocations' network state yet.
	daemon_stop "$1" nomad
	on_host "$1" rm -f /run/checked
	nomad_start "$1"
	wait_for has_checked "$@"
	[[ $(on_host "$1" sort -u /run/checked) == 0 ]] || fail "CHECK has failed"
}

# watched_plugins HOST: /run/cni-bin is heddle's whole plugin directory.  /run/checked gets the status of each CHECK that
# fails, or that ends a chain: the last plugin is the one with the port mappings.
watched_plugins() {
	local plugin
	on_host "$1" sh -c 'mkdir /run/cni-bin && ln -s "$1"/* /run/cni-bin' sh "$PLUGINS"
	for plugin in bridge firewall overlay portmap; do
		on_host "$1" sh -c 'rm "$1" && cat >"$1" && chmod +x "$1"' sh "/run/cni-bin/$plugin" <<-END
			#!/bin/sh
			[ "\$CNI_COMMAND" = CHECK ] || CNI_PATH=$PLUGINS exec $PLUGINS/$plugin
			config=\$(cat)
			printf %s "\$config" | CNI_PATH=$PLUGINS $PLUGINS/$plugin
			status=\$?
			case \$status\$config in 0*'"portMappings"'* | [1-9]*) echo \$status >>/run/checked ;; esac
			exit \$status
		END
	done
}

has_checked() { (($(on_host "$1" sh -c 'cat /run/checked 2>/dev/null | wc -l') >= $2)); }

# job_run NAME HOST MODE PORT: a group "web" whose task answers with NAME on port 80, published on PORT
job_run() {
	nomad job run -detach - >/dev/null <<-END
		job "$1" {
		  constraint {
		    attribute = "\${node.unique.name}"
		    value     = "$2"
		  }
		  group "web" {
		    network {
		      mode = "$3"
		      port "http" {
		        static = $4
		        to     = 80
		      }
		    }
		    task "server" {
		      driver = "raw_exec"
		      config {
		        command = "$(command -v socat)"
		        args    = ["TCP-LISTEN:80,fork,reuseaddr", "SYSTEM:echo $1"]
		      }
		    }
		  }
		}
	END
}

alloc_of() { nomad job allocs -json "$1" | jq -r '.[].ID'; }

# serves NAME ADDRESS:PORT COMMAND…: the job answers a client that COMMAND starts
serves() { [[ $("${@:3}" socat -u -T10 "TCP:$2,connect-timeout=2" - 2>/dev/null) == "$1" ]]; }

has_no_setup_error() { ! grep 'prerun failed' "$BATS_TEST_TMPDIR"/nomad-*.log; }

has_no_attachments() { [[ -z $(heddle "$1" ps --quiet) ]]; }

@test "Nomad: bridge mode, a heddle network and an overlay, through a restart of the agents without netd" {
	local host job near far
	cluster_start a b
	heddle a network create --subnet 10.48.0.0/24 shop
	heddle a network create --driver overlay --dns warp
	network_everywhere warp a b
	for host in a b; do
		watched_plugins $host
		nomad_configure $host /run/cni-bin
		nomad_start $host
	done
	job_run plain a bridge 8080
	job_run local a cni/shop 8081
	job_run near a cni/warp 8082
	job_run far b cni/warp 8083
	all_serve() {
		serves plain "$(host_ip a):8080" on_host b && serves local "$(host_ip a):8081" on_host b &&
			serves near "$(host_ip a):8082" on_host b && serves far "$(host_ip b):8083" on_host a
	}
	wait_for all_serve
	serves local 127.0.0.1:80 in_container a "$(alloc_of local)"
	[[ $(heddle a ps --format '{{.Name}}' | grep . | sort -u | xargs) == 'web.local web.near web.plain' ]]
	near=$(alloc_of near)
	far=$(container_address b "$(alloc_of far)" 4)
	on_host a "$PY_DIR/dns.py" ask /run/netns/ <<<"$near web.far A soon: NOERROR $far"
	wait_for serves far "$far:80" in_container a "$near"

	netd_stop a
	netd_stop b
	nomad_restart a 3
	nomad_restart b 1
	all_serve
	serves far "$far:80" in_container a "$near"

	# Nomad calls DEL only if STATUS passes.
	for job in plain local near far; do nomad job stop -detach $job >/dev/null; done
	wait_for has_no_attachments a
	wait_for has_no_attachments b
	has_no_setup_error
}

# bats test_tags=slow
@test "Nomad: a node switches from the upstream plugins to heddle's with a running task" {
	local plugin alloc
	[[ -x $UPSTREAM/portmap ]] || skip "no upstream plugins in $UPSTREAM: install containernetworking-plugins"
	host_start a b
	# Debian's build prints no version, and Nomad needs one.
	on_host a mkdir /run/upstream
	for plugin in bridge firewall host-local loopback portmap; do
		on_host a sh -c 'cat >"$1" && chmod +x "$1"' sh "/run/upstream/$plugin" <<-END
			#!/bin/sh
			[ -n "\$CNI_COMMAND" ] || exec echo 'CNI $plugin plugin v1.9.1' >&2
			exec $UPSTREAM/$plugin
		END
	done
	nomad_configure a /run/upstream
	nomad_start a
	job_run old a bridge 8080
	wait_for serves old "$(host_ip a):8080" on_host b
	alloc=$(alloc_of old)
	[[ $(on_host a ip -brief link show master nomad) == veth* ]]

	watched_plugins a
	nomad_configure a /run/cni-bin
	nomad_restart a 1
	job_run new a bridge 8081
	wait_for serves new "$(host_ip a):8081" on_host b
	serves old "$(host_ip a):8080" on_host b
	serves old 127.0.0.1:80 in_container a "$alloc"
	[[ $(container_address a "$alloc" 4) != "$(container_address a "$(alloc_of new)" 4)" ]]

	nomad job stop -detach old >/dev/null
	nomad job stop -detach new >/dev/null
	wait_for has_no_attachments a
	[[ $(on_host a iptables -t nat -S) != *8080* ]]
	has_no_setup_error
}
