# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# cluster.bash - Kubernetes on this machine: nodes made of namespaces, running the real Kubernetes binaries
#
#	n1 10.99.0.1 (control plane)   n2 10.99.0.2   n3 10.99.0.3	nodes
#	      └────────────────────── wire ──────────────┘
#	                               └── out 10.99.0.100		a client outside
#
# CLUSTER is the directory of its files, PROGRAMS that of tests/system/kubernetes/programs, MINOR their version: 34 of 1.34.
# SYSTEM is the root of the nodes' Debian, if it is not this machine's.
# IPv6: fd99::N.
#
# These are not the hosts of tests/lib/host.bash: a node has its own processes and root file system, and outlives the test that boots it.

# The waits of this suite already allow for a busy machine.
WAIT_FACTOR=${WAIT_FACTOR:-1}
# shellcheck source=tests/lib/base.bash
. "${BASH_SOURCE[0]%/*}/../../lib/base.bash"

# Old versions need options that present ones refuse.
DUAL_STACK=() REMOTE=()
if ((${MINOR:-34} < 24)); then
	DUAL_STACK=(--feature-gates=IPv6DualStack=true)
	REMOTE=(--container-runtime=remote)
fi

export POD_CIDR=10.244.0.0/16,fd00:10:244::/56 SERVICE_CIDR=10.96.0.0/16,fd00:10:96::/112

# ---- machines -----------------------------------------------------------------

machine_pid() { cat "$CLUSTER/$1.pid"; }

# on MACHINE COMMAND...: in all its namespaces
on() {
	local pid
	pid=$(machine_pid "$1")
	shift
	nsenter --target "$pid" --all --root --wdns=/ -- \
		env -i PATH=/usr/local/kubernetes:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 "$@"
}

# net MACHINE COMMAND...: a program of this machine in the other's network
net() {
	local pid
	pid=$(machine_pid "$1")
	shift
	nsenter --target "$pid" --net -- "$@"
}

# A machine outlives the test that starts it, and bats waits until its file descriptors are closed.
close_files() {
	local fd
	for fd in "/proc/$BASHPID/fd"/*; do
		fd=${fd##*/}
		((fd < 3 || fd == 255)) || exec {fd}>&- # 255 is the shell's own
	done
}

# machine_daemon MACHINE NAME COMMAND...: its output is in CLUSTER/MACHINE-NAME.log
machine_daemon() {
	local machine=$1 name=$2
	shift 2
	(
		close_files
		# shellcheck disable=SC2016 # of that shell
		on "$machine" setsid sh -c 'name=$1; shift; echo $$ >"/run/$name.pid"; exec "$@"' sh "$name" "$@"
	) >>"$CLUSTER/$machine-$name.log" 2>&1 </dev/null &
	disown
}

# machine_start NAME COMMAND...: COMMAND is its first process
machine_start() {
	local name=$1 child
	shift
	(
		close_files
		exec setsid unshare --net --mount --uts --ipc --pid --fork --kill-child "$@"
	) >>"$CLUSTER/$name.log" 2>&1 </dev/null &
	local outer=$!
	disown
	wait_for 60 grep -q . "/proc/$outer/task/$outer/children"
	child=$(<"/proc/$outer/task/$outer/children")
	echo "${child%% *}" >"$CLUSTER/$name.pid"
}

# plug NAME NUMBER: to the wire
plug() {
	net "$1" ip link add eth0 type veth peer name "$1" netns "$(machine_pid wire)"
	net "$1" ip link set eth0 up
	net "$1" ip address add "10.99.0.$2/24" dev eth0
	net "$1" ip address add "fd99::$2/64" dev eth0 nodad
	net wire ip link set "$1" master wire up
}

machine_kill() {
	local pid
	pid=$(machine_pid "$1") || return 0
	kill -KILL "$pid" 2>/dev/null || :
	wait_for 60 test ! -d "/proc/$pid"
	net wire ip link delete "$1" 2>/dev/null || :
	rm -f "$CLUSTER/$1.pid"
}

# ---- nodes --------------------------------------------------------------------

