#!/bin/bash
# For README.md: runs a job of two nodes, during which n2 gets a fault that kills its task. It returns when the job has finished.
set -euo pipefail
mkdir faults
cat >fault.lua <<END
rowel.check {
  grants = { "read:$PWD/faults" },
  run = function(request)
    if io.open("$PWD/faults/" .. request.node) then return "a GPU has fallen off the bus" end
  end,
}
END
rowel plugin activate fault.lua --grant "read:$PWD/faults" --fail-after 1 --interval 1h
until [[ $(rowel node show n1 && rowel node show n2) == *Verdict=fit*Verdict=fit* ]]; do sleep 0.2; done
# shellcheck disable=SC2016 # the tasks expand it
sbatch --wait --job-name=train --nodes=2 --requeue --wrap 'srun sh -c "[ \$SLURMD_NODENAME != n2 ] || { touch faults/n2; exit 1; }"'
