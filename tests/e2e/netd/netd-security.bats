#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Traffic from non-members, and join authorization: invalid input is rejected and counted, with no other effect.
#
# covers: overlay/secure/* netd/transport/* netd/cluster/{join-handshake.*,key-*,token-*,gossip-io.c,misbehaving-nodes.c}
# covers: netd/loop/control-server.* docs/internals/control.md tests/lib/py/netd.py

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

join_fails() {
	run netd_run "$1" join "$2" "${3:-$(host_ip a)}"
	[[ $status -ne 0 && $output == *"$4"* ]] || { echo "$output" >&2; return 1; }
}

is_in_no_cluster() { [[ $(netd_ask "$1" status | jq -r .cluster.phase) == none ]]; }

frames() { netd_metric "$1" "heddle_netd_frames_total{verdict=\"$2\"}"; }
# A frame for one of our earlier boots; the counter depends on whether its sender is known again yet.
stale() { echo $(($(frames "$1" sealed) + $(frames "$1" replay))); }
dropped() { netd_metric "$1" "heddle_netd_port_dropped_total{reason=\"$2\"}"; }
handshakes() { netd_metric "$1" "heddle_netd_handshakes_total{outcome=\"$2\"}"; }

# key_seals HOST: the ID of the active encryption key, as it appears in frames
key_seals() { netd_ask "$1" status | jq -r '.cluster.keys.keys[] | select(.seals).hash[:8]'; }

send() { on_host "$1" python3 "$PY_DIR/netd.py" send "$(host_ip a)" "$NETD_PORT" "${@:2}"; }

@test "only a token that holds lets a node in" {
	local token damaged past expires
	host_start a b c
	cluster_found a
	netd_start b c
	token=$(token_create a)

	join_fails b "${token%?}" "" "join token"
	# Change one character: to A, or to B if it is an A.
	if [[ $token == *join-1-A* ]]; then damaged=${token/join-1-A/join-1-B}; else damaged=${token/join-1-?/join-1-A}; fi
	join_fails b "$damaged" "" "join token"
	join_fails b "$token" "$(host_ip c)" "Connection refused: is that host up and in a cluster"
	# Meanwhile the token is not visible in the process list.
	netd_run b join "$token" 10.99.0.200 2>"$BATS_TEST_TMPDIR/said" &
	hides_token() { pgrep -f '/netd .* join x{40,} 10.99.0.200$' && ! pgrep -f "$token"; }
	wait_for hides_token
	wait $! && return 1
	[[ $(<"$BATS_TEST_TMPDIR/said") == *"10.99.0.200:$NETD_PORT"* ]]

	# A token of another cluster, c's.
	netd_run c init
	join_fails b "$(token_create c)" "" "does not have the token's secret"

	past=$(netd_ask a token.create '{"ttl_s": 1}')
	expires=$(jq .expires <<<"$past")
	is_past() { (($(date +%s) > expires)); }
	wait_for is_past
	join_fails b "$(jq -r .token <<<"$past")" "" "expired"

	netd_ask a token.revoke "{\"token\": \"$token\"}"
	join_fails b "$token" "" "was revoked"
	[[ $(handshakes a revoked) -eq 1 ]]

	is_in_no_cluster b
	[[ $(nodes a) == "a alive" ]]
	join_fails b /run/no-token "" "/run/no-token: No such file"
	join_fails b - "" "no token in standard input" </dev/null
	token_create a >"$BATS_TEST_TMPDIR/token"
	netd_run b join "$BATS_TEST_TMPDIR/token" "$(host_ip a)"
	host_start d
	netd_start d
	token_create a | netd_run d join - "$(host_ip a)"
	wait_for all_see_all a b d
}

# tokens HOST TEMPLATE: as heddle lists them
tokens() { heddle "$1" token ls --format "$2" | sort; }
tokens_are() { [[ $(tokens "$1" '{{.ID}} {{.State}} {{.CreatedBy}} {{.RevokedBy}}') == "$(printf '%s\n' "${@:2}" | sort)" ]]; }

# revoke_invented HOST N: revoke N tokens that were never issued
revoke_invented() {
	local i
	for ((i = 1; i <= $2; i++)); do
		printf '{"id": %d, "method": "token.revoke", "params": {"id": "%016x"}}\n' "$i" "$i"
	done | on_host "$1" socat -t 60 - UNIX-CONNECT:/run/heddle/netd.sock |
		jq_true -s "length == $2 and all(has(\"error\") | not)"
}

