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

*ADD* saves the old values in a file and sets the new ones. If any change fails, ADD rolls back all changes. If there is nothing to change,
ADD writes no file. A new MAC address is announced to neighbours immediately.

*DEL* restores the saved values and removes the file. DEL does not restore a sysctl that something else has changed since ADD. If a value
cannot be restored, DEL warns on standard error and still succeeds. If the namespace is gone, DEL just removes the file.

*CHECK* compares the current values with the config, ignoring white space.

*GC* removes the files of this network's stale attachments.

*STATUS* validates the config and the allowlist.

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

	The upstream plugin uses Go's regular expressions. heddle rejects constructs whose meaning differs between POSIX and Go: a backslash before
	a letter or digit, groups that begin with "(?", repetitions that end in "?", and a backslash inside brackets, except before a dot or slash.

_dataDir_/CONTAINER-ID_IFNAME.json
	The values from before ADD. The file may be at most 4 MiB, and its name at most 255 characters. The file has the upstream plugin's format,
	with the additional keys _sysctl_ and _owner_, so heddle's plugin and the upstream plugin can read each other's files. DEL restores values
	from a file that the upstream plugin wrote. GC skips the upstream plugin's files, because they do not record their network.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.
These have a meaning of their own here:

|[ *Code*
:< *Meaning*
|  5
:  a file cannot be written
|  7
:  invalid config, missing prevResult, or a sysctl that does not exist, is refused or is not allowed

# SEE ALSO

*heddle-bridge*(8), *sysctl*(8), *regex*(7)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
