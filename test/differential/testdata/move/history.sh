#!/bin/bash
# Imports varied finished jobs, and compares sacct and sreport.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"
sql() { mariadb --no-defaults -S /run/db.sock -N slurm_acct_db -e "$1"; }
submit() { as "$1" slurm sbatch --parsable -o /dev/null "${@:2}"; }
state() { eventually prints "$2" slurm squeue -h -j "$1" -o %T; }
recorded() {
	eventually prints "" slurm squeue -h
	eventually prints 0 sql 'select (select count(*) from site_job_table where !time_end or nodes_alloc and tres_alloc != "" and !time_eligible)
		+ (select count(*) from site_step_table where !time_end)'
}
import() { rowel import slurm --live --only history --slurm-bin /usr/bin --yes; }

rule=$(printf -- -%.0s {1..80})
printf '#!/bin/sh\ncat <<END\nBatch Script for 2\n%s\nEND\nsrun -n2 sleep 1; srun -n1 false; exit 3' "$rule" >work/steps.sh
slurm scontrol -Q create reservation ReservationName=booked Nodes=n0 Users=ann StartTime=now Duration=60 >/dev/null
submit ann -N2 -J $'a|b\n7|"c" \'d\'' --comment=$'x=1|\ny' -t 90 steps.sh
submit bob -N2 -n3 --gpus=3 --mem=1536M -L matlab:2 --qos=fast --wckey=key --wrap 'sleep 2; kill -9 $$'
submit cy -a 1-3 --wrap 'srun true'
submit ann --reservation=booked --wrap true
slurm scancel "$(submit bob -a 0-20:2%2 -H --wrap true)" "$(submit cy -b now+1hour --wrap true)"
submit ann -n1 : -n2 --wrap 'srun true : true'
as bob slurm srun -n2 true
paused=$(submit cy --wrap 'touch started; sleep 4') requeued=$(submit ann --wrap 'sleep 600')
eventually test -e work/started && slurm scontrol suspend "$paused" && sleep 2 && slurm scontrol resume "$paused"
state "$requeued" RUNNING && slurm scontrol requeue "$requeued"
state "$requeued" PENDING && as ann slurm scancel "$requeued"
recorded

# Copies of job 2 that ran on three days of the last year, with reused IDs and a user who no longer exists.
past=$(($(date +%s) / 86400 * 86400 - 200 * 86400))
copy() { # ID SECONDS UID
	sql "create temporary table t select * from site_job_table where id_job = 2 order by time_submit desc limit 1;
		update t set job_db_inx = 0, id_job = $1, id_user = $3, time_submit = $past + $2, time_eligible = time_submit + 5,
			time_start = time_submit + 60, time_end = time_start + 9000 + $1; insert into site_job_table select * from t"
}
for i in {1..12}; do copy "$i" $((i * 14400)) $((i % 4 ? 2002 : 2999)); done

slurm sacctmgr -P show qos >qos.txt
rowel import slurm slurm.conf --accounts accounts.cfg --qos qos.txt --port 7817 >import.log
start_controller
rowel apply --yes rowel-import/spec.hcl >apply.log
import >first.log
prints 'Changes made: 0, not imported: 0' import

# Slurm's waiting time of a job that never started keeps growing, and Rowel prints a newline in a text as "?".
fields=$(slurm sacct -e | xargs -n1 | grep -vxE 'Reserved|ResvCPU.*|JobName|Comment|SubmitLine|NCPUS|Planned.*' | paste -sd,)
compare() {
	same sacct -aP -S 2020-01-01 -o "$fields"
	same sacct -aPD -S 2020-01-01 --noconvert -o "$fields"
	same sacct -aP -S 2020-01-01 --units=G -o jobid,reqmem,alloctres,maxrss,maxvmsize,maxdiskread,tresusageintot
	same sacct -PD -j "$(seq -s, 30)" -o "$fields"
}
compare
same sacct -P -j 2,3,4 -o jobname,comment,submitline
# For a job that never started, Slurm has no CPUs, and an overflow as its planned time.
same sacct -aP -S 2020-01-01 -E now -s CD,F -o jobid,ncpus,planned,plannedcpu,plannedcpuraw
[[ $(sacct --json -j 1) == *'"x=1|\ny"'* ]]
day() { date -d "@$((past + $1))" +%FT%T; }
same sacct -a -S "$(day 86400)" -E "$(day 172800)"
same sacct -aX -S 2020-01-01 -E now -s F,RQ,CA -o jobid,state%20,elapsed
same sacct -aX -S now-1day -A lab -N n2 -o jobid,nodelist
same sacct -j 1.1,3_2.batch -S now-1day -o jobid,maxrss,state
joined() { "$@" | tr -d '\n'; } # Rowel ends each text with a newline, as Slurm did before 24.11
texts() { diff <(joined slurm sacct "$@") <(joined sacct "$@") >&2; }
texts -B -j 1,2,3 -S now-1day
texts --env-vars -j 2 -S now-1day
texts -B -j 1 -S "$(day 0)" -E "$(day 86400)"
[[ $(as ann sacct -B -j 1) == *"srun -n1 false"* && $(as cy sacct -B -j 1) != *srun* ]]

sql "update site_event_table set time_start = $past - 3600 where node_name = '' order by time_start limit 1"
slurm sacctmgr -i rollup "$(day 0)" "$(day 259200)" >rollup.log
for tres in cpu mem billing gres/gpu; do
	options=(-nP -t seconds -T "$tres") period=(start="$(day 18000)" end="$(day 162000)")
	same sreport "${options[@]}" cluster AccountUtilizationByUser "${period[@]}"
	same sreport "${options[@]}" user TopUsage "${period[@]}"
	# Rowel has no column "Total Count".
	diff <(slurm sreport "${options[@]}" job SizesByAccount "${period[@]}" | cut -d'|' --complement -f8) \
		<(sreport "${options[@]}" job SizesByAccount "${period[@]}") >&2
done

# A job that runs during a pass, one that slurmdbd records late, and a record that changes.
running=$(submit bob --wrap 'srun sleep 600')
state "$running" RUNNING
prints 'Changes made: 0, not imported: 0' import
slurm scancel "$running"
recorded
copy 500 7200 2001
slurm sacctmgr -iQ modify job jobid="$paused" set AdminComment=late >/dev/null
[[ $(import) == *"import 3"* ]]
sql "update site_job_table set time_eligible = time_eligible + 1 where id_job = 500"
[[ $(import) == *"import 1"* ]]
compare

# The cancelled copy of a job that has moved is skipped, and only an admin can import.
moved=$(submit ann -H --wrap true)
slurm scontrol update job="$moved" AdminComment='moved-to-rowel:cluster=x,hold=0,age=0,priority=1;'
slurm scancel "$moved"
eventually prints "CANCELLED by 0" slurm sacct -nPX -j "$moved" -o state
prints 'Changes made: 0, not imported: 0' import
[[ $(as ann rowel import slurm --live --only history --slurm-bin /usr/bin --yes 2>&1) == *"admin role"* ]]
