# Slurm's commands in /usr/bin; deploy/release.mk sets the version, and takes the links from `rowel slurm-links`.
name: rowel-slurm
arch: all
version: ${VERSION}
version_schema: none
maintainer: Rowel maintainers <maintainers@rowelhq.example>
homepage: https://github.com/rowelhq/rowel
license: Apache-2.0
section: admin
priority: optional
description: |
  Slurm's commands for the Rowel batch controller
  sbatch, srun, squeue and the other commands in /usr/bin, as links to Rowel.
# It conflicts only with the packages that have these files. Debian's "slurm" is a network monitor.
overrides:
  deb:
    depends: ["rowel (>= ${VERSION})"]
    conflicts: [slurm-client, slurm-smd-client] # Debian's and SchedMD's
  rpm:
    depends: ["rowel >= ${VERSION}", /bin/sh]
    conflicts: [slurm, slurm-contribs] # SchedMD's and EPEL's; the second has seff
scripts:
  postinstall: deploy/package/slurm/postinst
  preremove: deploy/package/slurm/prerm
rpm:
  buildhost: localhost
contents:
  - {src: bin/share/slurm, dst: /usr/bin, type: tree}
  - {packager: deb, src: LICENSE, dst: /usr/share/doc/rowel-slurm/copyright, file_info: {mode: 0644}}
