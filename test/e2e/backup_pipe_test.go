package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupGoesThroughPipes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.rowel("scancel", strings.TrimSpace(c.rowel("sbatch", "--parsable", "--hold", "--wrap", "true")))
	stream, message, code := cli(t, c, "", "backup", "save", "-")
	if code != 0 || !strings.Contains(message, "1 records of history") {
		t.Fatalf("exit %d: %s", code, message)
	}
	if out, _, code := cli(t, c, stream, "backup", "inspect", "-"); code != 0 || !strings.Contains(out, "format 2") {
		t.Errorf("exit %d: %s", code, out)
	}
	if _, message, code := cli(t, c, stream[:len(stream)-1], "backup", "restore", "-"); code != 65 || strings.Contains(message, "snapshot") {
		t.Errorf("a truncated stream: exit %d: %s", code, message)
	}

	for _, step := range []struct {
		pipe string
		code int
	}{{pipe: "cat >/dev/null; exit 3", code: 73}, {pipe: `cat >"` + c.dir + `/$1"`}} {
		_, message, code := cli(t, c, "", "backup", "save", "--every=24h", "--pipe", step.pipe, "/nowhere/a b.backup")
		if warned := strings.Contains(c.rowel("status"), "backup failed"); code != step.code || warned != (code != 0) {
			t.Errorf("%s: exit %d, warned: %t: %s", step.pipe, code, warned, message)
		}
	}
	c.rowel("backup", "inspect", "a b.backup")
	c.rowel("backup", "save", "--every=1ms", "late.backup")
	eventually(t, hangTimeout, "the next one is overdue", func() bool { return strings.Contains(c.rowel("status"), "backup overdue") })
}

func TestBackupWritesNothingToAControllerWithoutFreeSpace(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t, 1, "  disk_reserve = \"1GiB\"\n", "", newDisk(t, 256))
	c.rowel("backup", "save", "b.backup")
	if found, _ := filepath.Glob(filepath.Join(c.replicas[0].data, "raft/snapshots/*")); len(found) > 0 {
		t.Errorf("the controller has stored %q", found)
	}
}

func TestRestoreShowsTheSpecificationAndCanTakeTheHistoryAlone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, `jobs { retention = "1s" }`)
	apply := func(admin string) {
		c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "partition \"main\" {}\nrights { admins = [\""+admin+"\"] }\n", 0o644))
	}
	apply("eve")
	c.rowel("scancel", strings.TrimSpace(c.rowel("sbatch", "--parsable", "--hold", "-Jold", "--wrap", "true")))
	c.rowel("backup", "save", "b.backup")
	apply("ann")
	out := c.rowel("backup", "restore", "--dry-run", "b.backup")
	for _, want := range []string{"eve gains the admin role", "ann loses the admin role", "rights {", "of 1 in the backup"} {
		if !strings.Contains(out, want) {
			t.Errorf("the dry run lacks %q:\n%s", want, out)
		}
	}

	eventually(t, hangTimeout, "the job has left the state", func() bool { return c.rowel("squeue", "-h", "--states=all") == "" })
	c.rowel("sbatch", "--hold", "-Jnew", "--wrap", "true")
	controller := c.replicas[0]
	controller.stop()
	if err := os.Remove(filepath.Join(controller.data, "history.db")); err != nil {
		t.Fatal(err)
	}
	controller.start()
	eventually(t, hangTimeout, "the history is restored", func() bool {
		_, _, code := cli(t, c, "", "backup", "restore", "--only-history", "b.backup")
		return code == 0
	})
	got := c.rowel("sacct", "-XnP", "--format=JobName,State") + c.rowel("squeue", "-ho", "%j|%T") + c.rowel("export")
	if !strings.Contains(got, "old|CANCELLED") || !strings.Contains(got, "new|PENDING") || !strings.Contains(got, "ann") {
		t.Errorf("after the restore:\n%s", got)
	}
}
