# AiiDA with its scheduler plugin core.slurm: a whole calculation, then listing and killing a held job.
export AIIDA_PATH=$PWD
cat >drive.py <<'E'
import os, subprocess
from aiida import engine, load_profile, orm
from aiida.manage.configuration import create_profile, get_config

config = get_config(create=True)
load_profile(create_profile(config, storage_backend="core.sqlite_dos", storage_config={"filepath": os.getcwd() + "/db"},
                            name="test", email="test@localhost"))
computer = orm.Computer("cluster", "localhost", transport_type="core.local", scheduler_type="core.slurm",
                        workdir=os.getcwd() + "/work").store()
computer.set_minimum_job_poll_interval(0.5)
computer.configure(safe_interval=0, use_login_shell=False)
code = orm.InstalledCode(computer, "/bin/bash", default_calc_job_plugin="core.arithmetic.add").store()
builder = code.get_builder()
builder.x, builder.y = orm.Int(40), orm.Int(2)
builder.metadata.options.resources = {"num_machines": 1, "num_mpiprocs_per_machine": 1}
builder.metadata.options.max_wallclock_seconds = 600
result, node = engine.run_get_node(builder)
print(result["sum"].value)
details = node.get_detailed_job_info()
header, row = (line.split("|") for line in details["stdout"].splitlines()[:2])
print("sacct", details["retval"], row[header.index("State")])

held = subprocess.check_output(["sbatch", "--parsable", "--hold", "--wrap", "true"], text=True).strip()
scheduler = computer.get_scheduler()
with computer.get_transport() as transport:
    scheduler.set_transport(transport)
    for job in scheduler.get_jobs(jobs=[node.get_job_id(), held, "999999"]):
        print(job.job_state.value)
    print("killed", scheduler.kill_job(held))
E
"$PYTHON" drive.py
empty() { [[ -z $(squeue -h) ]]; }
eventually empty && echo no job left
