#!/bin/bash
# For docs/user-guide.md: warns the last element of an array of long.sh, which has the array's own job ID. Only that
# element may save and run again.
set -euo pipefail
install /dev/stdin train <<'END'
#!/bin/bash
trap 'sleep 0.2; echo saved >>"train-$SLURM_ARRAY_TASK_ID.log"; exit 0' TERM
echo started >>"train-$SLURM_ARRAY_TASK_ID.log"
while [ ! -e enough ]; do sleep 0.1; done
END

await() { # ELEMENT EVENTS
	local late=$((SECONDS + 60))
	until [[ $(paste -sd ' ' "train-$1.log") == "$2" ]]; do
		((SECONDS < late)) || { tail train-*.log && return 1; }
		sleep 0.1
	done
}

touch train-{1,2}.log
array=$(sbatch --parsable --array=1-2 --mem=100M long.sh)
await 1 started
await 2 started
scancel --batch --signal=USR1 "${array}_2"
await 2 'started saved started'
await 1 started
touch enough
