# The lines of srun, salloc and sbatch that tools match.
last() { "$@" 2>&1 | tail -n1; }
for option in -pnosuch -Cnosuch -wnosuch -Lnosuch --reservation=nosuch; do last srun $option true; done
last salloc -pnosuch true
last sbatch --mem=1T --wrap true
last sbatch -t1 --deadline=2020-01-01 --wrap true
last srun --test-only -pnosuch
last scontrol update NodeName=nosuch State=RESUME
srun --jobid=999999 true 2>&1 | grep Unable
srun --test-only -n3 -wn1 2>&1 | sed -E 's/Job [0-9]+ to start at [^ ]+/Job N to start at T/'
for command in srun salloc; do
	for request in 'scontrol release' scancel; do
		rm -f err
		$command -H true 2>err &
		eventually grep -qs queued err
		$request "$(squeue -h -t PD -o %i)"
		wait $!; echo "exit $?"
		grep -E 'Pending|queued|allocate|Granted|Relinq' err | sed -E 's/[0-9]+/N/'
	done
done
