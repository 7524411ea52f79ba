# Variables and default files of an array.
j=$(sbatch --parsable -a 2-6:2 --wrap 'echo $SLURM_ARRAY_TASK_ID $SLURM_ARRAY_TASK_MIN $SLURM_ARRAY_TASK_MAX $SLURM_ARRAY_TASK_COUNT; echo $SLURM_JOB_ID >>ids'); over $j
cat slurm-${j}_?.out; sort -u ids | wc -l
