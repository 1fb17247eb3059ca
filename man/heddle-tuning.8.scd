heddle-tuning(8)

# NAME

tuning - CNI plugin that sets a container's sysctls and interface attributes

# EXAMPLE

Set the MTU and two sysctls in each container:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "tuned",
  "plugins": [
    { "type": "bridge", "ipam": { "type": "host-local", "subnet": "10.72.0.0/24" } },
    {
      "type": "tuning",
      "capabilities": { "mac": true },
      "mtu": 1400,
      "sysctl": {
        "net.core.somaxconn": "1024",
        "net.ipv4.conf.IFNAME.arp_filter": "1"
      }
    }
  ]
}
```

# DESCRIPTION

This is a chained plugin: list it after the plugin that creates the interface.
The previous plugin's result is returned, updated with the new MAC address and MTU.

*ADD* saves the old values in a file and sets the new ones.

*DEL* restores the saved values and removes the file. DEL does not restore a sysctl that something else has changed since ADD.

# KEYS

*sysctl* (object of strings)
	Sysctls under _/proc/sys/net_ to set in the container. The first IFNAME in a key is replaced with CNI_IFNAME. A value may have at most
	256 KiB, and naming the same sysctl twice is an error.

	Keys may use '.' or '/' as the separator. Whichever of the two characters appears first in a key is the separator, and the other character
	stands for a literal dot. For example, _net.ipv4.conf.a/b.arp_filter_ and _net/ipv4/conf/a.b/arp_filter_ both name the same sysctl of the
	interface a.b.

*mac* (string)
	MAC address of the interface.

*mtu* (number, default 0)
	MTU of the interface. 0 leaves it unchanged.

*promisc* (boolean, default false)
	Enable promiscuous mode. false leaves the mode unchanged.

*allmulti* (boolean)
	Enable or disable the reception of all multicast frames.

*txQLen* (number)
	Length of the transmit queue.

*dataDir* (string, default "/run/cni/tuning")
	Directory for the saved values.

All keys except *dataDir* may also be given in _args.cni_, where they override the config. *sysctl* is merged entry by entry.

The MAC address is the first of these that is set: _args.cni.mac_, _runtimeConfig.mac_ (capability "mac"), MAC in CNI_ARGS, *mac*.

# FILES

_/etc/cni/tuning/allowlist.conf_
	Restricts which sysctls a config may set. If the file is missing, all sysctls are allowed. An empty file allows none. The file has one
	POSIX extended regular expression per line (see *regex*(7)), and may be at most 1 MiB. Each expression is matched, unanchored, against the
	key exactly as the config spells it.

_dataDir_/CONTAINER-ID_IFNAME.json
	The values from before ADD. The file has the upstream plugin's format,
	with the additional keys _sysctl_ and _owner_, so heddle's plugin and the upstream plugin can read each other's files.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  5
:  a file cannot be written
|  7
:  invalid config, missing prevResult, or a sysctl that does not exist, is refused or is not allowed

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *sysctl*(8), *regex*(7)
