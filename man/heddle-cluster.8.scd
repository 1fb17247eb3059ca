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
Created a cluster with this host as node node1.
To add a host, run this command on it:

    heddle cluster join - 10.0.0.1

and enter this token. …

heddle-join-1-qk0…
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
network with scope *global* is defined once, and each node runs a separate instance of the network. The commands below talk to the local netd
through its control socket.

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

	The command also warns and exits with 0 if another host does not respond at the address that it advertises. The warning names the route
	that you need to add. If the cause is NAT between the hosts, create a new cluster with *cluster init --tunnel* instead.

	If netd is not running, *cluster init* and *cluster join* run *systemctl enable --now heddle-netd*. Without systemd, start netd first.

*cluster leave*
	Leave the cluster permanently. Another node takes over this node's address ranges, and the cluster's networks are removed from this host.
	If local containers use the cluster's networks, the command fails and lists the containers. With *-f*, the containers keep running but
	are cut off, even after a new join, until you restart or reconnect them; *heddle doctor* lists them. You also need *-f* if this host
	holds the cluster key and other hosts are alive, but none of them holds the key. A node cannot hand over its address ranges if no other
	node is alive, or if none has responded since its last reboot. The command then succeeds with a warning, which names the networks and the
	*node forget* that frees their ranges. If netd's store cannot be written, the command fails and changes nothing, also with *-f*.

*cluster status*
	Show the holders of the cluster key, the next step of a key rotation, the nodes, and the findings of *heddle-doctor*(8) about the
	cluster. PATH is *direct*, *relayed by* _NODE_, *over TCP* or *none*. TRAFFIC is what *node ls* shows as TUNNEL. With *--json*, the
	result has *cluster*, *nodes* and *findings*. Findings do not change the exit status, which is 1 if this host is not in a cluster.

# NODES

*node ls*
	List the nodes. STATE is *alive*, *suspect* (not responding), *dead*, *left*, or *forgotten* (running, but not a full member; see *node
	forget*). A dead node's containers are omitted from DNS, but *heddle service ps* and *heddle map* still show them. Packets are still
	forwarded to a dead node's containers, because often only netd is down and the containers still run.

	TUNNEL shows whether container traffic passes between this node and the listed one. The value is *ok*, or says which packets are lost in
	which direction. netd tests unencrypted networks, encrypted networks and the published ports of encrypted networks separately, and the
	column shows the worst result. *-* means that the two nodes share no network. *no WireGuard session* means that traffic on encrypted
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
	_SECONDS_ (default: 60) it warns and exits with 0; *-t 0* does not wait. No container is stopped. A service's last healthy tasks keep
	serving, with a warning. The drain lasts across reboots, until *--off*.

	If no live, undrained node owns addresses of a network, VNIs or subnets, this node gives one a share of its own, so that the
	others can start containers and create networks while it is off. If that is impossible within *-t*, or the cluster has only two
	hosts, the command warns and still exits with 0.

	The node refuses containers on cluster networks, unless one with the same ID or name has run here before. Docker does not identify
	a container to its drivers, so Docker's containers are never refused. If Kubernetes pods use a cluster network, Kubernetes marks
	the drained node NotReady and evicts its pods after five minutes.

*node forget*
	Remove a permanently lost node and take over its address ranges. Every remaining node must acknowledge the removal first, because any of
	them may have received ranges from the lost node. The command returns once all nodes have acknowledged, apart from nodes that are also
	being forgotten. *--wait* limits the wait (default: 60 seconds). *--dry-run* changes nothing. At a terminal, it shows the node's
	address ranges and says whether the command would be refused. In a pipe or with *--json*, it prints the node's record as JSON,
	including its ranges. Forget one node at a time. If several nodes have the same name, the command picks the dead one.

	A replacement can join under a dead node's name while the removal is still waiting for acknowledgements. If the old host starts
	before the removal completes, the removal is cancelled and both are full members: turn the old host off, and forget it again.

	Do not forget a host that is only powered off or partitioned: its containers' addresses would be given to other containers. The
	command therefore requires *--force* in these cases:

	- The node is alive.
	- The host or one of its containers still responds, for example because only netd is down, or because the host was reinstalled at
	  the same address.
	- The node owns container addresses and has been silent for less than three minutes. One exception needs no *--force*:
	  the node had no container when it last answered, and owns only shares, the free addresses that other nodes gave it as a reserve. If
	  that node is only partitioned, it may have started a container since.

	To forget the only node with the cluster key, confirm with *y* at the terminal or pass *--without-key*. Once that node is forgotten, no
	further host can join the cluster. If its host starts later, *key seal* there and *key open* on a member rescue the key.

	A forgotten host is locked out, and so is an old disk of a host that has left: the members ignore it and its containers, and it
	refuses new containers. It says so in *node ls* and *heddle doctor* within seconds of reaching a member. To add it as a new node,
	run *cluster leave -f* on it, and then *cluster join* with a new token. Members that run 2.8.0 may still accept it.

	The host's disk keeps the gossip key, with which an attacker can pose as another node. If the host was stolen, also run *key rotate*.

*node settle*
	Make addresses that two nodes claimed available for allocation again. Two nodes can claim the same addresses when a live node is forgotten,
	or when a node runs from an old backup. All nodes then pick the same owner, but the addresses stay frozen: no node allocates them until you
	run *node settle*. First restart the containers that lost their address; *heddle doctor* on the other nodes lists them. Then run *node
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
_/usr/share/doc/heddle/cluster-recovery.md_.

A node that missed the whole rotation authenticates with its own identity and requests the new key, unless it was forgotten.

# THE CLUSTER KEY

The cluster key admits new nodes. Initially only the node that created the cluster has this key. Copy the key to a second node, so that you
can still add hosts if one node is lost. *cluster join* and *heddle doctor* remind you to make that copy. The key is never copied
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

_/usr/share/doc/heddle/docker.md_ shows how to create a cluster network from Docker.

# EXIT STATUS

0 on success. 1 if the operation failed or was refused, with the reason on standard error. 125 for an invalid command line.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *netd*(8), *netd.conf*(5)
