# squeue refuses a node that does not exist, and scontrol shows one element of a pending array.
squeue -h -w n0; echo $?
squeue -h -w n0,nosuch 2>&1 | grep -o 'Invalid node name nosuch'; echo "${PIPESTATUS[0]}"
j=$(sbatch --parsable -H -a 0-3 --wrap true)
scontrol show job "${j}_2" | grep -o 'ArrayTaskId=[^ ]*'
