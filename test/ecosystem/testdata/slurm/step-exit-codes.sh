# srun ends with the highest code, or 128 and the signal.
job -N2 --ntasks-per-node=2 <<'E'
srun bash -c 'exit $SLURM_PROCID'; echo $?
srun -N1 -n1 bash -c 'kill -9 $$'; echo $?
E
