#!/bin/bash
# --verify finds no difference after an import, and each one that is planted.
# shellcheck source=test/differential/testdata/move-site.sh
. "$TESTDATA/move-site.sh"

finds() { # PATTERN...
	local status=0 pattern
	rowel import slurm --verify >verify.log || status=$?
	prints 1 echo $status
	for pattern; do grep -q -- "$pattern" verify.log || { echo "not found: $pattern" >&2 && cat verify.log >&2 && false; }; done
}

start_controller
finds 'config: account optics: Slurm: present; Rowel: absent'
pass --port 7817 >/dev/null
finds 'nodes: node n\[0-3\]: Slurm: present; Rowel: no agent has registered'
sed -i 's/^\( *cpus *= \)4/\13/' rowel-import/agent-n0.hcl
start_agent n0
eventually registered 1
finds 'node n0: CPUs: Slurm: 4; Rowel: 3'
kill $!
wait $! || true
pass --force >/dev/null
for node in n0 n1 n2 n3; do start_agent $node; done
eventually registered 4
eventually eval 'prints 4 sinfo -h -p main -n n0 -o %c'
scontrol update NodeName=n0 State=resume # it had less than was declared
eventually rowel import slurm --verify >verify.log
prints '' cat verify.log

# Pending jobs, of users with different fair shares.
submit() { as "$1" slurm sbatch --parsable -p down -t 5 "${@:2}" --wrap true; }
busy=$(submit ann -A optics -n 2)
idle=$(submit cy -A guests)
submit bob -A plasma --array=1-2 >/dev/null
submit bob -A film -d "afterok:$busy" >/dev/null
factors() { for job in "$busy" "$idle"; do "$@" -h -j "$job" -o '%i %S %F'; done | xargs; } # Slurm 24.11 refuses a list
rowel import slurm --verify

rowel export >faithful.hcl
sacctmgr -iQ modify user bob where Account=film set MaxJobs=7 >/dev/null
sacctmgr -iQ modify user ann where Account=optics set MaxTRES=cpu=1 >/dev/null
sacctmgr -iQ modify account physics set Fairshare=9 >/dev/null
sacctmgr -iQ modify qos heavy set MaxJobsAccruePU=5 >/dev/null
scontrol update PartitionName=extra Nodes=n0 MaxTime=5
scontrol update NodeName=n3 AvailableFeatures=slow
scontrol delete ReservationName=weekly
scontrol update ReservationName=service Duration=90 >/dev/null
finds 'user bob: accounts.film.limits.max.jobs: Slurm: 3; Rowel: 7' 'account physics: shares: Slurm: 3; Rowel: 9' \
	'qos heavy: limits.per_user.accruing: Slurm: 2; Rowel: 5' 'partition extra: max_time' 'node n2: partitions' \
	'node n3: features: Slurm: fast; Rowel: slow' 'reservation weekly: Slurm: present; Rowel: absent' 'reservation service: end' \
	"queue: job $busy: admission: Slurm: pending"
rowel export >before.hcl
rowel import slurm --verify --json >verify.json || true
grep -q '"subject": "qos heavy"' verify.json
rowel export | cmp - before.hcl
rowel apply --yes faithful.hcl >/dev/null 2>&1
rowel import slurm --verify

rowel export | sed '/fair_share/d' | rowel apply --yes - >/dev/null 2>&1
finds "queue: job [0-9]*: order: Slurm: before 2 jobs"
rowel apply --yes faithful.hcl >/dev/null 2>&1
order=$(factors slurm sprio)
rowel import slurm --live --yes --only queue >>import.log
prints "$order" factors sprio
prints 3 grep -c . <(sprio -h)
rowel import slurm --verify

scontrol update NodeName=n1 State=resume
account modify user bob set MinPrioThresh=6
sacctmgr -iQ modify user cy where Account=guests set RawUsage=99999999 >/dev/null
sacctmgr -iQ modify user ann where Account=optics set RawUsage=0 >/dev/null
finds 'MinPrioThresh: Slurm: 6' 'node n1: state: Slurm: drained for "bad DIMM' 'user ann in optics: RawUsage' 'account optics: minutes spent of cpu' \
	"queue: job [0-9]*: order"
