#!/bin/bash
# Gives a Slurm jobs, usage, a budget, an outage and a past reservation, and assesses it. See TestRecordAssessment.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

submit() { as "$1" slurm sbatch --parsable -o /dev/null -t1 "${@:2}"; }
empty() { [[ -z $(slurm squeue -h) ]]; }
recorded() { (($(slurm sacct -nXa -s CD -S now-1hours -E now -o jobid | wc -l) == $1)); }

slurm sacctmgr -i modify qos normal set GrpTRESMins=cpu=600 Flags=NoDecay >/dev/null
sleep 1 # slurmdbd keeps only one of the events of a node that begin in one second
slurm scontrol update NodeName=n3 State=drain Reason=fan
slurm scontrol -Q create reservation ReservationName=course Nodes=n2 Users=cy StartTime=now Duration=5 >/dev/null
first=$(submit ann -N2 --exclusive --wrap 'sleep 3')
submit bob -N2 --exclusive -L matlab:2 -J 'a|b' --wrap 'sleep 2' >/dev/null
submit ann --array=1-2%1 --dependency=afterok:"$first" --wrap true >/dev/null
submit cy --reservation=course --gres=gpu:1 --wrap 'sleep 2' >/dev/null
submit bob --bb=capacity=1G --wrap true >/dev/null
eventually empty
slurm scontrol delete ReservationName=course
slurm scontrol update NodeName=n3 State=resume
eventually recorded 6

as ann rowel assess --slurm-bin /usr/bin --since now-1hours --no-replay >assess.log
