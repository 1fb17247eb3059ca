heddle-cluster(8)

# NAME

heddle cluster, node, token, key, netd, docker-join - manage this host's cluster

# SYNOPSIS

*heddle cluster init* [*--name* _NAME_] [*--tunnel*]++
*heddle cluster join* [*--name* _NAME_] [_TOKEN_|*-*|_FILE_] _ADDRESS_[:_PORT_]...++
*heddle cluster leave* [*-f*]++
*heddle cluster status*++
*heddle node ls* [*--format* _FORMAT_] [*--no-trunc*] [*-q*]++
*heddle node inspect* _NODE_++
*heddle node drain* [*--off*] [*-t* _SECONDS_]++
*heddle node forget* [*--dry-run*] [*--force*] [*--wait* _SECONDS_] [*--without-key*] _NODE_++
*heddle node settle* [*--dry-run*]++
*heddle token create* [*--ttl* _TIME_]++
*heddle token ls* [*--format* _FORMAT_] [*-q*]++
*heddle token revoke* _TOKEN_|_ID_++
*heddle key rotate* *add*|*use*|*remove*++
*heddle key seal* _NODE_++
*heddle key open* _SEALED_++
*heddle netd status*++
*heddle netd leave* [*-f*]++
*heddle docker-join* [*--run*] [*--swarm*] _NETWORK_

# EXAMPLE

node1 has the address 10.0.0.1:

```
node1# heddle cluster init
node2# heddle cluster join - 10.0.0.1
Token: heddle-join-1-qk0…
node2# heddle network create --driver overlay --subnet 10.20.0.0/16 web
```

Containers on all hosts resolve each other by name. This test uses two network namespaces as containers:

```
node1# ip netns add db
node1# heddle attach --network web:alias=store db
node2# ip netns add app
node2# heddle attach --resolv-conf --network web app
node2# ip netns exec app ping -c 1 db
node2# ip netns exec app ping -c 1 store
node2# heddle detach app && ip netns delete app
node1# heddle detach db && ip netns delete db
```

# DESCRIPTION

A cluster is a group of hosts, or nodes, that run *netd*(8) and have joined each other. A network with scope *swarm* spans all nodes. A
network with scope *global* is defined once, and each node runs a separate instance of the network.

_NODE_ is a node's name, its ID, or a unique prefix of its ID. A command that has no result to print confirms what it did only if
standard output is a terminal.

# MEMBERSHIP

*cluster init*
	Create a cluster with this host as its first node. *--name* overrides the node name of *netd.conf*(5). *--tunnel* connects all nodes
	through a WireGuard tunnel that works behind NAT; it cannot be changed later. At a terminal, the command also creates a token and
	shows how to join with it. Otherwise, and with *--json*, it creates none.

*cluster join*
	Join a cluster through the hosts at these addresses or host names. One of them must hold the cluster key. *-* reads the token from
	standard input, which keeps it out of the shell history. At a terminal, *-* may be left out before a single _ADDRESS_. The name of a
	_FILE_ must contain a slash, such as _./token_. *--name* overrides the node name of *netd.conf*(5). In a cluster with a tunnel, the
	command returns once another host has responded through the tunnel.

	The command waits up to 30 seconds for the cluster's networks. If they have not arrived by then, it warns and exits with 0.
	The command also warns and exits with 0 if another host does not respond at the address that it advertises.

	If netd is not running, *cluster init* and *cluster join* run *systemctl enable --now heddle-netd*. Without systemd, start netd first.

*cluster leave*
	Leave the cluster permanently. Another node takes over this node's address ranges, and the cluster's networks are removed from this host.
	If local containers use the cluster's networks, the command fails and lists the containers. With *-f*, the containers keep running but
	are cut off, even after a new join, until you restart or reconnect them; *heddle doctor* lists them. You also need *-f* if this host
	holds the cluster key and other hosts are alive, but none of them holds the key.

*cluster status*
	Show the holders of the cluster key, the next step of a key rotation, the nodes, and the findings of *heddle-doctor*(8) about the
	cluster. PATH is *direct*, *relayed by* _NODE_, *over TCP* or *none*. TRAFFIC is what *node ls* shows as TUNNEL. With *--json*, the
	result has *cluster*, *nodes* and *findings*. Findings do not change the exit status, which is 1 if this host is not in a cluster.

# NODES

