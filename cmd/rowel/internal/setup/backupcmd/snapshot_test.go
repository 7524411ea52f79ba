package backupcmd

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/core"
)

// prints runs "rowel backup", and compares its output and its warnings with a regular expression.
func prints(t *testing.T, c *devtest.Cluster, want string, args ...string) string {
	t.Helper()
	result := c.Execute(Backup(), "", args...)
	if got := result.Stderr + result.Stdout; result.Err != nil || !regexp.MustCompile(`(?s)^`+want+`$`).MatchString(got) {
		t.Fatalf("%q: %v\ngot  %q\nwant %q", args, result.Err, got, want)
	}
	return result.Stdout
}

// savedCluster returns a cluster and its backup, with the failed job 1 and the held job 2.
func savedCluster(t *testing.T) (c *devtest.Cluster, backup string) {
	c = devtest.Start(t, "cpus = 2")
	_ = c.Command("submit", "--wait", "--wrap=exit 3").Run()
	c.Rowel("submit", "--hold", "--job-name=held", "--wrap=true")
	backup = c.WriteFile("saved", "an older backup")
	prints(t, c, `Saved cluster \S+ up to entry \d+: 2 jobs, 1 nodes, 0 plugins, 1 records of history; \S+ has \d+ bytes\n`, "save", backup)
	return c, backup
}

func TestSavedFileIsPrivateAndDescribed(t *testing.T) {
	c, backup := savedCluster(t)
	info, err := os.Stat(backup)
	if err != nil || info.Mode() != 0o600 {
		t.Fatalf("%v, %v", info, err)
	}
	prints(t, c, `File +\S+/saved, \d+ bytes, format 2\nCluster +\S+ \(\S+\)\nState +up to entry \d+ of term [1-9]\d*, last changed 2\S+\n`+
		`Version +\S+\nChecksum +valid, SHA-256 \w{64}\nJobs +1 PENDING, 1 FAILED; the next job ID is 3\nNodes +1\nPlugins +0\nHistory +1 records\n`,
		"inspect", backup)
	var out snapshotOutput
	err = json.Unmarshal([]byte(prints(t, c, ".*", "inspect", "--json", backup)), &out)
	if err != nil || out.Bytes != info.Size() || out.Index == 0 || out.Members != 1 || len(out.Jobs) != 2 {
		t.Errorf("got %+v, %v", out, err)
	}

	snapshot := filepath.Join(c.Dir, "snapshot")
	if result := c.Execute(Snapshot(), "", "save", snapshot); result.Err != nil || strings.Contains(result.Stdout, "history") {
		t.Errorf("a snapshot gives %+v", result)
	}
	prints(t, c, `.*\nPlugins +0\n`, "inspect", snapshot)
	prints(t, c, `Restored \S+: 2 jobs; the next job ID is 3\n`, "restore", snapshot)

	for _, path := range []string{c.Dir, filepath.Join(c.Dir, "missing", "file")} {
		var exit *command.ExitError
		if err := c.Execute(Backup(), "", "save", path).Err; !errors.As(err, &exit) || exit.Code != core.ExitCannotOpen {
			t.Errorf("saving to %s gives %v", path, err)
		}
	}
}

func TestScheduledBackupGoesThroughItsPipeAndItsFailureIsKept(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	prints(t, c, `sent\nSaved .*`, "save", "--every=1h", "--pipe", `cat >"`+c.Dir+`/$1"; echo sent`, "/elsewhere/daily")
	prints(t, c, `.*Checksum +valid.*`, "inspect", filepath.Join(c.Dir, "daily"))
	if err := c.Execute(Backup(), "", "save", "--every=1h", "--pipe=exit 3", "daily").Err; err == nil {
		t.Error("a failed pipe gives no error")
	}
	if status := c.Rowel("status"); !strings.Contains(status, "backup failed") {
		t.Errorf("the status is:\n%s", status)
	}
}

func TestCorruptFileIsReportedAndChangesNothing(t *testing.T) {
	c, _ := savedCluster(t)
	c.Execute(Snapshot(), "", "save", filepath.Join(c.Dir, "snapshot"))
	backup, snapshot := c.ReadFile("saved"), c.ReadFile("snapshot")
	for name, content := range map[string]string{"backup": backup[:len(backup)-1], "snapshot": snapshot[:len(snapshot)-1], "missing": ""} {
		path := filepath.Join(c.Dir, "missing")
		if content != "" {
			path = c.WriteFile("truncated", content)
		}
		inspected, restored := c.Execute(Backup(), "", "inspect", path), c.Execute(Backup(), "", "restore", path)
		if core.KindOf(inspected.Err) != core.Invalid || core.KindOf(restored.Err) != core.Invalid {
			t.Errorf("%s: inspect gives %v, and restore %v", name, inspected.Err, restored.Err)
		}
		if hasHeader := name == "snapshot"; strings.HasSuffix(inspected.Stdout, "Checksum  WRONG\n") != hasHeader || (inspected.Stdout != "") != hasHeader {
			t.Errorf("%s: inspect prints %q", name, inspected.Stdout)
		}
	}
}

func TestDryRunListsWhatTheRestoreThenDoes(t *testing.T) {
	c, backup := savedCluster(t)
	c.Rowel("cancel", "2")
	c.Rowel("submit", "--job-name=new", "--wrap=sleep 600")
	queue := func() string { return c.Rowel("squeue", "-h", "-o%i %t") }
	c.Await("the job", func() bool { return queue() == "3 R\n" })

	prints(t, c, `kill  job 3 of \S+ \(new\)\nrerun job 2 of \S+ \(held\)\n`+
		`The history would gain [^\n]*\n`+
		`Nothing was changed. The restore would leave 2 jobs, with the next job ID 4\n`, "restore", "--dry-run", backup)
	if got := queue(); got != "3 R\n" {
		t.Fatalf("after the dry run, the queue is %q", got)
	}
	prints(t, c, `[^\n]*running jobs ended by the restore: 1;[^\n]*\nRestored \S+/saved: 2 jobs; the next job ID is 50\n`,
		"restore", "--next-job=50", "--skip-jobs=1", backup)
	if got := queue(); got != "2 PD\n" {
		t.Errorf("after the restore, the queue is %q", got)
	}
}

func TestHistoryEntersANewClusterOnlyWithItsState(t *testing.T) {
	_, backup := savedCluster(t)
	c := devtest.Start(t, "cpus = 2")
	if err := c.Execute(Backup(), "", "restore", backup).Err; core.KindOf(err) != core.Conflict {
		t.Errorf("without --foreign: %v", err)
	}
	const tokens = `The saved tokens were dropped[^\n]*\n`
	prints(t, c, `[^\n]*from 3 on after the save[^\n]*\nRestored \S+: 2 jobs; the next job ID is 3\nAdded 1 records of jobs and steps to the history\n`+tokens,
		"restore", "--foreign", backup)
	if script := c.Rowel("sacct", "--batch-script", "--jobs=1"); !strings.Contains(script, "exit 3") {
		t.Errorf("the stored script is %q", script)
	}
	prints(t, devtest.Start(t, "cpus = 2"), `Restored \S+: 2 jobs; the next job ID is 103\n`+tokens,
		"restore", "--foreign", "--no-history", "--skip-jobs=100", backup)
}
