#!/bin/bash
# Neither system's power saving may turn off a node that the other uses.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"
import() { rowel import slurm --live --yes --port 7817 "$@" >>import.log 2>&1; }
import --only files
daemon ctl controller < <(echo 'api { listen = "127.0.0.1:7817" }' && sed -n '/^command /,/^}/p' rowel-import/controller.hcl)
start_agent n0
eventually prints idle sinfo -h -o %T

import --only config,nodes
prints idle sinfo -h -p main -o %T
exits 1 grep -q '^SuspendExcStates *= DRAIN' <(scontrol show config)

import --only config --shared-nodes
scontrol update NodeName=n0 State=RESUME
import --only config
prints 'in use by Slurm' sinfo -h -p main -o %E
scontrol show config | grep -q '^SuspendExcStates *= DRAIN'
exits 1 import --cut-over
prints idle slurm sinfo -h -p main -o %T

slurm scontrol update SuspendExcStates=DRAIN
import --cut-over --interval 0.2s
prints idle sinfo -h -p main -o %T
