# Each task writes a file of its own.
job -N1 -n2 <<'E'
srun -o task-%t.txt printenv SLURM_PROCID; grep . task-*.txt
E
