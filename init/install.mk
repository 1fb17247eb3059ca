# SPDX-License-Identifier: GPL-2.0-or-later
#
# make install, make install-COMPONENT and make uninstall.

.PHONY: uninstall
SYSTEMD_cni  := $(wildcard init/heddle-dhcp.*)
SYSTEMD_netd := $(wildcard init/heddle-netd.*)
SYSTEMD_cli  := $(filter-out $(SYSTEMD_cni) $(SYSTEMD_netd),$(wildcard init/*.service init/*.socket init/*.timer))
# Create the unit's user, load the SELinux module and reload systemd, as a package's maintainer scripts would.
of_this_system = $(and $(wildcard /run/systemd/system),$(filter /usr /usr/local,$(DESTDIR)$(PREFIX)))
# The installed files and their checksums.  A package manager has its own list: MANIFEST= writes none.
MANIFEST ?= $(dir $(PLUGINLINK))manifest
INSTALL_TREE = DESTDIR='$(DESTDIR)' MANIFEST='$(MANIFEST)' FORCE='$(FORCE)' init/install-tree
plugins_in = $(patsubst %,'$(1)/%',$(notdir $(PLUGINS) $(HELPERS)))
# Other owners of files named like heddle's plugins in the directory $(1).  FORCE replaces them, and with DESTDIR
# nothing on this system is replaced.
owners = $(if $(FORCE)$(DESTDIR),,$(shell MANIFEST= init/install-tree owners $(call plugins_in,$(1))))
# Checked before anything is built or written, so that an installation is all or nothing.
.PHONY: install-place
install-place:
	@[ -z '$(call owners,$(CNIBINDIR))' ] || { \
		echo '$(CNIBINDIR) has plugins of $(call owners,$(CNIBINDIR)): nothing is installed.' \
			'Leave CNIBINDIR out, name another directory, or set FORCE=1 to replace them' >&2; exit 1; }
# All files are laid out in a temporary directory first, which the target that uses it removes.
STAGE = $(eval STAGE := $(or $(shell mktemp -d),$(error Cannot create a temporary directory: check TMPDIR)))$(STAGE)
REMOVE_STAGE = trap "rm -rf '$(STAGE)'" EXIT
.PHONY: stage $(COMPONENTS:%=stage-%)
INSTALL_DIRS := CNIBINDIR BINDIR SBINDIR UNITDIR SYSUSERSDIR NETWORKDDIR UDEVDIR FIREWALLDDIR MANDIR BASHDIR ZSHDIR DOCDIR NETAVARKDIR
# A relative path would end up beside the temporary directory.
check_absolute = $(if $(filter /%,$(firstword $($(1)))),,$(error $(1) is '$($(1))', which is not an absolute path))
# Recipes: $(begin_stage), $(call stage_files,MODE,DIRECTORY,FILES) and $(call stage_units,FILES).
begin_stage = @$(strip $(foreach name,$(INSTALL_DIRS),$(call check_absolute,$(name)))) $(if $(MANIFEST),install -d '$(STAGE)$(dir $(MANIFEST))')
stage_files = @install -D -m $(1) -t '$(STAGE)$(2)' $(3)
# $(call stage_page_links,PAGE,NAMES): man heddle-NAME shows heddle-PAGE(8).
stage_page_links = @for name in $(2); do ln -s heddle-$(1).8 '$(STAGE)$(MANDIR)'/man8/heddle-$$name.8 || exit 1; done
stage_units = @install -d '$(STAGE)$(UNITDIR)' && for unit in $(notdir $(1)); do \
	sed 's|@SBINDIR@|$(SBINDIR)|; s|@BINDIR@|$(BINDIR)|; s|@CNIBINDIR@|$(CNIBINDIR)|' init/$$unit >'$(STAGE)$(UNITDIR)'/$$unit || exit 1; done

stage: all $(COMPONENTS:%=stage-%)
stage-cni: cni
	$(begin_stage)
	$(call stage_files,0755,$(CNIBINDIR),$(PLUGINS))
	$(call stage_files,0644,$(MANDIR)/man8,$(MANS_cni))
	$(call stage_page_links,portmap,ports)
	$(call stage_page_links,policy,kubernetes)
	$(call stage_files,0644,$(NETWORKDDIR),init/networkd/00-heddle.network)
	$(call stage_units,$(SYSTEMD_cni))
	$(call stage_files,0755,$(dir $(PLUGINLINK)),init/selinux-module)
	$(call stage_files,0644,$(dir $(PLUGINLINK)),init/heddle-contexts.cil)
stage-helpers: helpers
	$(begin_stage)
	$(call stage_files,0755,$(CNIBINDIR),$(PLUGIN_HELPERS))
stage-netd: netd
	$(begin_stage)
	@install -d '$(STAGE)/etc/heddle'
	$(call stage_files,0755,$(SBINDIR),$(NETD))
	$(call stage_files,0644,$(MANDIR)/man5,$(filter %.5,$(MANS_netd)))
	$(call stage_files,0644,$(MANDIR)/man8,$(filter %.8,$(MANS_netd)))
	$(call stage_files,0644,$(UDEVDIR),init/udev/90-heddle.rules)
	@install -D -m 0644 init/heddle.sysusers '$(STAGE)$(SYSUSERSDIR)/heddle.conf'
	$(call stage_units,$(SYSTEMD_netd))
stage-cli: cli
	$(begin_stage)
	@install -d '$(STAGE)/etc/heddle' '$(STAGE)$(dir $(PLUGINLINK))'
	$(call stage_files,0755,$(BINDIR),$(HEDDLE))
	@for r in $(RUNTIMES); do ln -sf heddle '$(STAGE)$(BINDIR)'/heddle-$$r || exit 1; done
	@ln -sfn '$(CNIBINDIR)' '$(STAGE)$(PLUGINLINK)'
	$(call stage_files,0755,$(CNIBINDIR),$(DRIVERS))
	$(call stage_files,0755,$(NETAVARKDIR),$(NETAVARK))
	$(call stage_files,0644,$(SWARMDIR),$(BUILD)/docker-plugin/config.json)
	$(call stage_files,0755,$(SWARMDIR)/rootfs,$(BUILD)/docker-plugin/rootfs/relay)
	$(call stage_units,$(SYSTEMD_cli))
	@install -D -m 0644 init/firewalld/zone.xml '$(STAGE)$(FIREWALLDDIR)/zones/heddle.xml'
	@install -D -m 0644 init/firewalld/service.xml '$(STAGE)$(FIREWALLDDIR)/services/heddle.xml'
	@install -D -m 0644 completions/heddle.bash '$(STAGE)$(BASHDIR)/heddle'
	$(call stage_files,0644,$(ZSHDIR),completions/_heddle)
	$(call stage_files,0644,$(MANDIR)/man8,$(filter %.8,$(MANS_cli)))
	$(call stage_page_links,attach,detach check)
	$(call stage_page_links,cluster,node token key docker-join)
	$(call stage_page_links,lxc,lxc-hook lxc-config)
	$(call stage_page_links,ps,names)
	$(call stage_page_links,map,links graph)
	$(call stage_page_links,network,podman)
	@install -d '$(STAGE)$(MANDIR)/man7' && ln -s ../man8/heddle-network.8 '$(STAGE)$(MANDIR)/man7/heddle-allow-lists.7'
	@init/install-docs '$(STAGE)$(DOCDIR)'

# All components that the command line names are one installation, as they share the stage and the manifest.
INSTALLS := install $(COMPONENTS:%=install-%)
# If it names none, install may still be a prerequisite in a makefile that includes this one.
INSTALL_GOALS := $(or $(filter $(INSTALLS),$(MAKECMDGOALS)),install)
asked_for = $(filter install $(addprefix install-,$(1)),$(INSTALL_GOALS))
.PHONY: $(INSTALLS) install-staged
$(sort $(INSTALL_GOALS)): install-staged ; @:
$(filter-out $(INSTALL_GOALS),$(INSTALLS)): ; $(error Cannot make $@ as a prerequisite: name it on make's command line)
install-staged: $(if $(call asked_for,cni helpers cli),install-place) $(patsubst install%,stage%,$(call asked_for,$(COMPONENTS)))
	@$(REMOVE_STAGE); $(if $(DESTDIR),,init/prepare-upgrade '$(BINDIR)/heddle' '$(UNITDIR)' &&) $(INSTALL_TREE) install '$(STAGE)'
	@$(if $(and $(of_this_system),$(call asked_for,cni helpers cli)),init/selinux-module load '$(CNIBINDIR)')
	@$(if $(and $(of_this_system),$(call asked_for,netd)),systemd-sysusers '$(SYSUSERSDIR)/heddle.conf')
	@$(if $(of_this_system),systemctl daemon-reload)
	@[ -z '$(call asked_for,cni)' ] || [ '$(CNIBINDIR)' != '$(OWNDIR)' ] || [ -z '$(call owners,$(ENGINESDIR))' ] || \
		echo 'The plugins are in $(CNIBINDIR), as $(ENGINESDIR) has those of $(call owners,$(ENGINESDIR)).' \
			'$(if $(call asked_for,cli),heddle install --engine ENGINE --write lets an engine use them,To use them$(comma) make that the plugin directory of your engine)'

# Releases without a manifest installed files with the same names, and some also put plugins into ENGINESDIR.
OLD_PLUGINS = $(call plugins_in,$(CNIBINDIR)) $(if $(filter $(OWNDIR),$(CNIBINDIR)),$(call plugins_in,$(ENGINESDIR)))
# They also had pages, units and a program that have since been renamed.
OLD_FILES = $(patsubst %,'$(DOCDIR)/%.md',architecture archive confinement control gossip gossip-addresses gossip-security home kernel \
            operations questions reference update users) \
            '$(UNITDIR)/heddle-netd-docker.socket' '$(UNITDIR)/heddle-docker-names.service' '$(CNIBINDIR)/heddle-docker-names'
# The host's resolver must not keep a server that is gone.
.PHONY: undo-host-names
undo-host-names:
	@$(if $(and $(of_this_system),$(wildcard $(UNITDIR)/heddle-host-names.service)),'$(BINDIR)/heddle' install --host-names --undo >/dev/null || :)
ifeq ($(wildcard $(DESTDIR)$(MANIFEST)),)
uninstall: undo-host-names stage
	@$(REMOVE_STAGE); find '$(STAGE)' ! -type d -printf '/%P\0' | xargs -0 env $(INSTALL_TREE) uninstall $(OLD_PLUGINS) $(OLD_FILES)
else
uninstall: undo-host-names
	@$(INSTALL_TREE) uninstall $(OLD_PLUGINS) $(OLD_FILES)
endif
	@# If that script is left, the module is a package's.
	@$(if $(of_this_system),[ -e /usr/lib/heddle/selinux-module ] || init/selinux-module remove)
	@$(if $(of_this_system),systemctl daemon-reload)
