# With --gres all tasks of a node see all of the job's GPUs there.
job -N2 --ntasks-per-node=2 --gres=gpu:4 <<<'srun printenv CUDA_VISIBLE_DEVICES'
