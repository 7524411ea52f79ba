# Launchers find their place and their peers in a task's variables.
job -N2 --ntasks-per-node=2 <<'E'
srun bash -c 'echo "$SLURM_PROCID tasks=$SLURM_STEP_NUM_TASKS per_node=$SLURM_STEP_TASKS_PER_NODE gtids=$SLURM_GTIDS launcher=${SLURM_LAUNCH_NODE_IPADDR:+set} pid=${SLURM_TASK_PID:+set}"' | sort
E
