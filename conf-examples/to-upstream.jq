# Converts a conflist of `heddle network create` into a chain for the upstream CNI plugins:
#
#	jq -f to-upstream.jq /etc/cni/net.d/zz-heddle-NETWORK.conflist
#
# docs/upstream.md says what the conversion keeps, and when it stops.
def number: reduce (split(".")[] | tonumber) as $byte (0; . * 256 + $byte);
def address: [(. / (16777216, 65536, 256, 1) | floor) % 256 | tostring] | join(".");
def bounds: if contains("-") then split("-") | map(number)
	else split("/") | pow(2; 32 - (.[1] | tonumber)) as $size | .[0] | number | . - . % $size | [., . + $size - 1] end;
def convert_range:
	if .ipRange == null or .rangeStart or .rangeEnd then .
	elif .subnet | contains(":") | not then
		(.ipRange | bounds) as [$first, $last] | (.subnet | bounds) as [$network, $broadcast]
		| .rangeStart = ([$first, $network + 1] | max | address) | .rangeEnd = ([$last, $broadcast - 1] | min | address)
		| del(.ipRange, (.exclude[]? | select(number | . < $first or . > $last)))
	elif .ipRange | contains("-") then del(.ipRange) + (.ipRange | split("-") | {rangeStart: .[0], rangeEnd: .[1]})
	else . end | del(.exclude | select(. == []));
def lost_keys: (keys - ("type capabilities ipam bridge master mode mtu vlan preserveDefaultVlan isGateway ipMasq hairpinMode
	ingressRate ingressBurst egressRate egressBurst ingressPolicy unpublished names linkLocal ipMasqSubnet hairpin
	relay relayLenient fastpath" | [scan("\\w+")]))[],
	(.ipam | .. | objects | keys[] | select(IN("ipRange", "exclude", "fromTop"))),
	(select(.ingressPolicy == "isolated") | "ingressPolicy"), (.type | select(IN("overlay", "dnsname", "policy")));
del(.cniVersions) | (.plugins[0].ipam.ranges[]?[]) |= convert_range
| .plugins |= [(.[0] | del(.ipMasqBackend, .portmap, .firewall, .bandwidth),
	{type: "portmap", capabilities: {portMappings: true}} + (.portmap | values),
	{type: "firewall"} + (.firewall | values),
	{type: "bandwidth", capabilities: {bandwidth: true}} + (.bandwidth | values)), .[1:][]]
| ([.plugins[] | lost_keys] | unique | join(", ")) as $lost
| if $lost != "" then error("not converted, because upstream would lose: " + $lost)
else ("warning: upstream does not block unpublished ports" | stderr | empty), . end