*node ls*
	List the nodes. STATE is *alive*, *suspect* (not responding), *dead*, *left*, or *forgotten* (running, but locked out by *node
	forget*). A dead node's containers are omitted from DNS, but *heddle service ps* and *heddle map* still show them.

	TUNNEL shows whether container traffic passes between this node and the listed one. The value is *ok*, or says which packets are lost in
	which direction.
	*-* means that the two nodes share no network. *no WireGuard session* means that traffic on encrypted
	networks is being dropped. In a cluster with a tunnel, *by* _NODE_ names the relay host in use, and *over TCP* means that UDP is blocked.
	With *--format*, the field *Handshake* gives the seconds since the last WireGuard handshake.

	NOTES marks drained nodes, forgotten ones and holders of the cluster key. For the local node, NOTES also shows how long the node has been isolated, and any
	reason why the node refuses new containers.

	VERSION is that of the node's netd, or *unknown* if that netd or this host's is too old to tell.

*node inspect*
	Show a node and the ranges of addresses, VNIs and subnets that it allocates from. VNIs and subnets are numbered from 0 within
	*vni-range* and the pools (*netd.conf*(5)), so by default 0 to 65535 stands for the VNIs 65536 to 131071.

*node drain*
	Prepare this node for maintenance. Its tasks get no new service connections, and the command waits for the open ones. After *-t*
	_SECONDS_ (default: 60) it warns and exits with 0; *-t 0* does not wait. No container is stopped.
	The drain lasts across reboots, until *--off*.

	The node refuses containers on cluster networks, unless one with the same ID or name has run here before. Docker does not identify
	a container to its drivers, so Docker's containers are never refused. If Kubernetes pods use a cluster network, Kubernetes marks
	the drained node NotReady and evicts its pods after five minutes.

*node forget*
	Remove a permanently lost node and take over its address ranges. The command returns once all nodes have acknowledged the removal, apart from nodes that are also
	being forgotten. *--wait* limits the wait (default: 60 seconds). *--dry-run* changes nothing. At a terminal, it shows the node's
	address ranges and says whether the command would be refused. In a pipe or with *--json*, it prints the node's record as JSON,
	including its ranges. Forget one node at a time. If several nodes have the same name, the command picks the dead one.

	A replacement can join under a dead node's name while the removal is still waiting for acknowledgements. If the old host starts
	before the removal completes, the removal is cancelled and both are full members: turn the old host off, and forget it again.

	Do not forget a host that is only powered off or partitioned: its containers' addresses would be given to other containers.
	*--force* forgets a node that is alive, still responds, or has been silent for less than three minutes.

	To forget the only node with the cluster key, confirm with *y* at the terminal or pass *--without-key*. Once that node is forgotten, no
	further host can join the cluster.

*node settle*
	Make addresses that two nodes claimed available for allocation again.
	First restart the containers that lost their address; *heddle doctor* on the other nodes lists them. Then run *node
	settle* on the node that now owns the addresses. To find that node, run *node settle --dry-run* on any node.

# TOKENS

*token create*
	Print a token for *cluster join*; at a terminal, also the command to run on the new host.
	Anyone who has the token can join until it expires. A token is valid for one hour, or for the time given
	with *--ttl* (such as 90s, 30m, 12h or 7d). Run this command on a node that holds the cluster key, such as the first node.

*token ls*
	List unexpired tokens with their ID (which is not secret), creation time, expiry, and the node that revoked them, if any. A valid
	token is listed only on the node that created it. A revoked token is listed on all nodes.

*token revoke*
	Permanently invalidate a token on all nodes, at once. Pass the token or its ID.

# THE GOSSIP KEY

All nodes encrypt their messages with one shared key. Rotate it in three steps:

*key rotate add*
	Generate a new key and distribute it to all nodes.

*key rotate use*
	Start encrypting with the new key. Each node also rotates its WireGuard key for encrypted networks.

*key rotate remove*
	Invalidate the oldest key that is not in use.

In a routine rotation, give hosts that are offline time to return before you run *remove*. After a theft, do not wait: see "A host is stolen" in
_/usr/share/doc/heddle/cluster.md_.

# THE CLUSTER KEY

The cluster key admits new nodes. The key is never copied
automatically, because its holder has full control of the cluster.

*key seal*
	Print the cluster key, encrypted so that only _NODE_ can read it. Requires root.

*key open*
	Import the output of *key seal*. The importing node can then create tokens, admit nodes and rotate keys.

# THE DAEMON

*netd status*
	Print netd's state as JSON.

*netd leave*
	The same as *cluster leave*.

# DOCKER

*docker-join*
	Cluster networks are normally registered with Docker automatically. If a cluster network is missing from Docker, *docker-join* registers
	the network, and prints a Docker command that shows the network. *--run* runs the Docker command instead of printing it.

	With *--swarm*, *docker-join* prints the command that creates the network for Swarm services. Run the printed command once, on a Swarm
	manager. Beforehand, run *heddle install --engine docker --swarm --write* on each host that will run tasks.

# EXIT STATUS

0 on success. 1 if the operation failed or was refused, with the reason on standard error. 125 for an invalid command line.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *netd*(8), *netd.conf*(5)
