# --mem=0 takes all memory of each node, and only the CPUs that were requested.
held() { salloc -Q "$@" sh -c 'squeue -h -j $SLURM_JOB_ID -O tres-alloc:99' | grep -o 'cpu=[0-9]*,mem=[^,]*'; }
held --mem=0
held --mem-per-cpu=0 -N2
srun --mem=0 -n2 echo ran
