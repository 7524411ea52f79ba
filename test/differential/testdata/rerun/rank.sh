#!/bin/bash
# In the first attempt, rank 2 leaves a fault on its node and dies once all ranks run. A later attempt notes its start.
if ((${SLURM_RESTART_COUNT:-0} > 0)); then
	echo "${EPOCHREALTIME/./}" >>restarted
	exit
fi
echo >>started
((SLURM_PROCID == 2)) || exec sleep 600
until (($(wc -l <started) == SLURM_NTASKS)); do sleep 0.1; done
sleep 2 # the launch is over
touch "/run/$SLURMD_NODENAME.fault"
echo "${EPOCHREALTIME/./}" >crashed
kill -KILL $$
