# The log says which task failed.
job -N1 -n2 <<'E'
srun bash -c '[ $SLURM_PROCID = 0 ] || kill -9 $$' 2>said; grep -c 'task 1' said
E
