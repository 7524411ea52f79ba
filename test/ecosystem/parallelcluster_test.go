//go:build ecosystem

package ecosystem

import (
	"os"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestParallelCluster runs slurm_resume, slurm_suspend and clustermgtd unchanged, against testdata/parallelcluster/cloud.py.
func TestParallelCluster(t *testing.T) {
	source, python := os.Getenv("PARALLELCLUSTER"), os.Getenv("ROWEL_TEST_PYTHON_AWS")
	if source == "" || python == "" {
		testenv.Missing(t, "aws-parallelcluster-node; see make test-parallelcluster")
	}
	c := startCluster(t, defaultSpec, []string{"n0"}, append(pythonSettings(t),
		"PARALLELCLUSTER="+source, "PYTHON="+python, "POWER="+testguest.File(t, "plugins/automation/power"), `MORE_CONFIG=
		command "resume" { argv = ["/run/cloud/resume"] }
		command "suspend" { argv = ["/run/cloud/suspend"] }`)...)
	for _, stage := range []struct{ name, script, want string }{
		{"a static node starts", `start_site
			becomes q-st-c-1 IDLE+CLOUD
			sinfo -h -N -o '%N %t %o' -n q-st-c-1,q-dy-c-1`, "q-dy-c-1 idle~ q-dy-c-1\nq-st-c-1 idle 192.0.2.1\n"},
		{"a job gets machines, and idle ones are deleted", `job -N3 <<<'srun printenv SLURMD_NODENAME | sort'
			becomes q-dy-c-1 IDLE+CLOUD+POWERED_DOWN
			machines q-st-c-1`, "q-dy-c-1\nq-dy-c-2\nq-st-c-1\n"},
		{"machines are lost under jobs", `for node in q-dy-c-1 q-st-c-1; do
				sbatch -Q --requeue -w $node --wrap "echo >>$node; [ -e go ] || sleep 1000"
			done
			appears q-dy-c-1 && appears q-st-c-1 && touch go
			lose q-dy-c-1 && lose q-st-c-1
			no_jobs() { [[ -z $(squeue -h) ]]; }
			eventually no_jobs >&2 || eventually no_jobs
			cat q-dy-c-1 q-st-c-1 | wc -l
			machines q-st-c-1`, "4\n"},
		{"the cloud runs out of capacity, and has it again", `becomes q-dy-c-1 IDLE+CLOUD+POWERED_DOWN
			echo 1 >/run/cloud/capacity
			id=$(sbatch --parsable -x q-st-c-1 --wrap true)
			disabled() { [[ $(sinfo -h -N -t down -o %E | grep -c '^(Code:InsufficientInstanceCapacity)') == 3 ]]; }
			eventually disabled
			echo 10 >/run/cloud/capacity
			over $id >&2 || over $id
			sacct -nXP -j $id -o state
			grep -qF 'insufficient capacity timeout expired' /var/log/parallelcluster/clustermgtd.log && echo enabled again
			machines q-st-c-1`, "COMPLETED\nenabled again\n"},
		{"a machine does not boot", `touch /run/cloud/broken
			id=$(sbatch --parsable -w q-dy-c-3 --wrap true)
			machines 'q-dy-c-3, q-st-c-1'
			rm /run/cloud/broken
			over $id >&2 || over $id
			sacct -nXP -j $id -o state`, "COMPLETED\n"},
		{"an operator gives orders", `sbatch -Q -w q-dy-c-2 --no-requeue -J forced --wrap 'touch started; sleep 1000'
			appears started
			scontrol update nodename=q-dy-c-2 state=power_down_asap
			becomes q-dy-c-2 MIXED+CLOUD+DRAIN+POWER_DOWN
			scontrol power down force q-dy-c-2
			becomes q-dy-c-2 IDLE+CLOUD+POWERED_DOWN
			sacct -nXP --name forced -o state
			replaced() { [[ $(</run/cloud/machines/q-st-c-1) != "$1" ]]; }
			old=$(</run/cloud/machines/q-st-c-1)
			scontrol update nodename=q-st-c-1 state=drain reason=replace
			eventually replaced "$old"
			job -w q-st-c-1 <<<'echo on the new machine'
			machines q-st-c-1
			errors`, "NODE_FAIL\non the new machine\n"},
	} {
		passed := t.Run(stage.name, func(t *testing.T) {
			c.want(t, `. "$TESTDATA/parallelcluster/site.sh"`+"\n"+stage.script, stage.want)
		})
		if !passed {
			c.want(t, "sinfo -N -o '%N %T %o %E'; squeue; tail -n 40 /var/log/parallelcluster/*.log; rowel audit | tail -n 30", "")
			return
		}
	}
}
