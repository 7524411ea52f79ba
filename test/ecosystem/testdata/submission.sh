# shellcheck shell=bash
submit() { sbatch -H -Q "$@" 2>&1 | sed 's/; the job cannot start until such nodes join the cluster$//'; echo "exit ${PIPESTATUS[0]}"; }
for options in --mem=900G -c17 -N3 -n33 --gres=gpu:5 --gres=gpus:1 '-C fast' '-w n7' '-N2 -x n1' -n32 '-N1-3 -n32' \
	'--cpu-freq=high --network=a' --exclusive=mcs '-M other' '-M rowel' ': -N1'; do
	echo "$options"
	# shellcheck disable=SC2086 # several options
	submit $options <<<'#!/bin/sh'
done
printf '#!/bin/sh\n#PBS -l nodes=2\ntrue\n' >pbs.sh
submit pbs.sh
submit --ignore-pbs pbs.sh
printf '#!/bin/sh\n#SBATCH -N1\n#SBATCH hetjob\n' >het.sh
submit het.sh
srun -Q -n1 true : -n1 echo second part 2>&1
srun echo : stays
scancel --me
