heddle-gc(8)

# NAME

heddle-gc - remove the stale network state of containers that no longer exist

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *gc* [*--dry-run*] [*--own*] [*--json*]

# EXAMPLE

See what would be removed, and what would be kept and why:

```
# heddle gc --dry-run
would remove lease 10.33.1.130 of home-network c1 eth0: its namespace /run/netns/c1 is gone
would remove bridge hb-6eb91c8f3018
kept lease 10.33.1.131 of home-network c2 eth0: its lease is less than a minute old: it may be starting
```

# DESCRIPTION

When an engine crashes or is killed, it never calls CNI DEL, so leases, rules and interfaces are left behind. *gc* finds these leftovers in
libcni's cached results, the lease files, heddle's nftables tables, and the interfaces of the host and of every network namespace. *gc* then removes:

. Attachments that are gone.
. State that heddle cannot trace to an attachment: that of third-party plugins, and of *dhcp*, *overlay* and some other heddle plugins.
  This step covers only networks that heddle, Podman or nerdctl created.
. Bridges whose network no longer exists, with their allow-lists. A bridge is kept if it has ports, if you have stacked a VLAN or macvlan
  interface on it, or if you named it with com.docker.network.bridge.name.
. Host access devices (*heddle-macvlan*(8)) whose network no longer exists, and that lead to no container.
. Container rules that came back from a saved firewall configuration: iptables rules restored by *netfilter-persistent* or
  *iptables-restore*, and firewalld sources saved by *firewall-cmd --runtime-to-permanent*.
. Kubernetes NetworkPolicy rules, once no network and no running pod uses *heddle-policy*(8).
. The recorded lookups and the lease directory of a network that has neither a file nor an attachment.
. What the watcher has not yet removed of a cluster network.

Podman, nerdctl, containerd and CRI-O write their results to the same cache as heddle, so *gc* also sees their attachments. cri-dockerd's
results, in _/var/lib/cni/cache/results_, are only read. *gc* keeps a lease
if heddle did not write it, and there is no cached result. Delete the lease file yourself once the container is gone.

You and the engines can attach and detach containers while *gc* runs.
Third-party plugins do not take heddle's locks. If such a plugin creates a network's interfaces, do not run *gc* while an engine is
restarting a crashed container on that network.

# AFTER A CRASH

An engine that is killed during a CNI ADD does not call DEL for that container. Clean up as follows:

*Podman*
	Run *podman rm*, which may complain about mounts once. Podman leaves the container's namespace mounted in _/run/netns_, so the container
	keeps its addresses and published ports until the next reboot. To free them now, *umount* the path that *heddle ps --wide* shows for the
	container under NETNS, and run *gc* once its status is *gone*.

*containerd's CRI*
	Start the container again; a kubelet stops and removes the pod. Nothing remains.

*CRI-O*
	Run *heddle detach* _ID_, with the ID from *heddle ps* that *crictl pods* lacks. CRI-O forgets the pod and leaves its namespace mounted.
	Until you detach it or reboot, *gc* keeps its addresses and name, and *heddle doctor* says that it has no cached result.

*ctr run --cni*
	Run *ctr task rm --force*, *ctr container rm* and *gc*. Any container that was run with *--detach* needs *gc*, too.

*runc*, *crun*
	Run *delete --force*. The poststop hook detaches the container.

*LXC*
	Run *lxc-stop -k* and then *gc*, because a killed monitor runs no hooks.

# PERIODIC CLEANUP

A container that ends without a DEL keeps its address and published ports until *gc* runs. If that happens regularly, as with
*ctr run --detach*, enable the timer:

```
systemctl enable --now heddle-gc.timer
```

The timer runs *heddle gc --own* once the host has been up for 15 minutes, and then every hour. No installation enables it.
*journalctl -u heddle-gc* shows what was removed. An engine's late DEL of a removed attachment still succeeds.

# OPTIONS

*-n*, *--dry-run*
	Print what would be removed, and change nothing.

*--own*
	Keep the attachments that only other projects' plugins made, and run neither CNI GC nor the cleanup of saved rules for other programs'
	networks. The packages and _heddle-gc.timer_ run *gc* with this option.

*--json*
	Print a JSON object with *dryRun* and the arrays *removed* and *kept*. Each item has *kind* (result, lease, element, interface, bridge,
	table, iptables rule or firewalld source) and *name*. Where they apply, an item also has *network*, *container*, *interface* and *why*.

# EXIT STATUS

*0*
	All stale state was removed.
*1*
	Something could not be removed. The reason is on stderr, and the output still lists what was removed.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-doctor*(8)
