#!/bin/bash
# The player of BenchmarkCrashToRerun. It writes the time from the crash until the last rank runs again to "delay".
set -eu

await() {
	until "$@"; do
		((SECONDS < 300)) || { echo "timed out: $*" && scontrol show job && exit 1; }
		sleep 0.5
	done
}
checked() { rowel node show "$1" | grep -q Verdict=fit; }
restarted() { (($(wc -l <restarted) == 4)); }

if [[ -n ${ROWEL:-} ]]; then
	rowel plugin activate command --fail-after "$FAIL_AFTER"
	rowel plugin activate heal --grant=action:{drain,resume,reboot,requeue,check,blame}
	for node in n{0..4}; do await checked "$node"; done
fi
touch restarted
sbatch -N4 -n4 -t10 --requeue -o job.log --wrap "srun --kill-on-bad-exit ${0%/*}/rank.sh"
await restarted
echo "$(($(sort -n restarted | tail -n 1) - $(<crashed)))us" >delay
