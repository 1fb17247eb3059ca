# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2034,SC2154,SC2317 # Markdown; run sets and reads variables, and calls functions by name
#
# events - what happens to a service, and what its clients may notice
#
# An event begins with one task on each host.  prepare_NAME, if it exists, runs before the clients start, and cause_NAME under
# their load.  The columns are:
#
#	before, after	the hosts of the tasks that get new connections.  c+ is a task on c that got none before
#	plain, drain	the new connections that may fail, without and with `heddle install --drain`: none; only those that were
#			`established` when their task died; or any
#	kept		what the kept connections to a task do that gets no new ones any more: stay, end, or hang until netd
#			resets them, which is not awaited
#
# All other kept connections must stay, and a UDP flow must lose nothing while its task runs.

#	name		before	after	plain		drain		kept	title
EVENTS='
	node-drain	a,b,c	a,b	none		none		stay	`node drain`
	node-undrain	a,b	a,b,c+	none		none		stay	`node drain --off`
	netd-of-task	a,b,c	a,b,c	none		none		stay	netd restarts on the host of a task
	netd-of-clients	a,b,c	a,b,c	none		none		stay	netd restarts on the host of the clients
	call-out	a,b,c	a,b,c	none		none		stay	a task sends from its published UDP port
	replace		a,b,c	a,b,c+	none		none		end	a drained task is replaced at its address
	move		a,c	a,b+	none		none		end	… by one on another host
	power-cycle	a,b,c	a,b	established	established	end	a power cut; the host returns without its task
	power-cut	a,b,c	a,b	established	established	hang	a power cut; the host stays off
	scale-up	a,b,c	a,b,c,c+ none		none		stay	`scale` up; the server listens after 1 s
	scale-down	a,b,c,c	a,b,c	none		none		end	`scale` down
	update		a,b,c	a,b,c+	none		none		end	`update`; the server listens after 1 s
	stop		a,b,c	a,b	any		none		end	`stop`; the server exits at once
	slow-stop	a,b,c	a,b	established	none		end	`stop`; the server exits after 2 s
	remove		a,b,c	a,b	any		established	end	`rm -f`
	crash		a,b,c	a,b,c+	any		any		end	a crash, and a restart by the engine
	shutdown	a,b,c	a,b	any		none		end	a clean reboot: the shutdown; the server exits after 2 s
	bare-shutdown	a,b,c	a,b	any		any		end	a shutdown at which no engine stops the task; the server exits after 2 s
	drained-shutdown a,b,c	a,b	none		none		end	… after `node drain`
	boot		a,b	a,b,c+	any		any		stay	the boot; the server listens at once
	slow-boot	a,b	a,b,c+	any		any		stay	the boot; the server listens after 1 s
	checked-boot	a,b	a,b,c+	none		none		stay	… with `--health-tcp`
'

# The clients' flows never end by themselves, so each drain lasts for its whole time limit.  For commands that is a minute by default.
DRAIN_SECONDS=2

# time_out COMMAND…: a drain that ends at its time limit, and says so
time_out() {
	local said
	said=$("$@" 2>&1) || :
	[[ $said == *"still open after $DRAIN_SECONDS s"* ]] || fail "$*: $said"
}

# renew_task [START_MS STOP_MS]: of host c
renew_task() {
	remove_tasks c
	start_task c "$@"
}

cause_node-drain() { time_out on_machine c heddle node drain --timeout $DRAIN_SECONDS; }
prepare_node-undrain() { on_machine c heddle node drain; }
cause_node-undrain() { on_machine c heddle node drain --off; }

restart_netd() {
	on_machine "$1" systemctl restart heddle-netd
	settle a b c
}
cause_netd-of-task() { restart_netd c; }
cause_netd-of-clients() { restart_netd a; }

# peer_answers PORT: a datagram that c's task sends from that port.
peer_answers() { [[ $(on_machine c ip netns exec task socat -t 1 - "UDP:$HOSTS_PREFIX.254:5060,sourceport=$1" <<<hello) == hello ]]; }
assert_peer_answers() { wait_for 5 peer_answers "$1" || fail "the peer does not answer a datagram from port $1"; }

# As SIP and WireGuard do.  The task's server leaves the second port free.
prepare_call-out() {
	on_machine a heddle service update --publish-add 5060:5060/udp hello
	daemon_start outside peer socat UDP-RECVFROM:5060,fork PIPE
	wait_for_server udp 5060 on_host outside
	wait_for has_second_port c
}
has_second_port() { on_machine "$1" nft list set inet heddle_services served4 | grep -qw 5060; }
cause_call-out() {
	wait_for peer_answers 5061
	assert_peer_answers 5060
}
undo_call-out() {
	daemon_stop outside peer
	on_machine a heddle service update --publish-rm 5060/udp hello
}

# replace_task HOST: c's task has a successor on HOST, with the same address
replace_task() {
	time_out on_machine c heddle service drain --timeout $DRAIN_SECONDS task
	detach_task c
	attach_task "$1" --ip "$FIXED_ADDRESS"
}
prepare_replace() {
	detach_task c
	attach_task c --ip "$FIXED_ADDRESS"
}
cause_replace() { replace_task c; }
prepare_move() {
	detach_task b
	prepare_replace
}
cause_move() { replace_task b; }
undo_move() {
	detach_task b
	attach_task b
}

cause_power-cut() {
	cut_power c
	wait_for sees a c dead
}
cause_power-cycle() {
	cut_power c
	boot c
}

cause_scale-up() { on_machine c heddle service scale hello=2 -- "$ENGINE" run "$IMAGE" /task c 1000 0; }
prepare_scale-down() { on_machine c heddle service scale hello=2; }
cause_scale-down() { on_machine c heddle service scale --timeout $DRAIN_SECONDS hello=1; }
cause_update() { on_machine c heddle service update --this-host --timeout $DRAIN_SECONDS hello -- "$ENGINE" run "$IMAGE" /task c 1000 0; }

cause_stop() {
	if [[ $SETUP == quadlet ]]; then on_machine c systemctl stop task; else on_machine c "$ENGINE" stop "$(container_of c)"; fi
}
prepare_slow-stop() { renew_task 0 2000; }
cause_slow-stop() { cause_stop; }
cause_remove() { on_machine c "$ENGINE" rm --force "$(container_of c)"; }
cause_crash() { on_machine c kill -KILL "$(on_machine c "$ENGINE" inspect -f '{{.State.Pid}}' "$(container_of c)")"; }

prepare_shutdown() { prepare_slow-stop; }
cause_shutdown() { shut_down c; }
prepare_bare-shutdown() { prepare_slow-stop; }
cause_bare-shutdown() { shut_down c; }
prepare_drained-shutdown() { prepare_slow-stop; }
cause_drained-shutdown() {
	cause_node-drain
	shut_down c
}
prepare_boot() { shut_down c; }
cause_boot() { boot c; }
prepare_slow-boot() {
	renew_task 1000 0
	shut_down c
}
cause_slow-boot() { boot c; }
prepare_checked-boot() {
	on_machine a heddle service update --health-tcp 80 --health-interval 1s hello
	prepare_slow-boot
}
cause_checked-boot() { boot c; }
undo_checked-boot() { on_machine a heddle service update --no-healthcheck hello; }
