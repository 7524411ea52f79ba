# Ranks fill node after node; the script runs once.
job -N2 --ntasks-per-node=3 <<'E'
echo script
srun bash -c 'echo $SLURM_PROCID $SLURM_NODEID $SLURM_LOCALID' | sort
E
