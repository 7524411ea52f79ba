package ecosystem

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// An ordinary user works on a TLS cluster without a credential or a ROWEL_ variable.
func TestLoginNode(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "setpriv", "util-linux")
	prolog := filepath.Join(t.TempDir(), "prolog")
	must(t, os.WriteFile(prolog, []byte(`#!/bin/sh
[ "$SLURM_JOB_NAME" = prolog ] || exit 0
cd "$SLURM_JOB_WORK_DIR" || exit
../bin/scontrol show job "$SLURM_JOB_ID" >prolog.out 2>&1
../bin/rowel node remove n9 >>prolog.out 2>&1 || true
`), 0o755))
	c := startCluster(t, defaultSpec+`rights {
		  login_nodes = "login1"
		  admins      = ["nobody"]
		  others_jobs = "hidden"
		}`, []string{"n0", "n1"},
		"LOGIN_NODE=login1", "OWN_HOSTNAMES=1", "SHARED_DIR="+filepath.Dir(prolog), `MORE_CONFIG=hooks { prolog = "`+prolog+`" }`)
	asUser := []string{
		"setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups",
		"env", "-i", c.environment[0], "USER=nobody", "TESTDATA=" + c.dir + "/testdata",
	}
	t.Run("commands", func(t *testing.T) {
		c.want(t, readFile(t, "testdata/clients/login-node.sh"), `n0 n1
n0: JobState=RUNNING
n1: JobState=RUNNING
no environment: JobState=RUNNING
inherited 127.0.0.1:6817: JobState=RUNNING
inherited unix:/of/another/machine: JobState=RUNNING
nested job of nobody
prolog: JobState=RUNNING
prolog: admin_nodes
srun n0 n1
salloc n0 n1
no job on node n0
not authenticated
admin_nodes
tokens cannot be created
`, asUser...)
		c.want(t, `audited() { rowel audit --denied --user nobody | grep -q 'node login1'; }; eventually audited`, "")
	})
	t.Run("Snakemake", func(t *testing.T) {
		testenv.Program(t, "snakemake", "snakemake")
		c.want(t, `cat >Snakefile <<'E'
rule itself:
    output: "job.txt"
    shell: "scontrol show job $SLURM_JOB_ID >{output}"
E
HOME=$PWD OPENBLAS_NUM_THREADS=1 snakemake --slurm --jobs 1 --max-status-checks-per-second 1 >&2
grep -o 'UserId=nobody\|JobState=RUNNING' job.txt`, "UserId=nobody\nJobState=RUNNING\n", asUser...)
	})
}
