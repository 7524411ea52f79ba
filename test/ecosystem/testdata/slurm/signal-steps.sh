# A signal without --batch reaches each task, and not the script.
cat >task <<'E'
trap 'echo task $SLURM_PROCID caught; exit' USR1
touch up$SLURM_PROCID; for i in $(seq 500); do sleep 0.1 & wait; done
E
j=$(sbatch --parsable -N2 -o out -e err --wrap 'srun bash task; echo "script goes on: $?"'); appears up0; appears up1
scancel -s USR1 $j; over $j; sort -u out
