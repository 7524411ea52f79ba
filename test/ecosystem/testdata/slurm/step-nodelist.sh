# A step runs on the node that it names, as when a head and its workers are started.
job -N4 <<'E'
for n in $(scontrol show hostnames "$SLURM_JOB_NODELIST"); do echo "$n: $(srun -N1 -n1 -w $n printenv SLURMD_NODENAME)"; done
E
