# A result, an array, two nodes with a log for each task, an exception and a cancellation.
cat >drive.py <<'E'
import subprocess, time, submitit

def rank():
    env = submitit.JobEnvironment()
    print(f"this is rank {env.global_rank}")
    return env.global_rank, env.num_tasks, len(env.hostnames)

ex = submitit.AutoExecutor(folder="logs", cluster="slurm")
one, bad, long = ex.submit(pow, 2, 5), ex.submit(divmod, 1, 0), ex.submit(time.sleep, 600)
many = ex.map_array(pow, [2, 3], [2, 2])
ex.update_parameters(nodes=2, tasks_per_node=1)
wide = ex.submit(rank)
assert one.result() == 32
assert [j.result() for j in many] == [4, 9]
assert "ZeroDivisionError" in str(bad.exception())
assert wide.results() == [(0, 2, 2), (1, 2, 2)]
long.cancel()
while subprocess.getoutput("squeue -h"):
    time.sleep(0.2)
for i in (0, 1):
    assert f"this is rank {i}" in (wide.task(i).stdout() or ""), f"no log of task {i}"
print("ok")
E
"$PYTHON" drive.py || cat logs/*.err >&2
