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

var fidelity = flag.Bool("fidelity", false, "run TestFidelity, which takes 20 minutes")

type meanWait struct {
	Seconds float64 `json:"mean_seconds"`
}

type replayedGroup struct {
	Name                string
	Recorded, Simulated meanWait
	Change              struct {
		Seconds      float64
		BeyondChance bool `json:"beyond_chance"`
	}
}

type replayOutput struct {
	Comparison struct {
		All      replayedGroup
		Accounts []replayedGroup
		Paced    meanWait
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
	near := func(system string, replayed, recorded meanWait, part, spread float64) {
		off := replayed.Seconds - recorded.Seconds
		t.Logf("%s: recorded %.1f s, replayed %.1f s (%+.0f%%)", system, recorded.Seconds, replayed.Seconds, 100*off/recorded.Seconds)
		if math.Abs(off) > max(part*recorded.Seconds, spread) {
			t.Errorf("%s: that is off by more than %.0f%% and %.1f s", system, 100*part, spread)
		}
	}
	var own replayOutput
	must(t, readJSON(dirs["rowel"]+"/replay.json", &own))
	near("rowel", own.Comparison.All.Simulated, own.Comparison.All.Recorded, 0.05, 0)

	for _, mode := range []string{"fast", "default"} {
		runs := []replayOutput{replayAssessment(t, dirs[mode+"-1"]), replayAssessment(t, dirs[mode+"-2"])}
		spread := math.Abs(runs[0].Comparison.All.Recorded.Seconds - runs[1].Comparison.All.Recorded.Seconds)
		for _, run := range runs {
			all := run.Comparison.All
			if mode == "fast" {
				near(mode, all.Simulated, all.Recorded, 0.15, spread)
				continue
			}
			t.Logf("%s: at Rowel's pace %.1f s", mode, all.Simulated.Seconds) // Slurm's backfill interval is over half of a job's run
			near(mode+", at Slurm's pace", run.Comparison.Paced, all.Recorded, 0.15, spread)
		}
	}
	checkPrediction(t, dirs)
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
