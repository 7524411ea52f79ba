#!/bin/bash
# Imports the site in the current directory, starts Rowel from the imported files, and plays the scenario.
# shellcheck source=test/differential/testdata/common.sh
. "$TESTDATA/common.sh"
export ROWEL_ADDR=unix:$PWD/ctl/rowel.sock

mkdir bin # the build's directory may be closed to other users
for suffix in "" -lite; do
	touch bin/rowel$suffix && mount --bind "$ROWEL$suffix" bin/rowel$suffix
done
ln -s "${ROWEL%/*}/../plugins" bin/plugins # from "make plugins"; budgets need one
rowel slurm-links bin >/dev/null
rowel import slurm slurm.conf --accounts accounts.cfg --qos qos.txt >import.log 2>&1
if [[ $RESERVED ]]; then # as "scontrol create" makes it
	printf 'reservation "booked" {\nnodes = "%s"\nusers = ["ann"]\nshorten_jobs = true\nstart = "%s"\nend = "%s"\n}\n' \
		"$RESERVED" "$(date -Is -d '-1 min')" "$(date -Is -d '+1 year')" >>rowel-import/spec.hcl
fi

daemon() { # NAME ROLE, with its block on standard input
	printf 'name = "%s"\ndata_dir = "%s"\ninsecure = true\nprobes { enabled = false }\nmetrics { enabled = false }\n' \
		"$1" "$PWD/$1" >"$1.hcl"
	cat >>"$1.hcl"
	PATH=$PWD/bin rowel "$2" -config "$1.hcl" >"$1.log" 2>&1 </dev/null &
}

daemon ctl controller </dev/null
eventually test -S ctl/rowel.sock
eventually rowel apply --yes rowel-import/spec.hcl >apply.log
for ((n = 0; n < nodes; n++)); do
	file=$(for file in rowel-import/agent-*.hcl; do
		scontrol show hostnames "$(head -n 1 "$file" | grep -oE 'n[0-9[][]0-9,n-]*')" | grep -qx n$n && echo "$file"
	done; true)
	daemon n$n agent < <(sed -n '/^agent {/,/^}/{/control_groups/d;s/^agent {/&\ncontrol_groups = "off"/;/spool_dir/d;p}; /^command /,/^}/p' "$file")
done
eventually idle
"$PLAYER"
exit # so that bash remains the first process, and reaps the daemons' orphans
