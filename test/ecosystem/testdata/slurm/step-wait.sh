# --wait ends the stragglers after the first task is over.
job -N1 -n2 <<'E'
srun --wait=1 bash -c '[ $SLURM_PROCID = 0 ] && { echo first; exit; }; sleep 50 && echo survived'
E
