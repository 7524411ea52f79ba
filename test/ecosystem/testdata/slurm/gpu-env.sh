# The GPU request is repeated in variables, from which launch lines are built.
job --gpus-per-node=2 <<<'echo "per_node=$SLURM_GPUS_PER_NODE on_node=$SLURM_GPUS_ON_NODE"'
job -N1 --gpus=2 <<<'echo "gpus=$SLURM_GPUS"'
job -n1 --gpus-per-task=2 <<<'echo "per_task=$SLURM_GPUS_PER_TASK"'
