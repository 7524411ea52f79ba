# A job that names only nodes leaves the number of tasks to its steps.
job -N2 --exclusive <<'E'
srun echo x | wc -l
srun --ntasks-per-node=4 echo x | wc -l
srun -n6 echo x | wc -l
srun -N1 echo x | wc -l
E
