package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/test/testenv"
)

// stepCase is a batch script for a job of three nodes, each with two tasks, four CPUs, two GPUs and 1000 MiB.
type stepCase struct {
	options string // that it shows the effect of
	script  string
	want    string // its standard output, with single spaces for white space
}

// stepPrelude defines what the scripts share. "show VARIABLE OPTIONS" prints a variable of each task, by rank.
const stepPrelude = `#!/bin/bash
show() { v=$1; shift; srun "$@" bash -fc "echo \$SLURM_PROCID \${$v-unset}" | sort -n | cut -d' ' -f2-; }
await() { for _ in $(seq 600); do eval "$1" && return; sleep 0.05; done; echo "timeout: $1"; }
# hold OPTIONS starts a step that runs until release.
hold() { rm -f up stop; srun "$@" sh -c 'touch up; until [ -e stop ]; do sleep 0.05; done' & await '[ -e up ]'; }
release() { touch stop; wait; }
busy() { srun -I "$@" true 2>&1 | grep -q 'nodes are busy' && echo busy || echo free; }
`

var stepCases = []stepCase{
	{"nodes ntasks", `show SLURMD_NODENAME; show SLURMD_NODENAME -N2 -n3`, "n1 n1 n2 n2 n3 n3 n1 n1 n2"},
	{"ntasks-per-node", `show SLURMD_NODENAME --ntasks-per-node=1; show SLURM_GTIDS -N1 --tasks-per-node=3`, "n1 n2 n3 0,1,2 0,1,2 0,1,2"},
	{"nodelist nodefile exclude relative", `echo n2 >f; for o in -wn3 -Ff -xn[1-2] -r1; do show SLURMD_NODENAME -n1 "$o"; done`, "n3 n2 n3 n2"},
	{
		"distribution",
		`for m in cyclic plane=2 block,pack; do show SLURM_NODEID -n5 -N1-2 -m $m; done; show SLURMD_NODENAME -m arbitrary -w n3,n1,n3
		printf 'n2*2\nn1\n' >hosts; SLURM_HOSTFILE=hosts show SLURMD_NODENAME`,
		"0 1 0 1 0 0 0 1 1 0 0 0 0 0 1 n3 n1 n3 n2 n2 n1",
	},
	{"cpus-per-task tres-per-task", `show SLURM_CPUS_ON_NODE -n1; show SLURM_CPUS_ON_NODE -n1 -c3; show SLURM_CPUS_ON_NODE -n1 --tres-per-task=cpu=2`, "4 3 2"},
	{"overcommit", `srun -N1 -n5 true || echo refused; srun -N1 -n5 -O echo x`, "refused x x x x x"},
	{
		"exact exclusive whole immediate",
		`one='-wn1 -n1 --mem=10 --gres=none'
		hold $one -c3 --exact; busy $one -c2 --exact; busy $one -c1 --exclusive; busy $one -c1 --exact --whole
		SLURM_EXIT_IMMEDIATE=9 srun -I $one -c2 --exact true; echo $?; release`,
		"busy free busy 9",
	},
	{
		"overlap oversubscribe external-launcher",
		`hold -c2 --exact; for o in --overlap --oversubscribe --external-launcher; do busy --exact $o; done; busy; release`,
		"free free free busy",
	},
	{
		"mem mem-per-cpu mem-per-gpu",
		`hold -wn1 -n1 -c1 --exact --mem=600 --gres=none
		for o in --mem=300 --mem=500 --mem-per-cpu=500 '-G1 --mem-per-gpu=500'; do busy -wn1 -n1 -c1 --exact $o; done
		release; srun --mem=2G true || echo refused`,
		"free busy busy busy refused",
	},
	{
		"gres gpus gpus-per-node gpus-per-task ntasks-per-gpu cpus-per-gpu",
		`for o in "" --gres=gpu:1 -G1 --gpus-per-node=1 --gpus-per-task=1 --ntasks-per-gpu=2; do show CUDA_VISIBLE_DEVICES -N1 -n2 $o; done
		show SLURM_STEP_GPUS -n1 --gres=none; show SLURM_CPUS_ON_NODE -n1 --exact -G1 --cpus-per-gpu=3
		one='-wn2 -n1 --exact --mem=10 --gres=gpu:1'; hold $one; show CUDA_VISIBLE_DEVICES $one; release
		srun --gres=gpu:3 true || echo refused`,
		"0,1 0,1 0 0 0 0 0 0 0 1 0 0 unset 3 1 refused",
	},
	{"time", `srun -t0:01 sleep 60 2>e; echo $?; grep -c 'CANCELLED AT .* DUE TO TIME LIMIT' e`, "143 1"},
	{"", `for p in $SLURM_JOB_PARTITION other; do srun -n1 -p $p true 2>&1 | grep -c "no effect"; done`, "0 1"},
	{"job-name", `show SLURM_JOB_NAME -n1 -J other`, "other"},
	{"export", `unset GOMAXPROCS; show GOMAXPROCS -N2 -n2; GOMAXPROCS=7 show GOMAXPROCS -N2 -n2`, "unset unset 7 7"},
	{"chdir", `srun -wn2 -n1 -D /dev pwd`, "/dev"},
	{
		"output error open-mode",
		`srun -n3 -o 'o%s-%t' -e e%N sh -c 'echo o$SLURM_PROCID; echo e >&2'; cat o0-2 en3; srun -n3 -o all.txt echo a
		srun -n1 -o all.txt --open-mode=append echo b; cat all.txt; srun -n1 -o all.txt echo c; cat all.txt
		srun -o none echo hidden; srun -o 4 printenv SLURM_PROCID; srun -l -n3 -o l%t echo x; cat l2; srun -o all.txt/%t true || echo failed`,
		"o2 e a a a b c 4 2: x failed",
	},
	{
		"input label",
		`echo a >i0; echo b >i1; srun -n2 -l -i i%t cat | sort; srun -n2 -i i0 cat; echo c | srun -l -i 5 cat; echo d | srun -i none cat`,
		"0: a 1: b a a 5: c",
	},
	{
		"unbuffered",
		`srun -n2 sh -c 'printf a; touch $SLURM_PROCID; until [ -e 0 -a -e 1 ]; do sleep 0.05; done; sleep 0.1; echo b'
		srun -u -n2 sh -c 'printf x; until [ -e stop ]; do sleep 0.05; done' >u & await '[ "$(cat u)" = xx ]'; release`,
		"ab ab",
	},
	{
		"export export-file preserve-env",
		`export A=1; show A -wn2 -n1 --export=NONE; show B -wn2 -n1 --export=B=2; printf 'C=3\0' >f
		srun -wn2 -n1 --export-file=f /usr/bin/printenv C; show SLURM_NTASKS -n1; show SLURM_NTASKS -n1 -E`,
		"unset 2 3 1 6",
	},
	{
		"propagate",
		`ulimit -Sn 222; ulimit -Ss 4000; umask 027; srun -wn2 -n1 bash -c 'ulimit -s; umask; [ $(ulimit -n) != 222 ] && echo own'
		srun -wn2 -n1 --propagate=NOFILE bash -c 'ulimit -n'`,
		"4000 0027 own 222",
	},
	{"multi-prog", `printf '0 echo first\n1-3 echo %%o\n' >f; srun -l --multi-prog f | sort; srun -n5 --multi-prog f || echo refused`, "0: first 1: 0 2: 1 3: 2 refused"},
	{
		"het-group", // in an ordinary job
		`show SLURMD_NODENAME -n5 : -n1 -wn1; show SLURM_GTIDS --het-group=0,1 -n2; srun -N2 true : -N2 true || echo refused
		srun -n1 --export=ALL,A=a printenv A : -n1 -l -o b%t --export=ALL,A=b printenv A; cat b1; srun --het-group=1 true || echo refused
		for words in ': b' ': -f1' : ': -n1 echo part'; do srun -n1 echo a $words | sort; done; echo x:y | srun -n1 cut -d : -f2
		echo x:z >f; srun -n1 cut -d : -s f -f2; srun -n1 true : -wn2 -n1 ./missing || echo failed`,
		"n2 n2 n2 n3 n3 n1 0,1 0,1 2,3 2,3 refused a 1: b refused a : b a : -f1 a : a part y z failed",
	},
	{"mpi", `show PMI_SIZE -n2 --mpi=pmi2; SLURM_MPI_TYPE=none show PMI_SIZE -n2; srun --mpi=list | grep -c pmi2`, "2 2 unset unset 1"},
	{
		"kill-on-bad-exit wait",
		`t='[ $SLURM_PROCID = 5 ] && exit $0; sleep 60'; srun -K sh -c "$t" 3 2>e; echo $?; grep -c 'n3: task 5: Exited with exit code 3' e
		srun -W1 sh -c "$t" 0; echo $?; SLURM_KILL_BAD_EXIT=1 srun -K0 sh -c '[ $SLURM_PROCID = 0 ] && exit 1; sleep 0.3; echo on' | wc -l`,
		"143 1 137 5",
	},
	{
		"quit-on-interrupt disable-status",
		`for o in -X --quit-on-interrupt; do rm -f up; srun $o -wn2 -n1 bash -c 'trap "exit 2" INT; touch up; sleep 60 & wait' &
		await '[ -e up ]'; kill -INT $!; wait $!; echo $?; done 2>&1 | grep -x '[0-9]*'`,
		"2 143",
	},
	{
		"",
		`t='trap "" INT; touch up; until [ -e done ]; do sleep 0.1; done'; rm -f up done; srun -wn2 -n1 sh -c "$t" 2>e &
		await '[ -e up ]'; await '! kill -INT $!' 2>/dev/null; wait $!; grep -c forcing e | grep -c '^[1-9]'
		rm up; timeout -s INT 600 srun -wn2 -n1 sh -c "$t" 2>e &
		await '[ -e up ]'; kill -ALRM $!; await 'grep -q interrupt e'; touch done; wait $!; grep -c forcing e; rm done`,
		"1 0",
	},
	{"", `for i in 1 2; do srun printenv SLURM_SRUN_COMM_PORT | sort -u; done | sort -u | grep -c '^6[1-5]...$'`, "2"},
	{"", `scontrol -d show job $SLURM_JOB_ID | grep -o ' Nodes=n1 .*' | grep -o 'GRES=.*'`, "GRES=gpu:2(IDX:0-1)"},
	{
		"task-prolog task-epilog prolog epilog",
		`printf '#!/bin/sh\necho export A=$SLURM_PROCID\n' >tp; printf '#!/bin/sh\ntouch ended$SLURM_PROCID\n' >te
		printf '#!/bin/sh\necho hook $SLURM_STEP_ID "$@"\n' >h; chmod +x tp te h
		show A -n2 --task-prolog=./tp --task-epilog=./te; echo ended*; srun -n1 --prolog=./h --epilog=./h echo task`,
		"0 1 ended0 ended1 hook 1 echo task task hook 1 echo task",
	},
	{"verbose quiet", `srun -v -n1 true 2>&1 | grep -c 'on node n1: task 0'; srun -N3 -n1 true 2>&1 | wc -l; srun -Q -N3 -n1 true 2>&1 | wc -l`, "1 1 0"},
	{
		"ignore-signals",
		`srun --ignore-signals=HUP -n1 bash -c 'trap "exit 4" USR1; touch up; sleep 60 & wait' &
		await '[ -e up ]'; kill -HUP $!; kill -USR1 $!; wait $!; echo $?`,
		"4",
	},
	{
		"bcast compress send-libs bcast-exclude",
		`srun -wn2 -n1 --bcast=a --compress --send-libs echo copied; echo a*
		srun -n2 --bcast=b --send-libs --bcast-exclude=NONE cat /proc/self/maps | grep -o b_libs/libc.so | uniq`,
		"copied a b_libs/libc.so",
	},
	{"pty", `script -qec "srun --pty -wn2 sh -c 'test -t 0 && echo terminal'" /dev/null | grep -ao terminal`, "terminal"},
	{"jobid", `env -i PATH=$PATH ROWEL_ADDR=$ROWEL_ADDR srun --jobid=$SLURM_JOB_ID --overlap -n3 printenv SLURMD_NODENAME | sort`, "n1 n2 n3"},

	{"", `srun bash -c '[ $SLURM_TASK_PID = $$ ] && echo same' | uniq -c; show SLURM_TASKS_PER_NODE -N2 -n3 | uniq`, "6 same 2,1"},
	{"", `srun -wn2 -n1 srun -wn1,n3 -n2 printenv SLURM_STEP_ID SLURMD_NODENAME | sort`, "1 1 n1 n3"},
	{"", `srun yes | head -1; echo ${PIPESTATUS[0]}`, "y 141"},
	{"", `SLURM_NTASKS=2 SRUN_CPUS_PER_TASK=3 SLURM_LABELIO=1 srun printenv SLURM_CPUS_ON_NODE | sort`, "0: 3 1: 3"},
	{
		"", // a killed srun leaves no task, and no resources held
		`srun -c2 --exact sh -c 'echo $$ >pid$SLURM_PROCID; exec sleep 60' & await '[ $(cat pid* | wc -l) = 6 ]'; kill -9 $!
		for p in $(cat pid*); do await "! kill -0 $p"; done; busy -c2 --exact`,
		"free",
	},
}

