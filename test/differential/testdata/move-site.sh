#!/bin/bash
# A site with 12 accounts, usage, budgets, drains and six reservations, for move/site.sh and move/verify.sh.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

account() { slurm sacctmgr -iQ "$@" >/dev/null; }
book() { slurm scontrol -Q create reservation ReservationName="$1" Duration=60 "${@:2}" >/dev/null; }
parts=files,config,usage,nodes,reservations
pass() (set -o pipefail && rowel import slurm --live --yes --only "$parts" "$@" | tee -a import.log)

spend() { # USER OPTION...
	as "$1" slurm sbatch -Q --wait -t 1 "${@:2}" --wrap 'sleep 2'
}

# Slurm updates fair-share factors every five minutes, and when it starts.
refresh() {
	slurm scontrol shutdown slurmctld
	eventually stopped
	slurmctld -R
	eventually ranked
}
stopped() { [[ ! $(ss -Hltn 'sport = 6817') ]]; }
ranked() { [[ $(slurm sshare -anPU -o FairShare | sort | head -n 1) =~ [1-9] && ! $(slurm sinfo -h -t unknown -o %N) ]]; }

account add qos heavy UsageFactor=1000 GrpTRESMins=cpu=900000 MaxJobsAccruePU=2 Description="it's a|b':c"
account modify account root set QOS+=heavy
account add account science,arts
account add account physics,chemistry,biology Parent=science Fairshare=3
account add account optics,plasma Parent=physics GrpTRESMins=cpu=500000
account add account music,film Parent=arts Description="it's ':fine"
account add user ann Account=optics,music
account add user bob Account=plasma,film MaxJobs=3 GrpTRESMins=cpu=400000
account add user cy Account=chemistry Partition=main
spend ann -A optics -q heavy -n 4 &
first=$!
spend bob -A plasma -q heavy -n 2 --gres=gpu:1 &
second=$!
spend cy -A chemistry -q heavy -n 1
wait "$first" "$second"
refresh

book cores Nodes='n[2-3]' CoreCnt=3 Users=ann StartTime=now
book licenses Licenses=matlab:2 Flags=ANY_NODES Groups=bob StartTime=now+1day
book course Nodes=n2 Flags=WEEKDAY,MAGNETIC Accounts=science Users=-bob StartTime=now+2day
book counted NodeCnt=1 Flags=OVERLAP Users=cy StartTime=now+3day
book weekly Nodes=n3 Flags=WEEKLY,FLEX Users=ann Accounts=optics StartTime=now+4day
book service Nodes=ALL Flags=MAINT,IGNORE_JOBS Users=root StartTime=now+20day
slurm scontrol update NodeName=n1 State=drain Reason='bad DIMM [a@b] x=y|z'
slurm scontrol update NodeName=n3 AvailableFeatures=fast Weight=5
slurm scontrol update PartitionName=main MaxTime=300
slurm scontrol create PartitionName=extra Nodes='n[0,2]' MaxNodes=1

# registered COUNT: so many nodes have had an agent. The others are only declared.
registered() { [[ $(rowel nodes --json | grep -c '"registered_at": "') == "$1" ]]; }
