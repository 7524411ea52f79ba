package ecosystem

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/test/testenv"
)

// greedyStep runs a step beside another on one node. Both go through the host there, or through an srun of their own.
const greedyStep = `greedy() { # NODE SCRIPT
	users_job -t1 -N2 -c2 --mem=150 <<END 2>/dev/null
step=(srun --overlap -N1 -n1 -w $1)
"\${step[@]}" sh -c 'touch up; exec 3<stay; cat <&3' &
appears up
"\${step[@]}" bash -c '$2' 2>greedy.err
: >stay; wait \$! && echo the other step has survived
END
	grep -o -m1 'Out Of Memory\|Too Many Processes' greedy.err | head -n1
	recorded() { sacct -nP -o jobname,state | grep '^bash' | tail -n1 | grep -v RUNNING; }
	eventually recorded
	rm up
}
mkfifo -m 666 stay
`

func TestStepThatExhaustsALimitOfItsJobEndsAlone(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	testenv.Root(t, "create cgroups")
	if host, lack := cgroup.Probe(t.TempDir()); host == nil || lack != "" {
		testenv.Missing(t, "cgroups: %s", lack)
	}
	const setting = "=max_processes = 300"
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, "AGENT_n0"+setting, "AGENT_n1"+setting)
	for name, test := range map[string]struct{ script, want string }{
		"memory": {
			`for _ in $(seq 50); do dd if=/dev/zero bs=6M count=1 2>&- | sleep 600 & done; wait`, "Out Of Memory\nbash|OUT_OF_MEMORY\n",
		},
		"processes": {`for _ in $(seq 400); do sleep 600 & done; wait`, "Too Many Processes\nbash|FAILED\n"},
	} {
		for _, node := range []string{"n0", "n1"} {
			t.Run(name+" on "+node, func(t *testing.T) {
				script := fmt.Sprintf("greedy %s '%s'", node, test.script)
				c.want(t, greedyStep+script, "the other step has survived\n"+test.want)
			})
		}
	}
}
