#!/usr/bin/env bash
# debian.sh [slurm]: prints the path of an archive with a minimal Debian, which it builds once. It has no compiler.
# With "slurm" it is Debian 13, with that release's Slurm 24.11, PostgreSQL and Ansible.
set -euo pipefail
# shellcheck source=test/scripts/tools.sh
. test/scripts/tools.sh

packages=systemd-sysv,dbus,sudo,curl,ca-certificates,jq,openssh-server,iproute2,procps
sources=()
if [[ ${1:-} == slurm ]]; then
	suite=trixie
	# Without updates, so that Slurm is that of install_slurm.
	sources=("deb http://deb.debian.org/debian $suite main")
	packages+=,slurmctld,slurmd,slurmdbd,mariadb-server,postgresql,ansible-core,python3-apt
else
	# shellcheck source=/dev/null
	suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
	packages+=,postfix,bsd-mailx,iputils-ping,minisign,crun,runc,squashfuse,fuse-overlayfs,squashfs-tools,busybox-static,rpm
fi
archive=$tools/debian-$suite-$(cksum <<<"$packages" | cut -d' ' -f1).tar
if [[ ! -e $archive ]]; then
	install_debian mmdebstrap=mmdebstrap ip=iproute2 >&2
	unshare --mount --uts --ipc --pid --fork --mount-proc \
		mmdebstrap --variant=apt --include="$packages" --format=tar "$suite" "$archive.part" "${sources[@]}" >&2
	mv "$archive.part" "$archive"
fi
echo "$archive"
