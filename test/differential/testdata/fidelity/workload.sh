#!/bin/bash
# A seeded workload of about 190 jobs, which arrive in 80 seconds and take the site 14 minutes. Most of them wait, and few
# can be preempted, so chance moves the mean wait by only a few percent.

add_accounts() {
	local line words
	while read -r line; do
		read -ra words <<<"$line"
		slurm sacctmgr -iQ "${words[@]}" >/dev/null
	done <<END
add account physics Fairshare=3
add account biology Fairshare=1
add user ann Account=physics
add user bob,cy Account=biology
modify qos fast set Priority=10 MaxTRESPerUser=cpu=12 Flags=-1
modify account guests set GrpTRES=cpu=24
END
}

# workload prints a line for each submission: its second, user, run time and options. PREVIOUS is the user's last job.
workload() {
	local owners=(ann:lab bob:lab cy:guests cy:guests ann:physics ann:physics bob:biology cy:biology)
	local sizes=(-n1 -n1 -n2 '-N1 -n4' '-N1 -n4' '-n1 -c3' '-n1 --mem=4000' '-N1 -n6' -n10 '-N2 -n16' '-N1 --exclusive' '-n2 -C fast')
	local at=0 i owner size seconds options
	RANDOM=1
	for ((i = 0; i < 160; i++)); do
		at=$((at + RANDOM % 2))
		owner=${owners[RANDOM % ${#owners[@]}]} size=${sizes[RANDOM % ${#sizes[@]}]} seconds=$((30 + RANDOM % 75))
		options="-t $((seconds / 55 + 1 + RANDOM % 2))"
		case $((RANDOM % 20)) in
		0 | 1 | 2) size=-n2 seconds=$((10 + RANDOM % 30)) options='-t 1 -p short' ;;
		3) size='-N1 -n4' options+=' -p spare' ;;
		5 | 6) size='-N1 -n4' options+=' -q fast' ;;
		7) size=-n1 options+=' --array=1-4%2' ;;
		8) options+=' --dependency=afterany:PREVIOUS' ;;
		esac
		echo "$at ${owner%:*} $seconds -A ${owner#*:} $size $options"
	done
}

# play [slurm] submits the workload, and returns when its jobs have ended.
play() {
	local began=$SECONDS at user seconds options words
	local -A previous
	# shellcheck disable=SC2016 # the job expands it
	printf '#!/bin/sh\nexec sleep "$1"\n' >work/job.sh
	while read -r at user seconds options; do
		((SECONDS - began >= at)) || sleep $((at - (SECONDS - began)))
		[[ ${previous[$user]-} ]] || options=${options% --dependency=*}
		read -ra words <<<"${options/PREVIOUS/${previous[$user]-}}"
		previous[$user]=$(as "$user" "$@" sbatch --parsable -o /dev/null "${words[@]}" job.sh "$seconds")
	done < <(workload)
	while [[ $("$@" squeue -h) ]]; do sleep 5; done
}
