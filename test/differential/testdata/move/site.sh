#!/bin/bash
# The configuration, usage, drains and reservations move, and later passes follow Slurm without undoing Rowel's changes.
# shellcheck source=test/differential/testdata/move-site.sh
. "$TESTDATA/move-site.sh"

unchanged() { [[ $(pass) == *'Changes made: 0,'* ]] || { tail -n 20 import.log >&2 && false; }; }
used() { "$@" -nPU -u ann -A optics -o RawUsage; }
near() { ((${1%.*} >= $2 - 5 && ${1%.*} <= $2 + 5)) || { echo "$1 is not near $2" >&2 && false; }; }

slurm scontrol update NodeName=n0 State=down Reason='power supply'
slurm scontrol update NodeName=n2 State=drain Reason='rowel: moved'
rowel import slurm --live --only files --port 7817 >import.log # without a cluster
start_controller
rowel export >before.hcl
rowel import slurm --live --dry-run --only "$parts" >plan.log
grep -q '^reservations: reservation cores: create' plan.log
rowel export | cmp - before.hcl
pass >/dev/null
unchanged
for node in n0 n1 n2 n3; do start_agent $node; done
eventually registered 4

same sinfo -h -p main -n n0,n1 -N -o '%N;%E;%u;%H'
prints 'down drained' eval 'sinfo -h -p main -n n0,n1 -N -o %T | xargs'
prints none sinfo -h -p main -n n2 -o %E
same sinfo -h -p extra -o '%l %s'
same sinfo -h -p main -n n3 -o '%l %w'
same sacctmgr -nP show qos heavy format=Description,GrpTRESMins,MaxJobsAccruePU
same sacctmgr -nP show account music format=Description
figures() { "$@" -anP -o Account,User,RawUsage,NormUsage,EffectvUsage,FairShare,GrpTRESRaw%200 | tr -d ' ' | grep -v '^root||' | sed -E 's/[a-z/]+=0(,|$)//g' | sort | tr '|,=' '   '; }
diff -u <(slurm sshare -anP -o Account,User | tr -d ' ' | sort) <(sshare -anP -o Account,User | tr -d ' ' | sort)
paste <(figures slurm sshare) <(figures sshare) | awk -F'\t' '{ # equal but for the decay since the import
	n = split($1, a, " "); split($2, b, " ")
	for (i = 1; i <= n; i++) if (a[i] != b[i] && (a[i] - b[i]) ^ 2 >= (a[i] / 1000) ^ 2) { print; failed = 1; next }
} END { exit failed }' >&2
for name in cores licenses course counted weekly service; do
	keys='\b(StartTime|EndTime|Nodes|CoreCnt|Licenses|Users|Groups|Accounts)=\S*'
	diff -u <(slurm scontrol show reservation $name | grep -oE "$keys") <(scontrol show reservation $name | grep -oE "$keys")
done
rowel import slurm --verify

# Changes in Rowel.
rowel export | sed '0,/^partition /s//rights {\n  login_nodes = "login1"\n}\n&/' | rowel apply --yes - >/dev/null
sacctmgr -iQ modify user bob where Account=film set MaxJobs=7 >/dev/null
scontrol update NodeName=n1 State=resume
scontrol delete ReservationName=weekly
scontrol create reservation ReservationName=own Nodes=n3 Users=ann StartTime=now+30day Duration=60 >/dev/null
as ann sbatch -Q --wait -A optics -q heavy -n 1 -t 1 --wrap 'sleep 2'
own=$(($(used sshare) - $(used slurm sshare)))
((own >= 1000))
unchanged

# Changes in Slurm.
slurm scontrol update NodeName=n0 State=resume
slurm scontrol delete ReservationName=licenses
slurm scontrol update ReservationName=service Duration=120 >/dev/null
account add user cy Account=biology MaxSubmitJobs=9
account modify user bob where Account=film set MaxWall=30
account delete user ann Account=music
spend ann -A optics -q heavy -n 1
pass >/dev/null
unchanged
near "$(used sshare)" $(($(used slurm sshare) + own))
prints '7|00:30:00' sacctmgr -nP show association user=bob account=film format=MaxJobs,MaxWall
prints 9 sacctmgr -nP show association user=cy account=biology format=MaxSubmitJobs
prints '' sacctmgr -nP show association user=ann account=music format=User
prints none sinfo -h -p main -n n0,n1 -o %E
prints 'cores counted course own service' eval 'scontrol -o show reservation | grep -oP "ReservationName=\K\S+" | xargs'
scontrol show reservation service | grep -q Duration=02:00:00
rowel export | grep -q login1

account modify user ann where Account=optics set RawUsage=0
eventually prints 0 used slurm sshare
book rowel_move Nodes=ALL Flags=MAINT Users=root StartTime=now+50day
slurm scontrol update PartitionName=main State=DOWN
pass --follow --interval 1s >/dev/null
near "$(used sshare)" $own
prints up sinfo -h -p main -o %a
prints 0 eval "scontrol show reservation | grep -c rowel_move || true"

# Rowel's scontrol accepts Slurm's lines.
book purged Nodes=ALL PartitionName=extra Flags=PART_NODES,PURGE_COMP,OVERLAP Users=root StartTime=now+40day
book licenses Licenses=matlab:2 Flags=ANY_NODES Groups=bob StartTime=now+1day
for name in cores counted course service; do scontrol delete ReservationName=$name; done
slurm scontrol -o show reservation >lines
while read -ra words; do scontrol create "${words[@]}" >/dev/null 2>>warnings.log; done <lines
grep -q PURGE_COMP warnings.log
