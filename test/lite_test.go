package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestSlurmLinksAndShimsUseRowelLite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `control_groups = "off"`)
	links := t.TempDir()
	if err := os.Symlink(rowel, filepath.Join(links, "squeue")); err != nil { // as 0.1.0 made it
		t.Fatal(err)
	}
	c.rowel("slurm-links", links)
	if target, err := os.Readlink(filepath.Join(links, "squeue")); target != rowel+"-lite" {
		t.Fatalf("squeue leads to %q, %v", target, err)
	}
	// Adding WorkDir makes squeue fetch whole records, which must give the same values as summaries.
	out, problem := runScript(t, c, links, `set -e
		readlink /proc/$PPID/exe
		id=$(sbatch --parsable -H -J 'a b' -t 5 -N 1 -n 2 --mem 10 --nice=3 --wrap true)
		sbatch -Q -H -a 1-3 --wrap true
		scontrol update JobId=$id TimeLimit=7
		for field in $(squeue --helpFormat | grep -v -e '^Time[UL][se]' -e PendingTime); do
			[ "$(squeue -h -j $id -O "$field:60")" = "$(squeue -h -j $id -O "$field:60,WorkDir" | cut -c-60)" ] || echo "$field differs"
		done
		squeue -h -t PD -o %j,%l -n 'a b'
		scontrol update NodeName=n1 State=DRAIN Reason=fan
		sinfo -h -o %E
		scontrol show config | grep -c '^ClusterName'`)
	if want := rowel + "-lite a b,7:00 fan 1"; out != want {
		t.Errorf("got %q, want %q\n%s", out, want, problem)
	}
	if help, err := exec.Command(filepath.Join(links, "squeue"), "-s", "--helpformat").Output(); !strings.Contains(string(help), "%i StepID") {
		t.Errorf("squeue -s --helpformat: %s, %v", help, err)
	}
}
