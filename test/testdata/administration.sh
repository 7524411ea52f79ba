#!/bin/bash
# Administers a new cluster by command. It fails at the first wrong result.
set -euo pipefail
cd "$1"
PATH=$2:$PATH
rowel slurm-links links >/dev/null
PATH=$PWD/links:$PATH

# prints TEXT COMMAND... and refuses TEXT COMMAND... check a command's success and output.
prints() { if ! out=$("${@:2}" 2>&1) || [[ $out != *"$1"* ]]; then echo "${*:2}: $out" >&2 && exit 1; fi; }
refuses() { if out=$("${@:2}" 2>&1) || [[ $out != *"$1"* ]]; then echo "${*:2}: $out" >&2 && exit 1; fi; }
me=$(id -un) node=$(sinfo -hN -o %N | head -n 1)
rowel export >empty.hcl

sacctmgr -i add qos high Priority=9 MaxTRESPU=gres/gpu:a100=2 PreemptExemptTime=5 Preempt=normal
sacctmgr -i add account lab "Description=it's':AdminLevel='x # y" GrpTRES=mem=1500M,gres/gpu=0
sbatch --test-only --wrap true
prints 'only they can submit' sacctmgr -i add user "$me",ann DefaultAccount=lab MaxWall=90
sacctmgr -i add coordinator Account=lab Names=ann
refuses high sbatch -A lab -q high --wrap true
sacctmgr -i modify user "$me" set QOS+=high
job=$(sbatch --parsable -H -A lab -q high --wrap true)
refuses "in use by job $job" sacctmgr -i delete account lab
prints PENDING squeue -j "$job" -o %T
scontrol update JobId="$job" AdminComment=Seen MinMemoryNode=7
prints 'Seen 7M' squeue -h -j "$job" -O 'admin_comment: ,MinMemory'
refuses CPUs scontrol update JobId="$job" CPUsPerTask=99999999
scancel "$job"
refuses 'Nothing new added' sacctmgr -i add user ANN Account=LAB
refuses 'Nothing deleted' sacctmgr -i delete user ann cluster=other
refuses 'raise its Fairshare' sacctmgr -i modify user ann set MaxJobs=1 Priority=5
prints 'Changes Discarded' sacctmgr delete user ann </dev/null

scontrol create PartitionName=own Nodes=ALL AllowAccounts=lab TRESBillingWeights=CPU=2,Mem=1G
refuses 'only one that may use partition own' sacctmgr -i delete account lab
refuses 'give the whole list' scontrol update PartitionName=own AllowAccounts-=lab
refuses 'worst-fit' scontrol update PartitionName=own LLN=YES
refuses 'Invalid node name' scontrol update NodeName=nosuch NodeAddr=192.0.2.1
scontrol update NodeName="$node" Features=a,b Weight=3
scontrol update NodeName="$node" Features=b,c
prints 'b,c 3' sinfo -h -n "$node" -o '%f %w'
prints 'partition own' rowel audit

# A dump restores everything, and a file names what it undoes.
sacctmgr dump rowel file=first.cfg
prints 'Nothing new added' sacctmgr -i load first.cfg
rowel export >full.hcl
prints 'Nothing to change' rowel apply --yes full.hcl
sed '/^user "ann"/,$d' full.hcl >cut.hcl
refuses 'is truncated' rowel apply --yes cut.hcl
refuses 'standard input: the specification is empty' rowel apply --yes - </dev/null
prints "removes user ann, which $me set by command" rowel apply --dry-run empty.hcl
prints 'removes partition own' rowel apply --yes --only=partition empty.hcl
prints 'ann|lab' sacctmgr -nP show user ann
rowel apply --yes empty.hcl
printf '%s\n' "Cluster - 'rowel'" "Account - 'a'" "Account - 'b':MaxJobs=x" >bad.cfg
refuses 'bad.cfg:3: MaxJobs=x' sacctmgr -i load bad.cfg
sacctmgr -i load first.cfg
sacctmgr -i add account extra
sacctmgr -i load first.cfg clean
sacctmgr dump rowel file=second.cfg
diff first.cfg second.cfg >&2

prints 'activated the automation budget' sacctmgr -i add account paid GrpTRESMins=cpu=90,gres/gpu=7
sacctmgr -i modify account paid set GrpTRESMins=gres/gpu=-1
prints 'paid|cpu=90|' sacctmgr -np show assoc format=account,grptresmins
prints '"budget_minutes": "cpu=90"' rowel export --json

# This script is a running job without an account.
prints "root|$me|" sreport -np cluster AccountUtilizationByUser end=now format=account,login
