# A step keeps off the node that it excludes.
job -N4 <<<'srun -N3 -n3 -x n0 printenv SLURMD_NODENAME | sort'
