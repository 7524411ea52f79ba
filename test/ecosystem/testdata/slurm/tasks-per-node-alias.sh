# The old spelling --tasks-per-node.
job -N2 --tasks-per-node=2 <<<'srun echo x | wc -l'
