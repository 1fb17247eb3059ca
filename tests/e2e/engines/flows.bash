# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# flows - TCP connections and UDP flows that stay open while a test changes the rules
#
# Each client sends every 50 ms, and writes a line to the file flow.NAME: "echo", or "lost" after half a second without one.

# echo_in PID PORT: an echo server for TCP and UDP over IPv4, in that process's network namespace
echo_in() {
	local pid
	read -r pid < <(nsenter --target "$1" --net -- python3 -IS -c '
import os, select, socket, sys
tcp, udp = socket.create_server(("", int(sys.argv[1]))), socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", int(sys.argv[1])))
print(os.getpid(), flush=True)
sockets = [tcp, udp]
while ready := select.select(sockets, [], [], 300)[0]:
    for s in ready:
        try:
            if s is tcp: sockets.append(s.accept()[0])
            elif s is udp: s.sendto(*s.recvfrom(100))
            elif not s.send(s.recv(100)): sockets.remove(s)
        except ConnectionError: sockets.remove(s)' "$2" 3>&- 4>&-)
	FLOW_PIDS+=" $pid"
}

# flow_start NAME tcp|udp SOURCE ADDRESS PORT COMMAND…: COMMAND enters the client's namespace
flow_start() {
	"${@:6}" python3 -IS -c '
import os, socket, sys, time
print(os.getpid(), flush=True)
s = socket.socket(type=socket.SOCK_DGRAM if sys.argv[1] == "udp" else socket.SOCK_STREAM)
s.bind((sys.argv[2], 0))
s.connect((sys.argv[3], int(sys.argv[4])))
s.settimeout(0.5)
for _ in range(6000):
    try: print("echo" if s.send(b"?") and s.recv(100) else "lost", flush=True)
    except OSError: print("lost", flush=True)
    time.sleep(0.05)' "${@:2:4}" >"$BATS_TEST_TMPDIR/flow.$1" 3>&- 4>&- &
	wait_for grep -qs echo "$BATS_TEST_TMPDIR/flow.$1"
	FLOW_PIDS+=" $(head -n 1 "$BATS_TEST_TMPDIR/flow.$1")"
}

flow_is_cut() { [[ $(tail -n 3 "$BATS_TEST_TMPDIR/flow.$1" | xargs) == 'lost lost lost' ]]; }
# Whether one of the next echoes arrives.  An earlier one does not count.
flow_goes_on() {
	wait_for has_more_echoes "$1" $(($(count_echoes "$1") + 1))
}
count_echoes() { grep -c echo "$BATS_TEST_TMPDIR/flow.$1"; }
has_more_echoes() { (($(count_echoes "$1") > $2)); }
# shellcheck disable=SC2086 # a list
flows_end() { [[ -z ${FLOW_PIDS:-} ]] || kill -KILL $FLOW_PIDS || :; }
