#!/bin/bash
# recipes.sh NAME: runs a recipe of the guides that is not a block of its page's test. The commands come from the page.
set -euo pipefail
docs=$(dirname "$0")/../../docs

# Prints the first code span of a page that begins with a text.
span() { # PAGE BEGINNING
	grep -o "\`$2[^\`]*\`" "$docs/$1" | sed -n '1s/`//gp'
}

await() { # WANTED COMMAND...
	local late=$((SECONDS + 60))
	until [[ $("${@:2}" | paste -sd ' ') == "$1" ]]; do
		((SECONDS < late)) || { echo "want \"$1\" of ${*:2}:" && "${@:2}" && return 1; }
		sleep 0.1
	done
}

# Only the user can read the log that has the token.
notebook() {
	install /dev/stdin jupyter <<<$'#!/bin/sh\necho token=secret'
	local HOME=$PWD PATH=$PWD:$PATH log
	umask 022
	eval "$(sed -n '/^log=.*notebook/,/^sbatch/p' "$docs/user-guide.md")"
	await token=secret cat "$log"
	await 600 stat -c %a "$log"
}

# A job that depends on an array runs after the failed element has been repeated.
failed_elements() {
	local array after
	array=$(sbatch --parsable --array=1-3 --wrap "[ \$SLURM_ARRAY_TASK_ID != 1 ] || [ -e repaired ]")
	after=$(sbatch --parsable --dependency="afterok:$array" --wrap true)
	recipe() {
		local command
		command=$(span user-guide.md "$1" | sed -E "s/\b23(\b|_)/ARRAY\1/; s/\b24\b/$after/; s/ARRAY/$array/")
		eval "$command"
	}
	# shellcheck disable=SC2317 # await calls it
	listed() { recipe 'sacct -X -j 23' | awk 'NR > 2 { print $1, $2 }'; }
	await DependencyNeverSatisfied squeue -h -j "$after" -o %r
	await "${array}_1 FAILED" listed
	touch repaired
	recipe 'scontrol requeue 23_1'
	recipe 'scontrol update JobId=24'
	await COMPLETED sacct -nXP -j "$after" -o State
}

# A user is paused although her QOS allows her ten jobs.
pause_user() {
	local job
	sacctmgr -i add qos ten MaxJobsPU=10 MaxSubmitPU=10
	sacctmgr -i add user "$USER" Account=physics QOS=ten DefaultQOS=ten
	limit() { sacctmgr -i modify user "$USER" set "$@"; }
	limit "$(span admin-guide.md GrpJobs=)"
	job=$(sbatch --parsable --time=1 --wrap true)
	await AssocGrpJobsLimit squeue -h -j "$job" -o %r
	limit "$(span admin-guide.md GrpSubmitJobs=)"
	if sbatch --wrap true; then
		return 1
	fi
	limit GrpJobs=-1 GrpSubmitJobs=-1
	await COMPLETED sacct -nXP -j "$job" -o State
}

"$1"
