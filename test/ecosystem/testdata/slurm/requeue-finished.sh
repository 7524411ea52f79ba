# A job that failed can be queued again.
j=$(sbatch --parsable --wrap 'exit 1'); over $j; scontrol requeuehold $j; squeue -h -j $j -o %T; scancel $j
