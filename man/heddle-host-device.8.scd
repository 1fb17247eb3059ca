heddle-host-device(8)

# NAME

host-device - CNI plugin that moves a host interface into a container

# EXAMPLE

Give a container exclusive use of the network card ens3:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "own-card",
  "plugins": [{
    "type": "host-device",
    "device": "ens3",
    "ipam": {
      "type": "host-local",
      "ranges": [[{ "subnet": "10.73.0.0/24" }]],
      "routes": [{ "dst": "0.0.0.0/0" }]
    }
  }]
}
```

# DESCRIPTION

*ADD* moves the interface into the container, renames it to CNI_IFNAME and assigns it the addresses from IPAM. The interface loses the
addresses that it had on the host. The result lists the container's interface, with its PCI ID if the device was selected by that ID.

Like *heddle-macvlan*(8), ADD probes each address before using it, and requests another address from IPAM if the first is already in use. If the
network has no IPv6, the container ignores router advertisements.

While the interface is in the container, its alias records the owner and the original name. Any previous alias is lost.

*DEL* moves the interface back to the host, restores its name and leaves it down.

If the container's namespace is destroyed first, the kernel deletes a virtual interface, and returns a physical one to the initial namespace
under the name that it had in the container. DEL or GC then restores the original name.

# KEYS

Select the device with *device*, *hwaddr*, *kernelpath* or *pciBusID*, or with _runtimeConfig.deviceID_. If several keys are set, the first
one in this list is used.

*device* (string)
	Name of the interface.

*hwaddr* (string)
	MAC address of the interface.

*kernelpath* (string)
	The device's directory under _/sys/devices/_.

*pciBusID* (string)
	PCI address of the device, such as 0000:00:1f.6. _runtimeConfig.deviceID_ (capability "deviceID") overrides this key, and may also name a
	device on the auxiliary bus, such as mlx5_core.sf.4. A device that is bound to vfio-pci, uio_pci_generic or igb_uio has no network
	interface: the plugin allocates addresses for it and changes no link.

*useInterfaceNetwork* (boolean)
	Not supported: ADD fails if it is true. List the device's addresses and routes for *heddle-static*(8) instead.

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Without this key, or with an empty type, the container gets an interface but no address.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  2
:  *useInterfaceNetwork* is true
|  7
:  invalid config, or the device does not exist

# SEE ALSO

*heddle*(8), *heddle-macvlan*(8), *heddle-host-local*(8), *heddle-static*(8), *ip-link*(8)
