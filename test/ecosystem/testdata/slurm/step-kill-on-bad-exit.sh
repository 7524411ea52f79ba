# One failed rank ends the others.
job -N1 -n2 <<'E'
srun --kill-on-bad-exit=1 bash -c '[ $SLURM_PROCID = 0 ] && { echo failing; exit 3; }; sleep 50 && echo survived' || echo failed
E
