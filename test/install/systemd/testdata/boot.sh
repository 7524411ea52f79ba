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

# The host may keep the memory controller to itself. The agent then takes jobs only if its configuration allows that.
if ! grep -qw memory sys/fs/cgroup/cgroup.controllers; then
	mkdir -p etc/systemd/system-generators
	cat >etc/systemd/system-generators/without-memory <<-'END'
		#!/bin/sh
		mkdir -p "$1/rowel-agent.service.d"
		printf '[Service]\nExecStartPre=-/etc/allow-unlimited-memory\n' >"$1/rowel-agent.service.d/without-memory.conf"
	END
	cat >etc/allow-unlimited-memory <<-'END'
		#!/bin/sh
		grep -q control_groups /etc/rowel/config.hcl || sed -i 's/^agent {$/&\n  control_groups = "auto"/' /etc/rowel/config.hcl
	END
	chmod 755 etc/systemd/system-generators/without-memory etc/allow-unlimited-memory
fi

echo "$1" >etc/hostname
pivot_root . mnt
umount --lazy /mnt
exec env -i container=other /lib/systemd/systemd
