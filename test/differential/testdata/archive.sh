#!/bin/bash
# A user without root or Go unpacks a release's archive on a login node of Slurm, and tries it. See TestArchive.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

recorded() { (($(slurm sacct -nXa -s CD -S now-1hours -E now -o jobid | wc -l) == $1)); }

home="$site/work/ann's home"
user() { as ann env -i HOME="$home" SLURM_CONF="$SLURM_CONF" PATH="$home/rowel/bin:/usr/bin:/bin" "$@"; }

user mkdir -p "$home/rowel"
user tar -xz --strip-components=1 -C "$home/rowel" <"$ARCHIVE"
exits 127 user go version 2>/dev/null

prints ann user rowel dev --port 0 --wasm -- id -un 2>dev.log

cat >work/rule.lua <<'LUA'
rowel.rule {
  defer = function(job) return job.name == "later" and "not yet" or nil end,
}
LUA
user rowel dev --port 0 --data cluster >cluster.log 2>&1 &
rowel() { user env ROWEL_ADDR="unix:$site/work/cluster/rowel.sock" rowel "$@"; }
explains() { [[ $(rowel explain "$1") == *"$2"* ]]; }
eventually test -S work/cluster/rowel.sock
rowel plugin activate rule.lua >activate.log
deferred=$(rowel submit --parsable --job-name=later --wrap true)
rowel submit --wait --wrap true >/dev/null
eventually explains "$deferred" 'not yet'

as ann slurm sbatch -o /dev/null -t1 --array=1-2 --wrap 'sleep 1' >/dev/null
eventually recorded 2
user rowel assess >assess.log
jq -e '.comparison.all | .jobs == 2 and .simulated.not_started == 0' work/rowel-assessment/report.json >/dev/null
