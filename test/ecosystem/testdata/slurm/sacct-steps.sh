# The script and each step have a row.
j=$(sbatch --parsable -J nm --wrap 'srun -J one true; srun -J two false; true'); over $j; sleep 6
sacct -nP -j $j -o JobID,JobName,State,ExitCode | sed "s/^$j/J/"
