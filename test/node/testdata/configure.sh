#!/bin/bash
# Runs in the guest's tree, through chroot. It creates the users, chooses the units, and writes /initrd.cpio.
set -euo pipefail
export PATH=/usr/sbin:/usr/bin SYSTEMD_LOG_LEVEL=err

echo n1 >/etc/hostname
echo 0123456789abcdef0123456789abcdef >/etc/machine-id
: >/etc/resolv.conf
: >/etc/apt/sources.list

mkdir -p /data /srv/data /srv/home
echo input >/srv/data/input
uid=2001
for user in ann bob eve; do
	home=/srv/home/$user
	useradd -u $((uid++)) -s /bin/bash -p '*' $user
	install -d -m 700 $home $home/.ssh
	ssh-keygen -q -t ed25519 -N '' -C $user -f $home/.ssh/id_ed25519
	cp $home/.ssh/{id_ed25519.pub,authorized_keys}
	chown -R $user: $home
done

# Each of these would add seconds to an emulated boot.
systemctl -q mask {apt-daily,apt-daily-upgrade,dpkg-db-backup,fstrim}.timer getty.target nfs-blkmap ldconfig \
	systemd-{hwdb-update,journal-catalog-update,sysusers,udev-trigger,binfmt} modprobe@{drm,efi_pstore,configfs}.service \
	auth-rpcgss-module rpc-statd rpc-statd-notify quotarpc sys-kernel-{config,debug,tracing}.mount
systemctl -q enable guest-network guest-shell

# The initrd only loads the disks' drivers and mounts them.
mkdir -p /initrd/{dev,root}
cd /initrd
cp /usr/bin/busybox .
echo '#!/busybox sh' >init
modprobe -S "$(ls /usr/lib/modules)" -aD virtio_pci virtio_blk crc32c_generic ext4 quota_v2 |
	awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
	while read -r module; do
		name=$(basename "$module" .xz)
		./busybox xzcat "$module" >"$name"
		echo "/busybox insmod /$name"
	done >>init
cat >>init <<'END'
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
/busybox mount -t ext4 -o usrquota /dev/vdb /root/srv
exec /busybox switch_root /root /sbin/init
END
chmod +x init
find . | ./busybox cpio -o -H newc >/initrd.cpio 2>/dev/null
cd /
rm -r /initrd