@test "tokens are listed on the issuing node, and are revoked permanently by ID" {
	local one two join second
	cluster_start a b
	host_start c
	netd_start c
	netd_ask a token.list | jq_true '.tokens | length == 1' # by which b has joined
	one=$(netd_ask a token.create) two=$(netd_ask a token.create '{"ttl_s": 86400}')
	join=$(jq -r .token <<<"$one") second=$(jq -r .token <<<"$two") one=$(jq -r .id <<<"$one") two=$(jq -r .id <<<"$two")
	[[ $(heddle a token ls -q) == *"$one"* ]]
	[[ $(heddle a token ls) == *"$two"*valid* ]]
	[[ $(heddle a token ls --format json) != *heddle-join* ]]

	# Revoke by ID on a node that never knew the token.
	heddle b token revoke "$one"
	wait_for tokens_have_state a "$one" "revoked a b"
	tokens_are b "$one revoked  b"
	join_fails c "$join" "" "was revoked"

	# However many others a member has revoked before.
	revoke_invented b 300
	revoked_at_a() { (($(netd_ask a token.list | jq '[.tokens[] | select(.revoked)] | length') > 300)); }
	wait_for revoked_at_a
	heddle a token revoke "$two"
	wait_for tokens_have_state b "$two" "revoked  a"
	join_fails c "$second" "" "was revoked"

	# It stays revoked after a restart; an invalid ID is reported.
	netd_stop a
	netd_start a
	tokens_have_state a "$one" "revoked a b"
	join_fails c "$join" "" "was revoked"
	run heddle a token revoke 0123456789abcdeX
	[[ $status -eq 1 && $output == *"token ls"* ]]
}

tokens_have_state() { tokens "$1" '{{.ID}} {{.State}} {{.CreatedBy}} {{.RevokedBy}}' | grep -qx "$2 $3"; }

@test "a name is one node's, and only an admitter admits" {
	cluster_start a b
	host_start c
	netd_configure c "name = b"
	on_host c sed -i '/^name = c/d' /run/netd.conf
	netd_start c
	join_fails c "$(token_create a)" "" "another member has this node's name"
	join_fails c "$(token_create a)" "$(host_ip b)" "not hold the cluster's key"
	run netd_ask b token.create
	[[ $status -ne 0 && $output == *"not hold the cluster's key"* ]]
	[[ $(handshakes a name) -eq 1 && $(handshakes b no-admitter) -eq 1 ]]
	run heddle c cluster join --name B_ "$(token_create a)" "$(host_ip a)"
	[[ $status -ne 0 && $output == *"a node's name is 1 to"* ]]
	heddle c cluster join --name twin "$(token_create a)" "$(host_ip a)"
	wait_for sees a twin alive
}

counted_more() { (($("${@:2}") > $1)); }

# refused COUNTER WHICH KIND [HEX]: c sends it, a counts it
refused() {
	local before
	before=$("$1" a "$2")
	send c "${@:3}"
	wait_for counted_more "$before" "$1" a "$2"
}

@test "datagrams that are not valid cluster frames are counted and dropped" {
	local key
	cluster_start a b
	host_start c
	key=$(key_seals a)

	refused dropped empty empty
	refused dropped giant giant
	refused dropped giant huge
	refused frames junk short
	refused frames version zeros
	refused frames version version
	refused frames kind kind
	refused frames key unknown-key
	refused frames sealed forged "$key"
	refused frames sealed forged-hello "$key"

	wait_for all_see_all a b
	[[ $(nodes a) == $'a alive\nb alive' ]]
}

@test "frames that were caught are not let in again" {
	local caught frame
	cluster_start a b
	host_start c
	caught=$BATS_TEST_TMPDIR/caught
	on_host a python3 "$PY_DIR/netd.py" catch 600 eth0 "$NETD_PORT" >"$caught" 3>&- &
	catches() { (($(wc -l <"$caught") > 5)); }
	wait_for catches
	# A message of kind 1 from b to a.
	frame=$(grep -m1 '^0101' "$caught")

	# In a cloned VM b picks a new boot ID, so that no nonce is reused.
	on_host b python3 "$PY_DIR/netd.py" copied
	is_renewed() { grep '^0101' "$caught" | grep -qv "^.\{16\}${frame:16:32}"; }
	wait_for is_renewed
	kill $!
	frame=$(grep '^0101' "$caught" | tail -n 1)

	refused frames replay again "$frame"
	refused frames junk cut "$(cut -c1-160 <<<"$frame")"
	wait_for all_see_all a b

	# It is invalid after its receiver restarts.
	netd_stop a
	netd_start a
	refused stale "" again "$frame"
	refused stale "" bit "$frame"
	wait_for all_see_all a b
}

