#!/bin/bash
# Runs the commands of the cut-over as release 0.4.0 documents it, and of
# docs/maintenance.md while users submit jobs. Each job must run exactly once.
# shellcheck source=test/differential/testdata/move.sh
# shellcheck disable=SC2016,SC2317 # the jobs expand their variables, and the manual and eventually call the functions
. "$TESTDATA/move.sh"
mount -t tmpfs -o mode=755 tmpfs /opt
mount -t tmpfs -o mode=755 tmpfs /etc/profile.d

step() { # HEADING
	local commands
	commands=$(blocks "$TESTDATA/move/by-hand.md" "$1")
	[[ $commands ]]
	echo "== $1" >>steps.log
	eval "${commands/--follow/--follow --interval 1s}" >>steps.log
}

# All machines are this one. A node reboots by restarting its agent.
ssh() {
	local host=$1
	eval "${*:2}"
}
rm() { command rm -f "$@"; }
systemctl() {
	case "$1 $3" in
	'disable slurmd') [[ ! -e /run/$host.pid ]] || kill "$(cat "/run/$host.pid")" ;;
	'enable slurmd') slurmd -N "$host" ;;
	'disable rowel-agent') mv "$host.runs" "$host.stopped" && kill "$(cat "$host.pid")" ;;
	'enable rowel-agent') [[ -e $host.runs ]] || { touch "$host.runs" && supervise "$host" >/dev/null 2>&1 & } ;;
	esac
}
supervise() {
	while [[ -e $1.runs ]]; do
		start_agent "$1" "command \"reboot\" { argv = [\"/bin/sh\", \"-c\", \"kill \$(cat $site/$1.pid)\"] }"
		echo $! >"$1.pid"
		wait $! || true
	done
}

cat >work/job.sh <<'END'
#!/bin/bash
id=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
echo "$id" >>ran
srun -n1 echo "$id of $USER with $PROJECT"
while [[ -e block && $SLURM_JOB_NAME == long ]]; do sleep 0.2; done
END
install -m 666 /dev/null work/ran
touch work/block
# A user's new login, which has Slurm's commands until the profile says otherwise.
login() { as "$1" env PATH=/usr/bin:/bin PROJECT="$1's project" sh -c '. /etc/profile.d/rowel.sh; exec "$@"' - "${@:2}"; }
touch /etc/profile.d/rowel.sh
submit() { login "$1" sbatch --parsable "${@:2}" job.sh | tee -a submitted; }
count() { "$@" | wc -l; }

# The site as Slurm has it: history, usage, a budget, a faulty node, reservations, running jobs and a queue.
slurm sacctmgr -iQ modify account lab set GrpTRESMins=cpu=100000
for user in ann bob cy; do submit $user -n2 --wait >/dev/null; done
cp work/slurm-1.out first.out
slurm scontrol update NodeName=n3 State=DRAIN Reason='bad DIMM'
slurm scontrol -Q create reservation ReservationName=course StartTime=now+3days Duration=60 Nodes=n0 Users=cy Flags=WEEKLY >/dev/null
slurm scontrol -Q create reservation ReservationName=tools StartTime=now+1day Duration=60 Licenses=matlab:2 Flags=ANY_NODES Users=ann >/dev/null
long=$(submit ann -J long -w n2 -c4)
eventually grep -qx "$long" work/ran
chain=$(submit ann -d "afterok:$long")
array=$(submit bob -a 1-3 -d "afterany:$chain")
later=$(submit cy --begin=now+1day)

step '# Cut-over'
step '## 1.'
start_controller
step '## 2.'

while [[ ! -e enough ]] && sleep 0.3; do
	submit bob >/dev/null
	as cy env PROJECT="cy's project" slurm sbatch --parsable job.sh >>submitted # a shell from before the cut-over
done &
stream=$!
step '## 3.'
eventually prints 3 count slurm sinfo -h -N -p main -t drained
step '## 4.'
step '## 5.'
[[ -e n0.runs && ! -e n2.runs ]]
eventually grep -q '^[0-9]\{7,\}$' work/ran
# shellcheck disable=SC2154 # the manual sets it
kill -KILL "$follow"
step '## 4.'
eventually prints "afterok:$long(unfulfilled)" squeue -h -j "$chain" -o %E
touch enough
wait $stream
rm work/block
eventually prints 4 count slurm sinfo -h -N -p main -t drained
step '## 5.'
eventually prints 4 count sinfo -h -N -p main
step '## 6.'

eventually prints "$later" squeue -h -o %i
expected() { grep -vx "$array\|$later" submitted | cat - <(printf '%s\n' "$array"_{1..3}) | sort; }
diff -u <(expected) <(sort work/ran) >&2
cmp first.out work/slurm-1.out
prints "$chain of ann with ann's project" cat "work/slurm-$chain.out"
prints 'bad DIMM' sinfo -h -n n3 -p main -o %E
prints $'course\ntools' sh -c 'scontrol -o show reservation | sed "s/ReservationName=//; s/ .*//"'
same sacct -nP -j "1,2,3,$long" -o JobID,User,Account,State,ExitCode,Start,End,AllocCPUS,NodeList
diff -u <(expected) <(sacct -a -X -nP -S now-1day -s CD -E now -o JobID | sort) >&2

# The site's first maintenance, which begins at once.
started() { scontrol show node 'n[1-2]' | grep -o 'SlurmdStartTime=[^ ]*'; }
rebooted() { ! started | grep -qxF "$before"; }
before=$(started)
while read -r -u 3 line; do
	[[ $line != *'once they have rebooted' ]] || eventually rebooted
	eval "${line/now+2days/now}" >>steps.log
done 3< <(blocks "$TESTDATA/../../../docs/maintenance.md" '# Scheduled')
prints 2 grep -cx "$(uname -r)" steps.log

step '## The way back'
touch /etc/profile.d/rowel.sh
prints "$later InSlurm" squeue -h -o '%i %r'
slurm scontrol update JobId="$later" StartTime=now
eventually grep -qx "$later" work/ran
submit ann --wait >/dev/null
prints 'bad DIMM' slurm sinfo -h -n n3 -p main -o %E
prints '' sh -c 'sort work/ran | uniq -d'