// stepRuleCases show the rules that apply without any option.
var stepRuleCases = []stepCase{
	{"", `hold -N3; busy; busy --overlap; release`, "busy free"},
	{"", `show SLURMD_NODENAME -wn3 -n2; show SLURM_STEP_NODELIST -n2 | uniq`, "n1 n3 n[1-2]"},
	{"", `srun nosuch; echo $?; srun -O -n11 -l echo x | grep -c '^ 3: x'; srun -u -n1 sh -c 'test -t 1 && echo terminal'`, "2 1 terminal"},
	{"", `srun -n1 sh -c 'sleep 60 & echo $! >pid'; await "! kill -0 $(cat pid)"; echo gone`, "gone"},
	{"", `srun -n3 sh -c 'exit $((SLURM_PROCID == 1))' 2>&1`, "srun: error: n2: task 1: Exited with exit code 1"},
	{"", `srun -wn2 -n1 -D /no/such pwd 2>e || echo failed; grep -cm1 /no/such e`, "failed 1"},
}

// stepCluster starts three nodes, and returns the directory of the Slurm commands.
func stepCluster(t *testing.T) (c *cluster, commands string) {
	t.Helper()
	c = newCluster(t, 1, "")
	for i := range 3 {
		c.addAgent(fmt.Sprint("n", i+1), 4, `gres = "gpu:2"`, `control_groups = "off"`)
	}
	commands = filepath.Join(c.dir, "bin")
	c.rowel("slurm-links", commands)
	return c, commands
}

