heddle-policy(8)

# NAME

policy - CNI plugin that enforces a Kubernetes pod's NetworkPolicies before the pod starts

# EXAMPLE

A pod network. As Kubernetes expects, it closes no port of a pod to other pods or machines until a NetworkPolicy does.
The entry for *heddle-firewall*(8) lets the pods out where Docker or ufw drops forwarded packets. Keep its _ingressPolicy_, or the pods
reach the unpublished ports of the host's closed networks:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "pods",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "pods0",
      "isDefaultGateway": true,
      "ipMasq": true,
      "ipam": { "type": "host-local", "subnet": "10.77.0.0/24" }
    },
    { "type": "firewall", "ingressPolicy": "same-bridge", "unpublished": "open" },
    { "type": "policy" }
  ]
}
```

# DESCRIPTION

*policy* is a chained plugin. List it after the plugin that creates the interface; it passes that plugin's result through unchanged.
Alternatively, add a _policy_ object to the config of *bridge*, *ptp*, *macvlan* or *overlay*, which have this plugin built in.

The rules are installed by heddle's NetworkPolicy agent on the node. The plugin holds up the pod's start until the rules are in the kernel,
so that they apply from the pod's first packet. The plugin identifies the pod by K8S_POD_NAMESPACE, K8S_POD_NAME and K8S_POD_UID in
CNI_ARGS, and does nothing for a container that has no pod namespace or name.

*ADD*
	Sends the pod's addresses and bridge port to the agent, and waits for the rules. While it waits, the agent blocks all of
	the pod's traffic.

	If the agent does not respond within 30 seconds, ADD fails with CNI error 11 (try again later) and the kubelet retries. A pod therefore
	never runs without its policies. A static pod whose mirror pod is refused fails in the same way.
	Running pods are not affected, because their rules stay in the kernel while the agent is down.

*CHECK*
	Like ADD, sends the pod to the agent and waits for its rules. An engine's CHECK does nothing.

*DEL*
	Ends the enforcement of the pod's policies, and succeeds even if the agent is down. The rules apply until DEL, even if the pod object was
	deleted earlier, as with *kubectl delete --force*.

*GC*
	Runs DEL for every pod of the network that is not in the list of valid attachments, and whose namespace is gone.

*STATUS*
	Fails with CNI error 50 (plugin not available) if the agent is unreachable and has not responded to any STATUS since boot. A restart of
	the agent therefore does not make STATUS fail.

# LIMITS

Policies apply to every packet, so a new policy also stops open connections, without a reset. Two kinds of connection can then hang until
a TCP keepalive or the application ends them:

- A connection that was denied for a while resumes only when its client sends. A client that only listens gets nothing more.
- After *kubectl delete --force*, no selector matches the pod. Its FIN is dropped, so the server's end stays open.

# KEYS

*socket* (string)
	The path of the agent's socket. Default: /run/heddle/policy.sock

# FILES

_/run/heddle/pods/_
	One file per pod, written by ADD and removed by DEL. The agent reads these files when it starts, and when it restores rules. The directory is next to the agent's
	socket.

_/run/heddle/policy.sock.isolated_
	The directions in which each pod is isolated. An agent that finds its rules flushed closes these until the API server answers.

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-overlay*(8)

_/usr/share/doc/heddle/kubernetes.md_ has the setup of the pod network, and of its agent *heddle-kubernetes*.
