#!/bin/bash
# Runs the workload on the system of MODE. It leaves Slurm's record in work/rowel-assessment, or Rowel's replay in replay.json.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"
# shellcheck source=test/differential/testdata/fidelity/workload.sh
. "$TESTDATA/fidelity/workload.sh"

add_accounts
case $MODE in
default) sed -i '/^SchedulerParameters/d' slurm.conf ;;
fast) echo PriorityCalcPeriod=1 >>slurm.conf ;;
changed)
	echo PriorityCalcPeriod=1 >>slurm.conf
	sed -i 's/^PriorityWeightFairshare=.*/PriorityWeightFairshare=100/' slurm.conf
	slurm sacctmgr -iQ modify account guests set GrpTRES=cpu=16
	;;
esac
slurm scontrol reconfigure
eventually prints 8 slurm sinfo -h -p main -t idle -o %D

if [[ $MODE == rowel ]]; then
	start_controller
	rowel import slurm --live --yes --only files,config --port 7817 --slurm-bin /usr/bin >import.log
	for node in n{0..7}; do start_agent "$node"; done
	eventually prints 8 sinfo -h -p main -t idle -o %D
	play
	rowel simulate --from-history --runs 10 --json >replay.json
else
	play slurm
	eventually prints '' slurm sacct -nXa -s PD,R
	as ann rowel assess --no-replay >assess.log
fi
