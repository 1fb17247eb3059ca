# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2034,SC2154 # variables for the tests, and of base.bash
#
# selinux - Debian's SELinux policy and its tools, from `tests/lib/bin/fetch selinux`
#
# The caller has a mount namespace of its own, with an /etc and a /var/lib that it may change.

SELINUX_DIR=$ENGINES_DIR/selinux
FILE_CONTEXTS=/etc/selinux/default/contexts/files/file_contexts

# selinux_overlay_usr DIRECTORY: adds the tools to /usr; changes to /usr go to a tmpfs on DIRECTORY
selinux_overlay_usr() {
	mkdir -p "$1"
	mount -t tmpfs tmpfs "$1"
	mkdir -m 0755 "$1"/{upper,work}
	mount -t overlay -o "lowerdir=$SELINUX_DIR/usr:/usr,upperdir=$1/upper,workdir=$1/work" overlay /usr
	[[ ! -d $SELINUX_DIR/sbin ]] || cp -P "$SELINUX_DIR"/sbin/* /usr/sbin/
}

# selinux_build_policy: compiles the policy's base module into /etc/selinux and /var/lib/selinux, and loads nothing
selinux_build_policy() {
	mkdir -p /var/lib/selinux
	cp -r "$SELINUX_DIR/etc/selinux" /etc/
	printf '%s\n' SELINUX=permissive SELINUXTYPE=default >/etc/selinux/config
	printf '%s\n' 'module-store = direct' 'bzip-blocksize = 0' 'disable-genhomedircon = true' >/etc/selinux/semanage.conf
	# The base module names a user of the module xserver, which needs many others.
	echo '(user xdm) (userrole xdm system_r) (userlevel xdm (s0)) (userrange xdm ((s0) (s0)))' >/run/xdm.cil
	semodule -n -X 100 -i /usr/share/selinux/default/base.pp.bz2 -i /run/xdm.cil
}

# selinux_type_of FILE: the type in its label
selinux_type_of() { getfattr --absolute-names --only-values -h -n security.selinux "$1" 2>/dev/null | tr -d '\0' | cut -d: -f3; }
