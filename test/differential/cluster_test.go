package differential

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// recording is a scenario with all that Slurm contributes to the comparison.
type recording struct {
	Scenario      *scenario
	Accounts, QOS string // as sacctmgr prints them
	Slurm         transcript
}

// slurmRoot returns the variable that tells testdata/slurm.sh where Slurm is unpacked.
func slurmRoot(t testing.TB) string {
	t.Helper()
	root := os.Getenv("ROWEL_TEST_SLURM")
	if root == "" {
		testenv.Missing(t, "Slurm 24.11 in ROWEL_TEST_SLURM (install_slurm in test/scripts/tools.sh)")
	}
	return "ROWEL_TEST_SLURM=" + root
}

// onSlurm plays a scenario on Slurm, or returns the result of an earlier run.
func onSlurm(t *testing.T, s *scenario) *recording {
	t.Helper()
	cache, err := testenv.CacheDir()
	must(t, err)
	key := sha256.Sum256(fmt.Append(nil, slurmRoot(t), s, playerVersion, readFile(t, "testdata/common.sh"), readFile(t, "testdata/slurm.sh")))
	path, r := filepath.Join(cache, fmt.Sprintf("slurm-%x.json", key)), &recording{Scenario: s}
	if readJSON(path, r) == nil {
		return r
	}
	dir := prepare(t, s)
	defer os.RemoveAll(dir)
	r.Slurm = runCluster(t, dir, "slurm", s, slurmRoot(t))
	r.Accounts, r.QOS = readFile(t, dir+"/accounts.cfg"), readFile(t, dir+"/qos.txt")
	r.Accounts = regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(r.Accounts, "")
	writeJSON(t, path, r)
	return r
}

// onRowel imports a recording's site and plays its scenario.
func onRowel(t *testing.T, r *recording) transcript {
	t.Helper()
	dir := prepare(t, r.Scenario)
	defer os.RemoveAll(dir)
	writeFile(t, dir+"/accounts.cfg", r.Accounts)
	writeFile(t, dir+"/qos.txt", r.QOS)
	writeJSON(t, dir+"/slurm.json", r.Slurm)
	testguest.LinkCodeCache(t, dir+"/ctl/cache")
	return runCluster(t, dir, "rowel", r.Scenario, "ROWEL="+testenv.Binary(t))
}

// prepare writes a site into a new directory that every user can read.
func prepare(t testing.TB, s *scenario) string {
	t.Helper()
	testenv.Root(t, "create namespaces")
	testenv.Program(t, "ip", "iproute2")
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--uts", "--fork", "true").CombinedOutput(); err != nil {
		testenv.Missing(t, "permission to create namespaces: %s", out)
	}
	dir, err := os.MkdirTemp("", "site")
	must(t, err)
	must(t, os.Chmod(dir, 0o755))
	writeJSON(t, dir+"/scenario.json", s)
	writeFile(t, dir+"/site.conf", strings.Join(slices.Concat(s.Nodes, s.Settings), "\n")+"\n")
	writeFile(t, dir+"/accounting", strings.Join(s.Accounting, "\n")+"\n")
	return dir
}

func runCluster(t *testing.T, dir, system string, s *scenario, variables ...string) (result transcript) {
	t.Helper()
	runScript(t, dir, system, s, variables...)
	must(t, readJSON(dir+"/transcript.json", &result))
	return result
}

func runScript(t testing.TB, dir, system string, s *scenario, variables ...string) {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	testdata, err := filepath.Abs("testdata")
	must(t, err)
	script := exec.CommandContext(t.Context(), "bash", filepath.Join(testdata, system+".sh"))
	script.Dir, script.Env = dir, append([]string{
		"PATH=" + dir + "/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=" + dir, "LC_ALL=C", "TZ=UTC",
		"TESTDATA=" + testdata, "PLAYER=" + self, playVariable + "=" + system, "RESERVED=" + s.Reservation,
	}, variables...)
	script.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS,
		Pdeathsig:  syscall.SIGKILL,
	}
	if out, err := script.CombinedOutput(); err != nil {
		logs, _ := filepath.Glob(dir + "/*.log")
		ends, _ := exec.Command("tail", append([]string{"-n", "8", os.DevNull}, logs...)...).CombinedOutput()
		t.Fatalf("%s: %v\n%s\n%s\n%v", system, err, out, ends, s)
	}
}

func readFile(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

func writeJSON(t testing.TB, path string, value any) {
	t.Helper()
	data, err := json.Marshal(value)
	must(t, err)
	writeFile(t, path, string(data)+"\n")
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
