#!/bin/bash
# Moves a queue while jobs are submitted and the import is killed, takes it back, and moves it again.
# shellcheck source=test/differential/testdata/move.sh
# shellcheck disable=SC2016,SC2317 # the jobs expand their variables, and eventually calls the functions
. "$TESTDATA/move.sh"
import() { rowel import slurm --live --yes --port 7817 "$@"; }
start_controller
import --only files,config >config.log

mkdir -m 777 "work/a dir"
cat >work/job.sh <<'END'
#!/bin/bash
#SBATCH --signal=B:USR1@30 --open-mode=append
echo "${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}" >>"$SLURM_SUBMIT_DIR/ran"
printf '%s|' "$1" "$2" "$ODD" "$(umask)" "$SLURM_JOB_NAME" "$PWD" "$SLURM_ARRAY_TASK_COUNT" "$(greet 2>/dev/null)"
[[ $SLURM_JOB_NAME != steps ]] || srun echo from a step
while [[ -e $SLURM_SUBMIT_DIR/block && $SLURM_JOB_NAME == slow ]]; do sleep 0.2; done
END
install -m 666 /dev/null work/ran
touch work/block
submit() { as ann slurm sbatch --parsable "$@"; }
slurm_runs() { [[ $(slurm squeue -h -t R | wc -l) == "$1" ]]; }
queue() { "$@" -h -r -t PD -S i -O JobArrayID:0,Name:0,UserName:0,SubmitTime:0,TimeLimit:0,Nice:0,Comment:0 | sort; }

array=$(submit -J slow -a 1-4%1 job.sh)
slow=$(submit -J slow job.sh)
eventually slurm_runs 2
slurm scontrol update 'NodeName=n[0-3]' State=DRAIN Reason=moving
greet() { echo "a=1
b=2"; }
export -f greet
odd=$(umask 027 && ODD=$'x=\'1\'\nY=two\\|' as ann /usr/bin/sbatch --parsable \
	-J 'a -n 2|b=c' --comment 'x y' -D 'a dir' -o 'o %j.txt' job.sh one '"2"')
chain=$(submit -d "afterok:$slow:$array" job.sh)
last=$(submit -J steps -d "afterany:$chain" job.sh)
never=$(submit -d "afternotok:$slow" job.sh)
corresponding=$(submit -a 1-4 -d "aftercorr:$array" job.sh)
single=$(submit -J slow -d singleton job.sh)
held=$(submit -H --nice=7 --export=NONE job.sh)
partly=$(submit -a 0-2 job.sh)
slurm scontrol hold "${partly}_1"
begins=$(submit --begin=now+1day -t 10 -N2 --gres=gpu:1 -L matlab --mem=1536 --mail-type=ALL --wrap 'echo -n a b')
slurm scontrol update JobId="$begins" TimeLimit=20 'AdminComment=an "old" text'
components=$(submit -n1 : -n2 job.sh)
pinned=$(submit job.sh)
stays=$(submit -d "afterok:$pinned" job.sh)
rm "/run/state/hash.$((stays % 10))/job.$stays/environment"
queue slurm squeue >before.txt
eventually slurm_runs 2

import --only queue --dry-run >dry.log
prints "" squeue -h
exits 1 import --only queue >first.log
grep -q "job $stays: not imported: .*login-env" first.log
grep -q "job $pinned: not imported: job $stays stays" first.log
prints 2 grep -c 'job.*not imported' first.log
diff -u before.txt <(queue squeue | sed 's/it is still in Slurm.*/(null)/') >&2
prints InSlurm squeue -h -j "$stays" -o %r
prints "afterok:$slow(unfulfilled),afterok:$array(unfulfilled)" squeue -h -j "$chain" -o %E
prints "JobHeldUser" squeue -h -j "$held" -o %r
if as ann slurm scontrol release "$held" 2>/dev/null; then false; fi

import --queue-back >back.log
prints 'it is still in Slurm, as of the last import' sh -c 'squeue -h -t all -o %k | sort -u'
prints "JobHeldUser" slurm squeue -h -j "$held" -o %r
prints 'an "old" text' slurm squeue -h -j "$begins" -O admin_comment:0
prints "${partly}_1" sh -c 'slurm squeue -h -r -o "%i %Q" | sed -n "s/_1 0$/_1/p"'

start_agent n0
start_agent n1
for ((i = 0; i < 60; i++)); do submit job.sh; done >stream.txt &
stream=$!
for delay in 0.05 0.1 0.15 0.2 0.25 0.3 0.4 0.5 0.6 0.8 1; do
	timeout -s KILL $delay rowel import slurm --live --yes --only queue >>killed.log &
	timeout -s KILL $delay rowel import slurm --live --yes --only queue >>killed.log || true
	wait $! || true
done 2>>killed.log
wait $stream
exits 1 import --only queue >second.log
new=$(as ann sbatch --parsable -d "afterany:$slow" job.sh)
((new >= 69000000))
if as ann sbatch -d afterany:999 job.sh 2>/dev/null; then false; fi
eventually grep -qx "$components" work/ran
prints "" sed -n "/^\(${array}_2\|$chain\|$single\|$new\)$/p" work/ran

rm work/block
exits 1 import --only dependencies,queue --follow --interval 1s >follow.log 2>&1
as ann scontrol release "$held"
scontrol release "${partly}_1"
left() { prints "$(printf '%s\n' "$never" "$begins" "$pinned" "$stays")" squeue -h -S i -o %i; }
eventually left
prints DependencyNeverSatisfied squeue -h -j "$never" -o %r
diff -u <(sort work/ran) <(
	printf '%s\n' "$array"_{1..4} "$corresponding"_{1..4} "$partly"_{0..2} "$slow" "$odd" "$chain" "$last" "$single" "$held" \
		"$components" "$new" | cat - stream.txt | sort
) >&2
prints $'one|"2"|x=\'1\'\nY=two\\||0027|a -n 2|b=c|'"$site/work/a dir||a=1"$'\nb=2|' cat "work/a dir/o $odd.txt"
grep -q '|4|' "work/slurm-${array}_4.out"
grep -q "from a step" "work/slurm-$last.out"
