# More steps than CPUs: the surplus waits.
job -N1 -n2 --mem-per-cpu=100 <<'E'
for i in 1 2 3 4; do srun --exclusive -n1 bash -c 'echo 1 >>log; until [ $(wc -l <log) -ge 2 ]; do sleep 0.1; done; sleep 2; echo -1 >>log' & done; wait
awk '{n+=$1; if (n>m) m=n} END {print NR/2, "ran, at most", m, "at once"}' log
E
