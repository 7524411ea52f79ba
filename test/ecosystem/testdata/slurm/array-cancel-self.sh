# An element that cancels its own number leaves the others.
j=$(sbatch --parsable -a 1-3 --wrap '[ $SLURM_ARRAY_TASK_ID = 1 ] && exec scancel $SLURM_JOB_ID; sleep 3 && echo $SLURM_ARRAY_TASK_ID >>log'); over $j; sort log
