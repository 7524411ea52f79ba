# Without --nodes, a job takes free CPUs on as many nodes as it needs; it does not wait for one node to empty.
running() { [[ $(squeue -h -j "$1" -o %T) == RUNNING ]]; }
eventually running "$(sbatch --parsable -o /dev/null -N4 --ntasks-per-node=10 --wrap 'sleep 600')"
id=$(sbatch --parsable -o /dev/null -n8 --wrap 'sleep 600')
eventually running "$id"
squeue -h -j "$id" -o '%T %C'
scancel --me
