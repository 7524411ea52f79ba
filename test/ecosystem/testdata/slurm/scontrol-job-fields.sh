# Fields that scripts cut out of scontrol show job.
printf '#!/bin/bash\nexit 3\n' >s
j=$(sbatch --parsable -J nm -t5 -N1 -n2 -c2 -w n1 --mem=1G -o o-%j "$PWD/s"); over $j
for k in JobName JobState ExitCode TimeLimit Partition NodeList BatchHost NumNodes NumCPUs NumTasks CPUs/Task MinMemoryNode Restarts WorkDir StdOut; do
  scontrol show job $j | tr ' ' '\n' | grep "^$k=" | sed "s#$PWD#.#; s/o-$j/o-J/"
done
