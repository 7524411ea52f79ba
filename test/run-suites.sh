#!/usr/bin/env bash
# run-suites.sh DIR TARGET...: runs each make target with its output in DIR/TARGET.log, and prints one table.
# A failure does not stop the later ones. With CI=true, a test whose requirement is missing fails.
set -u
dir=$1
shift
mkdir -p "$dir" || exit
export CI=true

status=0
rows=()
for target; do
	echo "running make $target; see $dir/$target.log" >&2
	began=$SECONDS result=passed
	"${MAKE:-make}" --no-print-directory "$target" >"$dir/$target.log" 2>&1 </dev/null || result=FAILED status=1
	failed=$(sed -n 's/^--- FAIL: \([^ ]*\).*/\1/p' "$dir/$target.log" | sort -u | paste -sd' ')
	rows+=("| $target | $result | $(((SECONDS - began + 59) / 60)) | $failed |")
done
printf '%s\n' '| suite | result | minutes | failed tests |' '| --- | --- | --- | --- |' "${rows[@]}"
exit "$status"