// runScript runs a script in a directory of its own, and returns its output and error.
func runScript(t *testing.T, c *cluster, commands, script string, options ...string) (stdout, stderr string) {
	t.Helper()
	dir := t.TempDir()
	options = append([]string{"submit", "--wait", "-t2", "-D", dir, "-o", "stdout", "-e", "stderr"}, options...)
	_, problem, _ := cli(t, c, stepPrelude+"PATH="+commands+":$PATH\n"+script+"\n", options...)
	out, _ := os.ReadFile(filepath.Join(dir, "stdout"))
	errors, _ := os.ReadFile(filepath.Join(dir, "stderr"))
	return strings.Join(strings.Fields(string(out)), " "), problem + string(errors)
}

var stepJob = []string{"-N3", "--ntasks-per-node=2", "--mincpus=4", "--gres=gpu:2", "--mem=1000"}

func TestStepOptionsHaveTheirEffect(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, cases := range map[string][]stepCase{"options": stepCases, "rules": stepRuleCases} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, commands := stepCluster(t)
			for _, test := range cases {
				if got, stderr := runScript(t, c, commands, test.script, stepJob...); got != test.want {
					t.Errorf("%s\ngot  %s\nwant %s\n%s", test.script, got, test.want, stderr)
				}
			}
		})
	}
}

