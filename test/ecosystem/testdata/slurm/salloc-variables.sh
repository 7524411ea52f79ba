# salloc takes defaults from SALLOC_ variables, and the command line overrides them.
show() { salloc -Q "$@" sh -c 'squeue -h -j $SLURM_JOB_ID -o "%l %m %C"'; }
export SALLOC_TIMELIMIT=7 SALLOC_MEM_PER_NODE=300
show
SALLOC_EXCLUSIVE='' show -t9
SALLOC_GPUS=2 SALLOC_CPUS_PER_GPU=3 show
SALLOC_OVERCOMMIT=1 SALLOC_NO_KILL=set show -n4 -N1
SALLOC_PARTITION=nosuch SLURM_EXIT_ERROR=9 show; echo "exit $?"
