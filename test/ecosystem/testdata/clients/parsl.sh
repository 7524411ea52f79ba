# Parsl with a block of two nodes started by srun, then the job states that its provider reports.
export PATH=${PATH%%:*}:${PYTHON%/*}:$PATH
cat >drive.py <<'E'
import subprocess, time
import parsl
from parsl.executors import HighThroughputExecutor
from parsl.launchers import SimpleLauncher, SrunLauncher
from parsl.providers import SlurmProvider

@parsl.python_app
def divide(a, b):
    return a // b

@parsl.python_app
def where():
    import os
    return "in a job" if "SLURM_JOB_ID" in os.environ else "outside"

if __name__ == "__main__":
    provider = SlurmProvider(nodes_per_block=2, max_blocks=1, launcher=SrunLauncher(), cmd_timeout=60)
    executor = HighThroughputExecutor(address="127.0.0.1", max_workers_per_node=1, provider=provider)
    with parsl.load(parsl.Config(executors=[executor], usage_tracking=0)):
        print(divide(84, 2).result())
        print(where().result())
        print(type(divide(1, 0).exception()).__name__)

    # One provider for each job, because Parsl resets jobs that have ended to COMPLETED when it polls others.
    def state(command, cancel=False):
        provider = SlurmProvider(exclusive=False, launcher=SimpleLauncher(), cmd_timeout=60)
        provider.script_dir = "."
        job = provider.submit(command, 1)
        if cancel:
            subprocess.run(["scancel", job], check=True)
        while not (status := provider.status([job])[0]).terminal:
            time.sleep(0.5)
        return status.state.name

    print(state("true"), state("exit 3"), state("sleep 600", cancel=True))
E
"$PYTHON" drive.py
tail runinfo/*/submit_scripts/*.stderr >&2
empty() { [[ -z $(squeue -h) ]]; }
eventually empty && echo no job left
