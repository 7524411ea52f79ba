#!/bin/sh
# Runs a test command, then lists the tests that it skipped, grouped by reason. Package testenv writes the log.
set -u
ROWEL_SKIP_LOG=$(mktemp) || exit
export ROWEL_SKIP_LOG
trap 'rm -f "$ROWEL_SKIP_LOG"' EXIT

"$@"
status=$?

printf '\nSkipped tests: %d\n' "$(wc -l <"$ROWEL_SKIP_LOG")"
LC_ALL=C sort "$ROWEL_SKIP_LOG" | awk -F '\t' '$1 != reason { reason = $1; print "  " reason } { print "    " $2 }'
exit "$status"
