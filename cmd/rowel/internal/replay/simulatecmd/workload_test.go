package simulatecmd

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// contextOf returns the context of "rowel simulate" with some flags.
func contextOf(t *testing.T, flags string) *cli.Context {
	t.Helper()
	set := flag.NewFlagSet("simulate", flag.ContinueOnError)
	for _, f := range Simulate().Flags {
		if err := f.Apply(set); err != nil {
			t.Fatal(err)
		}
	}
	if err := set.Parse(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	return cli.NewContext(&cli.App{}, set, nil)
}

func TestWhatAUserNamesToTryItOutranksTheRecord(t *testing.T) {
	for flags, want := range map[string]string{
		"--trace=t":      "exempts lost nodes",
		"--from-history": "exempts lost nodes",
		"--jobs=5":       "",

		"--trace=t --fill=1":                  "",
		"--trace=t --spec=s":                  "",
		"--trace=t --spec=s --against=p":      "exempts lost nodes",
		"--trace=t --spec=s --against-spec=s": "exempts lost nodes",

		"--trace=t --rule=r":             "exempts nodes",
		"--trace=t --policy=p":           "exempts nodes",
		"--trace=t --rule=r --against=p": "exempts lost nodes",
		"--trace=t --outages=1":          "exempts nodes",

		"--trace=t --nodes=1x1":                "exempts lost",
		"--trace=t --inventory=i":              "exempts lost",
		"--trace=t --slurm-conf=c":             "exempts lost",
		"--trace=t --slurm-conf=c --against=p": "exempts lost nodes",
	} {
		c := contextOf(t, flags)
		s := &workload{baseline: &side{}}
		if s.restoresNodes(c) {
			t.Errorf("%s: nodes are restored without a specification", flags)
		}
		s.baseline.Spec = &core.ClusterSpec{}
		s.exempts = s.recordOutranks(c)
		var got []string
		if s.exempts {
			got = append(got, "exempts")
		}
		if s.exemptsLostJobs(c) {
			got = append(got, "lost")
		}
		if s.restoresNodes(c) {
			got = append(got, "nodes")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
}

func TestAssessmentIsAComparisonOnARecord(t *testing.T) {
	s := &workload{offline: true}
	if c := contextOf(t, ""); !s.isRecorded(c) || !s.compares(c) {
		t.Errorf("recorded %v, compares %v", s.isRecorded(c), s.compares(c))
	}
}

func TestOnlyAReportOnARecordRepeatsItsRunsByDefault(t *testing.T) {
	for flags, want := range map[string]int{
		"--trace=t":                     1,
		"--report=r":                    1,
		"--trace=t --report=r":          comparison.DefaultRuns,
		"--trace=t --report=r --runs=2": 2,
	} {
		if got := (&workload{}).runs(contextOf(t, flags)); got != want {
			t.Errorf("%s: got %d, want %d", flags, got, want)
		}
	}
}

func TestFaultsNeedExactTimes(t *testing.T) {
	effort := simulation.Effort{}
	for flags, want := range map[string]time.Duration{
		"--outages=1":               0,
		"--outages=1 --time-step=0": 0,
		"--time-step=1h":            time.Hour,
	} {
		if got, err := timeStep(contextOf(t, flags), effort); got != want || err != nil {
			t.Errorf("%s: got %v, %v", flags, got, err)
		}
	}
}
