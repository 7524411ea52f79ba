# A step cannot have more than its job.
job -N1 -n2 <<'E'
for o in -n8 -N2 '-n1 -c8'; do srun $o true && echo "$o ran" || echo "$o refused"; done
E
