# The exit codes of invalid options and refused requests, and of a task that happens to use one of sysexits.h.
for command in 'sbatch --bogus' 'sbatch --time=x --wrap true' 'srun --bogus true' 'salloc --bogus true' 'squeue --bogus' \
	'sbatch -p nosuch --wrap true' 'srun --mem=900G true'; do
	$command; echo "$command: $?"
done
srun sh -c 'exit 64'; echo "task: $?"
