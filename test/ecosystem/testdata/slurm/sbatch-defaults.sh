# The answer, the default name and output file, and the script's arguments.
printf '#!/bin/bash\necho "$SLURM_JOB_NAME $# $1 $2"; echo err >&2\n' >my.sh
a=$(sbatch my.sh 'x y' --mem=3); j=${a##* }; echo "${a% *}"; over $j; cat slurm-$j.out
