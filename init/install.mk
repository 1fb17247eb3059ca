# SPDX-License-Identifier: GPL-2.0-or-later
#
# make install and make uninstall.

.PHONY: install uninstall
SOCKETS := $(wildcard init/*.socket)
SERVICES := $(wildcard init/*.service)
# Create the unit's user and reload systemd, as a package's maintainer scripts would.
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
.PHONY: stage
INSTALL_DIRS := CNIBINDIR BINDIR SBINDIR UNITDIR SYSUSERSDIR NETWORKDDIR UDEVDIR FIREWALLDDIR MANDIR BASHDIR ZSHDIR DOCDIR NETAVARKDIR
# A relative path would end up beside the temporary directory.
check_absolute = $(if $(filter /%,$(firstword $($(1)))),,$(error $(1) is '$($(1))', which is not an absolute path))
stage: all
	@$(strip $(foreach name,$(INSTALL_DIRS),$(call check_absolute,$(name))))
	@install -d '$(STAGE)$(CNIBINDIR)' '$(STAGE)$(BINDIR)' '$(STAGE)$(SBINDIR)' \
		'$(STAGE)$(MANDIR)/man5' '$(STAGE)$(MANDIR)/man8' '$(STAGE)$(UNITDIR)' \
		'$(STAGE)$(NETAVARKDIR)' '$(STAGE)$(SYSUSERSDIR)' '$(STAGE)$(FIREWALLDDIR)/zones' '$(STAGE)$(FIREWALLDDIR)/services' '$(STAGE)/etc/heddle' '$(STAGE)$(BASHDIR)' '$(STAGE)$(ZSHDIR)'
	@install -m 0755 $(HEDDLE) '$(STAGE)$(BINDIR)'
	@for r in $(RUNTIMES); do ln -sf heddle '$(STAGE)$(BINDIR)'/heddle-$$r || exit 1; done
	@install -d '$(STAGE)$(dir $(PLUGINLINK))'
	@ln -sfn '$(CNIBINDIR)' '$(STAGE)$(PLUGINLINK)'
	@install -m 0755 $(NETAVARK) '$(STAGE)$(NETAVARKDIR)'
	@install -m 0755 $(NETD) '$(STAGE)$(SBINDIR)'
	@install -D -m 0644 $(BUILD)/docker-plugin/config.json '$(STAGE)$(SWARMDIR)/config.json'
	@install -D -m 0755 $(BUILD)/docker-plugin/rootfs/relay '$(STAGE)$(SWARMDIR)/rootfs/relay'
	@for s in $(notdir $(SERVICES)); do \
		sed 's|@SBINDIR@|$(SBINDIR)|; s|@BINDIR@|$(BINDIR)|; s|@CNIBINDIR@|$(CNIBINDIR)|' init/$$s >'$(STAGE)$(UNITDIR)'/$$s || exit 1; \
	done
	@install -m 0644 $(SOCKETS) '$(STAGE)$(UNITDIR)'
	@ln -s heddle-docker.socket '$(STAGE)$(UNITDIR)/heddle-netd-docker.socket'
	@ln -s heddle-docker-sync.service '$(STAGE)$(UNITDIR)/heddle-docker-names.service'
	@ln -s heddle-docker '$(STAGE)$(CNIBINDIR)/heddle-docker-names'
	@install -m 0644 init/heddle.sysusers '$(STAGE)$(SYSUSERSDIR)/heddle.conf'
	@install -D -m 0644 init/networkd/00-heddle.network '$(STAGE)$(NETWORKDDIR)/00-heddle.network'
	@install -D -m 0644 init/udev/90-heddle.rules '$(STAGE)$(UDEVDIR)/90-heddle.rules'
	@install -m 0644 init/firewalld/zone.xml '$(STAGE)$(FIREWALLDDIR)/zones/heddle.xml'
	@install -m 0644 init/firewalld/service.xml '$(STAGE)$(FIREWALLDDIR)/services/heddle.xml'
	@install -m 0644 completions/heddle.bash '$(STAGE)$(BASHDIR)/heddle'
	@install -m 0644 completions/_heddle '$(STAGE)$(ZSHDIR)'
	@for p in $(notdir $(PLUGINS) $(HELPERS)); do \
		install -m 0755 $(BUILD)/plugins/$$p '$(STAGE)$(CNIBINDIR)' || exit 1; \
	done
	@install -m 0644 $(filter %.5,$(MANS)) '$(STAGE)$(MANDIR)/man5'
	@install -m 0644 $(filter %.8,$(MANS)) '$(STAGE)$(MANDIR)/man8'
	@init/install-docs '$(STAGE)$(DOCDIR)'

install: install-place stage
	@$(REMOVE_STAGE); $(INSTALL_TREE) install '$(STAGE)'
	@$(if $(of_this_system),systemd-sysusers '$(SYSUSERSDIR)/heddle.conf' && systemctl daemon-reload)
	@[ '$(CNIBINDIR)' != '$(OWNDIR)' ] || [ -z '$(call owners,$(ENGINESDIR))' ] || \
		echo 'The plugins are in $(CNIBINDIR), as $(ENGINESDIR) has those of $(call owners,$(ENGINESDIR)).' \
			'heddle install --engine ENGINE --write lets an engine use them'

# Releases without a manifest installed files with the same names, and some also put plugins into ENGINESDIR.
OLD_PLUGINS = $(call plugins_in,$(CNIBINDIR)) $(if $(filter $(OWNDIR),$(CNIBINDIR)),$(call plugins_in,$(ENGINESDIR)))
# The host's resolver must not keep a server that is gone.
.PHONY: undo-host-names
undo-host-names:
	@$(if $(and $(of_this_system),$(wildcard $(UNITDIR)/heddle-host-names.service)),'$(BINDIR)/heddle' install --host-names --undo >/dev/null || :)
ifeq ($(wildcard $(DESTDIR)$(MANIFEST)),)
uninstall: undo-host-names stage
	@$(REMOVE_STAGE); find '$(STAGE)' ! -type d -printf '/%P\0' | xargs -0 env $(INSTALL_TREE) uninstall $(OLD_PLUGINS)
else
uninstall: undo-host-names
	@$(INSTALL_TREE) uninstall $(OLD_PLUGINS)
endif
	@$(if $(of_this_system),systemctl daemon-reload)
