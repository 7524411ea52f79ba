# Repeated interrupts kill tasks that ignore SIGINT and SIGTERM.
set -m
srun -N2 sh -c 'trap "" INT TERM; touch up$SLURM_PROCID; exec sleep 600' 2>err &
appears up0; appears up1
interrupted() { ! kill -INT $!; }
eventually interrupted
wait $!; echo "exit $?"
grep -oE 'srun: (interrupt .one more.*|forcing.*|Job step aborted)' err | sort -u
