# SPDX-License-Identifier: GPL-2.0-or-later
#
# apt - download packages of another Debian release, without changing this machine's apt

# apt_select SUITE DIRECTORY: apt-get and apt-cache of this shell now see that release, from the machine's Debian mirror.
# Their package lists go into DIRECTORY.
apt_select() {
	local suite=$1 work=$2 mirror
	unset APT_CONFIG
	# shellcheck disable=SC2016 # apt's format
	mirror=$(apt-get indextargets --format '$(ORIGIN) $(LABEL) $(REPO_URI)' 'Created-By: Packages' |
		awk '$1 == "Debian" && $2 == "Debian" && !found++ { print $NF }')
	[[ -n $mirror ]] || { echo "cannot fetch from Debian $suite: apt knows no Debian mirror; run apt-get update" >&2; return 1; }
	mkdir -p "$work"/{lists/partial,cache/archives/partial,none}
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$work/sources.list"
	: >"$work/status"
	cat >"$work/apt.conf" <<-END
		Acquire::Retries "5";
		APT::Sandbox::User "root";
		Dir::Etc::SourceList "$work/sources.list";
		Dir::Etc::SourceParts "$work/none";
		Dir::State::Lists "$work/lists";
		Dir::State::status "$work/status";
		Dir::Cache "$work/cache";
	END
	export APT_CONFIG=$work/apt.conf
	apt-get -qq update
}
