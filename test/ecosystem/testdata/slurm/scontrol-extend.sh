# The limit of a running job is extended.
j=$(sbatch --parsable -t10 --wrap 'touch up; sleep 300'); appears up
for t in 20 +10; do scontrol update JobId=$j TimeLimit=$t; squeue -h -j $j -o %l; done; scancel $j
