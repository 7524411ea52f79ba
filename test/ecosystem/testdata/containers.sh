# shellcheck shell=bash
# Functions for TestContainers. They change accounts and /dev/fuse only in the cluster's mount namespace.

# prepare_node creates the users ann and bob, and image.sqsh. To stay small, the image mounts the node's /usr.
prepare_node() {
	cd "$HOME" || return
	mkdir -p root/{etc/pam.d,etc/alternatives,usr,opt} && mkdir -m 1777 /run/containers /run/home
	cp -P /bin /sbin /lib* root
	cp "$SSHD" world root/opt
	cp /bin/sh root/opt/shell
	printf '%s none bind,ro\n' '/usr /usr' '/etc/alternatives /etc/alternatives' >root/etc/fstab
	echo 'root:*:1::::::' >root/etc/shadow
	printf '%s required pam_unix.so\n' auth account session >root/etc/pam.d/sshd
	mksquashfs root image.sqsh -all-root -noD -processors 1 >&2
	printf '%s\n' root:x:0:0::/:/bin/sh {ann:x:5001,bob:x:5002}:5000::/run/home:/bin/sh >passwd
	mount --bind passwd /etc/passwd
	mknod /run/fuse c 10 229 && mount --bind /run/fuse /dev/fuse
}

as() { setpriv --reuid="$1" --regid=5000 --clear-groups env USER="$1" LOGNAME="$1" HOME=/run/home "${@:2}"; }

# anns_job OPTION...: runs standard input as ann's batch script, then copies its output and errors.
anns_job() {
	cat <(echo '#!/bin/bash') "$TESTDATA/prelude.sh" - | as ann IMAGE="$HOME/image.sqsh" sbatch --wait -o out -e err "$@" >&2
	cat out
	cat err >&2
}
