# dask-jobqueue with two worker jobs: a result, an exception, and cancellation when the cluster closes.
cat >drive.py <<'E'
import os
from dask_jobqueue import SLURMCluster
from distributed import Client

if __name__ == "__main__":
    scheduler = {"host": "127.0.0.1", "dashboard": False, "dashboard_address": "127.0.0.1:0"}
    workers = ["--host", "127.0.0.1", "--no-dashboard"]
    with SLURMCluster(cores=1, memory="1GB", worker_extra_args=workers, scheduler_options=scheduler) as cluster:
        cluster.scale(jobs=2)
        with Client(cluster) as client:
            client.wait_for_workers(2)
            print(len(set(client.run(os.getenv, "SLURM_JOB_ID").values())), "jobs")
            print(sum(client.gather(client.map(abs, range(-9, 0)))))
            print(type(client.submit(divmod, 1, 0).exception()).__name__)
E
"$PYTHON" drive.py
tail slurm-*.out >&2
empty() { [[ -z $(squeue -h) ]]; }
eventually empty && echo no job left
