# Each signal reaches a task once, so that a checkpoint handler is not entered twice. Needs python3.
cat >count.py <<'E'
import os, signal, time
r, w = os.pipe(); os.set_blocking(w, False); signal.set_wakeup_fd(w); signal.signal(signal.SIGUSR1, lambda *a: None)
rank = os.environ["SLURM_PROCID"]; open("up" + rank, "w").close()
while not os.path.exists("stop"): time.sleep(0.1)
os.write(w, b"."); n = len(os.read(r, 99)) - 1
print("rank", rank, "too many" if n > 6 else n)
E
j=$(sbatch --parsable -t5 -N2 -o out -e err --wrap 'srun python3 count.py'); appears up0; appears up1
for i in 1 2 3 4 5 6; do scancel -s USR1 $j; sleep 0.7; done; sleep 1; touch stop; over $j; sort out
