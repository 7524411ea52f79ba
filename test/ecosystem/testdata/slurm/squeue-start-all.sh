# Every waiting job gets an expected start, not only the first.
for _ in 1 2 3 4; do sbatch -Q -o /dev/null -N4 --exclusive -t10 --wrap 'sleep 600'; done
known() { squeue -h --start -o %S | grep -c '^2'; }
settled() { [[ $(squeue -h -t R | wc -l) == 1 && $(known) == 3 ]]; }
eventually settled
echo "$(known) of $(squeue -h -t PD | wc -l) pending jobs have a start time"
scancel --me
