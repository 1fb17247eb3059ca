heddle-kubernetes(8)

# NAME

heddle-kubernetes - node agent of the Kubernetes pod network

# DESCRIPTION

The agent runs in heddle's DaemonSet; _/usr/share/doc/heddle/kubernetes.md_ has the setup. _build/dist/heddle.yaml_ names the image of one
build, such as _heddle:2.8.0_5.g1b3e46a_. _kubernetes/heddle.yaml_ names the release, which is the image's second tag.

With _network: routes_, each node has a bridge for its _podCIDR_ and a route to every other node's. While a route is missing, heddle's pod is
not ready and names the Node, but other pods still start.

In that mode, heddle's accept rule in *FORWARD* also passes new connections to this node's pods from the other Nodes' addresses and pod CIDRs.
They must arrive on the interface that the route to their source uses. A machine on the nodes' LAN that forges such a source gets packets in,
but no replies. NetworkPolicies, and rules that precede heddle's, still apply. These packets get heddle's mark in prerouting, at priority -90.

# NODES

- A deleted node's addresses go to the others once it has been down for 30 seconds, and every other node is up or deleted too.
- If such a node returns, it joins as a new member, with new addresses, once its earlier pods are gone.
- A node that is reinstalled under its old name rejoins, even with another _podCIDR_ or while other nodes are down.
- A rebooted node keeps its addresses, and becomes Ready when pods can start. With containerd 1.x it is Ready at once, and new pods wait.
- If the Secret _heddle-cluster_, which holds the join key, is deleted or corrupted, a node restores it.

The agent sets the Node's condition _NetworkUnavailable_ when it stops. If another program sets it, the agent logs the reason and clears it, at
intervals that double from 5 seconds to 5 minutes.

# THE CONDITION HeddleReady

The condition follows the agent's _/readyz_, and has no effect on scheduling. While it is false, its message has the reason. While it is true,
the message has the node's addresses in the overlay.

If _encrypt = all_ makes netd refuse an unencrypted pod network, only _/readyz_ and this condition fail. CNI STATUS still succeeds and
_NetworkUnavailable_ stays false, so running pods are not evicted, but pods that are scheduled to the node do not start.

The same two fail while another CNI config sorts before _10-heddle.conflist_, unless it has Multus or heddle's plugin. Pods then start on that
file's network, without NetworkPolicies.

The message also names a pod CIDR that differs from the overlay's subnets, which does not affect readiness. The agent compares _pod-cidr_, or
else kubeadm's _podSubnet_, which it reads once after it starts.

# FLUSHED RULES

The agent restores the nftables rules of running pods when it starts, when a rule is deleted, and every 30 seconds. The
protection of 127.0.0.0/8, anti-spoofing and NetworkPolicies come first, and then the accept mark, the _hostPort_ mappings and the accept rules in iptables. With
_network: routes_, masquerading and the mark for other nodes' connections return within ten seconds. A *heddle-repair*(8) on the same node
does not conflict with the agent. The agent does not restore:

- the rules of pods that the plugins of 2.7.0 or earlier have started or last repaired. _HeddleReady_ names those that have lost them. Delete these pods, or run
  *heddle repair* from this release's static archive on the node;
- the rules of plugins that others have appended to the conflist;
- the routing of replies by their uplink (*heddle-portmap*(8)), unless a plugin has set it up before, because the agent cannot write sysctls.

Anti-spoofing then permits the MAC address that the pod has at that time, so that a change by *tuning* keeps working. A pod with *NET_ADMIN*
can thus keep an address that it has chosen itself, unless another pod of the node has started with it.

# THE API SERVER

A watch is reopened on a new connection after at most 70 seconds without data. _Retry-After_ delays lists, watches, the Node's conditions and new
pods.

The agent notices a restored etcd when a pod starts or a watch is reopened, and lists all objects again. It cannot if _resourceVersion_ has
passed its old value by then.

The agent obeys HTTPS_PROXY, and NO_PROXY with ranges of both families. Unlike Go programs, it also obeys ALL_PROXY.

# THE CONFLIST

In _10-heddle.conflist_, the agent restores _cniVersion_, _cniVersions_, _name_, _disableGC_ and the first plugin within about 10 seconds, and
writes the file only if they differ. It keeps other keys, and other plugins in their order, also through an upgrade or a reboot.

_disableGC_ is set because CRI-O's GC does not list the pods behind Multus. Addresses are released by DEL and after a reboot. On networks
without that key, heddle's plugins still spare running pods.

# SEE ALSO

*heddle-policy*(8), *netd*(8)