// testedElsewhere are the options whose effect on tasks the tests of CPU binding, memory, containers, sessions and site options show.
var testedElsewhere = []string{
	"cpu-bind", "cpu_bind", "mem-bind", "gpu-bind", "tres-bind", "hint", "threads-per-core", "ntasks-per-core",
	"ntasks-per-socket", "extra-node-info", "oom-kill-step", "x11", "interactive", "policy-hint",
}

// TestNoStepOptionIsIgnored fails for an option that no case covers, unless srun says that it is not for steps.
func TestNoStepOptionIsIgnored(t *testing.T) {
	t.Parallel()
	covered := slices.Clone(testedElsewhere)
	for _, test := range stepCases {
		covered = append(covered, strings.Fields(test.options)...)
	}
	options := batch.Options()
	for i, o := range options {
		if o.Lacks != "" || !o.At(batch.OnRun) || slices.Contains(covered, o.Name) || strings.Contains(o.Name, "container-") {
			continue
		}
		warned := slices.ContainsFunc([]string{"1", "a=b", "yes", "off", "now", "afterok:1", "END", "disable-binding"}, func(value string) bool {
			r := batch.NewStep(time.Now(), nil)
			if r.Apply([]batch.Setting{{Option: &options[i], Value: value}}) != nil {
				return false
			}
			s, err := r.Step([]string{"true"}, batch.Submitter{})
			return err == nil && len(s.Notes) == 1 && strings.Contains(s.Notes[0], "--"+o.Name+" ")
		})
		if !warned {
			t.Errorf("no case shows the effect of srun --%s on a step, and srun does not warn about it", o.Name)
		}
	}
}

