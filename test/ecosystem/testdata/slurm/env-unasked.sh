# What was not asked for is not set: scripts and libraries test for these names.
job <<'E'
for v in NTASKS CPUS_PER_TASK NTASKS_PER_NODE ARRAY_TASK_ID RESTART_COUNT STEP_ID; do echo "$v=$(printenv SLURM_$v || echo unset)"; done
E
