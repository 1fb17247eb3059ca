heddle-tap(8)

# NAME

tap - CNI plugin that creates a tap device in a container, for a virtual machine

# EXAMPLE

A multiqueue tap device that user and group 107 may open:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "machine",
  "plugins": [
    {
      "type": "tap",
      "owner": 107,
      "group": 107,
      "multiQueue": true,
      "mtu": 1400,
      "capabilities": { "ips": true, "mac": true },
      "ipam": {
        "type": "host-local",
        "subnet": "10.80.0.0/24"
      }
    }
  ]
}
```

# DESCRIPTION

ADD creates a tap device named CNI_IFNAME in the container. A program such as a hypervisor attaches to it through _/dev/net/tun_. The device
is persistent: it continues to exist while no program has it open.

# KEYS

*owner*, *group* (numbers, default: none)
	The user ID and group ID that may open the device without privileges.

*multiQueue* (boolean, default false)
	Create a multiqueue device, which a program opens once per queue.

*mtu* (number, default 1500)
	MTU of the device.

*mac* (string, default: random)
	MAC address of the device. The runtime can override this key with _runtimeConfig.mac_ (capability "mac"), _args.cni.mac_ or MAC in CNI_ARGS, in
	that order of precedence.

*bridge* (string)
	A bridge in the container to add the device to.

*selinuxContext* (string)
	SELinux context of the device. The plugin runs *ip*(8) in this context to create the device. The key is an error on a host without SELinux.

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Without this key, the device is brought up without an address.

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *ip-tuntap*(8)
