#!/bin/sh
# progress.sh SUBJECT COMMAND...: runs a go command with the flag -v, and prints every 25th of the packages that it compiles.
set -u
subject=$1
shift

echo "compile $subject"
{
	"$@" 2>&1 >/dev/null
	echo "progress.sh: status $?"
} | {
	count=0
	while IFS= read -r line; do
		case $line in
		"progress.sh: status "*) exit "${line##* }" ;;
		*[[:space:]:]*) printf '%s\n' "$line" >&2 ;;
		*) [ $(((count += 1) % 25)) -ne 0 ] || echo "  $count packages compiled, now $line" ;;
		esac
	done
	exit 1
}
