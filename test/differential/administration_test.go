package differential

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestAdministration runs sacctmgr and scontrol as the transcripts in testdata/admin do. Their results are Slurm's:
// with -seeds the test confirms that, and with -record it writes them. NAME.differences lists the lines in which Rowel
// differs from NAME.txt.
func TestAdministration(t *testing.T) {
	testenv.Slow(t)
	for _, name := range []string{
		"accounts", "attributes-accounting", "attributes-jobs", "attributes-partitions", "defaults", "host-functions",
		"limits", "minutes", "reservations", "scontrol", "shards", "steps",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testenv.Program(t, "jq", "jq")
			path, err := filepath.Abs("testdata/admin/" + name + ".txt")
			must(t, err)
			if *seeds != "" {
				administer(t, "slurm", path, slurmRoot(t))
			}
			administer(t, "rowel", path, "ROWEL="+testenv.Binary(t))
		})
	}
}

// TestGPUUsage follows the figures of a stand-in for nvidia-smi through a cluster. Slurm measures only real GPUs, so
// this transcript is not its recording.
func TestGPUUsage(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	path, err := filepath.Abs("testdata/admin/gpu-usage.txt")
	must(t, err)
	administer(t, "rowel", path, "ROWEL="+testenv.Binary(t))
}

func administer(t *testing.T, system, path, variable string) {
	dir := prepare(t, &scenario{})
	defer os.RemoveAll(dir)
	must(t, os.Remove(dir+"/site.conf"))
	must(t, os.CopyFS(dir, os.DirFS("testdata/admin/site")))
	if site, err := os.ReadFile(strings.TrimSuffix(path, ".txt") + ".conf"); err == nil {
		writeFile(t, dir+"/site.conf", string(site))
	}
	testguest.LinkCodeCache(t, dir+"/ctl/cache")
	runScript(t, dir, system, &scenario{}, variable, "SCRIPT="+path, "PLAYER="+filepath.Dir(path)+"/../administer.sh")
	got := readFile(t, dir+"/transcript.txt")
	if *record && system == "slurm" {
		writeFile(t, path, got)
	}
	want := strings.Split(readFile(t, path), "\n")
	if system == "rowel" {
		want = withDifferences(t, want, strings.TrimSuffix(path, ".txt")+".differences")
	}
	if diff := cmp.Diff(want, strings.Split(got, "\n")); diff != "" {
		t.Errorf("-recorded +%s:\n%s\n%s", system, diff, readFile(t, dir+"/messages.log"))
	}
}

// withDifferences applies a file of known differences, if there is one, to the lines of a transcript. A line that begins
// with "-" names one of Slurm's, which the "+" lines after it replace. Other lines give the reasons.
func withDifferences(t *testing.T, transcript []string, path string) []string {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return transcript
	}
	must(t, err)
	at := 0
	for line := range strings.SplitSeq(string(text), "\n") {
		if slurms, removes := strings.CutPrefix(line, "-"); removes {
			at = slices.Index(transcript, slurms)
			if at < 0 {
				t.Fatalf("%s: Slurm has not printed %q", path, slurms)
			}
			transcript = slices.Delete(transcript, at, at+1)
		}
		if rowels, adds := strings.CutPrefix(line, "+"); adds {
			transcript = slices.Insert(transcript, at, rowels)
			at++
		}
	}
	return transcript
}
