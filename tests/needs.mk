# SPDX-License-Identifier: GPL-2.0-or-later
#
# What the tests in TESTS need: the components to build, the packages to install, and the engines to download.

BATS := $(filter %.bats,$(or $(TESTS),$(E2E)))
# $(call matching,REGEX,FILES) and $(call loading,LIBRARY|…,FILES) select files by their text.
matching = $(if $(strip $(2)),$(shell grep -slE '$(1)' $(2)))
loading  = $(call matching,^load .*/($(1))$$,$(2))

# A bats file runs the plugins and their helpers, and the command if it loads a library that has it.  One that loads cluster, or
# is not known to be about one host, may run anything.
ONE_HOST := $(filter tests/e2e/plugins/%,$(BATS)) $(call loading,command,$(filter tests/e2e/command/%,$(BATS)))
BATS_COMPONENTS := $(if $(filter-out $(ONE_HOST),$(BATS))$(call loading,cluster,$(ONE_HOST)),$(COMPONENTS), \
                   $(if $(BATS),cni) $(if $(filter-out $(TESTS_cni),$(BATS)),helpers) \
                   $(if $(call loading,command|host,$(BATS))$(call matching,heddle-(docker|users),$(BATS)),cli))

# Unit tests need the libraries of what they link, and ip and nft.  tests/run needs Python.
PROGRAMS = $(filter-out %.bats,$(TESTS))
PROGRAM_PACKAGES = $(DEPS_cni) libcmocka-dev iproute2 nftables util-linux python3 \
                   $(if $(filter $(call units_in,libexec/%),$(PROGRAMS)),$(DEPS_helpers)) \
                   $(foreach component,cli netd,$(if $(filter $(TESTS_$(component)),$(PROGRAMS)),$(DEPS_$(component)))) \
                   $(if $(filter-out $(foreach component,$(COMPONENTS),$(TESTS_$(component))),$(PROGRAMS)),$(DEPS) $(DEPS_UNITS))

# Only the command runs graphviz.
FIRST_TIER_PACKAGES = $(filter-out $(DEPS) $(DEPS_UNITS) $(if $(filter cli,$(BATS_COMPONENTS)),,graphviz),$(DEPS_QUICK)) \
                      $(foreach component,$(BATS_COMPONENTS),$(DEPS_$(component)))
LATER_BATS  = $(filter-out $(FIRST_TIER),$(BATS))
ENGINE_BATS = $(strip $(filter-out $(addprefix tests/e2e/,plugins/% command/% netd/%),$(LATER_BATS)) \
              $(call loading,engine|docker|podman|debian|alice,$(LATER_BATS)) \
              $(call matching,ENGINES_DIR|need_(dockerd|podman|unpacked),$(LATER_BATS)))
BATS_PACKAGES = $(FIRST_TIER_PACKAGES) $(if $(LATER_BATS),$(DEPS) $(DEPS_UNITS) $(DEPS_TOOLS)) $(if $(ENGINE_BATS),$(DEPS_TEST)) \
                $(if $(call matching,fastpath,$(LATER_BATS))$(HEDDLE_FASTPATH),$(DEPS_BPF)) \
                $(if $(filter $(ARCHIVE_TESTS),$(BATS)),$(DEPS_ARCHIVE_TESTS)) \
                $(if $(call matching,chromium|need_browser,$(LATER_BATS)),$(DEPS_BROWSER))

.PHONY: deps-named
deps-named:
	@$(if $(BATS),tests/lib/bin/probe)
	@$(call need,$(sort $(if $(PROGRAMS),$(PROGRAM_PACKAGES)) $(if $(BATS),$(BATS_PACKAGES))))
	@$(if $(ENGINE_BATS),tests/lib/bin/fetch $(FETCH_TEST))