connections() { netd_metric "$1" "heddle_netd_connections_dropped_total{reason=\"$2\"}"; }

# closed COUNTER WHICH KIND: c connects so, and a closes it and counts it
closed() {
	local before
	before=$("$1" a "$2")
	on_host c timeout 60 python3 "$PY_DIR/netd.py" connect "$(host_ip a)" \
		"$NETD_PORT" "$3"
	wait_for counted_more "$before" "$1" a "$2"
}

@test "connections that behave badly are closed" {
	host_start a c
	cluster_found a
	closed connections no-sense noise
	closed connections broken long-frame
	closed handshakes version bad-handshake
	closed handshakes unfinished long-handshake
	on_host c timeout 60 python3 "$PY_DIR/netd.py" connect "$(host_ip a)" \
		"$NETD_PORT" no-kind
	[[ -z ${HEDDLE_FULL:-} ]] || closed connections no-sense silent
	netd_answers a
}

@test "a flood of strangers keeps no node out, and members go on" {
	local rate=400 strangers=10.98.0.0/23 flood
	[[ -z ${HEDDLE_FULL:-} ]] || rate=1000
	cluster_start a b
	host_start c d e
	netd_start c e
	on_host d ip route add local "$strangers" dev lo
	on_host a ip route add "$strangers" via "$(host_ip d)"
	nsenter --target "${HOST_PIDS[d]}" --net -- python3 "$PY_DIR/netd.py" flood "$(readlink /proc/self/ns/net)" \
		"$(host_ip a)" "$NETD_PORT" "$rate" "$strangers" >"$BATS_TEST_TMPDIR/flood" 3>&- &
	flood=$!
	is_crowded() { (($(connections a no-place) > 300)); }
	wait_for is_crowded

	cluster_join c a
	wait_for all_see_all a b c
	# Too large for a datagram.
	heddle a network create --scope swarm --label "long=$(printf '%03000d' 0)" blau
	network_everywhere blau b c
	run heddle a doctor
	[[ $output == *"hosts outside the cluster, including "*", occupy all of netd's slots"* ]]
	[[ $(netd_log a) == *"all "*" slots for unauthenticated connections are in use"* ]]
	if [[ -n ${HEDDLE_FULL:-} ]]; then
		is_long() { (($(connections a no-place) > 20000)); }
		wait_for is_long
		cluster_join e a
		wait_for all_see_all a b c e
		wait "$flood"
		[[ $(netd_log b) != *"does not answer"* ]]
	fi
	kill "$flood" 2>/dev/null || :
}

@test "strangers to the control group get no answer, and its members everything but the cluster's key" {
	local as_user key methods
	host_start a
	netd_configure a "control-group = games"
	cluster_found a
	as_user=(setpriv --reuid 65534 --clear-groups --regid)
	run on_host a "${as_user[@]}" 65534 socat -u OPEN:/dev/null UNIX-CONNECT:/run/heddle/netd.sock
	[[ $status -ne 0 && $output == *"Permission denied"* ]]
	key=$(netd_ask a status | jq -r .cluster.cluster)
	run on_host a "${as_user[@]}" games "$NETD_ASK" admitter.seal "{\"to\": \"$key\"}"
	[[ $status -ne 0 && $output == *"only root may call it, not user 65534"* ]]
	run on_host a "${as_user[@]}" games "$NETD_ASK" admitter.seal '{"node": "a"}'
	[[ $status -ne 0 && $output == *"only root"* ]]
	on_host a "${as_user[@]}" games "$NETD_ASK" token.create | jq_true .token
	netd_ask a admitter.seal "{\"to\": \"$key\"}" | jq_true .sealed

	# Each method of the manual, except one that answers later.
	# shellcheck disable=SC2016
	methods=$(sed -n '/^## Errors/,/^## /d; s/^| `\([a-z]*\.*[a-z]*\)` |.*/\1/p' "$TOP_DIR/docs/internals/control.md" | grep -vxF leave)
	jq -Rc '{id: ., method: ., params: {}}' <<<"$methods" |
		on_host a "${as_user[@]}" games socat -t 60 - UNIX-CONNECT:/run/heddle/netd.sock >"$BATS_TEST_TMPDIR/answers"
	[[ $(jq -r .id "$BATS_TEST_TMPDIR/answers" | sort) == "$(sort <<<"$methods")" ]]
	[[ $(jq -r 'select(.error.msg // "" | test("only root|no method")).id' "$BATS_TEST_TMPDIR/answers" | sort | xargs) == "admitter.seal docker.records" ]]
}

