package differential

import (
	"encoding/json"
	"flag"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

var fidelity = flag.Bool("fidelity", false, "run TestFidelity, which takes 17 minutes")

type meanWait struct {
	Seconds float64 `json:"mean_seconds"`
	Least   float64 `json:"least_mean_seconds"`
	Highest float64 `json:"highest_mean_seconds"`
}

type replayedGroup struct {
	Name     string
	Recorded meanWait
	Change   struct {
		Seconds      float64
		BeyondChance bool `json:"beyond_chance"`
	}
}

type replayOutput struct {
	Comparison struct {
		Accounts []replayedGroup
		Fidelity struct{ Recorded, Simulated, Paced meanWait }
	}
}

// recordWorkloads runs testdata/fidelity/workload.sh at once on the systems MODE-N, and returns their directories.
func recordWorkloads(t *testing.T, systems ...string) map[string]string {
	player, err := filepath.Abs("testdata/fidelity/play.sh")
	must(t, err)
	s, dirs := &scenario{Settings: []string{readFile(t, "testdata/fidelity/site.conf")}}, map[string]string{}
	for _, system := range systems {
		dirs[system] = prepare(t, s)
		t.Cleanup(func() { os.RemoveAll(dirs[system]) })
		testguest.LinkCodeCache(t, dirs[system]+"/ctl/cache")
	}
	played := t.Run("record", func(t *testing.T) {
		for _, system := range systems {
			t.Run(system, func(t *testing.T) {
				t.Parallel()
				mode, _, _ := strings.Cut(system, "-")
				runScript(t, dirs[system], "slurm", s, slurmRoot(t), "PLAYER="+player, "ROWEL="+testenv.Binary(t), "MODE="+mode)
			})
		}
	})
	if !played {
		t.FailNow()
	}
	return dirs
}

const assessmentDir = "/work/rowel-assessment"

func replayAssessment(t *testing.T, dir string, flags ...string) (out replayOutput) {
	t.Helper()
	words := []string{"simulate", "--trace", dir + assessmentDir, "--runs", "10", "--report", dir + "/report.html", "--json"}
	text, err := exec.Command(testenv.Binary(t), append(words, flags...)...).Output()
	must(t, err)
	must(t, json.Unmarshal(text, &out))
	return out
}

func TestFidelity(t *testing.T) {
	if !*fidelity {
		testenv.Optional(t, "-fidelity: run make test-fidelity")
	}
	dirs := recordWorkloads(t, "rowel", "fast-1", "fast-2", "default-1", "default-2", "changed")
	var own replayOutput
	must(t, readJSON(dirs["rowel"]+"/replay.json", &own))
	checkMeanWait(t, "rowel", own.Comparison.Fidelity.Simulated, own.Comparison.Fidelity.Recorded, 0.05)

	systems := []string{"fast-1", "fast-2", "default-1", "default-2"}
	var spread float64 // half the range of the runs, as a part of their mean; one recording's varies too much to judge by
	for _, system := range systems {
		f := replayAssessment(t, dirs[system]).Comparison.Fidelity
		t.Logf("%s: at Rowel's pace %.1f s", system, f.Simulated.Seconds)
		checkMeanWait(t, system+", at Slurm's pace", f.Paced, f.Recorded, 0.15)
		spread += (f.Paced.Highest - f.Paced.Least) / 2 / f.Paced.Seconds / float64(len(systems))
	}
	if spread > 0.05 {
		t.Errorf("chance moves the mean wait by %.1f%%, more than a third of the bound: choose a steadier workload", 100*spread)
	}
	checkPrediction(t, dirs)
}

// checkMeanWait compares waits from eligibility.
func checkMeanWait(t *testing.T, system string, replayed, recorded meanWait, part float64) {
	t.Helper()
	off := (replayed.Seconds - recorded.Seconds) / recorded.Seconds
	t.Logf("%s: recorded %.1f s, replayed %.1f s (%+.1f%%), in runs from %.1f to %.1f s",
		system, recorded.Seconds, replayed.Seconds, 100*off, replayed.Least, replayed.Highest)
	if math.Abs(off) > part {
		t.Errorf("%s: that is off by more than %.0f%%", system, 100*part)
	}
}

// checkPrediction compares the predicted change of each account's wait with the real one.
func checkPrediction(t *testing.T, dirs map[string]string) {
	after, checked := map[string]float64{}, 0
	for _, account := range replayAssessment(t, dirs["changed"]).Comparison.Accounts {
		after[account.Name] = account.Recorded.Seconds
	}
	for _, account := range replayAssessment(t, dirs["fast-1"], "--against-spec", dirs["changed"]+assessmentDir).Comparison.Accounts {
		happened := after[account.Name] - account.Recorded.Seconds
		t.Logf("%s: predicted %+v, in Slurm %+.1f s", account.Name, account.Change, happened)
		if !account.Change.BeyondChance {
			continue
		}
		if checked++; happened*account.Change.Seconds <= 0 {
			t.Errorf("%s: the prediction has the wrong direction", account.Name)
		}
	}
	if checked == 0 {
		t.Error("no account's change is beyond chance")
	}
}
