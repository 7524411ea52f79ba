#!/bin/bash
# Functions for the scripts in move/, which slurm.sh runs once Slurm is up. Plain sbatch, squeue and so on are Rowel's.
set -eu
trap 'echo "${BASH_SOURCE[0]##*/}:$LINENO: failed: $BASH_COMMAND" >&2' ERR
export ROWEL_ADDR=unix:$PWD/ctl/rowel.sock
unset TMPDIR
site=$PWD

mkdir bin # the build's directory may be closed to other users
for suffix in "" -lite; do
	[[ -e $ROWEL$suffix ]] || continue # the tests build a release without rowel-lite
	touch bin/rowel$suffix && mount --bind "$ROWEL$suffix" bin/rowel$suffix
done
ln -s "${ROWEL%/*}/../plugins" bin/plugins
rowel slurm-links bin >/dev/null
install -d -m 1777 work # for jobs

# slurm COMMAND... runs a command of Slurm. It is a file, so that "as" can run it.
printf '#!/bin/sh\nPATH=/usr/bin:/bin exec "$@"\n' | install /dev/stdin bin/slurm

as() { # USER COMMAND...
	(cd "$site/work" && setpriv --reuid "$1" --regid "$1" --init-groups env USER="$1" "${@:2}")
}

eventually() {
	local late=$((SECONDS + 120))
	until "$@" 2>"$site/last.log"; do
		((SECONDS < late)) || { echo "timed out: $*" >&2 && return 1; }
		sleep 0.1
	done
}

prints() { # TEXT COMMAND...
	local got
	got=$("${@:2}")
	[[ $got == "$1" ]] || { printf '%s\nprinted: %s\nexpected: %s\n' "${*:2}" "$got" "$1" >&2 && return 1; }
}

exits() { # STATUS COMMAND...
	local status=0
	"${@:2}" || status=$?
	((status == $1)) || { echo "${*:2}: exit status $status" >&2 && return 1; }
}

blocks() { # PAGE HEADING prints the shell blocks below a heading
	awk -v heading="$2" '/^```/ { code = $0 == "```sh"; next } !code && /^#/ { here = index($0, heading) == 1 } here && code' "$1"
}

same() { # COMMAND..., which must print the same on both systems
	diff -u --label Slurm --label Rowel <(slurm "$@") <("$@") >&2
}

daemon() { # NAME ROLE, with its block on standard input
	printf 'name = "%s"\ndata_dir = "%s"\ninsecure = true\nprobes { enabled = false }\nmetrics { enabled = false }\n' \
		"$1" "$site/$1" >"$1.hcl"
	cat >>"$1.hcl"
	rowel "$2" -config "$1.hcl" >"$1.log" 2>&1 </dev/null &
}

start_controller() {
	daemon ctl controller <<<'api { listen = "127.0.0.1:7817" }' # slurmctld has 6817
	eventually test -S ctl/rowel.sock
	eventually rowel export >/dev/null
}

start_agent() { # NODE [BLOCK], from the imported files
	local file
	for file in rowel-import/agent-*.hcl; do
		scontrol show hostnames "$(head -n 1 "$file" | grep -oE 'n[0-9[][]0-9,n-]*')" | grep -qx "$1" && break
	done
	daemon "$1" agent < <(sed -n '/^agent {/,/^}/{/control_groups/d;s/^agent {/&\ncontrol_groups = "off"/;/spool_dir/d;p}' "$file" && echo "${2-}")
}
