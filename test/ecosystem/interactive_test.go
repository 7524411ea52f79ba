package ecosystem

import (
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const interactiveSpec = `partition "main" {}
slurm {
  use_interactive_step = true
}
`

// The values are those of Slurm 24.11.
func TestInteractiveStep(t *testing.T) {
	t.Parallel()
	c := startCluster(t, interactiveSpec, []string{"n0", "n1"})
	c.want(t, `cat >shell <<-'E'
		#!/bin/bash
		echo $SLURMD_NODENAME $SLURM_STEP_ID ${SLURM_NTASKS-unset} $SLURM_NNODES $SLURM_STEP_NUM_TASKS ${CUDA_VISIBLE_DEVICES:-none} ${PMI_RANK-no}
		srun -l sh -c 'echo $SLURM_STEP_ID $SLURM_CPUS_PER_TASK' | sort | xargs
		squeue -hs -o %i
		exit 3
		E
		chmod +x shell; export SHELL=$PWD/shell
		salloc -N2 -n4 -c2 --gres=gpu:1 | tr -d '\r'; salloc | tr -d '\r'
		salloc sh -c 'echo ${SLURMD_NODENAME-here}'
		over 1; sacct -nP -j1 -o jobid,jobname,ntasks,exitcode,derivedexitcode
		scontrol show config | grep -o 'LaunchParameters.*' | xargs
		rowel apply --yes - >&2 <<<'{"slurm": {"use_interactive_step": true, "interactive_step_options": "-N2 echo \"$SLURM_JOB_ID x\""}}'
		salloc -N2`, `n0 4294967290 4 2 1 0 no
0: 0 2 1: 0 2 2: 0 2 3: 0 2
1.interactive
n0 4294967290 unset 1 1 NoDevFiles no
0: 0
2.interactive
here
1|interactive||3:0|3:0
1.interactive|interactive|1|3:0|
1.0|sh|4|0:0|
LaunchParameters = use_interactive_step
4 x
4 x
`)
}

// x11Functions run a command of ann's after ssh -X. "shows" prints a node's name if an X client works there.
const x11Functions = `. $TESTDATA/sshd.sh
export DISPLAY=127.0.0.1:77 XAUTHORITY=$HOME/xauthority
login() { ssh -n -X -o ForwardX11Trusted=yes -p 2222 ann@localhost "export PATH=$PATH ROWEL_ADDR=$ROWEL_ADDR; cd $PWD; $1"; }
`

func TestX11(t *testing.T) {
	t.Parallel()
	for program, name := range map[string]string{"Xvfb": "xvfb", "xauth": "xauth", "xdpyinfo": "x11-utils", "crun": "crun"} {
		testenv.Program(t, program, name)
	}
	c := startCluster(t, interactiveSpec, []string{"n0", "n1"}, "SSHD="+testenv.Program(t, "sshd", "openssh-server"),
		"AGENT_n1=direct_links = false\ncontrol_groups = \"off\"")
	c.want(t, x11Functions+`start_sshd
		xauth add :77 . 00112233445566778899aabbccddeeff
		Xvfb :77 -auth $XAUTHORITY -noreset -nolock -nolisten unix -listen tcp -screen 0 321x123x24 >xvfb.log 2>&1 &
		$SSHD -f /dev/null -h $HOME/ssh/key -o ListenAddress=127.0.0.1:2222 -o AuthorizedKeysFile=$HOME/ssh/key.pub \
			-o StrictModes=no -o X11Forwarding=yes -o PidFile=$HOME/sshd.pid -E $HOME/sshd.log
		printf '%s\n' '#!/bin/sh' 'case $DISPLAY in 127.*) xdpyinfo | grep -q 321x123 && echo $SLURMD_NODENAME; esac; true' >bin/shows
		chmod 755 bin/shows; appears sshd.pid; eventually xdpyinfo >/dev/null && echo ready`, "ready\n")
	for _, test := range []struct{ name, script, want string }{
		{"nodes", `login 'for o in "" --x11 --x11=first --x11=last; do srun -N2 $o shows | sort | xargs; done'`, "\nn0 n1\nn0\nn1\n"},
		{"a local display", `DISPLAY=:77 srun --x11 --export=NONE ~/bin/shows`, "n0\n"},
		{
			"salloc", `printf '#!/bin/sh\nshows; srun -N1 -wn1 shows' >shell; chmod 755 shell
			login 'salloc -N2 --x11 srun shows | sort; SHELL=$PWD/shell salloc -N2 --x11=last' | tr -d '\r'`, "n0\nn1\nn0\nn1\n",
		},
		{
			"a container", `mkdir -m755 root root/usr; for d in bin lib lib64; do ln -s usr/$d root; done; cp ~/bin/shows root
			login 'srun -N2 --x11 --mpi=none --container-image ./root --container-mounts /usr /shows | sort'`, "n0\nn1\n",
		},
		{
			"only the owner", `login 'srun --x11 sh -c "env | grep -e ^DISPLAY -e ^XAUTH >e; mv e vars; until [ -e done ]; do sleep 0.1; done; shows"' &
			appears vars; . ./vars; XAUTHORITY=$HOME/n0.var-tmp/${XAUTHORITY#/var/tmp/}; stat -c %a $XAUTHORITY
			for user in ann bob; do as $user xdpyinfo &>/dev/null; echo $user $?; done
			xauth -f guess add unix:${DISPLAY#*:} . 00112233445566778899aabbccddeeff; XAUTHORITY=guess xdpyinfo &>/dev/null || echo refused
			touch done; wait; ss -Hltn 'sport = 7100'; [[ -e $XAUTHORITY ]] || echo removed`, "600\nann 0\nbob 1\nrefused\nn0\nremoved\n",
		},
		{
			"a window outlasts the agent", `login 'srun --x11 -wn1 xprop -root -spy >spy' & eventually test -s spy
			stop_agent n1; start_agent n1; xprop -root -f NOTE 8s -set NOTE hello; eventually grep -o hello spy; scancel -u ann; wait`, "hello\n",
		},
		{
			"refusals", `(DISPLAY= srun --x11 true; DISPLAY=:78 salloc --x11; DISPLAY=x srun --x11 true; srun --x11=some true
			sbatch --x11 --wrap true; salloc --x11 --no-shell) 2>&1 | grep -o 'is not set\|cannot open display\|invalid [a-zA-Z]*\|has no display\|no process'`,
			"is not set\ncannot open display\ninvalid DISPLAY\ninvalid value\nhas no display\nno process\n",
		},
	} {
		t.Run(test.name, func(t *testing.T) { c.want(t, x11Functions+test.script, test.want) })
	}
}
