# Options that ask for no binding and no MPI set-up.
job <<'E'
for o in --cpu-bind=none --cpu_bind=none --mpi=none --gpu-bind=none --gres=none --unbuffered --overlap --export=ALL --jobid=$SLURM_JOB_ID; do srun $o true && echo "${o%%=*} ran"; done
E
