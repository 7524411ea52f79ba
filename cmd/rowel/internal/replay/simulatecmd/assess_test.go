package simulatecmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/simulatecmd"
	"github.com/rowelhq/rowel/core"
)

// assessor has the part of "rowel assess" that needs no Slurm. Its argument is a directory that is already filled.
var assessor = clitest.NewProgram(func(command.Clock) []*cli.Command {
	replay := func(c *cli.Context) error {
		if _, err := simulatecmd.CheckAssessment(c); err != nil {
			return err
		}
		return simulatecmd.ReplayAssessment(c, c.Args().First())
	}
	return []*cli.Command{{Name: "assess", Flags: simulatecmd.AssessmentFlags(), Action: replay}}
})

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func parseComparison(t *testing.T, text string) comparison.Report {
	t.Helper()
	var printed struct{ Comparison comparison.Report }
	if err := json.Unmarshal([]byte(text), &printed); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return printed.Comparison
}

func TestAssessmentWritesItsReportsAndKeepsItsRuns(t *testing.T) {
	dir := (&replayCase{spec: intactSite, jobs: queueOfThree}).write(t)
	got := assessor.Run(t, "assess", "--runs=2", "--parallel=2", dir)
	findings, result, _ := strings.Cut(got.Stdout, "has these findings already")
	if findings == "" || !strings.Contains(result, "rowel simulate --trace "+dir) {
		t.Errorf("it prints:\n%s", got.Stdout)
	}
	if !strings.Contains(got.Stderr, "replaying 3 jobs in 4 runs on 2 of") || !strings.Contains(got.Stderr, "roughly 1 s") {
		t.Errorf("it announces:\n%s", got.Stderr)
	}
	report := parseComparison(t, readText(t, filepath.Join(dir, sitedir.JSONFile)))
	if report.All.Changed == nil || fatesOf(report.All.Changed) != "3 finished, 0 killed, 0 refused, 0 cancelled, 0 waiting" {
		t.Errorf("the report has %+v", report.All)
	}
	if page := readText(t, filepath.Join(dir, sitedir.HTMLFile)); !strings.Contains(page, "predict") {
		t.Error("the page lacks the comparison")
	}
	if kept, _ := os.ReadDir(filepath.Join(dir, sitedir.RunsDir)); len(kept) != 4 {
		t.Errorf("%d runs are kept", len(kept))
	}
}

func TestAssessmentComparesOnlyWithWhatIsNamed(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10", files: map[string]string{"new.hcl": mainPartition + "priority { age = 1 }"}}).write(t)
	for flags, wantsOtherPolicy := range map[string]bool{
		"--against=topology":                                    true,
		"--against-spec=" + dir + "/new.hcl":                    false,
		"--against=topology --against-spec=" + dir + "/new.hcl": true,
	} {
		words := append(append([]string{"assess", "--json", "--runs=1"}, strings.Fields(flags)...), dir)
		printed := assessor.Run(t, words...).Stdout
		parseComparison(t, printed)
		if strings.Contains(printed, "predict") || strings.Contains(printed, "topology") != wantsOtherPolicy {
			t.Errorf("%s gives:\n%s", flags, printed)
		}
	}
}

func TestAssessmentRefusesBadFlagsAndKeepsItsEarlierReport(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10", files: map[string]string{sitedir.JSONFile: "earlier"}}).write(t)
	for _, flag := range []string{"--runs=0", "--against=absent", "--time-zone=Mars", "--time-step=2h", "--against-spec=" + dir + "/absent.hcl"} {
		got := assessor.Run(t, "assess", flag, dir)
		if got.Code == 0 || got.Stdout != "" || readText(t, filepath.Join(dir, sitedir.JSONFile)) != "earlier" {
			t.Errorf("%s: %+v", flag, got)
		}
	}
	if got := assessor.Run(t, "assess", t.TempDir()); got.Code == 0 {
		t.Errorf("an empty directory: %+v", got)
	}
}

func TestAssessmentThatCannotWriteLeavesNoOutdatedReport(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10", files: map[string]string{sitedir.JSONFile: "earlier"}}).write(t)
	if err := os.MkdirAll(filepath.Join(dir, sitedir.HTMLFile, "blocked"), 0o700); err != nil {
		t.Fatal(err)
	}
	got := assessor.Run(t, "assess", dir)
	if _, err := os.Stat(filepath.Join(dir, sitedir.JSONFile)); err == nil || got.Code == 0 || got.Stdout != "" {
		t.Errorf("the earlier report gives %v, after %+v", err, got)
	}
}

func TestAssessmentWarnsOnceIfItCannotKeepItsRuns(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10", files: map[string]string{sitedir.RunsDir: "a file"}}).write(t)
	got := assessor.Run(t, "assess", "--runs=2", dir)
	if got.Code != 0 || strings.Count(got.Stderr, "the runs are not kept") != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestLongReplayRunsAtSlurmsPaceOnlyOnce(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10", assessment: `"backfill_interval_seconds": 30`}).write(t)
	for step, want := range map[string]string{"0": "in 9 runs", "1s": "in 7 runs"} {
		if got := assessor.Run(t, "assess", "--runs=3", "--time-step="+step, dir); !strings.Contains(got.Stderr, want) {
			t.Errorf("step %s: want %q in:\n%s", step, want, got.Stderr)
		}
	}
}

func TestShortSimulationKeepsNoRunsAndAnnouncesNothing(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10"}).write(t)
	got := rowel.Run(t, "simulate", "--trace", dir)
	if _, err := os.Stat(filepath.Join(dir, sitedir.RunsDir)); err == nil || got.Code != 0 || strings.Contains(got.Stderr, "replaying") {
		t.Errorf("its directory gives %v, after %+v", err, got)
	}
}

func TestReplayRemovesItsCodeCacheAndNeedsAPlaceForIt(t *testing.T) {
	dir, temporary := (&replayCase{jobs: "ann 0 10"}).write(t), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	assessor.Run(t, "assess", "--runs=1", dir)
	assessor.Run(t, "assess", "--time-step=2h", dir)
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("it leaves %v", left)
	}
	t.Setenv("TMPDIR", filepath.Join(temporary, "absent"))
	assessor.Run(t, "assess", dir).Fails(t, core.ExitCannotOpen, "absent")
}
