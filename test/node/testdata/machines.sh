#!/usr/bin/env bash
# machines.sh DISKS COMMAND...: turns its new namespaces into the machine "ctl", boots the guest "n1" as its only neighbour,
# and runs the command there. Its changes to /etc and /var stay in memory, and the guest's to its disks are discarded.
set -euo pipefail
disks=$1
if (($$ != 1)); then
	echo "$0: requires new namespaces; run: make test-node" >&2
	exit 1
fi

hostname ctl
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/disks
mount --bind "$disks" /run/disks
for dir in etc var; do
	mkdir -p /run/layers/$dir/{upper,work}
	mount -t overlay overlay -o lowerdir=/$dir,upperdir=/run/layers/$dir/upper,workdir=/run/layers/$dir/work /$dir
done
rm -rf /etc/resolv.conf /etc/rowel /var/lib/rowel
cp --remove-destination "$(dirname "$0")/guest/etc/hosts" /etc/hosts

# The guest has the same users.
sed -i -E '/^(ann|bob|eve):|:200[123]:/d' /etc/passwd /etc/group
uid=2001
for user in ann bob eve; do
	echo "$user:x:$uid:$uid::/home/$user:/bin/bash" >>/etc/passwd
	echo "$user:x:$((uid++)):" >>/etc/group
done

ip link set lo up
ip tuntap add tap0 mode tap
ip address add 192.0.2.1/24 dev tap0
ip link set tap0 up

# With randomized addresses, QEMU would translate the code of every process again.
cheap='norandmaps mitigations=off init_on_alloc=0 nowatchdog tsc=reliable no_timer_check cryptomgr.notests'
systemd='systemd.ssh_auto=no systemd.default_timeout_start_sec=600 net.ifnames=0'

# The guest has one CPU: on a busy machine, several spin waiting for each other.
qemu-system-x86_64 -nodefaults -display none -daemonize -serial file:/run/console.log -monitor unix:/run/monitor,server,nowait \
	-accel tcg,thread=single -smp 1 -cpu Westmere -m 2G -device virtio-rng-pci \
	-kernel /run/disks/kernel -initrd /run/disks/initrd -append "rw console=ttyS0 quiet $cheap $systemd" \
	-drive if=virtio,format=raw,snapshot=on,file=/run/disks/root -drive if=virtio,format=raw,snapshot=on,file=/run/disks/srv \
	-netdev tap,id=net,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile=

# This shell stays, to reap orphans. Its exit ends the guest.
"${@:2}" &
wait $!
