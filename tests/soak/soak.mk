# SPDX-License-Identifier: GPL-2.0-or-later
#
# Soak targets: long searches with new seeds, and unusual platforms.  They run on demand, and block no release.  What they
# find becomes a test of CI.

SOAKS := $(addprefix soak-,sim aging churn days pairs commands diagnosis cluster-diagnosis docker-twins cluster-pairs underlays profiles fuzz faults sanitizers engines kernel kubernetes selinux docs platforms coverage lint)
.PHONY: $(SOAKS)
$(SOAKS): export HEDDLE_SOAK := 1
$(SOAKS): export RECHECK := 0
SUBMAKE = $(MAKE) --no-print-directory

soak-sim:
	HEDDLE_SEED=$(or $(SEED),$(shell date +%s)) $(SUBMAKE) test TESTS=build/sim
	$(SUBMAKE) explore
soak-aging:
	$(SUBMAKE) $(SIM)
	$(SIM) --full --first $(or $(SEED),$(shell date +%s)) --seeds $(or $(SEEDS),2) --jobs $(or $(JOBS),1) aging
# SCALE is the percentage of the cycles, of the runs whose titles match RUNS.
soak-churn: deps-test
	tests/lib/bin/fetch docker-28
	$(AGAIN) all $(BUILD)/ask
	SCALE='$(SCALE)' HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins \
		tests/run -l $(BUILD)/logs -t 86400 -f '$(or $(value RUNS),.)' tests/soak/churn/cycles.bats
soak-days: test-days
# SEEDS seeds, beginning with SEED.  All of them run, also after a failure.
soak-pairs: deps-test
	tests/lib/bin/fetch docker-28 podman-5
	$(AGAIN) all
	first=$(or $(SEED),$$(date +%s)); status=0; for seed in $$(seq $$first $$((first + $(or $(SEEDS),5) - 1))); do echo "seed $$seed"; \
		HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins tests/scenarios/pairs/run.py --seed $$seed --reduce --patience 20 || status=1; done; exit $$status
# The cells whose names match KINDS and ROWS.  TURN chooses the form of a container's name where a cell can try only one.
soak-commands: deps-test
	tests/lib/bin/fetch docker-28 podman-5
	$(AGAIN) all
	turn=$(or $(TURN),$$(($$(date +%s) % 3))); echo "turn $$turn"; HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins \
		tests/scenarios/command-table/run.py --kinds '$(or $(value KINDS),.*)' --rows '$(or $(value ROWS),.*)' --turn $$turn
soak-diagnosis: deps-test
	@$(call need,ufw)
	$(AGAIN) plugins heddle
	mkdir -p $(BUILD)/logs
	HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins tests/scenarios/diagnosis/run.py --seed $(or $(SEED),$$(date +%s)) --seeds $(or $(SEEDS),100) \
		--jobs $(or $(JOBS),5) --records $(BUILD)/logs/diagnosis.jsonl
soak-cluster-diagnosis: deps-test
	$(AGAIN) plugins heddle netd $(BUILD)/ask
	mkdir -p $(BUILD)/logs
	HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins tests/scenarios/diagnosis/run.py --clusters --seed $(or $(SEED),$$(date +%s)) --seeds $(or $(SEEDS),40) \
		--jobs $(or $(JOBS),10) --records $(BUILD)/logs/cluster-diagnosis.jsonl
soak-docker-twins: deps-test
	$(AGAIN) all
	HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins tests/scenarios/docker-twins/run.py --seed $(or $(SEED),$$(date +%s)) --seeds $(or $(SEEDS),20)
# The clusters with the numbers CLUSTERS of SEED's twelve, JOBS at a time.  All of them run, also after a failure.
soak-cluster-pairs: deps-test
	$(AGAIN) all
	mkdir -p $(BUILD)/logs
	seed=$(or $(SEED),$$(date +%s)); echo "seed $$seed"; printf '%s\n' $(or $(CLUSTERS),0 1 2 3) | \
		HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins xargs -P $(or $(JOBS),1) -I % sh -c 'log=$(BUILD)/logs/cluster-pairs-$$0-%.log; \
			tests/scenarios/cluster-pairs/run.py --seed $$0 --cluster % >$$log 2>&1; status=$$?; echo "$$log: $$(tail -n 1 $$log)"; exit $$status' $$seed
# $(call run_rows,TABLE,FILE,JOBS): the rows of a table in tests/scenarios/underlays whose names match ROWS.  All of them run, also after a failure.
run_rows = awk '!/^\#/ && $$1 ~ /$(or $(value ROWS),.)/ { print $$1 }' tests/scenarios/underlays/$(1) | \
	HEDDLE_SLOW=1 HEDDLE_PLUGINS=$(abspath $(BUILD))/plugins xargs -P $(or $(JOBS),$(3)) -I % sh -c \
		'said=$$(ROW=% tests/run -l $(BUILD)/logs/underlay-% tests/scenarios/underlays/$(2) 2>&1) || { echo "%: $$said"; exit 1; }; \
		echo "$$said" | grep ^waiting:; grep -hE "has a (known fault|stated limit):" $(BUILD)/logs/underlay-%/*.tap || echo "ok %"'
soak-underlays: deps-test
	$(AGAIN) plugins heddle netd
	$(call run_rows,table.txt,row.bats,4)
soak-profiles: deps-test
	tests/lib/bin/fetch docker-28 firewalld-2
	$(AGAIN) plugins heddle netd
	$(call run_rows,profiles.txt,profile.bats,2)
# TESTS selects other tests than the first two tiers.
soak-coverage: deps-test deps-fuzz
	@$(call need,acl llvm-22)
	env -u MAKEFLAGS -u HEDDLE_SOAK HEDDLE_SLOW=1 tests/soak/coverage/run $(TESTS)
soak-fuzz: fuzz
soak-faults: test-full
soak-sanitizers:
	HEDDLE_SLOW=1 $(SUBMAKE) test ALL=1 SAN=1
soak-engines:
	$(SUBMAKE) test-engines
	$(SUBMAKE) test-engines SUITE=forky
	$(SUBMAKE) test-engines SUITE=experimental
	tests/system/compose/run 20 26
	for version in 20 26; do HEDDLE_DOCKER=$$version \
		tests/run -f 'docker stats' tests/e2e/engines/docker-start-cost.bats || exit 1; done
soak-kernel: deps-kernel
	$(SUBMAKE) test-kernel
soak-kubernetes: test-kubernetes
soak-selinux:
	@$(call need,$(DEPS) $(DEPS_ARCHIVE) qemu-system-x86 busybox-static xz-utils attr crun iproute2 jq socat)
	tests/lib/bin/fetch selinux
	$(AGAIN) archive
	tests/soak/selinux $(ARCHIVE_DIR)/heddle-$(VERSION)-linux-$(HOST_ARCH).tar.gz
soak-docs: test-docs
soak-platforms:
	tests/system/portability/toolchains forky
	$(SUBMAKE) test ALL=1 SUITE=trixie
	$(SUBMAKE) test-arm
	$(SUBMAKE) test-clone
soak-lint: export NODES := 75000
soak-lint: lint