# node_group NODE: the parent cgroup of its pods; the kubelet creates those below
node_group() {
	local name=/heddle-${CLUSTER##*.}-$1 dir
	for dir in /sys/fs/cgroup $(awk '$3 == "cgroup" { print $2 }' /proc/mounts); do
		[[ -e $dir/cgroup.procs ]] || continue # a directory of hierarchies
		mkdir -p "$dir$name"
		# In cgroup v1 a group without these settings accepts no process.
		[[ ! -e $dir/cpuset.cpus ]] || cat "$dir/cpuset.cpus" >"$dir$name/cpuset.cpus"
		[[ ! -e $dir/cpuset.mems ]] || cat "$dir/cpuset.mems" >"$dir$name/cpuset.mems"
	done
	echo "$name"
}

kubelet_start() {
	machine_daemon "$1" kubelet kubelet --kubeconfig=/cluster/kubeconfig --hostname-override="$1" --node-ip="10.99.0.${1#n},fd99::${1#n}" \
		"${REMOTE[@]}" --container-runtime-endpoint=unix:///run/containerd/containerd.sock \
		--fail-swap-on=false --cgroup-driver=cgroupfs --cgroup-root="$(node_group "$1")" --authentication-token-webhook=false --authorization-mode=AlwaysAllow \
		--anonymous-auth=true --resolv-conf= --oom-score-adj=0 --eviction-hard= --image-gc-high-threshold=100 \
		--node-status-update-frequency=5s --sync-frequency=5s --max-pods=110 \
		--cluster-dns=10.96.0.10 --cluster-domain=cluster.local "${DUAL_STACK[@]}"
}

# From 1.31 on n2 has the mode nftables, the others have iptables.
proxy_start() {
	local mode=iptables
	[[ $1 != n2 ]] || ((${MINOR:-34} < 31)) || mode=nftables
	machine_daemon "$1" proxy kube-proxy --kubeconfig=/cluster/kubeconfig --hostname-override="$1" --proxy-mode=$mode \
		--cluster-cidr="$POD_CIDR" --conntrack-max-per-core=0 --conntrack-min=0 --conntrack-tcp-timeout-established=0 \
		--conntrack-tcp-timeout-close-wait=0 --oom-score-adj=0 "${DUAL_STACK[@]}"
}

# node_on NAME: a machine with a runtime; images are on its disk
node_on() {
	machine_start "$1" "$TESTS/node" "$1" "$CLUSTER/$1" "$PROGRAMS" "${SYSTEM:-/}"
	wait_for 60 quietly on "$1" test -e /run/up
	plug "$1" "${1#n}"
	net "$1" ip route add default via 10.99.0.100
	net "$1" ip -6 route add default via fd99::100 # addresses of Services need a route
	machine_daemon "$1" containerd containerd --config /cluster/containerd.toml
	wait_for 120 quietly on "$1" ctr version
	[[ -e $CLUSTER/$1/disk/images ]] || node_images "$1"
}

node_images() {
	local image
	for image in heddle probe; do
		on "$1" ctr -n k8s.io images import "/cluster/$image.tar" >/dev/null
	done
	on "$1" ctr -n k8s.io images tag docker.io/library/probe:1 registry.k8s.io/pause:3.6 >/dev/null
	touch "$CLUSTER/$1/disk/images"
}

# ---- control plane ------------------------------------------------------------

kubectl() { on n1 kubectl --kubeconfig /cluster/kubeconfig "$@"; }

control_files() {
	local k=$CLUSTER/control
	openssl genrsa -out "$k/sa.key" 2048 2>/dev/null
	openssl rsa -in "$k/sa.key" -pubout -out "$k/sa.pub" 2>/dev/null
	openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=cluster -keyout "$k/server.key" -out "$k/server.crt" \
		-addext 'subjectAltName=IP:10.96.0.1,IP:10.99.0.1,IP:127.0.0.1' 2>/dev/null
	echo 'admin-of-this-test,admin,admin,"system:masters"' >"$k/tokens.csv"
	cat >"$k/kubeconfig" <<-END
		apiVersion: v1
		kind: Config
		clusters: [{name: c, cluster: {server: "https://10.99.0.1:6443", certificate-authority: /cluster/server.crt}}]
		users: [{name: u, user: {token: admin-of-this-test}}]
		contexts: [{name: x, context: {cluster: c, user: u}}]
		current-context: x
	END
	cat >"$k/containerd.toml" <<-END
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "registry.k8s.io/pause:3.6"
		restrict_oom_score_adj = true # this machine's root may not lower it
		[plugins."io.containerd.grpc.v1.cri".cni]
		bin_dir = "/opt/cni/bin" # Debian has its own
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
		runtime_type = "io.containerd.runc.v2"
		# For start-times.
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.flannel]
		runtime_type = "io.containerd.runc.v2"
		cni_conf_dir = "/etc/cni/flannel.d"
		cni_max_conf_num = 1
		[metrics]
		address = "127.0.0.1:1338"
	END
}

