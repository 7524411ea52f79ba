# The script learns the job's shape from its variables.
job -J shape -N2 --ntasks-per-node=3 -c2 --mem=1G <<'E'
for v in JOB_NAME JOB_NUM_NODES NNODES NTASKS NPROCS NTASKS_PER_NODE TASKS_PER_NODE CPUS_PER_TASK CPUS_ON_NODE JOB_CPUS_PER_NODE MEM_PER_NODE JOB_PARTITION PROCID NODEID LOCALID; do echo "$v=$(printenv SLURM_$v)"; done
[ "$SLURM_SUBMIT_DIR" = "$PWD" ] && [ "$SLURM_JOBID" = "$SLURM_JOB_ID" ] && echo consistent
E
