package ecosystem

import (
	"cmp"
	"os"
	"os/exec"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// runClient runs testdata/clients/NAME.sh on a cluster of two nodes.
func runClient(t *testing.T, name, want string, variables ...string) {
	t.Helper()
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, append(variables, "OWN_HOSTNAMES=1")...)
	c.want(t, readFile(t, "testdata/clients/"+name+".sh"), want)
}

func TestSubmitit(t *testing.T) {
	t.Parallel()
	python, err := exec.LookPath(cmp.Or(os.Getenv("ROWEL_TEST_PYTHON"), "python3"))
	if err != nil || exec.Command(python, "-c", "import submitit").Run() != nil {
		testenv.Missing(t, "a Python with submitit: python3 on PATH, or the one that ROWEL_TEST_PYTHON names")
	}
	runClient(t, "submitit", "ok\n", "PYTHON="+python)
}

func TestSnakemake(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "snakemake", "snakemake")
	runClient(t, "snakemake", "exit 1\njob\n1 of 2 steps\nError in rule bad\n", "OPENBLAS_NUM_THREADS=1")
}

func TestTimeLimitWarningArrivesOnce(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "cc", "gcc")
	runClient(t, "signal-once", "8 signals 1\n")
}
