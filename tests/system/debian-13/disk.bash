# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # for the tests; the library sets some
#
# disk - the disk of a machine of lib/systemd.bash that runs the Debian of debian_select, and reboots

# The underlay's address.
OUTSIDE=10.99.0.254

# disk_create DIRECTORY: with heddle, busybox, and /bb.tar for an image
disk_create() {
	mkdir -p "$1"/kept/{var/{lib,log},etc/cni,etc/systemd/system} "$1/image/etc/heddle"
	install_into "$1/image"
	"$BIN_DIR/copy-libraries" "$NETD" "$MACHINE_ROOT" "$1/image"
	install -D -t "$1/image/usr/bin" /bin/busybox
	tar --create --file "$1/image/bb.tar" --directory / --dereference bin/busybox
	machine_configure_podman "$1"
	machine_mask_units "$1"
}