control_start() {
	machine_daemon n1 etcd etcd --data-dir /var/lib/etcd --unsafe-no-fsync
	machine_daemon n1 apiserver kube-apiserver --etcd-servers=http://127.0.0.1:2379 --token-auth-file=/cluster/tokens.csv \
		--tls-cert-file=/cluster/server.crt --tls-private-key-file=/cluster/server.key --authorization-mode=RBAC \
		--service-cluster-ip-range="$SERVICE_CIDR" --service-account-issuer=https://cluster.test \
		--service-account-signing-key-file=/cluster/sa.key --service-account-key-file=/cluster/sa.pub \
		--advertise-address=10.99.0.1 --allow-privileged=true --kubelet-preferred-address-types=InternalIP \
		"${DUAL_STACK[@]}"
	# Its controllers exit if it is not healthy within 10 s.
	wait_for 300 quietly kubectl get --raw /healthz
	wait_for 300 quietly kubectl get namespace kube-system
	machine_daemon n1 controllers kube-controller-manager --kubeconfig=/cluster/kubeconfig --allocate-node-cidrs=true \
		--cluster-cidr="$POD_CIDR" --service-cluster-ip-range="$SERVICE_CIDR" --leader-elect=false \
		--service-account-private-key-file=/cluster/sa.key --root-ca-file=/cluster/server.crt \
		--use-service-account-credentials=false --node-monitor-grace-period=20s \
		--controllers='*,-ttl,-csrsigning,-csrapproving,-attachdetach' "${DUAL_STACK[@]}"
	machine_daemon n1 scheduler kube-scheduler --kubeconfig=/cluster/kubeconfig --leader-elect=false
}

# As kubeadm leaves it: what it was told.
control_kubeadm() {
	kubectl -n kube-system create configmap kubeadm-config --from-literal=ClusterConfiguration="apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
networking:
  dnsDomain: cluster.local
  podSubnet: $POD_CIDR
  serviceSubnet: $SERVICE_CIDR
" >/dev/null
}

# reboot NODE...
reboot() {
	local n
	for n; do machine_kill "$n"; done
	for n; do
		node_on "$n"
		[[ $n != n1 ]] || control_start
	done
	for n; do kubelet_start "$n"; proxy_start "$n"; done
}

# ---- all of it ----------------------------------------------------------------

quietly() { "$@" >/dev/null 2>&1; }

# cluster_up IMAGE: three nodes without a pod network
cluster_up() {
	local n root=$CLUSTER/probe
	mkdir -p "$CLUSTER/control" "$root"
	control_files
	gcc -O2 -static -o "$root/probe" "$TESTS/probe.c"
	cp "$root/probe" "$CLUSTER/control/probe"
	"$TOP_DIR/kubernetes/oci" probe:1 "$root" /probe "$CLUSTER/control/probe.tar" >/dev/null
	cp "$1" "$CLUSTER/control/heddle.tar"
	machine_start wire sh -c 'ip link add wire type bridge && ip link set wire up && exec sleep infinity'
	wait_for 60 quietly net wire ip link show wire
	machine_start out sh -c 'ip link set lo up; exec sleep infinity'
	plug out 100
	for n in n1 n2 n3; do node_on "$n"; done
	control_start
	control_kubeadm
	for n in n1 n2 n3; do kubelet_start "$n"; proxy_start "$n"; done
	wait_for 300 has_nodes
	# The controller manager creates the default service account.
	wait_for 300 quietly kubectl get serviceaccount default
}
has_nodes() { (($(kubectl get nodes --no-headers 2>/dev/null | wc -l) == 3)); }

cluster_down() {
	local machine
	for machine in n3 n2 n1 out wire; do
		[[ ! -e $CLUSTER/$machine.pid ]] || machine_kill "$machine" 2>/dev/null
	done
	find /sys/fs/cgroup -depth -type d -path "*heddle-${CLUSTER##*.}-*" -exec rmdir {} + 2>/dev/null || :
}
