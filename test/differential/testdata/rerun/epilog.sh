#!/bin/bash
# Slurm's Epilog: requeues the job if the node fails its health check.
"${0%/*}/check.sh" || /usr/bin/scontrol requeue "$SLURM_JOB_ID"
exit 0
