# A finished job leaves the queue, but is found with all states.
j=$(sbatch --parsable --wrap true); over $j
echo "lines: $(squeue -h -j $j | wc -l)"; squeue -h -t all -j $j -o %T; scancel $j; echo "scancel $?"
