heddle-dummy(8)

# NAME

dummy - CNI plugin that gives a container an address on a dummy interface

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "own-address",
  "plugins": [
    {
      "type": "dummy",
      "capabilities": { "ips": true },
      "ipam": {
        "type": "host-local",
        "subnet": "10.79.0.0/24"
      }
    }
  ]
}
```

# DESCRIPTION

ADD creates a dummy interface in the container and assigns it the addresses from IPAM. A dummy interface drops all packets that are sent
through it. Use the interface to hold an address that a router, or a program in the container, announces.

The interface exists only in the container, and is the only interface in the result. ADD stores a tag that identifies the attachment (the
owner tag) in the interface's alias, and DEL deletes only an interface with that tag. If the namespace is already gone, DEL just releases
the addresses. GC searches all mounted network namespaces for the interfaces of stale attachments.

# KEYS

*ipam* (object, required)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).

*dns* (object: nameservers, domain, search, options)
	If any of its keys is set, the *dns* object replaces the DNS settings that IPAM returns.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.

If the kernel lacks the driver for this type of interface, the error names the missing driver.

# SEE ALSO

*heddle-host-local*(8), *heddle-static*(8), *ip-link*(8)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
