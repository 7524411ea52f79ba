#!/usr/bin/env bash
# fuzz.sh TIME PATTERN: runs each fuzz target whose "DIRECTORY NAME" matches the pattern for TIME, one on each core.
# It goes on after a failure. Go saves the failing input in the package's testdata/fuzz, where it is a test.
set -euo pipefail
export FUZZTIME=$1

# By default, minimizing one large input would take all of a target's time.
run_fuzzer() {
	go -C "$1" test -vet=off -run '^$' -fuzz "^$2\$" -fuzztime "$FUZZTIME" -fuzzminimizetime 50x -parallel 1 . 2>&1
}

fuzz() {
	local directory=$1 name=$2 output
	# Go's fuzzer sometimes reports the end of its own time as the target's only error.
	local out_of_time=$'s)\n    context deadline exceeded\nFAIL\n'
	if output=$(run_fuzzer "$directory" "$name") || [[ $output == *"$out_of_time"* ]]; then
		echo "ok   $directory $name: $(grep -o 'execs: [0-9]*' <<<"$output" | tail -n 1 | grep . || echo 'no new input was tried')"
	else
		printf 'FAIL %s %s\n%s\n' "$directory" "$name" "$output"
		return 1
	fi
}
export -f run_fuzzer fuzz

all_targets() {
	grep -rEo --include='*_test.go' --exclude-dir={bin,testdata,node_modules} '^func Fuzz\w*' . |
		sed -E 's|/[^/]*:func | |' | sort
}

if ! targets=$(all_targets | grep -E -- "$2"); then
	echo "no fuzz target matches '$2'" >&2
	exit 64
fi
xargs --max-lines=1 --max-procs="$(nproc)" bash -c 'fuzz "$@"' - <<<"$targets"
