# A signal meant for steps spares other programs of the script, such as a tee.
cat >task <<'E'
trap 'echo checkpoint; exit' USR1
touch up; for i in $(seq 500); do sleep 0.1 & wait; done
E
j=$(sbatch --parsable -o out -e err --wrap 'srun bash task | tee copy; echo "pipeline: $?"'); appears up
scancel -s USR1 $j; over $j; cat out