// TestSignalsReachEachTaskOnce counts the signals of a job-wide signal, and the SIGTERM of a cancel.
func TestSignalsReachEachTaskOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, commands := stepCluster(t)
	const script = `trap : USR2
cat >task <<'E'
for s in USR1 USR2 TERM; do trap "echo $s >>got" $s; done
echo >>up; while :; do sleep 0.02 & wait; done
E
srun -n3 bash task & await '[ "$(wc -l <up)" = 3 ]'
sleep 60 & helper=$!
scancel -s USR1 $SLURM_JOB_ID; await '[ $(grep -c USR1 got) -ge 3 ]'; kill -0 $helper && echo spared
trap '' USR2; scancel -f -s USR2 $SLURM_JOB_ID; await '[ $(grep -c USR2 got) -ge 3 ]'
scancel $SLURM_JOB_ID; sleep 60`
	got, stderr := runScript(t, c, commands, "cd "+c.dir+"\n"+script, "-N3")
	log, _ := os.ReadFile(filepath.Join(c.dir, "got"))
	want := strings.Fields("TERM TERM TERM USR1 USR1 USR1 USR2 USR2 USR2")
	if signals := sortedLines(string(log)); got != "spared" || !slices.Equal(signals, want) {
		t.Errorf("the tasks got %v, and the script said %q\n%s", signals, got, stderr)
	}
}

// Each task holds a directory that is named after its GPU, until every other step has started or waits.
func TestConcurrentStepsNeverShareAGPU(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, commands := stepCluster(t)
	const script = `cat >task <<'E'
mkdir gpu$CUDA_VISIBLE_DEVICES || echo shared
echo $CUDA_VISIBLE_DEVICES >>started
until [ -e stop ]; do sleep 0.05; done
rmdir gpu$CUDA_VISIBLE_DEVICES
E
touch started errors
for i in 1 2 3 4; do srun -n1 --gpus=1 $options sh task 2>>errors & done
await '[ $(($(wc -l <started) + $(grep -c "step creation temporarily disabled" errors))) -ge 4 ]'
wc -l <started; release; wc -l <started`
	for options, want := range map[string]string{"": "1 4", "--exact --mem=10": "2 4"} {
		got, stderr := runScript(t, c, commands, "options='"+options+"'\n"+script, "-N1", "-n4", "--gres=gpu:2", "--mem=1000")
		if got != want {
			t.Errorf("with %q: got %q, want %q: the steps that started at once, and in all\n%s", options, got, want, stderr)
		}
	}
}

func TestStepIsKeptToItsMemory(t *testing.T) {
	testenv.Slow(t)
	testenv.Root(t, "create cgroups")
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	const script = `hog='x=$(head -c 60000000 /dev/zero | tr "\0" x); sleep'
%[1]s run --mem=30 bash -c "$hog 60; :" 2>e; echo $?; grep -c 'Out Of Memory: .* 30 MiB' e
%[1]s run --mem=400 bash -c "$hog 1.5; :"; echo $?`
	if got, stderr := runScript(t, c, "/nonexistent", fmt.Sprintf(script, rowel), "--mem=1000"); got != "137 1 0" {
		t.Errorf("got %q\n%s", got, stderr)
	}
}

func TestTaskOnAnotherNodeIsReportedAsOutOfMemory(t *testing.T) {
	testenv.Slow(t)
	testenv.Root(t, "create cgroups")
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	c.addAgent("n2", 2)
	script := rowel + ` run -wn2 -n1 sh -c 'ulimit -v 1000000; exec tail /dev/zero' 2>&1`
	if got, stderr := runScript(t, c, "/nonexistent", script, "-N2", "--mem=200"); got != "srun: error: n2: task 0: Out Of Memory" {
		t.Errorf("got %q\n%s", got, stderr)
	}
	script = rowel + ` run sh -c '[ $SLURM_PROCID = 0 ] && exec sleep 600; ulimit -v 1000000; exec tail /dev/zero' 2>&1`
	got, stderr := runScript(t, c, "/nonexistent", script, "-N2", "--mem=200", "--oom-kill-step")
	if !strings.Contains(got, "n1: task 0: Killed") {
		t.Errorf("with --oom-kill-step: got %q\n%s", got, stderr)
	}
}
