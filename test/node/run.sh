#!/usr/bin/env bash
# run.sh COMMAND...: boots the guest, runs the command on the machine beside it, and discards both. `make test-node` calls it
# from the repository's root. Requires Debian on amd64 and root.
#
# run.sh -keep boots a guest that stays until it is interrupted. It prints the variable with which later runs use that guest.
set -euo pipefail
# shellcheck source=test/scripts/tools.sh
. test/scripts/tools.sh

here=test/node/testdata
if ((EUID != 0)); then
	echo "$0: requires root, to install packages and create namespaces" >&2
	exit 1
fi
if [[ -n ${ROWEL_TEST_NODE_PID:-} ]]; then
	namespaces=/proc/$ROWEL_TEST_NODE_PID/ns
	exec nsenter --net="$namespaces/net" --mount="$namespaces/mnt" --uts="$namespaces/uts" --pid="$namespaces/pid_for_children" \
		env -C "$PWD" "$@"
fi
command=("$@")
[[ $1 != -keep ]] || command=(sleep infinity)

install_debian qemu-system-x86_64=qemu-system-x86 ip=iproute2 unshare=util-linux
disks=$($here/disks.sh)

# unshare ignores SIGINT and SIGTERM, so it is killed when this script ends.
setpriv --pdeathsig KILL unshare --net --mount --uts --pid --mount-proc --kill-child $here/machines.sh "$disks" "${command[@]}" &
[[ $1 != -keep ]] || echo "export ROWEL_TEST_NODE_PID=$!"
wait $!
