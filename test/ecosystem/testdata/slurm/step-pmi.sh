# Tasks are told where to find PMI, without which MPI ranks run alone.
job -N2 <<'E'
srun --mpi=pmi2 bash -c 'echo "$PMI_RANK of $PMI_SIZE"' | sort
E
