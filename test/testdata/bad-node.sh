#!/bin/bash
# For README.md: runs a job of two nodes, during which a memory error on n2 kills its task. It returns when the job has finished.
set -euo pipefail
# A standard check only warns until it has passed once on the node.
until [[ $(rowel node show n2) == *Verdict=fit* ]]; do
	sleep 0.1
done
cat >rank.sh <<END
[ \$SLURMD_NODENAME = n2 ] || exit 0
echo '[ 9.1] EDAC MC2: 1 UE memory read error on DIMM_A1 (channel:0 slot:0)' >>"${kernel_logs:?}/n2.log"
exit 1
END
sbatch --wait --job-name=train --nodes=2 --wrap 'srun sh rank.sh'
