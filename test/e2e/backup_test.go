package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

const (
	shortRetention = "jobs { retention = \"1s\" }\n"
	backupSpec     = "jobs {\nstore_scripts = true\n}\npriority {\nhalf_life = \"87600h\"\n}\n"
)

// checkBooks waits until sshare and the budget of the account lab have the CPU seconds of sacct, and returns them.
func (c *cluster) checkBooks() (seconds int) {
	c.t.Helper()
	var got string
	defer func() { c.t.Log(got) }()
	eventually(c.t, hangTimeout, "sacct, sshare and the budget agree", func() bool {
		seconds = 0
		for _, field := range strings.Fields(c.rowel("sacct", "-nPXD", "-o", "CPUTimeRAW")) {
			n, _ := strconv.Atoi(field)
			seconds += n
		}
		spent, err := c.client.SpentTime(c.t.Context(), false)
		share, _, _ := strings.Cut(c.rowel("sshare", "-nP", "-A", "lab", "-o", "RawUsage"), "\n")
		got = fmt.Sprint("sacct ", seconds, ", sshare ", share, ", budget ", spent["account:lab"]["cpu"], " ", err)
		return share == strconv.Itoa(seconds) && spent["account:lab"]["cpu"] == float64(seconds)
	})
	return seconds
}

func TestOldBackupRestoresIntoTheSameClusterAndANewOne(t *testing.T) {
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1, shortRetention)
	c.addAgent("n1", 16)
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", backupSpec, 0o644))
	c.rowel("sacctmgr", "-i", "add", "account", "lab", "GrpTRESMins=cpu=10000")
	c.rowel("sacctmgr", "-i", "add", "user", me.Username, "Account=lab")
	submit := func(name, script string, options ...string) string {
		args := []string{"sbatch", "--parsable", "-J", name, "-t5", "-c2", "-o/dev/null", "-D", c.dir, "--wrap", script}
		return strings.TrimSpace(c.rowel(append(args, options...)...))
	}
	awaitQueue := func(c *cluster, want string) {
		t.Helper()
		eventually(t, hangTimeout, "the queue is "+want, func() bool {
			return strings.Join(strings.Fields(c.rowel("squeue", "-h", "-tall", "-Si", "-o%j")), " ") == want
		})
	}
	early := submit("early", rowel+" srun -J step sleep 1 # only in the history")
	awaitQueue(c, "")
	stage := submit("stage", "touch stage; "+awaitFile("go"))
	sweep := submit("sweep", "touch sweep$SLURM_ARRAY_TASK_ID; "+awaitFile("go")+"; exit $SLURM_ARRAY_TASK_ID", "--array=0-1")
	onOK, onFailure := submit("ok", "true", "-H", "-dafterok:"+stage), submit("notok", "true", "-H", "-dafternotok:"+sweep)
	again := submit("again", "sleep 1", "-H")
	for _, name := range []string{"stage", "sweep0", "sweep1"} {
		c.waitForFile(name)
	}
	nightly := filepath.Join(c.dir, "nightly.backup")
	c.rowel("backup", "save", nightly)

	c.rowel("scontrol", "release", again)
	submit("since", "sleep 1")
	writeFile(t, c.dir, "go", "", 0o644)
	awaitQueue(c, "ok notok")
	running, pending := submit("running", "touch running; sleep 300"), submit("pending", "true", "-H")
	c.waitForFile("running")
	want := fmt.Sprintf("kill  job %s of %[4]s (running)\ndrop  job %[2]s of %[4]s (pending)\nrerun job %[3]s of %[4]s (again)\nThe history would",
		running, pending, again, me.Username)
	if got := c.rowel("backup", "restore", "--dry-run", nightly); !strings.HasPrefix(got, want) {
		t.Errorf("the dry run prints\n%s\nwant\n%s", got, want)
	}
	awaitQueue(c, "ok notok running pending")
	c.rowel("backup", "restore", nightly)
	c.rowel("scontrol", "release", onOK+","+onFailure+","+again)
	awaitQueue(c, "")
	used := c.checkBooks()
	records := func(c *cluster) string {
		return c.rowel("sacct", "-nPD", "-o", "JobID,JobName,State,ExitCode,Start,End")
	}
	for _, line := range []string{"stage|COMPLETED|0:0", "sweep|FAILED|1:0", "|ok|COMPLETED", "|notok|COMPLETED", "since|COMPLETED", "|step|COMPLETED"} {
		if !strings.Contains(records(c), line) {
			t.Errorf("the history lacks %q:\n%s", line, records(c))
		}
	}

	c.rowel("backup", "save", nightly)
	fresh := newCluster(t, 3, shortRetention)
	if _, stderr, code := cli(t, fresh, "", "backup", "restore", nightly); code != core.ExitFailure || records(fresh) != "" {
		t.Errorf("without --foreign: exit code %d, %s\n%s", code, stderr, records(fresh))
	}
	whole, err := os.ReadFile(nightly)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(whole), int64(len(whole)))
	if err != nil {
		t.Fatal(err)
	}
	positions := []int{len(whole) - 1}
	for _, entry := range archive.File {
		offset, err := entry.DataOffset()
		if err != nil {
			t.Fatal(err)
		}
		positions = append(positions, int(offset)+int(entry.CompressedSize64)/2)
	}
	for _, at := range positions {
		damaged := slices.Clone(whole)
		damaged[at] ^= 1
		file := writeFile(t, c.dir, "damaged.backup", string(damaged), 0o600)
		if _, stderr, code := cli(t, fresh, "", "backup", "restore", "--foreign", file); code != core.ExitBadInput || records(fresh) != "" {
			t.Errorf("with byte %d of %d changed: exit code %d, %s", at, len(whole), code, stderr)
		}
	}
	for range 2 { // the second adds nothing
		fresh.rowel("backup", "restore", "--foreign", nightly)
	}
	if got := fresh.checkBooks(); got != used {
		t.Errorf("the new cluster has %d CPU seconds, and the old one %d", got, used)
	}
	for _, r := range fresh.replicas {
		if got, want := fresh.rowel("history", "-D", "--stale", "--address", r.api), c.rowel("history", "-D"); got != want {
			t.Errorf("%s has the history\n%s\nwant\n%s", r.name, got, want)
		}
	}
	if got := records(fresh); got != records(c) {
		t.Errorf("the new cluster has the history\n%s\nwant\n%s", got, records(c))
	}
	if script := fresh.rowel("sacct", "-B", "-j", early); !strings.Contains(script, "only in the history") {
		t.Errorf("the stored script is %q", script)
	}
}
