heddle-cluster(8)

# NAME

heddle node, token, key, netd, docker-join - manage this host's cluster

# SYNOPSIS

*heddle node ls* [*--format* _FORMAT_] [*--no-trunc*] [*-q*]++
*heddle node inspect* _NODE_++
*heddle node drain* [*--off*]++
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

netd is running on both hosts, and node1 has the address 10.0.0.1:

```
node1# netd init                          # create the cluster
node1# heddle token create --ttl 1h
heddle-join-1-qk0…
node2# netd join - 10.0.0.1
Token: heddle-join-1-qk0…
node2# heddle node ls
ID            NAME   STATE  ADDRESS         TUNNEL  SELF   NOTES          VERSION
4f0c0f1c9b1e  node1  alive  10.0.0.1:4794   -       false  cluster's key  2.1.0
b7b1a6d2c0aa  node2  alive  10.0.0.2:4794   -       true                  2.1.0
node2# heddle network create --scope swarm --subnet 10.20.0.0/16 web
```

# DESCRIPTION

A cluster is a group of hosts, or nodes, that run *netd*(8) and have joined each other. A network with scope *swarm* spans all nodes. A
network with scope *global* is defined once, and each node runs a separate instance of the network. The commands below talk to the local netd
through its control socket.

_NODE_ is a node's name, its ID, or a unique prefix of its ID.

# NODES

*node ls*
	List the nodes. STATE is *alive*, *suspect* (not responding), *dead* or *left*. A dead node's containers are omitted from DNS and
	from listings. Packets are still forwarded to a dead node's containers, because often only netd is down and the containers still run.

	TUNNEL shows whether container traffic passes between this node and the listed one. The value is *ok*, or says which packets are lost
	in which direction. *-* means that the two nodes share no network. *no WireGuard session* means that traffic on encrypted networks is
	being dropped. In a cluster with a tunnel, *by* _NODE_ names the relay in use, and *over TCP* means that UDP is blocked. With
	*--format*, the field *Handshake* gives the seconds since the last WireGuard handshake.

	NOTES marks drained nodes and holders of the cluster key. For the local node, NOTES also shows how long the node has been isolated, and any
	reason why the node refuses new containers.

	VERSION is that of the node's netd, or *unknown* before 2.1.0.

*node inspect*
	Show a node and the ranges of addresses, VNIs and subnets that it allocates from.

*node drain*
	Make this node refuse new containers on cluster networks. Running containers are not affected. *--off* ends the drain. If Kubernetes pods
	use a cluster network, Kubernetes marks the drained node NotReady and evicts its pods after five minutes.

*node forget*
	Remove a permanently lost node and take over its address ranges. Every remaining node must acknowledge the removal first, because any of
	them may have received ranges from the lost node. The command returns once all nodes have acknowledged, apart from nodes that are also
	being forgotten. *--wait* limits the wait (default: 60 seconds). *--dry-run* only lists the ranges. Forget one node at a time. If several
	nodes have the same name, the command picks the dead one.

	Do not forget a host that is only powered off or partitioned: its containers' addresses would be given to other containers. The
	command therefore requires *--force* in these cases:

	- The node is alive.
	- The host or one of its containers still responds, for example because only netd is down, or because the host was reinstalled at
	  the same address.
	- The node owns container addresses and has been silent for less than three minutes.

	To forget the only node with the cluster key, alive or not, confirm with *y* at the terminal or pass *--without-key*. Once that node is
	forgotten, no further host can join the cluster.

*node settle*
	Make addresses that two nodes claimed available for allocation again. Two nodes can claim the same addresses when a live node is forgotten,
	or when a node runs from an old backup. All nodes then pick the same owner, but the addresses stay frozen: no node allocates them until you
	run *node settle*. First restart the containers that lost their address; *heddle doctor* on the other nodes lists them. Then run *node
	settle* on the node that now owns the addresses. To find that node, run *node settle --dry-run* on any node.

# TOKENS

*token create*
	Print a token for *netd join*. Anyone who has the token can join until it expires. A token is valid for one hour, or for the time given
	with *--ttl* (such as 90s, 30m, 12h or 7d). Run this command on a node that holds the cluster key, such as the first node.

*token ls*
	List unexpired tokens with their ID (which is not secret), creation time, expiry, and the node that revoked them, if any. A valid
	token is listed only on the node that created it. A revoked token is listed on all nodes.

*token revoke*
	Permanently invalidate a token on all nodes. Pass the token or its ID.

# THE GOSSIP KEY

All nodes encrypt their messages with one shared key. Rotate it in three steps:

*key rotate add*
	Generate a new key and distribute it to all nodes.

*key rotate use*
	Start encrypting with the new key. Each node also rotates its WireGuard key for encrypted networks.

*key rotate remove*
	Invalidate the old keys.

A node that missed the whole rotation authenticates with its own identity and requests the new key.

# THE CLUSTER KEY

The cluster key admits new nodes. Initially only the node that created the cluster has this key. Copy the key to a second node, so that you
can still add hosts if one node is lost. *netd join* and *heddle doctor* remind you to make that copy. The key is never copied
automatically, because its holder has full control of the cluster.

*key seal*
	Print the cluster key, encrypted so that only _NODE_ can read it. Requires root.

*key open*
	Import the output of *key seal*. The importing node can then create tokens, admit nodes and rotate keys.

# THE DAEMON

*netd status*
	Print netd's state as JSON.

*netd leave*
	Leave the cluster permanently. Another node takes over this node's address ranges, and the cluster's networks are removed from this
	host. If local containers use the cluster's networks, the command fails and lists the containers. With *-f*, the command disconnects the
	containers instead. The last node with the cluster key also needs *-f*. A node that has had no response from the others since its last
	reboot cannot hand over its address ranges. To free those ranges, run *node forget* on another node.

# DOCKER

*docker-join*
	Cluster networks are normally registered with Docker automatically. If a cluster network is missing from Docker, *docker-join* registers
	the network, and prints a Docker command that shows the network. *--run* runs the Docker command instead of printing it.

	With *--swarm*, *docker-join* prints the command that creates the network for Swarm services. Run the printed command once, on a Swarm
	manager. Beforehand, run *heddle install --engine docker --swarm --write* on each host that will run tasks.

You can also create a cluster network from Docker, on any one host:

```
docker network create -d heddle --ipam-driver heddle -o scope=swarm -o network=NAME NAME
```

Without *-o network*, the network's name in the cluster is *docker-* followed by the first twelve digits of Docker's network ID.

# EXIT STATUS

0 on success. 1 if the operation failed or was refused, with the reason on standard error. 125 for an invalid command line.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *netd*(8), *netd.conf*(5)
