# JAX on two nodes, once with each as the fuller one. It expects rank 0 on the first host of SLURM_STEP_NODELIST.
export JAX_PLATFORMS=cpu TPU_SKIP_MDS_QUERY=1
cat >drive.py <<'P'
import os, socket, jax
from jax.experimental.multihost_utils import process_allgather

# The nodes share one network, so a wildcard listener would answer for both. The port is JAX's default.
address = f"{socket.gethostbyname(socket.gethostname())}:{int(os.environ['SLURM_JOB_ID']) % 4096 + 61440}"
jax.distributed.initialize(cluster_detection_method="slurm", coordinator_bind_address=address, initialization_timeout=120)
print("ranks", process_allgather(jax.process_index()))
P
for node in n0 n1; do
	filler=$(sbatch --parsable -w $node --wrap "touch $node; sleep 900")
	appears $node
	sbatch --wait -N2 -n2 -o out --wrap "srun $PYTHON drive.py" >&2
	grep -o 'ranks \[.*\]' out || cat out >&2
	scancel "$filler"
	over "$filler"
done
