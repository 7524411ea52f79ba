# The Debian package: make deb. It starts nothing, because which of the two daemons a machine runs is for its operator to say.
name: rowel
arch: ${ARCH}
version: ${VERSION}
version_schema: none
maintainer: Rowel maintainers <maintainers@rowelhq.example>
homepage: https://github.com/rowelhq/rowel
license: Apache-2.0
section: admin
priority: optional
description: |
  replicated batch controller for compute clusters
  Controller, agent and command line in one program. Jobs are kept in a
  Raft log, and plugins in a sandbox decide which one starts where.
depends:
  - libc6 ${LIBC_VERSION}
  - passwd
# For containers: mounting images, converting pulled ones, and an OCI runtime.
recommends:
  - squashfuse
  - squashfs-tools
  - fuse-overlayfs
  - crun | runc
  - ca-certificates
# For "rowel pmix-helper", which builds the PMIx helper against the node's own libpmix.
suggests:
  - gcc
  - libpmix-dev
scripts:
  postinstall: deploy/deb/postinst
  preremove: deploy/deb/prerm
  postremove: deploy/deb/postrm
deb:
  triggers:
    interest_noawait:
      - /usr/sbin/postdrop
contents:
  - {src: bin/rowel, dst: /usr/bin/rowel, file_info: {mode: 0755}}
  - {src: bin/rowel-lite, dst: /usr/bin/rowel-lite, file_info: {mode: 0755}}
  - {src: bin/plugins/*.wasm, dst: /usr/lib/rowel/plugins/, file_info: {mode: 0644}}
  - {src: deploy/systemd/*.service, dst: /usr/lib/systemd/system/, file_info: {mode: 0644}}
  - {src: deploy/systemd/sudo.conf, dst: /usr/share/rowel/sudo.conf, file_info: {mode: 0644}}
  - {src: deploy/deb/config.hcl, dst: /etc/rowel/config.hcl, type: config, file_info: {mode: 0644}}
  - {src: deploy/pam/rowel-ssh, dst: /etc/pam.d/rowel-ssh, type: config, file_info: {mode: 0644}}
  - {src: config.hcl.example, dst: /usr/share/doc/rowel/examples/config.hcl, file_info: {mode: 0644}}
  - {src: spec.hcl.example, dst: /usr/share/doc/rowel/examples/spec.hcl, file_info: {mode: 0644}}
  - {src: deploy/prometheus/alerts.yaml, dst: /usr/share/doc/rowel/examples/alerts.yaml, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/rowel/copyright, file_info: {mode: 0644}}
