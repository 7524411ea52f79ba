#!/bin/sh
# boot.sh NAME: boots systemd on an overlay of ../debian. It must be the first process of new user, PID, mount, network,
# UTS, IPC and cgroup namespaces, in a directory for the machine's changes.
set -eu
[ $$ = 1 ]

mkdir -p upper work root
mount --make-rprivate /
mount -t overlay -o userxattr,lowerdir=../debian,upperdir=upper,workdir=work overlay root
cd root
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
[ -e sys/fs/cgroup/cgroup.events ] # the host's root cgroup has none
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty fuse; do
	[ -e /dev/$device ] || continue
	touch dev/$device
	mount --bind /dev/$device dev/$device
done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx

echo "$1" >etc/hostname
pivot_root . mnt
umount --lazy /mnt
exec env -i container=other /lib/systemd/systemd
