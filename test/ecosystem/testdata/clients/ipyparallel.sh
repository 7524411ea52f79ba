# ipyparallel with its Slurm launcher: two engines on two nodes, a result, an exception, and cancellation at the end.
cat >drive.py <<'E'
import socket
import ipyparallel as ipp

cluster = ipp.Cluster(engines="slurm", n=2, controller_ip="127.0.0.1", controller_location="127.0.0.1",
                      engine_timeout=240, log_level=30)
with cluster as client:
    print(sorted(client[:].apply_sync(socket.gethostname)))
    print(sum(client[:].map_sync(abs, range(-9, 0))))
    try:
        client[0].apply_sync(divmod, 1, 0)
    except ipp.RemoteError as error:
        print(error.ename)
E
export SBATCH_SPREAD_JOB=1
"$PYTHON" drive.py
empty() { [[ -z $(squeue -h) ]]; }
eventually empty && echo no job left
