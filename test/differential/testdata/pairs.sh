#!/bin/bash
# Runs each line of the file "requests" on an idle cluster, and writes what the job, its tasks and the listings show
# to facts.txt, as lines of "SEED COMMAND.KEY=VALUE".
# shellcheck disable=SC2016 # the scripts expand their own variables
set -f
ann() { USER=ann LOGNAME=ann setpriv --reuid ann --regid ann --clear-groups "$@"; }

while read -ra words; do scontrol -Q create reservation "${words[@]}" >/dev/null || exit; done <reservations

# probe KEY reports a task. The first also reports its variables, and the job if KEY is "step".
mkdir programs
cat >programs/probe <<'END'
#!/bin/bash
visible=${CUDA_VISIBLE_DEVICES#NoDevFiles} # Slurm unsets it instead
gpus=${visible:+${visible//[^,]/},}
{
	echo "$1.task$SLURM_PROCID=node $SLURM_NODEID, local $SLURM_LOCALID, ${#gpus} GPUs"
	if ((SLURM_PROCID == 0)); then
		env | sed -nE "s/^(SLURM_|GIVEN)/$1.&/p"
		echo "$1.directory=${PWD##*/}"
	fi
	if [[ $1$SLURM_PROCID == step0 ]]; then
		for field in State Name Partition Account QOS NumNodes NumCPUs NumTasks cpus-per-task MinMemory MinCpus TimeLimit \
			Feature Reservation Licenses Comment Dependency OverSubscribe Requeue ArrayTaskID tres-alloc tres-per-job \
			tres-per-node tres-per-task cpus-per-tres mem-per-tres; do
			names+=("$field") format+=$field:0\|,
		done
		squeue -h -j "$SLURM_JOB_ID" -O "${format%,}" | tr '|' '\n' | paste -d= <(printf 'squeue.%s\n' "${names[@]}") - | grep ^squeue
		scontrol -o show job "$SLURM_JOB_ID" | tr ' ' '\n' | sed -n '/=/s/^/scontrol./p'
	fi
} >"$FACTS/$1.$SLURM_PROCID"
END
cat >script <<'END'
#!/bin/bash
probe script
timeout 20 srun probe step || echo step.refused=yes >"$FACTS/step"
timeout 20 srun "$@" probe second || echo second.refused=yes >"$FACTS/second"
END
chmod 755 programs/probe script
export PATH=$PWD/programs:$PATH # with a path as the command, Slurm puts that into %x

# await waits until the process $1 and the queue are gone. It cancels a job that has waited for 4 s with a reason.
await() {
	local line since=
	while kill -0 "$1" 2>/dev/null || [[ $(squeue -h) ]]; do
		line=$(squeue -h -o '%t %r')
		[[ $line == PD* && $line != 'PD None' ]] || since=
		if ((SECONDS > ${since:=$SECONDS} + 4)); then
			echo "pending=${line#PD }" >"$FACTS/pending"
			scancel -u ann
		fi
		sleep 0.1
	done
	wait "$1" || [[ -e $FACTS/pending ]] || echo refused=yes >"$FACTS/refused"
}

top=$PWD
while read -r -u 3 seed command line; do
	export FACTS=$top/runs/$seed-$command
	mkdir -p "$FACTS/work/sub" && chmod -R 777 "$FACTS" && cd "$FACTS/work" || exit
	read -ra job <<<"${line%%-- *}"
	read -ra step <<<"${line#*-- }"
	if [[ $command == sbatch ]]; then
		ann sbatch -Q "${job[@]}" "$top/script" "${step[@]}" >../messages 2>&1 </dev/null &
	else
		ann srun "${job[@]}" probe step >../messages 2>&1 </dev/null &
	fi
	await $!
	echo "$seed $command" >>"$top/order"
done 3<requests
cd "$top" || exit

recorded() { [[ ! $(sacct -anP -S now-1day -o state) =~ RUNNING|PENDING ]]; }
sleep 2
for _ in $(seq 300); do if recorded; then break; else sleep 0.2; fi; done
columns=JobID,JobName,Partition,Account,QOS,State,ExitCode,AllocCPUS,ReqCPUS,NNodes,ReqNodes,NTasks,ReqMem,ReqTRES,AllocTRES,Timelimit,Reservation,Constraints
while read -r -u 3 seed command; do
	cd "$top/runs/$seed-$command" || exit
	id=$(sed -n 's/^step.SLURM_JOB_ID=//p' step.0 2>/dev/null || sed -n 's/^script.SLURM_JOB_ID=//p' script.0 2>/dev/null)
	{
		find . -maxdepth 1 -type f ! -name messages -exec cat {} +
		echo "files=$(find work -type f | sort | paste -sd' ')"
		echo "messages=$(find messages work -type f -exec cat {} + | head -n 3 | paste -sd' ')"
		[[ ! $id ]] || sacct -P -j "$id" -o $columns |
			awk -F'|' 'NR == 1 { split($0, names); next } { split($1, id, "."); for (i = 2; i <= NF; i++) print "sacct" (id[2] == "" ? "" : "." id[2]) "." names[i] "=" $i }'
	} | sed -E "s,$top/runs/$seed-$command,DIR,g; s,$top,SITE,g; /Std(Out|Err)=|^files=/s/([-.])$id\b/\1ID/g; /Std(Out|Err)=|^files=/s/-${id}_/-ID_/g; s/^/$seed $command./"
done 3<order >facts.txt
