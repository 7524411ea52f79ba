# One task on each node of a larger job, as for staging data.
job -N2 --ntasks-per-node=4 <<'E'
srun --ntasks=$SLURM_NNODES --ntasks-per-node=1 printenv SLURM_NODEID | sort
E
