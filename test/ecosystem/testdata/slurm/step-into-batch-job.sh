# Looking into a running batch job from outside.
j=$(sbatch --parsable --wrap 'touch up; sleep 300'); appears up
srun --jobid=$j --overlap -n1 echo inside
scancel $j
