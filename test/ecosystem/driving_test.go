package ecosystem

import "testing"

// The output is that of Slurm 24.11.
func TestProgramsDriveSallocAndSrunThroughPipes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, interactiveSpec, []string{"n0", "n1"})
	c.want(t, `as_nobody salloc --no-shell -N2 2>&1 | grep ready; scancel 1; over 1
as_nobody salloc -Q -n2 2>/dev/null <<'END'
echo $SLURMD_NODENAME
exit 3
END
echo $?
as_nobody salloc -n2 2>/dev/null <<<'echo no exit'; squeue -h -t R
echo 'echo piped' | as_nobody srun --pty bash 2>&1
as_nobody srun -n2 --pty sh -c 'echo out; echo err >&2' </dev/null 2>/dev/null
for option in -o -e -i; do as_nobody srun $option file --pty bash 2>&1 | grep -c 'incompatible with --pty'; done
as_nobody salloc -Q <<<'touch up; until [ -e attached ]; do sleep 0.1; done' 2>/dev/null &
appears up; as_nobody sattach --layout "$(squeue -hs -o %i)" | grep -cm1 n0; touch attached; wait`,
		`salloc: Nodes n[0-1] are ready for job
n0
3
no exit
srun: error: Not using a pseudo-terminal, disregarding --pty option
piped
out
out
1
1
1
1
`)
}

// signalled starts a task that reports SIGINT and SIGTERM and runs on, and one that exits 0 whenever they arrive.
const signalled = `set -m
stays='trap "touch INT" INT; trap "touch TERM" TERM; touch up0; until [ -e done ]; do sleep 0.1; done'
exits='trap "" INT TERM; touch up1; exit 0'
srun -N2 sh -c "if [ \$SLURM_PROCID = 0 ]; then $stays; else $exits; fi" 2>errors &
appears up0; appears up1
`

func TestSrunListsTasksOnInterruptAndKillsThemAfterTerm(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0", "n1"}).want(t, signalled+`
		answered() { [ "$(grep -c 'one more within' errors)" = $sent ]; }
		lists() { kill -INT $!; ((sent += 1)); eventually answered; sleep 1.1; grep -q 'task 1: exited' errors; }
		eventually lists; tail -n3 errors
		kill -TERM $!; wait $!; echo $?; ls INT TERM; grep -c 'after SIGTERM' errors`,
		"srun: interrupt (one more within 1 sec to abort)\nsrun: StepId=1.0 task 0: running\nsrun: StepId=1.0 task 1: exited\n137\nTERM\n1\n")
}

// The epilog sends its signal between the end of the step and the release of the job.
func TestInterruptAfterAnAbortKeepsTheTasksExitCode(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0"}).want(t, `set -m
		printf '#!/bin/sh\nsleep 0.2; kill -INT $PPID' >epilog; chmod +x epilog
		srun --epilog=./epilog sh -c 'touch up; exec sleep 600' 2>errors &
		appears up
		aborted() { grep -q forcing errors || ! kill -INT $!; }
		eventually aborted
		wait $!; echo $?`, "137\n")
}

func TestBatchScriptHasItsOwnPID(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0"}).want(t, `users_job <<<'[[ $SLURM_TASK_PID == $$ ]] && echo same'`, "same\n")
}

func TestUserIsAddedDespiteAForeignDefaultAccount(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0"}).want(t, `sacctmgr -i add account a,b,other >&2
		sacctmgr -i add user ann Account=a,b DefaultAccount=other 2>&1 | grep -c 'not associated'
		sacctmgr -nP show user ann format=user,defaultaccount`, "1\nann|a\n")
}

func TestFiltersFindNamesInCapitals(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec, []string{"n0"})
	c.want(t, `{ sacctmgr -i add account ABC1; sacctmgr -i add qos FAST; sacctmgr -i add user root Account=ABC1 QOS=FAST; } >&2
		for _ in 1 2 3; do sbatch -A ABC1 -q FAST --wrap 'sleep 600' >&2; done
		squeue -h -A ABC1 -q FAST -Si -o %i | xargs
		sacct -nX -A ABC1 -q FAST -o jobid | xargs
		scancel -A ABC1 -q FAST 1; over 1
		scancel -v -A ABC1 -q FAST 2; over 2
		scancel -A ABC1; over 3`, "1 2 3\n1 2 3\n")
}

func TestNodeListLongerThanTheCountOffersAChoice(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec, []string{"n0", "n1", "n2", "n3"})
	c.want(t, `sbatch -w n1 --exclusive --wrap 'sleep 600' >&2
		nodes() { users_job "$@" <<<'echo $SLURM_JOB_NODELIST'; }
		nodes -N1 -w n1,n3
		nodes -N1-2 -w 'n[1-3]'
		nodes -N1 -w 'n[1-3]' -x n2
		nodes -N1-3 -w n0,n3 --use-min-nodes
		nodes -N1,3 -w n0,n2
		sbatch -N1 -w 'gone[1-2]' --wrap true 2>&1 | grep -cm1 'Requested node configuration is not available'
		users_job -N3 <<<'srun -N1 -n1 -w n2,n3 --exact sh -c "printenv SLURMD_NODENAME; touch up; until [ -e done ]; do sleep 0.1; done" &
			appears up; srun -N1 -n1 -w n2,n3 printenv SLURMD_NODENAME; touch done; wait'`,
		"n3\nn[2-3]\nn3\nn[0,3]\nn[0,2-3]\n1\nn2\nn3\n")
}
