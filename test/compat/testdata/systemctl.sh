#!/bin/bash
# Stands in for systemctl on the machines of machines.sh. It knows only the controller's and the agent's unit.
set -eu

active() { [[ -e /run/$1.pid ]] && grep -qs 'State:.[^Z]' "/proc/$(<"/run/$1.pid")/status"; }

start() {
	local user=root
	[[ $1 == rowel-agent ]] || user=rowel
	active "$1" && return
	(cd / && exec setsid setpriv --reuid $user --regid $user --clear-groups \
		rowel "${1#rowel-}" --config /etc/rowel/config.hcl) </dev/null >>"/var/$1.log" 2>&1 &
	echo $! >"/run/$1.pid"
}

stop() {
	active "$1" || return 0
	kill "$(<"/run/$1.pid")"
	while active "$1"; do sleep 0.1; done
}

for unit in "${@:2}"; do
	[[ $unit == rowel-controller || $unit == rowel-agent ]] || continue
	case $1 in
	start | enable) start "$unit" ;;
	stop | disable) stop "$unit" ;;
	restart) stop "$unit" && start "$unit" ;;
	is-active) active "$unit" || exit 3 ;;
	is-failed) ! active "$unit" || exit 1 ;;
	esac
done
