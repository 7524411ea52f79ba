# The Debian package and the RPM; deploy/release.mk sets the variables. They start nothing, because the operator chooses
# which daemons a machine runs.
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
# The recommended packages are for containers: mounting images, converting pulled ones, and an OCI runtime.
# The suggested ones are for "rowel pmix-helper", which builds the PMIx helper against the node's own libpmix.
overrides:
  deb:
    depends: ["libc6 (>= ${GLIBC})", passwd]
    recommends: [squashfuse, squashfs-tools, fuse-overlayfs, crun | runc, ca-certificates]
    suggests: [gcc, libpmix-dev]
  rpm:
    depends: ["glibc >= ${GLIBC}", shadow-utils, /bin/sh, grep]
    recommends: [squashfuse, squashfs-tools, fuse-overlayfs, (crun or runc), ca-certificates]
    suggests: [gcc, pmix-devel]
scripts:
  preinstall: deploy/package/preinst
  postinstall: deploy/package/postinst
  preremove: deploy/package/prerm
  postremove: deploy/package/postrm
deb:
  triggers:
    interest_noawait:
      - /usr/sbin/postdrop
      - /sbin/apparmor_parser
      - /usr/sbin/apparmor_parser
rpm:
  buildhost: localhost
contents:
  - {src: "${PROGRAMS}/rowel", dst: /usr/bin/rowel, expand: true, file_info: {mode: 0755}}
  - {src: "${PROGRAMS}/rowel-lite", dst: /usr/bin/rowel-lite, expand: true, file_info: {mode: 0755}}
  - {src: bin/plugins/*.wasm, dst: /usr/lib/rowel/plugins/, file_info: &file {mode: 0644}}
  - {src: deploy/systemd/*.service, dst: /usr/lib/systemd/system/, file_info: *file}
  - {src: deploy/systemd/*.timer, dst: /usr/lib/systemd/system/, file_info: *file}
  - {src: deploy/systemd/mount.d/rowel.conf, dst: /usr/lib/systemd/system/mount.d/rowel.conf, file_info: *file}
  - {src: deploy/systemd/logind.conf.d/10-rowel.conf, dst: /usr/lib/systemd/logind.conf.d/10-rowel.conf, file_info: *file}
  - {src: deploy/systemd/tmpfiles.d/rowel.conf, dst: /usr/lib/tmpfiles.d/rowel.conf, file_info: *file}
  - {src: deploy/systemd/sudo.conf, dst: /usr/share/rowel/sudo.conf, file_info: *file}
  - {src: deploy/package/apparmor, dst: /usr/share/rowel/apparmor, file_info: *file}
  - {src: deploy/package/config.hcl, dst: /etc/rowel/config.hcl, type: config|noreplace, file_info: *file}
  - {src: deploy/pam/rowel-ssh, dst: /etc/pam.d/rowel-ssh, type: config|noreplace, file_info: *file}
  - {src: config.hcl.example, dst: /usr/share/doc/rowel/examples/config.hcl, file_info: *file}
  - {src: spec.hcl.example, dst: /usr/share/doc/rowel/examples/spec.hcl, file_info: *file}
  - {src: deploy/prometheus/alerts.yaml, dst: /usr/share/doc/rowel/examples/alerts.yaml, file_info: *file}
  - {src: deploy/grafana/rowel.json, dst: /usr/share/doc/rowel/examples/dashboard.json, file_info: *file}
  - {src: deploy/ansible/rowel.yaml, dst: /usr/share/doc/rowel/examples/ansible.yaml, file_info: *file}
  - {src: deploy/ansible/roles/rowel/defaults/*, dst: /usr/share/doc/rowel/examples/roles/rowel/defaults/, file_info: *file}
  - {src: deploy/ansible/roles/rowel/tasks/*, dst: /usr/share/doc/rowel/examples/roles/rowel/tasks/, file_info: *file}
  # Help texts and the manual's links name these by their paths in the source tree.
  - {src: bin/share/docs, dst: /usr/share/doc/rowel/docs, type: tree}
  - {src: CHANGELOG.md, dst: /usr/share/doc/rowel/CHANGELOG.md, file_info: *file}
  - {src: examples/config.hcl, dst: /usr/share/doc/rowel/config.hcl.example, type: symlink}
  - {src: examples/spec.hcl, dst: /usr/share/doc/rowel/spec.hcl.example, type: symlink}
  - {src: bin/share/THIRD-PARTY-LICENSES, dst: /usr/share/doc/rowel/THIRD-PARTY-LICENSES, file_info: *file}
  - {src: bin/share/man1/*, dst: /usr/share/man/man1/, file_info: *file}
  - {src: bin/share/bash, dst: /usr/share/bash-completion/completions/rowel, file_info: *file}
  - {src: bin/share/fish, dst: /usr/share/fish/vendor_completions.d/rowel.fish, file_info: *file}

  - {packager: deb, src: bin/share/zsh, dst: /usr/share/zsh/vendor-completions/_rowel, file_info: *file}
  - {packager: deb, src: LICENSE, dst: /usr/share/doc/rowel/copyright, file_info: *file}

  - {packager: rpm, src: bin/share/zsh, dst: /usr/share/zsh/site-functions/_rowel, file_info: *file}
  - {packager: rpm, src: LICENSE, dst: /usr/share/licenses/rowel/LICENSE, type: license, file_info: *file}
  - {packager: rpm, src: deploy/selinux/rowel.cil, dst: /usr/share/rowel/rowel.cil, file_info: *file}
  # rpm removes only the directories that a package lists.
  - {packager: rpm, type: dir, dst: /etc/rowel, file_info: &directory {mode: 0755}}
  - {packager: rpm, type: dir, dst: /usr/lib/rowel, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/lib/rowel/plugins, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/lib/systemd/logind.conf.d, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/lib/systemd/system/mount.d, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel/examples, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel/examples/roles, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel/examples/roles/rowel, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel/examples/roles/rowel/defaults, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/doc/rowel/examples/roles/rowel/tasks, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/licenses/rowel, file_info: *directory}
  - {packager: rpm, type: dir, dst: /usr/share/rowel, file_info: *directory}
