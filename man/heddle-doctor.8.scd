heddle-doctor(8)

# NAME

heddle-doctor - check container networking on this host for problems

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *doctor* [*--json*]

# EXAMPLE

```
# heddle doctor
error    forwarding: the network home-network of web is incomplete: net.ipv4.ip_forward is 0
         heddle repair
warning  garbage: 3 leftover resources belong to c1 eth0 of home-network: its namespace /run/netns/c1 is gone; if this recurs, run `systemctl enable --now heddle-gc.timer`
         heddle gc
```

# DESCRIPTION

*heddle doctor* runs the checks below and prints their findings. Each finding has a severity, the name of its check, and a suggested
fix. An *error* means that something is broken now; a *warning* is a leftover, or something that may break later; a *note* is advice,
or names something that may be deliberate or harmless on your host. Notes do not change the exit status, but read them when something fails:
a Compose service whose name does not resolve, for example, gets only a note.

Read a suggested command before you run it. *Some commands interrupt traffic*, such as *systemctl restart docker*, *docker compose down* or the
restart of a container. Below a fix that stops, restarts or disconnects containers, or that reloads firewalld, a line that begins with *#* says
which traffic is interrupted. The output of *--json* does not have that line. Where a fix needs your decision, the suggested command only shows more information.

Run *doctor* as root. For another user, a check that needs root's privileges can report an error, or the whole command fails.

*doctor* changes nothing on the host. To diagnose one
specific connection, use *heddle why*.

The Kubernetes manifest installs no *heddle* command on a node, and its containers lack the privileges that *doctor* needs. Unpack the
static archive of the same release on the node, and run its *bin/heddle doctor* as root. Do not run the archive's *install*.

# CHECKS

A finding has one of these names:

*allow-lists*, *attachments*, *bridge-netfilter*, *bridges*, *changed-settings*, *config-dir*, *configs*, *containers*,
*crio-gc*, *crio-ports*, *default-route*, *dhcpcd*, *docker*, *docker-dns*, *docker-rules*, *docker-swarm*, *duplicate-addresses*, *fastpath*,
*features*, *firewalld*, *firewalld-sources*, *fixed-addresses*, *foreign-rules*, *forward-chains*, *forwarding*, *garbage*,
*hidden-servers*, *host-access*, *host-firewall*, *host-name*, *host-names*, *kernel*, *leases*, *legacy-iptables*, *limits*, *localnet*,
*mtu*, *names*, *netd*, *network-managers*, *next-hops*, *nftables-service*, *options*, *paths*, *plugins*, *pod-network*,
*podman*, *podman-dns*, *policies*, *port-path*, *ports*, *quadlet*, *relay*, *resolv-conf*, *reverse-path*, *routes*, *second-names*,
*setting-addresses*, *settings*, *several-networks*, *storage*, *subnets*, *tables*, *transit*, *tunnels*, *units*,
*unmasqueraded-overlays*, *users*, *versions*, *ways*, *wildcard-aliases*.

If no other error was found, the check *containers* samples up to 16 running containers of Docker, 16 of Podman and 16 others.
*doctor* examines up to 4 IPv4 ports and one IPv6 port per container, and probes up to 8 per engine and family.
Ports that a rule blocks by address or port, or that have no listener, are not reported. Neither are connections that an allow-list refuses.
If an egress allow-list has only names, *doctor* cannot detect that a firewall drops the network's traffic.
The check *quadlet* sees an edit after *systemctl daemon-reload*. It skips a value with *%*, *$* or a backslash, and does not notice a line that was deleted.

# KERNEL LIMITS

Raise the following sysctls in *sysctl.d*(5). heddle changes only the first: in a cluster, netd raises it to 16,384.

_net.ipv4.neigh.default.gc_thresh3_, and the same for _ipv6_
	All network namespaces share one neighbour table for each family, with 1,024 entries by default. A busy container needs at least two
	entries: one in the container for the gateway, and one on the host for the container. Each peer on its network adds one more. The default
	therefore serves at most about 500 busy containers. With more, the kernel logs "neighbor table overflow" and drops packets. When you
	raise _gc_thresh3_, set _gc_thresh2_ to half of its new value. A host that is itself a container does not see these settings, and is not
	checked.

_net.netfilter.nf_conntrack_max_
	Each tracked connection takes one entry, and keeps it for two minutes after closing. The default limit depends on the amount of memory, and
	is at most 262,144. When the table is full, the kernel logs "nf_conntrack: table full" and drops new connections.

_fs.inotify.max_user_instances_, _fs.inotify.max_user_watches_
	Root has 128 instances by default, and shares them with the engines and with containers.

# OPTIONS

*--json*
	Print an array of objects with the keys *check*, *severity*, *finding* and *fix*.

# EXIT STATUS

*0*
	Nothing was found, or only notes.
*1*
	There are errors or warnings, or the host could not be examined.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-gc*(8), *heddle-why*(8)
