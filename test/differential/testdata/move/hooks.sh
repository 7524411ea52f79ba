#!/bin/bash
# The same hooks run under both systems. Rowel's must get Slurm's variables, and find Rowel's commands, not /usr/bin's.
# shellcheck source=test/differential/testdata/move.sh
. "$TESTDATA/move.sh"

mkdir -p /run/hooks/prolog.d
install -d -m 1777 /run/seen
hook() { # PATH, with its commands on standard input
	# shellcheck disable=SC2016 # the hook expands it
	cat <(printf '#!/bin/bash\n' && cat <<<'note() { env >"/run/seen/$1"; }') - | install /dev/stdin "/run/hooks/$1"
}
for name in 10-a 20-b; do
	hook prolog.d/$name <<'END'
note "prolog-$SLURMD_NODENAME"
echo "${0##*/}" >>"/run/seen/order-$SLURMD_NODENAME"
[[ ! -e /run/fail-$SLURMD_NODENAME ]]
END
done
hook epilog <<'END'
note "epilog-$SLURMD_NODENAME"
squeue -h -u "$SLURM_JOB_USER" -w "$SLURMD_NODENAME" -t running | wc -l >"/run/others-$SLURM_JOB_ID"
END
hook task <<'END'
note "$SLURM_SCRIPT_CONTEXT-${SLURM_STEP_ID:-batch}"
END
hook jobcomp <<<'note jobcomp; squeue --help >/run/help-jobcomp'
hook mail <<<'note mail; squeue -h -t all -o %j >/run/jobs-mail'
sed -i 's|^MailProg=.*|MailProg=/run/hooks/mail\nJobCompType=jobcomp/script\nJobCompLoc=/run/hooks/jobcomp|' slurm.conf
slurm scontrol shutdown slurmctld
# shellcheck disable=SC2317 # eventually calls it
stopped() { [[ -z $(ss -Hltn 'sport = 6817') ]]; }
eventually stopped
slurmctld

rowel import slurm slurm.conf --accounts accounts.cfg --qos qos.txt --port 7817 >import.log
block() { sed -n "/^$1 /,/^}/p" "rowel-import/$2"; }
daemon ctl controller < <(for name in api mail command; do block $name controller.hcl; done | sed 's/":/"127.0.0.1:/')
eventually rowel apply --yes rowel-import/spec.hcl >apply.log
for node in n0 n1; do
	daemon $node agent < <(block agent agent-n0.hcl | sed '/control_groups/d; s/spool_dir.*/control_groups = "off"/' && block hooks agent-n0.hcl)
done
eventually prints 2 sinfo -h -p main -t idle -o %D
eventually prints 2 slurm sinfo -h -p main -t idle -o %D

for system in slurm env; do
	(
		ulimit -S -c 77 -n 500 -d 4000000
		as ann $system sbatch -Q -N2 -t5 -J "by-$system" -C ib -L matlab --comment 'a b' -o out -e err --mail-type=END,FAIL \
			--wrap 'ulimit -c | grep -cx 77; ulimit -n; ulimit -d; srun -N1 -n1 sh -c "ulimit -n; exit 5"; exit 3'
	)
	for file in epilog-n0 epilog-n1 mail jobcomp; do eventually test -s /run/seen/$file; done
	eventually prints "" $system squeue -h
	cp work/out /run/seen/limits
	mv /run/seen $system.seen && install -d -m 1777 /run/seen
done
for file in limits order-n0 order-n1; do diff -u {slurm,env}.seen/$file; done
grep -qx by-env /run/jobs-mail
grep -q rowel /run/help-jobcomp

# Values that differ between any two runs or by design, and variables of Slurm's own daemons and of srun.
varying='.*(_TIME|_PID|_PORT|_HOST|_IPADDR|_CPU_BIND.*|_DISTRIBUTION|_LICENSES|_RSS|_PRIO_PROCESS)|PATH|PWD|TMPDIR|_|SHLVL'
varying+='|SUBMIT|START|END|ELIGIBLE|(SLURM_)?JOB_?NAME|DB_FLAGS|SLURM_JOB_GID' # a task's hook gets the GID 0 from Slurm
private='(SLURMD|SRUN)_DEBUG|SLURM_(WORKING_CLUSTER|NODE_ALIASES|STEP_LAUNCHER_PORT|.*_PACK_GROUP_0|OOM_KILL_STEP)'
private+='|.*(HYDRA_.*|_plm_slurm_args)' # they make mpirun pass --external-launcher; Rowel recognizes its daemons
sed -i /^SLURM_TASK_PID=/d slurm.seen/prolog_task-batch # see docs/nodes.md
status=0
for file in slurm.seen/*; do
	while IFS='=' read -r name value; do
		got=$(grep "^$name=" "env.seen/${file##*/}" || true)
		if [[ $got != "$name=$value" && ! ($got && $name =~ ^($varying)$) ]]; then
			echo "${file##*/}: Slurm gives $name=$value, Rowel ${got:-nothing}" >&2
			status=1
		fi
	done < <(grep '=' "$file" | grep -Ev "^($private)=")
done

# The epilog of a user's job sees the other job on its node.
long=$(as ann sbatch --parsable -w n0 --wrap 'sleep 600')
eventually prints RUNNING squeue -h -j "$long" -o %T
short=$(as ann sbatch --parsable --wait -w n0 --wrap true)
eventually prints 1 cat "/run/others-$short"
scancel "$long"
eventually prints 0 cat "/run/others-$long"

# A failed prolog on the second node drains that node, and holds the job.
touch /run/fail-n1
for system in slurm env; do
	id=$(as ann $system sbatch --parsable -N2 --wrap 'sleep 600')
	eventually prints n1 $system sinfo -h -p main -t drain -o %N
	eventually prints "PENDING 0" $system squeue -h -j "$id" -o '%T %Q'
done
exit $status
