# Lines are labelled, and input reaches all tasks.
job -N2 <<<'echo hello | srun -l cat | sort'
