# scontrol changes the time limit of a running step, and sdiag --reset restarts the counters.
id=$(sbatch --parsable -t20 --wrap 'srun -t5 sh -c "touch up; sleep 600"')
appears up
for change in .0\ TimeLimit{=7,=+2,=-1,=UNLIMITED} ' TimeLimit=3'; do
	scontrol update StepId=$id$change
	squeue -h -s "$id.0" -o %l
done
scontrol update StepId="$id.5" TimeLimit=3 2>&1 | tail -n1
sdiag --reset
sbatch -QH --wrap true
sdiag | grep -E 'Jobs (submitted|started)'
scontrol show config | grep -cE '^(KillWait|SlurmdUser|ProctrackType|TopologyPlugin|LaunchType|JobAcctGatherFrequency|MaxJobCount) '
scancel --me
