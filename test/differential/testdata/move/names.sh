#!/bin/bash
# Moves users whom Slurm's database and the name service spell differently.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

# The first line of a UID has the name service's spelling.
printf '%s:x:%s:2001::/:/bin/sh\n' Mixed.Case 2011 mixed.case 2011 short@ad.test 2012 short 2012 \
	'AD\Dee Fox' 2013 'ad\dee fox' 2013 dee 2013 >>passwd
printf '%s:x:2001:\n' mixed.case short dee >>group
names='AD\Dee Fox,Mixed.Case,short@ad.test'
listed() { "$@" | LC_ALL=C sort -u | paste -sd,; }
import() { rowel import slurm --slurm-bin /usr/bin --port 7817 --only config,reservations,usage,history,queue "$@"; }
billed() { "$@" sshare -nPaU -o RawUsage | grep -cvx 0; }

slurm sacctmgr -iQ add user Mixed.Case,short,dee Account=lab >/dev/null
for user in mixed.case short dee; do
	eventually as $user slurm sbatch -Q -o /dev/null --wrap 'sleep 2'
done
eventually prints "" slurm squeue -h
eventually prints dee,mixed.case,short listed slurm sacct -nPXa -s CD -S now-1hours -E now -o User
eventually prints 3 billed slurm

as ann rowel assess --slurm-bin /usr/bin --since now-1hours --against fifo --runs 1 >assess.log
grep -q 'Rowel would accept 3 of 3 submissions' assess.log
prints "$names" listed jq -r '.comparison.users[].name' work/rowel-assessment/report.json

slurm scontrol -Q create reservation ReservationName=course Nodes=n2 Users='AD\Dee Fox,mixed.case,short' \
	StartTime=now Duration=60 >/dev/null
for user in mixed.case short dee; do
	as $user slurm sbatch -Q -H -t1 --reservation=course --wrap true
done
start_controller
rowel import slurm --live --slurm-bin /usr/bin --port 7817 --only files >files.log
start_agent n2
eventually scontrol show node n2 >/dev/null
import --live --yes >import.log
prints "$names" listed squeue -h -o %u
prints "$names" listed sacct -nPXa -s CD -S now-1hours -E now -o User
prints 3 billed env
[[ $(scontrol show reservation) == *"Users=$names "* ]]
[[ $(import --live --yes) == *'Changes made: 0,'* ]]
rowel import slurm --verify --slurm-bin /usr/bin --only config,reservations,usage >&2
