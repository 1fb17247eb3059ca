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

The ifb device is named _hi_ plus 13 characters of a hash of the network name, container ID and interface name.

*ADD* appends the ifb device to the interfaces in the result. If no limit is set, ADD creates nothing. ADD fails if the host end of the veth
pair already has a qdisc in a place where the plugin must add its own.

# KEYS

*ingressRate*, *egressRate* (number, default 0)
	Rate in bits per second at which the container may receive (ingress) or send (egress). 0 means unlimited.

*ingressBurst*, *egressBurst* (number, default 0)
	Size of the token bucket in bits: how much may pass at once after an idle period. A rate and its burst must be set together. The kernel
	stores the burst as a 32-bit byte count, so larger values are capped at 34359738360 bits (4 GiB less one byte).

If the config has none of the four rate and burst keys, the plugin reads them from _runtimeConfig.bandwidth_ (capability "bandwidth").

Kubernetes' bandwidth annotations have no burst, so containerd and CRI-O pass a placeholder. A burst of 4294967295 bits or more in
_runtimeConfig_ is therefore replaced by 0.1 seconds of the rate, and at least 128 KiB. A burst in the config is never replaced.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  7
:  invalid config, missing prevResult, or the interface is not a veth with its peer on the host

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *tc-tbf*(8), *tc-mirred*(8)
