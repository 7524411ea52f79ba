package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// checkedSite is a cluster whose nodes n1, n2 and so on have one CPU each, and a health check that runs once an hour.
// After its first run, only a verdict can make it see a fault. Files in the cluster's directory control the check and
// the jobs: see probeScript and rankScript.
type checkedSite struct{ *cluster }

// probeScript is the health check of node $1.
const probeScript = `cd "$(dirname "$0")" || exit
echo "$1" >>probes
while [ -e slow-checks ]; do sleep 0.05; done
if [ -e "$1.fault" ] || [ -e outage ]; then
	echo "GPU has fallen off the bus"
	exit 1
fi
`

// mailScript gets the arguments -s SUBJECT ADDRESS, and appends the message to the file "mail" in one write.
const mailScript = `#!/bin/sh
echo "Subject: $2
$(cat)" >>"$(dirname "$0")/mail"
`

// rankScript is a task of a job. In the first attempt, the task on node $1 runs the command $2 once the file "crash"
// exists, and the others run until they are killed. A later attempt succeeds.
const rankScript = `if [ "${SLURM_RESTART_COUNT:-0}" -gt 0 ]; then
	echo "rerun on $SLURMD_NODENAME" >>events
	exit
fi
echo "rank $SLURM_PROCID is training" >&2
while [ -e rank.sh ]; do
	if [ "$SLURMD_NODENAME" = "$1" ] && [ -e crash ]; then
		eval "$2"
	fi
	sleep 0.05
done
`

// loseGPU is a command of rankScript that leaves its node with a fault.
const loseGPU = `touch "$SLURMD_NODENAME.fault"; echo "CUDA error: unspecified launch failure" >&2; kill -KILL $$`

// newCheckedSite returns once every node has passed its check.
func newCheckedSite(t testing.TB, controllers, nodes int, spec string) checkedSite {
	t.Helper()
	s := checkedSite{&cluster{t: t, dir: t.TempDir()}}
	mailer := writeFile(t, s.dir, "mailer", mailScript, 0o755)
	s.form(controllers, "", fmt.Sprintf("mail { program = %q }\n", mailer))
	s.applySpec(spec)
	writeFile(t, s.dir, "rank.sh", rankScript, 0o644)
	probe := writeFile(t, s.dir, "probe.sh", probeScript, 0o644)
	check := testguest.File(t, "plugins/check/command")
	s.rowel("plugin", "activate", s.install(t, check).String(), "--grant", "command:probe", "--interval", "1h", "--fail-after", "1")
	for i := range nodes {
		name := fmt.Sprint("n", i+1)
		lendCheck(t, check, filepath.Join(s.dir, name))
		s.addAgent(name, 1, "}\ncommand \"probe\" {\ntimeout = \"10m\"\nargv = "+hclList([]string{"/bin/sh", probe, name}))
	}
	for i := range nodes {
		name := fmt.Sprint("n", i+1)
		eventually(t, hangTimeout, name+" has passed its check", func() bool {
			return strings.Contains(s.rowel("node", "show", name), "Verdict=fit")
		})
	}
	return s
}

// lendCheck gives an agent's data directory a check's module, and the machine code that a controller has compiled when
// it was activated. Compiling it in every agent would take most of a test's time.
func lendCheck(t testing.TB, file, data string) {
	t.Helper()
	module, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(module))
	checks := filepath.Join(data, "spool", "checks")
	if err := os.CopyFS(filepath.Join(checks, "code", digest), os.DirFS(filepath.Join(testguest.CodeCache(t), digest))); err != nil {
		t.Fatal(err)
	}
	writeFile(t, checks, digest, string(module), 0o600)
}

// startTraining runs rankScript on the first nodes, and returns once all ranks run.
func (s checkedSite) startTraining(nodes int, victim, failure string, options ...string) core.JobID {
	s.t.Helper()
	step := fmt.Sprintf("%s srun --kill-on-bad-exit sh rank.sh %s '%s'", rowel, victim, failure)
	id := s.sbatch(step, append(options, "-Jtrain", fmt.Sprint("-N", nodes))...)
	s.awaitFile(id.String()+".out", "is training", nodes)
	return id
}

// loseNode kills an agent and ends its jobs, so that it reports nothing about them.
func loseNode(t testing.TB, agent *process) {
	t.Helper()
	shims := childrenOf(t, agent.daemon())
	agent.kill()
	for _, shim := range shims {
		_ = syscall.Kill(shim, syscall.SIGTERM) // it may have exited
	}
	eventually(t, hangTimeout, "the node's jobs have ended", func() bool { return !slices.ContainsFunc(shims, alive) })
}
