# TMPDIR can be used by tasks on every node, and one that the script sets is kept.
job -N2 <<'E'
srun bash -c 'f=$(mktemp) && rm "$f" && echo usable'
mkdir mine; export TMPDIR=$PWD/mine
srun bash -c 'echo "${TMPDIR##*/}"'
E
