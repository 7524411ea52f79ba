# scontrol notify reaches a pending or running srun or salloc, and the error file of a batch job.
for command in srun salloc; do
	rm -f err up stop
	$command -H sh -c 'touch up; until [ -e stop ]; do sleep 0.1; done' 2>err &
	eventually grep -qs queued err
	id=$(squeue -h -t PD -o %i)
	scontrol notify "$id" while pending; eventually grep 'while pending' err
	scontrol release "$id"; appears up
	scontrol notify "$id" while running; eventually grep 'while running' err
	touch stop; wait
done
id=$(sbatch --parsable -H -e batch --wrap 'touch started; sleep 600')
scontrol notify "$id" early 2>&1 | tail -n1
scontrol release "$id"; appears started
scontrol notify "$id" for the script; eventually grep -o 'error: for the script' batch
scancel "$id"; over "$id"
scontrol notify "$id" late 2>&1 | tail -n1
scontrol notify 999999 unknown 2>&1 | tail -n1
