heddle-bandwidth(8)

# NAME

bandwidth - CNI plugin that limits a container's ingress and egress bandwidth

# EXAMPLE

Limit each container to 100 Mbit/s inbound and 50 Mbit/s outbound:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "limited",
  "plugins": [
    { "type": "bridge", "ipam": { "type": "host-local", "subnet": "10.73.0.0/24" } },
    {
      "type": "bandwidth",
      "capabilities": { "bandwidth": true },
      "ingressRate": 100000000,
      "ingressBurst": 8000000,
      "egressRate": 50000000,
      "egressBurst": 4000000
    }
  ]
}
```

# DESCRIPTION

This is a chained plugin: list it after a plugin that creates a veth pair. The previous plugin's result is passed on.

Traffic to the container is shaped by a token bucket filter (tbf) on the host end of the pair. Traffic from the container is redirected to
an ifb device, which has a second tbf. Each filter queues up to its burst plus 25 ms of its rate, and drops further packets.

```
container       host
  eth0 -- veth -- hv<hash>   root: tbf, what the container receives
                     |       ingress: redirect to
                  hi<hash>   root: tbf, what the container sends
```

The ifb device is named _hi_ plus 13 characters of a hash of the network name, container ID and interface name.

*ADD* appends the ifb device to the interfaces in the result. If no limit is set, ADD creates nothing. ADD fails if the host end of the veth
pair already has a qdisc in a place where the plugin must add its own.

*DEL* removes everything that ADD created, and also an ifb device that the upstream plugin created. If the namespace is gone, only the ifb
device is left to remove, because the rest disappeared with the veth pair.

*CHECK* compares the rates, the bursts and the redirect with the config.

*GC* removes the ifb devices of this network's stale attachments.

# KEYS

*ingressRate*, *egressRate* (number, default 0)
	Rate in bits per second at which the container may receive (ingress) or send (egress). 0 means unlimited. The values 1 to 7 are
	rejected.

*ingressBurst*, *egressBurst* (number, default 0)
	Size of the token bucket in bits: how much may pass at once after an idle period. A rate and its burst must be set together. The kernel
	stores the burst as a 32-bit byte count, so larger values are capped at 34359738360 bits (4 GiB less one byte). If the burst is
	smaller than the largest packet, the plugin warns on standard error, because such a packet can never pass.

If the config has none of the four rate and burst keys, the plugin reads them from _runtimeConfig.bandwidth_ (capability "bandwidth").

Kubernetes' bandwidth annotations have no burst, so containerd and CRI-O pass a placeholder. A burst of 4294967295 bits or more in
_runtimeConfig_ is therefore replaced by 0.1 seconds of the rate, and at least 128 KiB. A burst in the config is never replaced.

# KERNEL

The plugin needs CONFIG_IFB, CONFIG_NET_SCH_TBF, CONFIG_NET_SCH_INGRESS, CONFIG_NET_CLS_U32 and CONFIG_NET_ACT_MIRRED.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.
These have a meaning of their own here:

|[ *Code*
:< *Meaning*
|  7
:  invalid config, missing prevResult, or the interface is not a veth with its peer on the host

# SEE ALSO

*heddle-bridge*(8), *tc-tbf*(8), *tc-mirred*(8)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
