# The input of sattach reaches the task that --input-filter names.
mkfifo open; exec 3<>open
srun -N2 -n2 bash -c 'touch up$SLURM_PROCID; read -r word; echo "$word" >tmp$SLURM_PROCID; mv tmp$SLURM_PROCID got$SLURM_PROCID' <open &
appears up0; appears up1
step=$(squeue -s -h -o %i)
{ echo second; appears got1; } | sattach --input-filter=1 "$step" &
appears got1
echo first >&3
wait
cat got0 got1
