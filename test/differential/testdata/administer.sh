#!/bin/bash
# Runs the lines of $SCRIPT that begin with "$ ", and writes them with their results to transcript.txt. Of a change,
# only its success counts, not its messages.
# shellcheck disable=SC2317 # the lines call the functions

as() { USER=$1 LOGNAME=$1 setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }

# settle waits until no job is ending or about to be scheduled.
settle() {
	local now late=$((SECONDS + 60))
	while now=$(squeue -h -o '%t %r') && [[ $now == *CG* || $now == *'PD None'* ]] && ((SECONDS < late)); do sleep 0.1; done
}

# job USER OPTION...: submits a job, sets id, and prints what became of the job.
job() {
	id=$(as "$1" sbatch --parsable --output=/dev/null --wrap 'sleep 600' "${@:2}") || return
	settle
	squeue -h -j "$id" -o '%T %P %a %q %l'
}

# shellcheck source=test/differential/testdata/attributes.sh
. "$TESTDATA/attributes.sh"

while read -r -u 3 line; do
	echo "$ $line" | tee -a messages.log
	out=1
	[[ $line != *'sacctmgr -i'* && $line != 'sacctmgr dump'* ]] || out=2
	{ eval "$line" 1>&$out; } 2>>messages.log || echo refused
	[[ $DIFFERENTIAL_PLAY != slurm || $out == 1 ]] || sleep 0.3 # slurmdbd tells slurmctld afterwards
done 3< <(sed -n 's/^\$ //p' "$SCRIPT") >transcript.txt
