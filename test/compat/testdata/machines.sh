#!/bin/bash
# Sourced by the tests of "rowel init" and "rowel join", as the first process of new PID, mount and network namespaces.
# It builds the machines ctl-1, ctl-2 and n1 below the working directory, with a stand-in for systemd.
set -euo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
machines=(ctl-1 ctl-2 n1)
declare -A holders

on() { # MACHINE COMMAND...
	nsenter --target "${holders[$1]}" --mount --net --uts env --chdir="$PWD" PATH="/run/bin:$PATH" "${@:2}"
}

eventually() {
	local late=$((SECONDS + 120))
	until "$@" >last.log 2>&1; do
		((SECONDS < late)) || { echo "timed out: $*" >&2 && return 1; }
		sleep 0.2
	done
}

# use_binary ROWEL installs it on every machine. As with a package, running daemons keep the old one.
use_binary() {
	for machine in "${machines[@]}"; do
		on "$machine" mount --bind "$1" /run/bin/rowel
	done
}

# join_all FILE runs the commands in the JSON output of "rowel init".
join_all() {
	local machine command token
	while read -r machine token command; do
		on "$machine" sh -c "$command" <<<"$token"
	done < <(jq -r '.. | select(.hosts?) | "\(.hosts[]) \(.token | if . == "" then "none" else . end) \(.command)"' "$1")
}

# add_machine NAME NUMBER gives it its own /etc, /var and /run, and no cgroups.
add_machine() {
	mkdir -p "$1"/{etc/rowel,var/{lib/rowel,tmp}}
	chown 990:990 "$1/var/lib/rowel"
	sed 's/^agent {$/&\n  control_groups = "auto"/' "$PACKAGED_CONFIG" >"$1/etc/rowel/config.hcl"
	printf 'root:x:0:0::/:/bin/sh\nrowel:x:990:990::/:/bin/sh\n' >"$1/etc/passwd"
	printf 'root:x:0:\nrowel:x:990:\n' >"$1/etc/group"
	printf '127.0.0.1 localhost\n10.0.0.1 ctl-1\n10.0.0.2 ctl-2\n10.0.0.3 n1\n' >"$1/etc/hosts"
	# shellcheck disable=SC2016 # the inner shell's argument
	unshare --mount --net --uts sh -c 'touch "$0/started" && exec sleep infinity' "$1" &
	holders[$1]=$!
	eventually test -e "$1/started"
	ip link add "to-$1" master lan up type veth peer name eth0 netns "${holders[$1]}"
	on "$1" sh -es <<-END
		hostname $1
		ip link set lo up
		ip link set eth0 up
		ip address add 10.0.0.$2/24 dev eth0
		mount -t tmpfs -o mode=755 tmpfs /run
		mount -t tmpfs -o ro tmpfs /sys/fs/cgroup
		mkdir -p /run/bin /run/systemd/system
		touch /run/bin/rowel
		install "$SYSTEMCTL" /run/bin/systemctl
		mount --bind $1/var /var
		mount --bind $1/etc /etc
	END
}

ip link add lan up type bridge
for number in 1 2 3; do
	add_machine "${machines[number - 1]}" $number
done
