# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # profile.bash has the variables
#
# policies - the column POLICY of profiles.txt
#
#	policy_NAME HOST	applies it, with the row's $ARGUMENT
#	reload_NAME HOST	reloads it as its administrator would; optional
#	save_NAME HOST		saves and restores the running rules with its own tools; optional
#
# Each firewall admits port 22, as its owner would, and beyond that only what the manual says.

policy_none() { :; }

# ---- firewalld ------------------------------------------------------------------

firewalld_has_rules() { on_host "$1" nft list chain inet firewalld filter_IN_heddle &>/dev/null; }

policy_firewalld() {
	command -v firewalld >/dev/null || fail "install firewalld and dbus-daemon"
	does "$1" "mkdir -p /run/dbus /run/firewalld /etc/firewalld/zones /etc/firewalld/services
		cp $TOP_DIR/init/firewalld/zone.xml /etc/firewalld/zones/heddle.xml
		cp $TOP_DIR/init/firewalld/service.xml /etc/firewalld/services/heddle.xml
		sed 's|</zone>|<interface name=\"eth0\"/><service name=\"heddle\"/><port port=\"22\" protocol=\"udp\"/>&|' \
			/usr/lib/firewalld/zones/public.xml >/etc/firewalld/zones/public.xml"
	on_host "$1" tee /run/bus.conf >/dev/null <<-'END'
		<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
		<allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>
	END
	daemon_start "$1" bus dbus-daemon --config-file=/run/bus.conf --nofork
	wait_for socket_listens "$1" /run/dbus/system_bus_socket
	daemon_start "$1" firewalld firewalld --nofork --nopid --log-target console
	wait_for 60 firewalld_has_rules "$1"
	wait_for 60 on_host "$1" firewall-cmd -q --state
}

# On a busy machine firewall-cmd stops waiting before firewalld has answered.
reload_firewalld() { on_host "$1" firewall-cmd -q --reload || wait_for 60 on_host "$1" firewall-cmd -q --state; }
save_firewalld() { wait_for 60 on_host "$1" firewall-cmd -q --runtime-to-permanent; reload_firewalld "$1"; }

# Debian 13's firewalld, with the setting ARGUMENT.
policy_firewalld2() {
	local files=$ENGINES_DIR/firewalld-2
	[[ -e $files/complete ]] || fail "run tests/lib/bin/fetch firewalld-2"
	does "$1" "mount -t overlay usr -o lowerdir=$files/usr:/usr /usr; cp -a $files/etc/firewalld /etc
		sed -i 's/^${ARGUMENT%=*}=.*/$ARGUMENT/' /etc/firewalld/firewalld.conf; grep -qx $ARGUMENT /etc/firewalld/firewalld.conf"
	policy_firewalld "$1"
}
reload_firewalld2() { reload_firewalld "$1"; }
save_firewalld2() { save_firewalld "$1"; }

# ---- ufw and iptables -----------------------------------------------------------

# ARGUMENT is the default for outgoing packets.
policy_ufw() {
	local rule link rules=('allow 22' 'allow in on eth0 to any port 4794' 'allow in on eth0 to any port 4789,51840,51841 proto udp')
	if [[ $ARGUMENT == deny ]]; then
		rules+=('default deny outgoing' 'allow out 80' 'allow out on eth0 to any port 4794'
			'allow out on eth0 to any port 4789,51840,51841 proto udp')
		for link in heddle-wg0 heddle-wg1 heddle-wg-all; do rules+=("allow out on $link to any port 4789 proto udp"); done
		rules+=('allow out on heddle-wg-all to any port 4794')
	fi
	for rule in "${rules[@]}" '--force enable'; do does "$1" "ufw $rule" >/dev/null; done
}
reload_ufw() { on_host "$1" ufw reload >/dev/null; }
save_ufw() { save_iptables "$1"; }

