heddle-cluster(8)

# NAME

heddle node, token, key, netd, docker-join - the cluster that this host is in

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

```
node1# netd init                          # a new cluster, then start the daemon
node1# heddle token create --ttl 1h
heddle-join-1-qk0…
node2# netd join - 10.0.0.1
Token: heddle-join-1-qk0…
node2# heddle node ls
ID            NAME   STATE  ADDRESS         SELF
4f0c0f1c9b1e  node1  alive  10.0.0.1:4794   false
b7b1a6d2c0aa  node2  alive  10.0.0.2:4794   true
node2# heddle network create --scope swarm --subnet 10.20.0.0/16 web
```

# DESCRIPTION

A cluster is a group of hosts that run *netd*(8) and have joined each other. A network of scope *swarm* spans all of them; one
of scope *global* exists on each host separately. These commands ask this host's netd, by its control socket.

A node is named by its name, its ID, or the first digits of an ID that no other node has.

# NODES

*node ls*
	Nodes and their state: *alive*, *suspect* (does not answer), *dead*, or *left*. Names and lists omit a dead node's containers.
	Packets to them are still sent, because often only netd is down. TUNNEL is *ok*, or the kind and direction of containers'
	packets that are lost between this node and that one; *-* without a common network; *no WireGuard session*: those
	of encrypted networks; and in a cluster with a tunnel *by* _NODE_, which passes the packets on, or *over TCP*, where UDP is
	blocked. The field *Handshake* has the seconds since the last handshake. NOTES marks drained nodes and holders of
	the cluster's key, and shows for how long this node has been alone, and why it takes no new containers.

*node inspect*
	A node, and the ranges of addresses, VNIs and subnets that it assigns.

*node drain*
	Refuse new containers on the cluster's networks on this node. Running ones stay. *--off* ends it. Kubernetes takes a node whose
	pods are on such a network for not ready meanwhile, and evicts them after five minutes.

*node forget*
	Remove a lost node, and take over its addresses. All other nodes must agree first, because one of them may have received
	addresses from the lost node. So the command ends when every node has answered that is not being forgotten, too. *--dry-run*
	lists the addresses. Forget one node at a time. If several nodes have the name, the dead one is meant.

	A host that is only off, or cut off, is not to be forgotten: its containers would lose their addresses to others. So *--force* is
	needed for a node that is alive; if its host or a container there still answers, as when only netd is down; and, if it has
	addresses of containers, in the first three minutes of its silence. A host that was installed anew answers at the old address:
	use *--force*, too. The only node with the cluster's key is given up by *y* at a terminal, or by *--without-key*, whether it is
	alive or not.

*node settle*
	Assign addresses again that two nodes claimed. That happens after a live node was forgotten, or after one ran on an old backup.
	All nodes then choose the same owner, and no container gets these addresses. First start the containers again that lost their
	address: *heddle doctor* on the other nodes names them. Then run this command on the owner, which *--dry-run* names on any node.

# TOKENS

*token create*
	Print a token for *netd join*. Every holder can join until it expires, after an hour or *--ttl* (90s, 30m, 12h, 7d). It works
	on nodes with the cluster's key, such as the first node.

*token ls*
	Valid and revoked tokens that have not expired: ID (not secret), creation, expiry, and the node that revoked it. The node that
	created a token lists it; the others list it after it was revoked.

*token revoke*
	Make a token invalid on all nodes, for good. It takes the token or its ID.

# THE KEY BETWEEN THE NODES

All nodes encrypt their messages with one key. *key rotate add* creates a new key and sends it to all nodes, *use* encrypts
with it, *remove* makes the old ones invalid. A node that missed all three steps gets the new key by its identity.
After *use* each node also changes its key for encrypted networks.

# THE CLUSTER'S OWN KEY

This key admits new nodes. The first node has it, and a second one should: *key seal* prints it, encrypted for one node, and
*key open* stores it there. That node can then create tokens, admit nodes and rotate keys, too. *netd join* and *heddle doctor* ask
for the second one. The key is not copied by itself, as its holder can do everything in the cluster. So *key seal* is for root alone.

# THE DAEMON

*netd status*
	The state of netd, as JSON.

*netd leave*
	Leave the cluster for good: another node takes over the addresses, and the cluster's networks are removed here. The command
	refuses while containers here use them, and names the containers; *-f* disconnects them. The last node with the cluster's key
	also needs *-f*. A node that the others have not answered since its reboot keeps its addresses: *node forget* frees them.

# DOCKER

*docker-join*
	Docker has the networks of the cluster by itself. This gives it one that it lacks, and prints the command that shows it; *--run* runs
	that.

	With *--swarm* it is the command for services of Docker's swarm. It is run once, on a manager, and each host that runs tasks
	needs *heddle install --engine docker --swarm --write* before.

	A network can be made by Docker, too: *docker network create -d heddle --ipam-driver heddle -o scope=swarm -o network=*_NAME_ _NAME_, on
	one host. The cluster calls it *docker-* and twelve digits of Docker's ID without *-o network*.

# EXIT STATUS

0; 1 if something was refused or failed, with the reason on standard error; 125 for a wrong command line.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *netd*(8), *netd.conf*(5)
