# The options with which Open MPI's mpirun starts its helpers on a job's nodes.
job -N2 <<<'srun --ntasks-per-node=1 --kill-on-bad-exit --mpi=none --ntasks=2 printenv SLURM_NODEID | sort'
