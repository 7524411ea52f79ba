# A step is listed and cancelled by itself; the job goes on.
j=$(sbatch --parsable -o out -e err --wrap 'srun sh -c "touch up; exec sleep 50" || echo stopped; echo after'); appears up
squeue -h -s -j $j -o %i | sed "s/^$j/J/" | sort
scancel $j.0; over $j; cat out