policy_iptables() {
	local tool icmp
	for tool in iptables:icmp ip6tables:ipv6-icmp; do
		icmp=${tool#*:}
		printf '%s\n' '*filter' ':INPUT DROP' ':FORWARD DROP' ':OUTPUT ACCEPT' '-A INPUT -i lo -j ACCEPT' \
			'-A '{INPUT,FORWARD}' -m conntrack --ctstate '{'INVALID -j DROP','ESTABLISHED,RELATED -j ACCEPT'} \
			"-A INPUT -p $icmp -j ACCEPT" \
			'-A INPUT -i eth0 -p '{'tcp -m multiport --dports 22,4794','udp -m multiport --dports 22,4789,4794,51840,51841'}' -j ACCEPT' \
			COMMIT | on_host "$1" "${tool%:*}-restore"
	done
}
reload_iptables() { policy_iptables "$1"; }
save_iptables() { does "$1" 'iptables-save >/run/rules.v4; ip6tables-save >/run/rules.v6; iptables-restore /run/rules.v4; ip6tables-restore /run/rules.v6'; }

# A strict reverse path filter in mangle, as on NixOS.  ARGUMENT is an option of the match.
policy_rpfilter() {
	local tool
	for tool in iptables ip6tables; do
		printf '%s\n' '*mangle' ':rpfilter -' '-A PREROUTING -j rpfilter' "-A rpfilter -m rpfilter $ARGUMENT -j RETURN" \
			'-A rpfilter -j DROP' COMMIT | on_host "$1" "$tool-restore"
	done
}
reload_rpfilter() { policy_rpfilter "$1"; }

policy_docker() { need_dockerd; host_mount_sys "$1"; dockerd_start "$1"; }
reload_docker() { dockerd_stop "$1"; dockerd_start "$1"; }
save_docker() { save_iptables "$1"; }

# ---- nftables -------------------------------------------------------------------

# The file of an enabled nftables.service.  ARGUMENT adds a `forward` chain, begins the file with `flush ruleset`, or with
# `ports` opens only the ports that the starting guide names.
policy_nftables() {
	local first='table inet filter; delete table inet filter' forward=''
	local usual='policy drop; ct state invalid drop; ct state established,related accept'
	local wireguard='iifname { heddle-wg0, heddle-wg1, heddle-wg-all } udp dport 4789 accept'
	[[ $ARGUMENT != ports ]] || wireguard=
	[[ $ARGUMENT != flush ]] || first='flush ruleset'
	[[ $ARGUMENT != forward ]] ||
		forward="chain forward { type filter hook forward priority filter; $usual; meta mark & 0x2000000 == 0x2000000 accept; }"
	on_host "$1" tee /etc/nftables.conf >/dev/null <<-END
		$first
		table inet filter {
			chain input {
				type filter hook input priority filter; $usual
				iif lo accept; meta l4proto { icmp, ipv6-icmp } accept; meta l4proto { tcp, udp } th dport 22 accept
				iifname eth0 tcp dport 4794 accept; iifname eth0 udp dport { 4789, 4794, 51840, 51841 } accept
				ip daddr 169.254.53.53 meta l4proto { tcp, udp } th dport 53 accept
				$wireguard
				iifname heddle-wg-all meta l4proto { tcp, udp } th dport 4794 accept
			}
			$forward
		}
	END
	does "$1" 'cd /etc/systemd/system; mkdir -p sysinit.target.wants; ln -sf /lib/systemd/system/nftables.service sysinit.target.wants'
	reload_nftables "$1"
}
reload_nftables() { on_host "$1" nft -f /etc/nftables.conf; }

# A set of banned addresses, tested in the hooks input and forward, as CrowdSec's bouncer does it.
policy_bans() {
	local drops='ip saddr @v4 drop; ip6 saddr @v6 drop'
	on_host "$1" nft -f - <<-END
		table inet bans; delete table inet bans
		table inet bans {
			set v4 { type ipv4_addr; flags timeout; elements = { $HOSTS_PREFIX.66 timeout 1h }; }
			set v6 { type ipv6_addr; flags timeout; elements = { 2001:db8::66 timeout 1h }; }
			chain input { type filter hook input priority -10; $drops; }
			chain forward { type filter hook forward priority -10; $drops; }
		}
	END
}
reload_bans() { policy_bans "$1"; }

# ---- sysctls and routes ---------------------------------------------------------

# What hardening guides set.  ARGUMENT adds wg-quick's src_valid_mark, or turns IPv6 off.
policy_sysctls() {
	local more=()
	[[ $ARGUMENT != src_valid_mark ]] || more=(net.ipv4.conf.all.src_valid_mark=1)
	[[ $ARGUMENT != disable_ipv6 ]] || more=(net.ipv6.conf.{all,default}.disable_ipv6=1)
	on_host "$1" sysctl -qw net.ipv4.conf.{all,default}.{rp_filter=1,log_martians=1,{send,accept,secure}_redirects=0,accept_source_route=0} \
		net.ipv4.conf.eth0.rp_filter=1 net.ipv6.conf.{all,default}.accept_{ra,redirects,source_route}=0 net.ipv4.ip_forward=0 \
		net.ipv6.conf.all.forwarding=0 "${more[@]}"
}
reload_sysctls() { policy_sysctls "$1"; }

# The routes of a Tailscale client with an exit node and access to its LAN.
policy_exit_node() {
	local n=${NUMBER[$1]} family
	cable "$1" vpn0 "vpn-$1" "100.64.$n.2/24"
	on_underlay sh -ec "ip address add 100.64.$n.1/24 dev vpn-$1; ip address add fd7a:$n::1/64 dev vpn-$1 nodad"
	does "$1" "ip address add fd7a:$n::2/64 dev vpn0 nodad
		ip route add default via 100.64.$n.1 table 52; ip route add throw $HOSTS_PREFIX.0/24 table 52
		ip route add default via fd7a:$n::1 table 52; ip route add throw 2001:db8::/64 table 52"
	for family in -4 -6; do
		does "$1" "ip $family rule add priority 5210 fwmark 0x80000/0xff0000 lookup main; ip $family rule add priority 5270 lookup 52"
	done
}
