# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# pack - what the static archives have in common
#
# The environment has SOURCE_DATE_EPOCH, CC and, for a cross build, SYSROOT and TOOL_PREFIX.
set -euo pipefail
export LC_ALL=C

# The Debian packages whose code is linked into the plugins and their helpers.
CNI_LIBRARIES=(libc6-dev libdbus-1-dev libev-dev libjansson-dev libmd-dev libmnl-dev libnftnl-dev)

# add_licence DIRECTORY ROOT PACKAGE: copies its copyright file, and prints its source package and version
add_licence() {
	local source version
	read -r source version < <(dpkg-query --admindir "$2/var/lib/dpkg" -W -f '${source:Package} ${source:Version}\n' "$3")
	cp "$2/usr/share/doc/$3/copyright" "$1/$source"
	echo "$source $version"
}

# add_licences DIRECTORY PACKAGE…: writes the licences of heddle, CNI_LIBRARIES and these packages, and their list VERSIONS
add_licences() {
	local package
	mkdir -p "$1"
	cp LICENSE "$1/heddle"
	{
		echo "# The programs contain code of these Debian source packages. To get one: apt-get source NAME=VERSION"
		for package in "${CNI_LIBRARIES[@]}" "${@:2}"; do add_licence "$1" "${SYSROOT:-}" "$package"; done
		echo "# They also contain libgcc, under the GCC Runtime Library Exception, of $($CC --version | sed -n 1p)"
	} >"$1/VERSIONS"
	# Debian's copyright files refer to these texts instead of quoting them.
	cp -rL /usr/share/common-licenses "$1/"
}

# strip_programs DIRECTORY…: strips the programs there, and exits if one is not static
strip_programs() {
	local program
	while IFS= read -r program; do
		if [[ $(readelf -d "$program") == *'(NEEDED)'* ]]; then
			echo "cannot pack ${program##*/}: it is linked dynamically; install the static libraries, or add it to" \
				'STATIC_PROGRAMS in release/release.mk' >&2
			exit 1
		fi
		"${TOOL_PREFIX:-}strip" "$program"
	done < <(find "$@" -type f -perm -u+x ! -name selinux-module)
}

# pack FILE TAR-ARGUMENT…: writes a reproducible archive, and its checksum beside it
pack() {
	local file=$1
	mkdir -p "${file%/*}"
	tar --create --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner \
		--mode=u=rwX,go=rX,a-s "${@:2}" | gzip -n >"$file.new"
	mv "$file.new" "$file"
	(cd "${file%/*}" && sha256sum "${file##*/}" >"${file##*/}.sha256")
	echo "$file: $(($(stat -c %s "$file") / 1024)) KB"
}
