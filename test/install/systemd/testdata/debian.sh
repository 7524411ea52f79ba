#!/usr/bin/env bash
# Prints the path of an archive with a minimal Debian, which it builds once. It has no compiler.
set -euo pipefail
# shellcheck source=test/tools.sh
. test/tools.sh

packages=systemd-sysv,dbus,sudo,curl,ca-certificates,jq,postfix,bsd-mailx,openssh-server,iproute2,iputils-ping,procps,minisign
packages+=,crun,runc,squashfuse,fuse-overlayfs,squashfs-tools,busybox-static,rpm
# shellcheck source=/dev/null
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
archive=$tools/debian-$suite-$(cksum <"$0" | cut -d' ' -f1).tar
if [[ ! -e $archive ]]; then
	install_debian mmdebstrap=mmdebstrap ip=iproute2 >&2
	unshare --mount --uts --ipc --pid --fork --mount-proc \
		mmdebstrap --variant=apt --include="$packages" --format=tar "$suite" "$archive.part" >&2
	mv "$archive.part" "$archive"
fi
echo "$archive"
