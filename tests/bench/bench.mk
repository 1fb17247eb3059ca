# SPDX-License-Identifier: GPL-2.0-or-later
#
# make bench: heddle's plugins against the upstream ones, see tests/bench/README.md.  BENCH_ARGS passes more options to
# the runner, e.g. BENCH_ARGS='-n 50 -s bridge'.

BENCH_SRC := $(filter-out $(addprefix tests/bench/,ask.c ends.c exchanges.c least.c steps.c),$(wildcard tests/bench/*.c))
BENCH_ARGS ?=

# The newest peers that Debian and conda-forge have (tests/lib/bin/fetch).  netavark is left out if it is not there.
UPSTREAM_CNI     := $(ENGINES_CACHE)/cni-plugins/usr/lib/cni
UPSTREAM_VERSION  = $(shell cut -f2 $(ENGINES_CACHE)/cni-plugins/versions)
PEER_NETAVARK    ?= $(shell ls $(ENGINES_CACHE)/podman-5/lib/podman/netavark 2>/dev/null)

.PHONY: deps-bench bench bench-run
deps-bench:
	@$(call need,$(DEPS) iptables nftables iproute2 jq strace)
	@tests/lib/bin/fetch cni-plugins podman-5

bench: deps-bench
	@$(MAKE) --no-print-directory bench-run SAN=
	@$(if $(BENCH_ARGS),,$(MAKE) --no-print-directory bench-users SAN=)

bench-run: plugins build/bench/bench build/bench/least/bridge build/bench/steps
	build/bench/bench -o build/bench -r $(UPSTREAM_CNI) -v $(UPSTREAM_VERSION) $(if $(PEER_NETAVARK),-a $(dir $(PEER_NETAVARK))) $(BENCH_ARGS)
	@tests/bench/work $(BUILD)/plugins build/bench/steps | tee -a build/bench/bench.txt
	@cp build/bench/bench.txt docs/bench/bench.txt

# The first ADD on a systemd host that was empty for 6 s: under 2 minutes.  BENCH_EARLIER is another release's build directory.
.PHONY: bench-first-container
bench-first-container: all
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/lib/bin/apart tests/bench/first-container $(BENCH_EARLIER:%=%/plugins)

# A cluster's resource use and speed, on namespace hosts: 12 minutes on an idle machine.  BENCH_OVERLAY selects the
# parts, which tests/bench/overlay lists.
BENCH_OVERLAY ?= first wire idle many

.PHONY: bench-overlay
bench-overlay: deps-bench-overlay netd plugins
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/overlay sections $(BENCH_OVERLAY)

.PHONY: deps-bench-overlay
deps-bench-overlay: ; @$(call need,$(DEPS_DEMO) python3 curl)

# Parallel ADDs to an overlay on a disk that is slow to flush: half a minute.  BENCH_EARLIER is the build directory of another
# release, to compare with.
.PHONY: bench-slow-flush deps-bench-slow-flush
deps-bench-slow-flush: ; @$(call need,$(DEPS_DEMO) python3 strace)
bench-slow-flush: deps-bench-slow-flush netd plugins $(BUILD)/ask
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/slow-flush $(or $(ROUNDS),15) $(BENCH_EARLIER)

# ADD and DEL of a container with a firewall, beside the release in BENCH_EARLIER: four minutes.
.PHONY: bench-restricted-attach deps-bench-restricted-attach
deps-bench-restricted-attach: ; @$(call need,$(DEPS_DEMO) python3)
bench-restricted-attach: deps-bench-restricted-attach netd plugins $(BUILD)/ask
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/restricted-attach $(or $(ROUNDS),200) $(BENCH_EARLIER)

# Starts and removals beside many connections or routes, beside the release in BENCH_EARLIER: six minutes.
.PHONY: bench-busy-host
bench-busy-host: deps-bench-overlay all $(BUILD)/ask
	@$(call need,iptables busybox-static)
	@tests/lib/bin/fetch cni-plugins docker-28
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/lib/bin/apart tests/bench/busy-host $(or $(ROUNDS),4) $(BENCH_EARLIER) $(UPSTREAM_CNI)

# Per-packet cost, compared with host networking and other stacks.  Both parts replace their section of the page.
PACKETS = PYTHONDONTWRITEBYTECODE=1 tests/bench/packets.py -r $(UPSTREAM_CNI) -v $(UPSTREAM_VERSION) $(if $(PEER_NETAVARK),-a $(PEER_NETAVARK))
.PHONY: bench-packets bench-packets-time bench-packets-swarm bench-packets-instructions bench-packets-needs
bench-packets:
	@$(MAKE) --no-print-directory bench-packets-time
	@$(MAKE) --no-print-directory bench-packets-swarm

bench-packets-needs: deps-bench deps-bench-overlay all $(BUILD)/bench/ends.so

bench-packets-time: bench-packets-needs
	@$(PACKETS) $(BUILD) >$(BUILD)/packets.md
	@tests/bench/replace-section docs/bench/packets.md $(BUILD)/packets.md

bench-packets-swarm: bench-packets-needs
	@$(call need,busybox-static)
	@tests/lib/bin/fetch docker-28
	@PYTHONDONTWRITEBYTECODE=1 tests/bench/swarm.py $(ENGINES_CACHE)/docker-28 $(BUILD) >$(BUILD)/packets.md
	@tests/bench/replace-section docs/bench/packets.md $(BUILD)/packets.md

bench-packets-instructions: bench-packets-needs deps-bench-ipvs
	@KERNEL_COUNT=1 tests/lib/bin/boot sh -c 'modprobe -a bridge veth vxlan br_netfilter && $(PACKETS) -i -n 3 $(BUILD)'

$(BUILD)/bench/ends.so: tests/bench/ends.c
	@mkdir -p $(@D)
	$(CC) -O2 -Wall -Wextra -Werror -shared -fPIC -o $@ $<

# A user's published port, beside the build BENCH_EARLIER, docker-proxy and pasta: half a minute.
.PHONY: bench-port-relay
bench-port-relay: deps-test all $(BUILD)/bench/exchanges
	@tests/lib/bin/fetch docker-28 pasta
	@tests/lib/bin/apart tests/bench/port-relay $(or $(ROUNDS),60) $(BUILD) $(or $(BENCH_EARLIER),$(BUILD)) \
		$(ENGINES_CACHE)/docker-28/usr/sbin/docker-proxy $(ENGINES_CACHE)/pasta/pasta

$(BUILD)/bench/exchanges: tests/bench/exchanges.c
	@mkdir -p $(@D)
	$(CC) -std=gnu23 -D_GNU_SOURCE -O2 -Wall -Wextra -Werror -o $@ $<

# The cost of a service's VIP and published port against alternatives, and how fast backends change: 6 minutes.
.PHONY: bench-services
bench-services: deps-bench-overlay netd heddle plugins $(PLANE)
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/services page

# What a service's clients lose at a stop, an update, a reboot and other events, with Docker and Podman: 10 minutes.
.PHONY: bench-service-events
bench-service-events: deps-test all $(ASK) $(BUILD)/service-task
	@HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/scenarios/service-events/table $(BUILD)/logs/service-events

# The same against IPVS, which Docker Swarm uses, under Debian's kernel, counted in instructions: half an hour.
.PHONY: bench-services-ipvs deps-bench-ipvs
deps-bench-ipvs: ; @$(call need,$(DEPS_DEMO) python3 ipvsadm iptables qemu-system-x86 busybox-static xz-utils)
bench-services-ipvs: deps-bench-ipvs netd heddle plugins $(PLANE)
	@KERNEL_COUNT=1 tests/lib/bin/boot env HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/services page-ipvs >$(BUILD)/services-ipvs.md
	@cat $(BUILD)/services-ipvs.md

# Throughput of an encrypted network against hand-configured WireGuard and VXLAN: 20 minutes.
ENCRYPTED_MODULES := bridge veth vxlan wireguard nft_ct nft_fib_inet nft_masq nft_meta_bridge nft_nat
.PHONY: bench-encrypted deps-bench-encrypted
deps-bench-encrypted: ; @$(call need,$(DEPS_DEMO) python3 curl wireguard-tools qemu-system-x86 busybox-static xz-utils)
bench-encrypted: deps-bench-encrypted netd plugins
	@KERNEL_COUNT=1 tests/lib/bin/boot sh -c 'modprobe -a $(ENCRYPTED_MODULES) && mkdir -p /run/netns && \
		CHUNK_MIB=4 HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/overlay encrypted 8'

# The same for a cluster with a tunnel, also against plain WireGuard.
.PHONY: bench-tunnel
bench-tunnel: deps-bench-encrypted netd plugins
	@KERNEL_COUNT=1 tests/lib/bin/boot sh -c 'modprobe -a $(ENCRYPTED_MODULES) && mkdir -p /run/netns && \
		CHUNK_MIB=2 HEDDLE_PLUGINS=$(CURDIR)/$(BUILD)/plugins tests/bench/overlay tunnel 2'

# Many hosts with netd, then with Serf: half an hour on an idle machine.
CLUSTER_HOSTS ?= 100
CLUSTER_ROUNDS ?= 3
CLUSTER_MINUTES ?= 60

.PHONY: bench-cluster
bench-cluster: deps-bench-cluster netd heddle $(BUILD)/serf/usr/bin/serf
	@PYTHONDONTWRITEBYTECODE=1 tests/bench/cluster/run.py $(BUILD) $(CLUSTER_HOSTS) $(CLUSTER_ROUNDS) \
		$(CLUSTER_MINUTES) >$(BUILD)/cluster.md
	@cat $(BUILD)/cluster.md

.PHONY: deps-bench-cluster
deps-bench-cluster: ; @$(call need,$(DEPS_DEMO) python3)

# Unpacked only: the package would start its service on this machine.
$(BUILD)/serf/usr/bin/serf:
	@mkdir -p $(BUILD)/serf
	cd $(BUILD)/serf && apt-get -q download serf && dpkg-deb -x serf_*.deb . && rm serf_*.deb

# The node agent's resource use in a Kubernetes cluster of 500 nodes and 20,000 pods: 4 minutes.
.PHONY: bench-kubernetes
bench-kubernetes: deps-bench-overlay netd plugins $(BUILD)/heddle-kubernetes
	@unshare --net --mount --propagation private tests/bench/kubernetes.py $(BUILD)

# The node agent's CPU time and memory for a NetworkPolicy, and for one of ten times the size: 1 minute.
.PHONY: bench-policy-size
bench-policy-size: $(BUILD)/heddle-kubernetes
	@tests/bench/policy-size.py $(BUILD)/heddle-kubernetes

# The Podman driver against netavark's own, with the Podman of another Debian release: 2 minutes.
.PHONY: bench-netavark
bench-netavark: deps-suite plugins heddle netavark netd man
	@SUITE=$(or $(SUITE),trixie) tests/bench/netavark

# Rootless containers against pasta and Podman's own bridge, with the Podman of another Debian release: 5 minutes.
.PHONY: bench-users
bench-users: deps-suite plugins heddle netavark netd man
	@SUITE=$(or $(SUITE),trixie) tests/bench/users >$(BUILD)/users.md
	@cat $(BUILD)/users.md

# Linked statically to be small: the peak memory that the kernel reports for a plugin is never below its parent's.
# CI runs no benchmark, but checks that their programs compile.
built: $(if $(REST),$(patsubst %.c,$(BUILD)/obj/%.o,$(wildcard tests/bench/*.c)))

build/bench/bench: $(BENCH_SRC:%.c=build/obj/%.o) build/obj/lib/base/version-string.o
	@mkdir -p $(@D)
	$(CC) -static $(LDFLAGS) -o $@ $^ -ljansson -lm

# Named, placed and linked like a plugin, so that the runner treats it as one: it shows the minimum cost of any plugin.
build/bench/least/bridge: build/obj/tests/bench/least.o $(PLUGIN_NEEDS)
	@mkdir -p $(@D)
	$(CC) $(PLUGIN_LDFLAGS) $(LDFLAGS) -o $@ $< $(if $(STATIC),$(STATIC_OWN) $(MNL_A),-lmnl)

# For tests/bench/names.py and tests/bench/work.
build/bench/ask build/bench/steps: build/bench/%: build/obj/tests/bench/%.o
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $^

# `heddle map` with 12, 300 and 1,000 containers, and with 300 of Docker's: 4 minutes.
.PHONY: bench-map
bench-map: deps-bench-overlay heddle plugins
	@tests/lib/bin/fetch docker-28
	@unshare --net --mount --propagation private tests/bench/map.py $(BUILD) >$(BUILD)/map.md
	@tests/lib/bin/apart tests/bench/map-docker >>$(BUILD)/map.md
	@cat $(BUILD)/map.md
	@tests/run tests/bench/map-crash.bats && cat $(BUILD)/map-crash.txt

# The screenshot in README.md: the map of a Compose stack on Docker's own networks.
.PHONY: picture deps-picture
deps-picture: ; @$(call need,$(DEPS_TEST) $(DEPS_BROWSER) fonts-inter)
picture: deps-picture
	$(MAKE) test TESTS=tests/bench/map-picture.bats
