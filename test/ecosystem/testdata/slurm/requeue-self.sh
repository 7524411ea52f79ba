# A job requeues itself and knows that it did.
j=$(sbatch --parsable --requeue -o out -e err --open-mode=append --wrap 'echo run ${SLURM_RESTART_COUNT:-0}; [ -e up ] || { touch up; scontrol requeue $SLURM_JOB_ID; sleep 9; }')
appears up; sleep 7; scontrol update JobId=$j StartTime=now; over $j; cat out
