#!/bin/bash
# An ordinary user assesses a Slurm with commands that only read, and the report names what PrivateData hides.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

submit() { as "$1" slurm sbatch --parsable -o /dev/null "${@:2}"; }
empty() { [[ -z $(slurm squeue -h) ]]; }
recorded() { (($(slurm sacct -nXa -s CD -S now-1hours -E now -o jobid | wc -l) == $1)); }
has() { # DIRECTORY FILE CONDITION, in jq
	jq -e "$3" "work/$1/$2" >/dev/null || { echo "not true of $1/$2: $3" >&2 && cat "work/$1/$2" >&2 && false; }
}

echo AccountingStoreFlags=job_script >>slurm.conf
slurm scontrol reconfigure
eventually slurm sinfo >/dev/null
slurm sacctmgr -iQ modify cluster site set QOS=normal,fast
printf '#!/bin/sh\n#SBATCH -t1 --export=TOKEN=hidden1 # hidden2\n#SBATCH -q fast\necho hidden3\n' >work/job.sh

sleep 1 # slurmdbd keeps only one of the events of a node that begin in one second
slurm scontrol update NodeName=n3 State=drain Reason=fan
slurm scontrol -Q create reservation ReservationName=course Nodes=n2 Users=cy StartTime=now Duration=5 >/dev/null
first=$(submit ann -N2 --exclusive -t1 --wrap 'sleep 3')
submit bob -N2 --exclusive -t1 -J 'a|b' --wrap true >/dev/null
submit ann -t1 --array=1-2%1 --dependency=afterok:"$first" --wrap true >/dev/null
submit cy -t1 --reservation=course --wrap 'sleep 2' >/dev/null
submit bob -t1 --bb=capacity=1G --wrap true >/dev/null
for user in ann bob; do submit $user job.sh >/dev/null; done
eventually empty
slurm scontrol delete ReservationName=course
slurm scontrol update NodeName=n3 State=resume
eventually recorded 8

mkdir logged # Slurm's commands, which note how they are called
for command in sacct sacctmgr scontrol sinfo squeue sshare sprio sbatch scancel; do
	printf '#!/bin/sh\necho "%s $*" >>%s/work/calls\nexec /usr/bin/%s "$@"\n' $command "$site" $command | install /dev/stdin logged/$command
done
as ann rowel assess --slurm-bin "$site/logged" --since now-2days --against fifo --runs 2 >assess.log
grep -q 'Rowel would accept at most 6 of 7 submissions, and 5 of the 5 that were seen' assess.log # ann cannot read bob's script
has rowel-assessment assessment.json '[.directives[]] == ["-t1 --export=ALL -q fast"]'
exits 1 grep -Ev '^(sacct|sinfo|squeue|sshare|(scontrol|sacctmgr)( -[^ ]+)* (show|list|dump)|(scontrol|sacctmgr) (-V|--version))( |$)' work/calls
prints 700 stat -c %a work/rowel-assessment
has rowel-assessment assessment.json '(.hidden | length) == 0 and .outages[0].node == "n3" and .outages[0].end != null'
has rowel-assessment report.json '.comparison | .all.jobs == 8 and .all.simulated.not_started == 0 and (.changed | endswith("fifo"))'
has rowel-assessment report.json '.comparison.acceptance.refusals[0].message | contains("--bb")'
has rowel-assessment report.json '.comparison.users[] | select(.name == "bob") | .simulated.longest_seconds >= 1'
has rowel-assessment report.json '[.comparison.assumptions[].text | select(contains("reservation"))] == []'
exits 73 as ann rowel assess 2>/dev/null

# An existing directory may be public, and --force leaves nothing of the earlier assessment.
as ann mkdir -m 755 public
as ann rowel assess --slurm-bin /usr/bin --since now-2days --output public --against fifo --runs 1 >/dev/null
prints '' find work/public -type f -perm /077
printf '# For the nodes gone\nagent { cpus = 64 }\n' >work/public/agent-gone.hcl
as ann rowel assess --slurm-bin /usr/bin --since now-2days --output public --force --no-replay >/dev/null
prints '' find work/public -name agent-gone.hcl -o -name 'report.html' -o -name report.json

# The specification is the one that root imports, and the directory needs no Slurm.
rowel import slurm --live --only files --slurm-bin /usr/bin >import.log
deciding() { grep -Ev 'first_job_id|description|organization' "$1/spec.hcl"; }
diff -w <(deciding rowel-import) <(deciding work/rowel-assessment)
as ann env SLURM_CONF=/dev/null unshare -rn rowel simulate --trace rowel-assessment --report again.html >/dev/null 2>&1
grep -q 'Assessment of the cluster site' work/again.html

# shellcheck disable=SC2317 # eventually calls it
hides() { slurm sacctmgr show config 2>&1 | grep -q 'PrivateData.*jobs'; }
echo PrivateData=accounts,events,jobs,reservations,usage,users >>slurmdbd.conf
echo PrivateData=accounts,events,jobs,nodes,partitions,reservations,usage,users >>slurm.conf
pkill -HUP -x slurmdbd # the only one in this PID namespace
slurm scontrol reconfigure
eventually hides
eventually slurm sinfo >/dev/null
as ann rowel assess --output private --since now-1hours --against fifo --runs 1 >private.log
grep -q 'Not read: PrivateData=jobs hides' private.log
has private report.json '.comparison | .acceptance.refusals == [] and .exempt == []' # the QOS of a hidden parent
has private report.json '.comparison | (.hidden | length) == 8 and [.users[].name] == ["ann"] and .all.simulated.not_started == 0'
grep -q 'This report is incomplete' work/private/report.html
