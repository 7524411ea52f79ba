#!/bin/bash
# A HealthCheckProgram: drains its node and fails if a rank has left a fault there.
[[ -e /run/$SLURMD_NODENAME.fault ]] || exit 0
PATH=$PATH:/usr/bin scontrol update NodeName="$SLURMD_NODENAME" State=DRAIN Reason="Xid 79"
exit 1
