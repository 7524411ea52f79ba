# A job is suspended and resumed.
j=$(sbatch --parsable --wrap 'touch up; sleep 300'); appears up
for c in suspend resume; do scontrol $c $j; sleep 1; squeue -h -j $j -o %T; done; scancel $j
