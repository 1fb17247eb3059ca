heddle-loopback(8)

# NAME

loopback - CNI plugin that brings up a container's loopback interface

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "lo",
  "plugins": [{ "type": "loopback" }]
}
```

# DESCRIPTION

Some runtimes, such as containerd, call this plugin in addition to a container's networks. It always acts on lo, regardless of CNI_IFNAME.

*ADD* brings lo up and lists it in the result. If there is a previous result, it passes that on instead.

*CHECK* fails if lo is down.

*DEL* takes lo down. It succeeds if the namespace is already gone.

The plugin has no keys, and supports CNI versions 0.1.0 to 1.1.0.

# SEE ALSO

*heddle-none*(8)
