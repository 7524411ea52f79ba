# A script finds where it came from, since $0 is a copy.
cat >s <<'E'
#!/bin/bash
scontrol show job $SLURM_JOB_ID | sed -n 's/^ *Command=//p'
E
over $(sbatch --parsable -o out "$PWD/s"); sed "s#$PWD#.#" out
