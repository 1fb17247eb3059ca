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

The interface exists only in the container, and is the only interface in the result. ADD stores a tag that identifies the attachment (the
owner tag) in the interface's alias, and DEL deletes only an interface with that tag. If the namespace is already gone, DEL just releases
the addresses. GC searches all mounted network namespaces for the interfaces of stale attachments.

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

*dns* (object: nameservers, domain, search, options)
	If any of its keys is set, the *dns* object replaces the DNS settings that IPAM returns.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.

If the kernel lacks the driver for this type of interface, the error names the missing driver.

# SEE ALSO

*heddle-bridge*(8), *ip-tuntap*(8)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
