# Remarks, quotes, the last of two, and where directives end.
job -c3 <<'E'
#SBATCH -J first
#SBATCH --job-name "two words" # a remark
##SBATCH -n7
# SBATCH -n6

#SBATCH -N 1 -n 2 -c 1
true
#SBATCH -n5
echo "$SLURM_JOB_NAME $SLURM_NTASKS $SLURM_CPUS_PER_TASK"
E
