# Scripts that serve several clusters branch on its name.
job <<'E'
echo "${SLURM_CLUSTER_NAME:+set}"
E
