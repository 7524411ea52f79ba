# Single-task steps side by side use all the job's nodes.
job -N4 -n4 --mem-per-cpu=100 <<'E'
{ for i in 1 2 3 4; do srun --exclusive -N1 -n1 bash -c 'echo $SLURMD_NODENAME; echo >>up; until [ $(wc -l <up) = 4 ]; do sleep 0.1; done' & done; wait; } | sort
E
