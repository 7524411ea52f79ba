#!/bin/sh
# check-binary.sh FILE...: fails unless each program runs on a system with glibc 2.28, and looks up users through its NSS.
set -eu
export LC_ALL=C
glibc=2.28

fail() {
	echo "$file: $*" >&2
	exit 1
}

for file; do
	elf=$("${READELF:-readelf}" --wide --program-headers --dynamic --dyn-syms --version-info "$file")
	found() { printf '%s\n' "$elf" | sed -En "s/$1/\\1/p"; }

	[ -n "$(found '.* UND (getpwnam_r)@.*')" ] || fail "cannot look up users through NSS: link it dynamically, with cgo"
	newest=$({ echo $glibc && found '.*Name: GLIBC_([^ ]+).*'; } | sort -V | tail -n 1)
	[ "$newest" = $glibc ] || fail "needs GLIBC_$newest, which glibc $glibc lacks"
	path=$(found '.*\(R[UN]*PATH\).*\[(.*)\]')
	[ -z "$path" ] || fail "has the library search path $path"
	loader=$(found '.*program interpreter: (.*)\]')
	case $loader in
	/lib64/ld-linux-x86-64.so.2 | /lib/ld-linux-aarch64.so.1) ;;
	*) fail "has the nonstandard program interpreter $loader" ;;
	esac
	for library in $(found '.*\(NEEDED\).*\[(.*)\]'); do
		case $library in
		libc.so.6 | libdl.so.2 | libpthread.so.0 | libresolv.so.2 | "${loader##*/}") ;;
		*) fail "needs $library, which is not part of glibc" ;;
		esac
	done
done
