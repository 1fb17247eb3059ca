heddle-none(8)

# NAME

none - CNI plugin for a container that has only a loopback interface

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "no-network",
  "plugins": [{ "type": "none" }]
}
```

# DESCRIPTION

*ADD* brings up lo in the container and returns it with its addresses. ADD fails if the namespace has any other interface.

*CHECK* fails if lo is down or another interface has appeared. The error's details name each such interface.

*DEL* takes lo down only if ADD brought it up.

Tunnel drivers create fallback devices such as tunl0 in every namespace. ADD and CHECK ignore these devices while they are down.

The plugin has no keys, and supports CNI versions 0.1.0 to 1.1.0.

# SEE ALSO

*heddle-loopback*(8), *heddle-host*(8)
