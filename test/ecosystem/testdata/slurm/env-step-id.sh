# Steps are numbered, which keeps their files and ports apart.
job <<'E'
for i in 1 2 3; do srun bash -c 'echo "step=$SLURM_STEP_ID/$SLURM_STEPID"'; done
E
