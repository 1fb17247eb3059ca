netd(8)

# NAME

netd - heddle's daemon for multi-host networks

# SYNOPSIS

*netd* [*-c* _FILE_] [*--alone*]++
*netd* [*-c* _FILE_] *init* [*--name* _NAME_] [*--tunnel*]++
*netd* [*-c* _FILE_] *join* _TOKEN_|*-*|_FILE_ _ADDRESS_...++
*netd* [*-c* _FILE_] *check*

# EXAMPLE

Prepare a host while netd is stopped, with a token from *heddle token create* on the member 10.0.0.1:

```
# netd join - 10.0.0.1
Token: heddle-join-1-Hn3…
# systemctl enable --now heddle-netd
```

_/usr/share/doc/heddle/cluster.md_ has the ports to open, and the steps to run a cluster.

# DESCRIPTION

*netd* joins hosts into a cluster, without a central server or database. For each network that spans the cluster, netd maintains a
bridge and a VXLAN device on the hosts that use the network. The CNI plugin *overlay* attaches containers to these networks. Single-host networks
do not need netd.

Without a command, netd runs in the foreground until it receives SIGTERM. *heddle cluster init* and *heddle cluster join* do the same as
the next two commands, and also start netd; see *heddle-cluster*(8). The commands here also work while netd is stopped, for example to
prepare an image.

*init*
	Create a cluster with this host as its first node. The command cancels a join that netd is retrying in the background, and fails while a
	*join* command is still waiting.

*join* _TOKEN_|*-*|_FILE_ _ADDRESS_[:_PORT_]...
	Join a cluster through the members at these addresses. One of those members must hold the cluster key.
	To keep the token out of the shell history, pass *-* to read it from
	standard input, or pass a _FILE_ whose name contains a slash, such as _./token_.

*check*
	Validate the configuration file.

If netd is running, *init* and *join* take effect immediately. If netd is stopped, they take effect when it next starts.

# OPTIONS

*-c*, *--config* _FILE_
	The configuration file; see *netd.conf*(5). Default: _/etc/heddle/netd.conf_, which need not exist.

*--alone*
	Allocate addresses right after a reboot, without waiting for other nodes. Normally netd first waits for one node to respond, or for a
	timeout, because this host's disk might have been restored from an old backup. If a response shows that the disk is outdated, netd waits
	for all nodes. Use this option only if the disk was not restored from a backup, or if the missing nodes are permanently lost. With an outdated disk, *--alone*
	can assign the same address to two containers until the nodes reconnect.

*--name* _NAME_
	With *init*: the name of the first node, overriding the configuration file.

*--tunnel*
	With *init*: connect all nodes through a WireGuard tunnel with NAT traversal. Joining nodes learn this mode from the cluster, and the mode cannot be changed later.

*-V*, *--version*
	Print the version.

# STOPPING AND STARTING

The kernel keeps forwarding packets when netd stops or is killed. While netd is down, networks and containers cannot be added: the
plugin returns CNI error 11. Kubernetes retries, but restart policies do not. Docker's driver therefore waits up to 20 seconds for netd,
and *heddle doctor* names the containers that have stayed down. Containers can still exit.

Under systemd, *heddle-netd.socket* keeps the control socket open during a restart, so callers wait instead of failing. The socket
starts and stops with the service. If netd cannot start, systemd retries every second and callers time out; *journalctl -u heddle-netd*
shows the cause. Docker, *podman-restart*, containerd and CRI-O start after netd and stop before it. After a reboot, netd reports readiness
once it may allocate addresses (see *--alone*). Until then, an ADD waits 8 seconds and fails with the reason.

Starting netd also starts the unit *heddle-repair*, which restores containers' interfaces, addresses and rules when another program
deletes them; see *heddle-repair*(8). Stopping or restarting netd leaves that unit running.

# SIGNALS

SIGTERM, SIGINT
	Stop. The node remains a member of the cluster. To leave the cluster, use *heddle cluster leave*.

SIGHUP
	Reload the configuration.

# PRIVILEGES

The systemd unit runs netd in a sandbox, as the user *heddle-netd* with CAP_NET_ADMIN and CAP_NET_RAW. When root starts netd manually,
it switches to the user that owns its data directory.

# FILES

_/etc/heddle/netd.conf_
	The configuration; see *netd.conf*(5).

_/var/lib/heddle/netd/store.mdb_
	The node's state, including its private key. To back the state up, stop netd and copy the file. After a restore, the node fetches newer
	state from the other nodes, including the records of containers that started after the backup, where it can.

_/run/heddle/netd.sock_
	The control socket. _/usr/share/doc/heddle/internals/control.md_ lists the methods.

_/run/heddle/metrics.sock_
	Prometheus metrics: *curl --unix-socket /run/heddle/metrics.sock http://netd/metrics*.

_/run/heddle/netd.sock.answered_
	Exists once netd has answered a CNI ADD or STATUS since boot; see *heddle-overlay*(8).

# A STORE THAT DOES NOT OPEN

LMDB 0.9 and 1.0 cannot read each other's files, nor can 32-bit and 64-bit
programs. netd therefore compiles only with LMDB 0.9, unless you run *make ANY_LMDB=1*. To convert a store, stop netd, and use the *mdb_dump* of
the LMDB that wrote it and the *mdb_load* of the new one:

```
cd /var/lib/heddle/netd && umask 077
mv store.mdb store.old
mdb_dump -n store.old | mdb_load -n store.mdb
chown --reference=store.old store.mdb
```

# EXIT STATUS

0 after SIGTERM or a successful command. 1 on failure, with a message on standard error.

# SEE ALSO

*netd.conf*(5), *heddle*(8), *heddle-cluster*(8), *heddle-network*(8), *heddle-repair*(8)