@test "a holder of the cluster key can share it with another node" {
	local sealed
	cluster_start a b
	host_start c
	run netd_ask b admitter.seal '{"node": "a"}'
	[[ $status -ne 0 && $output == *"not hold the cluster's key"* ]]
	sealed=$(netd_ask a admitter.seal '{"node": "b"}')
	# Only b can use it.
	run netd_ask a admitter.open "$sealed"
	[[ $status -ne 0 && $output == *"not this cluster's key, or was sealed to another node"* ]]
	netd_ask b admitter.open "$sealed"
	cluster_join c b
	wait_for all_see_all a b c
}

# ---- keys ------------------------------------------------------------------------------

order_is() { [[ $(netd_ask "$1" status | jq .cluster.keys.order) -eq $2 ]]; }
holds_all() { netd_ask "$1" status | jq_true '.cluster.keys.keys | all(.held)' >/dev/null; }

# rotate STEP ORDER HOST…: a issues the keyring version, and all hosts apply it
rotate() {
	local step=$1 order=$2 name
	shift 2
	[[ $(netd_ask a key.rotate "{\"step\": \"$step\"}" | jq .order) -eq $order ]]
	for name in a "$@"; do
		wait_for order_is "$name" "$order"
		wait_for holds_all "$name"
	done
}

@test "a key is rotated in steps, and the old key is no longer accepted" {
	local key
	cluster_start a b
	host_start c
	key=$(key_seals a)
	run netd_ask b key.rotate '{"step": "add"}'
	[[ $status -ne 0 && $output == *"not hold the cluster's key"* ]]
	run netd_ask a key.rotate '{"step": "use"}'
	[[ $status -ne 0 && $output == *"add one first"* ]]

	rotate add 2 b
	[[ $(key_seals b) == "$key" ]]
	rotate use 3 b
	[[ $(key_seals b) != "$key" ]]
	rotate remove 4 b
	refused frames key forged "$key"
	wait_for all_see_all a b
}

# bats test_tags=slow
@test "a node that missed a rotation gets the keys by its identity" {
	cluster_start a b c
	netd_stop c
	wait_for sees a c dead
	rotate add 2 b
	rotate use 3 b
	rotate remove 4 b
	netd_start c
	wait_for 120 order_is c 4
	wait_for all_see_all a b c
	(($(handshakes a rekeyed) + $(handshakes b rekeyed) > 0))

	# Who was forgotten does not.
	netd_stop c
	wait_for sees a c dead
	netd_ask a node.forget '{"node": "c"}'
	rotate add 5 b
	rotate use 6 b
	rotate remove 7 b
	netd_start c
	refuses() { [[ $(handshakes a forgotten) -gt 0 || $(handshakes b forgotten) -gt 0 ]]; }
	wait_for 120 refuses
	order_is c 4
}

@test "a node that has left gets no keys by an old copy of its disk" {
	local old=$BATS_TEST_TMPDIR/old given
	given() { echo $(($(handshakes a rekeyed) + $(handshakes c rekeyed))); }
	cluster_start a b
	netd_stop b
	disk_save b "$old"
	netd_start b
	settle a b
	netd_ask b leave '{"force": true}'
	wait_for sees a b left
	host_stop b

	# c joins later and has never heard of b; it has b's address, which the clone contacts first.
	((HOSTS_MADE -= 1))
	host_start c
	cluster_join c a
	rotate add 2 c
	rotate use 3 c
	rotate remove 4 c
	given=$(given)
	host_start b
	disk_restore b "$old"
	netd_start b
	refuse() { [[ $(handshakes a forgotten) -gt 0 && $(handshakes c forgotten) -gt 0 ]]; }
	wait_for refuse
	wait_for order_is b 1
	[[ $(given) -eq $given ]]
	sees a b left
}
