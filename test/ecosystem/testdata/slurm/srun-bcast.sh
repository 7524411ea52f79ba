# srun --bcast runs a copy of the program, and sbcast takes a step and Slurm's tuning options.
printf '#!/bin/sh\necho "${0##*/} $SLURM_STEP_ID $1"\n' >program
chmod +x program
srun --bcast="$PWD/copy" --compress --slurmd-debug=error ./program one
srun -N2 --bcast ./program two | sed -E 's/_[0-9]+\.0[^ ]*/_STEP/'
job -N2 --open-mode=t <<'END'
srun -N1 -n1 -r1 sh -c 'sbcast -j $SLURM_JOB_ID.0 --fanout=2 --size=1m program $PWD/sent'
cmp program sent && echo sent
sbcast -j $SLURM_JOB_ID.9 program $PWD/unsent || echo refused
END
srun --gpus=2 --ntasks-per-tres=2 printenv SLURM_NTASKS
