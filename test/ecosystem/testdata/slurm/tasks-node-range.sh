# A range of nodes gets the most that are free.
job -N2-4 <<<'echo $SLURM_JOB_NUM_NODES'
