# With --gpus-per-task each task sees its own GPU.
job -N1 -n4 --gpus-per-task=1 <<'E'
srun printenv CUDA_VISIBLE_DEVICES | sort
E
