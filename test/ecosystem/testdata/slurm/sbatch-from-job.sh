# A job submits its successor.
job <<'E'
sbatch --parsable -d afterok:$SLURM_JOB_ID -o next --wrap 'echo successor' >id
E
over $(cat id); cat next
