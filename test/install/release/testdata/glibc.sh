#!/bin/sh
# glibc.sh CC ROOT COMMAND...: runs a command in ROOT, an unpacked package, with the compiler's glibc and as a user whom
# only NSS knows. It must be the first process of new user, mount, network and PID namespaces.
set -eu
[ $$ = 1 ]
cc=$1 root=$2
shift 2

mkdir -p "$root/bin" "$root/dev" "$root/lib" "$root/lib64" "$root/proc" "$root/tmp"
cp -a "$("$cc" -print-sysroot)"/lib64/*.so* "$root/lib64/"
"$cc" -shared -fPIC -o "$root/lib64/libnss_directory.so.2" testdata/nss.c
echo 'passwd: files directory' >"$root/etc/nsswitch.conf"
cp /bin/busybox "$root/bin/sh"

# The emulator is registered only in this user namespace, which needs Linux 6.7.
if [ -e "$root/lib64/ld-linux-aarch64.so.1" ]; then
	ln -sf ../lib64/ld-linux-aarch64.so.1 "$root/lib/"
	qemu=$(command -v qemu-execve-aarch64)
	ldd "$qemu" | grep -o '/[^ ]*' | xargs cp --parents -t "$root" "$qemu"
	mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
	printf ':arm64:M:18:\\xb7\\x00::%s:P' "$qemu" >/proc/sys/fs/binfmt_misc/register
fi

ip link set lo up
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
exec env -i PATH=/usr/bin:/bin unshare --map-user 5000 --map-group 5000 --root "$root" --wd /tmp "$@"
