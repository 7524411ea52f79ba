package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestAssessmentFixtures replays what each release's "rowel assess" read from a real Slurm. An archive has:
//
//	assessment/   the command's directory
//	replay.json   from the release's rowel simulate
func TestAssessmentFixtures(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Level < 8 {
			return
		}
		archive := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-assessment.tar.gz")
		if _, err := os.Stat(archive); err != nil && *update {
			recordAssessment(t, release, archive)
		} else if err != nil {
			t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
		}

		c := newCluster(t, testenv.Binary(t))
		run(t, c.dir, "tar", "--no-same-owner", "-xzf", archive)
		text, err := os.ReadFile(filepath.Join(c.dir, "replay.json"))
		check(t, err)
		compareJSON(t, "comparison", stableResults(t, string(text)), stableResults(t, c.replay()))
	})
}

// stableResults returns the parts of a replay's output that follow from the directory, without timings and wording.
func stableResults(t *testing.T, replay string) map[string]any {
	t.Helper()
	var whole struct{ Comparison map[string]any }
	check(t, json.Unmarshal([]byte(replay), &whole))
	stable := map[string]any{}
	for _, key := range []string{"cluster", "settings", "all", "accounts", "users", "partitions", "qos"} {
		if whole.Comparison[key] == nil {
			t.Errorf("the comparison lacks %q", key)
		}
		stable[key] = whole.Comparison[key]
	}
	return stable
}

// replay returns the JSON output of a simulation of the assessment.
func (c *cluster) replay() string {
	c.t.Helper()
	command := c.command(c.t.Context(), "simulate", "--trace=assessment", "--runs=1", "--json")
	command.Env = append(os.Environ(), "TZ=UTC", "ROWEL_ADDR="+c.address()) // it compiles the plugin budget with Go
	out, err := output(command)
	check(c.t, err)
	return out
}

func recordAssessment(t *testing.T, release testenv.Version, archive string) {
	testenv.Root(t, "run Slurm in namespaces")
	c := newCluster(t, release.Binary(t))
	run(t, sourceTree(t), "bash", "-c", `. test/scripts/tools.sh && install_slurm && CI=true "$@"`, "-",
		"go", "test", "-count=1", "-vet=off", "-run=^TestRecordAssessment$", "./test/differential",
		"-assessor", c.binary, "-assessment", filepath.Join(c.dir, "assessment"))
	writeFile(t, c.dir, "replay.json", c.replay())
	run(t, c.dir, "tar", "-czf", archive, "assessment", "replay.json")
}
