#!/usr/bin/env bash
# disks.sh: prints the directory with the guest's kernel, initrd and disks, which it builds once for each version of its files.
# The guest's packages are unpacked into the tools directory, and never installed on this machine.
set -euo pipefail
# shellcheck source=test/scripts/tools.sh
. test/scripts/tools.sh

here=test/node/testdata
packages=systemd-sysv,udev,dbus,libpam-systemd,kmod,linux-image-amd64,tiny-initramfs,busybox-static,openssh-server
packages+=,iproute2,nftables,nfs-kernel-server,quota,procps
system=$tools/node-system-$(cksum <<<"$packages" | cut -d' ' -f1)
disks=$tools/node-disks-$(find $here/{disks.sh,configure.sh,workload.c,guest} -type f | sort | xargs cat | cksum | cut -d' ' -f1)
root=$disks/tree

unpack_system() {
	rm -rf --one-file-system "$system"
	unshare --mount --uts --ipc --pid --fork --mount-proc \
		mmdebstrap --quiet --variant=apt --include="$packages" --dpkgopt=force-unsafe-io \
		--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' \
		--dpkgopt='path-exclude=/usr/share/locale/*' \
		trixie "$system" "$(debian_13_source)"
	touch "$system.unpacked"
}

# The tree shares the files of /usr with the unpacked system, so they must be replaced and never written to.
create_tree() {
	mkdir -p "$root"
	cp -al "$system/usr" "$root/"
	tar -C "$system" -c --exclude=./usr --exclude=./boot . | tar -C "$root" -x --numeric-owner
	cp -r --remove-destination $here/guest/. "$root/"
	gcc -O -Wall -static -pthread -o "$root/usr/local/bin/workload" $here/workload.c
	chroot "$root" /bin/bash <$here/configure.sh
}

# The NFS server has a disk of its own, so that either can be full without the other.
create_disks() {
	cp "$system"/boot/vmlinuz-* "$disks/kernel"
	mv "$root/initrd.cpio" "$disks/initrd"
	mkfs.ext4 -q -m 0 -d "$root/srv" "$disks/srv" 512M
	tune2fs -Q usrquota "$disks/srv"
	rm -r "$root"/srv/*
	mkfs.ext4 -q -m 0 -d "$root" "$disks/root" 3G
}

build() {
	install_debian mmdebstrap=mmdebstrap mkfs.ext4=e2fsprogs gcc=gcc libc6-dev
	[[ -e $system.unpacked ]] || unpack_system
	rm -rf "$disks"
	create_tree
	create_disks
	rm -rf "$root"
	touch "$disks/built"
}

umask 022
exec {lock}>"$tools/node.lock"
flock "$lock"
[[ -e $disks/built ]] || build >&2
echo "$disks"
