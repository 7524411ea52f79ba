# The output file says that the job was cancelled.
j=$(sbatch --parsable -o out --wrap 'touch up; sleep 300'); appears up; scancel $j; over $j
grep -c CANCELLED out
