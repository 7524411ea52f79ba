package diagnose

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// agents answers for nodes n0, n1 and so on.
type agents struct {
	failure  *core.Failure
	busy     []float64 // CPUs; below 0: no answer
	states   []string  // of the program python
	excerpts map[wire.OutputStream]Excerpt
}

const (
	stdout = wire.OutputStream_OUTPUT_STREAM_STDOUT
	stderr = wire.OutputStream_OUTPUT_STREAM_STDERR
)

func (a agents) LiveFailure(context.Context, *core.Job) *core.Failure { return a.failure }

func (a agents) Activity(context.Context, *core.Job) (reports []NodeReport) {
	for i, busy := range a.busy {
		points := []*wire.UsagePoint{
			{Milliseconds: 600_000, CpuMilliseconds: uint64(600_000 * i)}, // long ago
			{Milliseconds: 30_000, CpuMilliseconds: uint64(30_000 * max(busy, 0))},
		}
		report := NodeReport{Node: fmt.Sprint("n", i), Answered: busy >= 0, Series: &wire.UsageSeries{Points: points}}
		if i < len(a.states) {
			report.Waits = []*wire.ProcessWait{{Name: "python", State: a.states[i]}, {Name: "rowel", State: report.Node}}
		}
		reports = append(reports, report)
	}
	return reports
}

func (a agents) ReadExcerpt(_ context.Context, _ *core.Job, stream wire.OutputStream, _ uint64) (Excerpt, error) {
	return a.excerpts[stream], nil
}

func (a agents) diagnose(state core.JobState, private bool) string {
	job := &core.Job{State: state, Spec: &core.JobSpec{Output: "out", Error: "err"}, StartedAt: time.Now().Add(-time.Hour), ExitCode: 3}
	for i := range max(len(a.busy), 1) {
		job.Placements = append(job.Placements, core.Placement{Node: fmt.Sprint("n", i), Resources: core.Resources{CPUs: 8}})
	}
	d, job := Attempt(context.Background(), a, job, private)
	return d.Text(job, func(time.Time) string { return "noon" })
}

func TestTheNodeThatDiffersIsNamed(t *testing.T) {
	const differs = "Node %s differs from the others: %s.\n"
	for name, test := range map[string]struct {
		agents
		want string
	}{
		"all alike":     {agents: agents{busy: []float64{7.9, 8, 7.7, 8}}},
		"spread evenly": {agents: agents{busy: []float64{2, 4, 6, 8}}},
		"two idle":      {agents: agents{busy: []float64{0, 0, 8, 8}}},
		"one node":      {agents: agents{busy: []float64{0}}},
		"one rank less": {agents{busy: []float64{8, 8, 7, 8}}, fmt.Sprintf(differs, "n2", "it keeps 7.0 CPUs busy, and they 8.0")},
		"one spins":     {agents{busy: []float64{0, 1, 0, 0}}, fmt.Sprintf(differs, "n1", "it keeps 1.0 CPUs busy, and they 0.0")},
		"one sleeps while the others wait for it": {
			agents{busy: []float64{0, 0, 0}, states: []string{"futex_wait", "hrtimer_nanosleep", "futex_wait"}},
			fmt.Sprintf(differs, "n1", "only there, python waits in hrtimer_nanosleep"),
		},
		"all wait for something else": {agents: agents{busy: []float64{0, 0, 0}, states: []string{"a", "b", "c"}}},
		"one changes its state":       {agents: agents{busy: []float64{0, 0, 0}, states: []string{"a", "", "a"}}},
		"one does not answer":         {agents{busy: []float64{8, -1, 8}}, "No answer from n1.\n"},
	} {
		if got := test.diagnose(core.JobRunning, true); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestOthersSeeNeitherOutputNorPrograms(t *testing.T) {
	a := agents{
		busy: []float64{0, 0, 0}, states: []string{"a", "stopped", "a"},
		excerpts: map[wire.OutputStream]Excerpt{stderr: {Before: []byte("private\n"), Age: time.Minute}},
	}
	if got := a.diagnose(core.JobRunning, false); got != "" {
		t.Error(got)
	}
}

func TestARunningJobShowsItsNewerStream(t *testing.T) {
	a := agents{excerpts: map[wire.OutputStream]Excerpt{
		stderr: {Before: []byte("a warning\n"), Age: 50 * time.Minute},
		stdout: {Before: []byte("step 7\n"), Age: 18 * time.Minute},
	}}
	if got := a.diagnose(core.JobRunning, true); got != "Its last output was 18m0s ago.\n\nLast lines of the output:\n  | step 7\n" {
		t.Error(got)
	}
	want := "First failure: the batch script on n0 exited with code 3 at noon.\nNo node is blamed: its nodes were not checked.\n" +
		"\nLast lines of the output:\n  | a warning\n"
	if got := a.diagnose(core.JobFailed, true); got != want {
		t.Error(got)
	}
}

func TestAFailedStepOfARunningJobComesFirst(t *testing.T) {
	a := agents{
		failure:  &core.Failure{First: core.TaskFailure{Task: 3, Node: "n0", Signal: 11}, OutputOffset: 9},
		excerpts: map[wire.OutputStream]Excerpt{stderr: {Before: []byte("the cause\n"), After: []byte("peer\n")}},
	}
	want := "First failure: task 3 of step 0 on n0 was killed by signal 11 (segmentation fault) at noon.\n\n" +
		"Output around the first failure:\n  | the cause\n  | peer\n"
	if got := a.diagnose(core.JobRunning, true); got != want {
		t.Error(got)
	}
}

func TestAnExcerptHasWholeReadableLines(t *testing.T) {
	for want, excerpt := range map[string]Excerpt{
		"whole\nsplit line\n1\n2\n3\n4\n":         {Before: []byte("ut\nwhole\nspl"), After: []byte("it line\n1\n2\n3\n4\n5\n"), Cut: true},
		"100%\nred\n":                             {Before: []byte("10%\r100%\r\n\x1b[31mred\x1b[0m\n")},
		strings.Repeat("x\n", linesBefore):        {Before: []byte(strings.Repeat("x\n", 50))},
		strings.Repeat("é", maxLineRunes) + "…\n": {Before: []byte(strings.Repeat("é", 500))},
	} {
		if got := linesOf(excerpt); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func FuzzExcerpt(f *testing.F) {
	f.Add([]byte("a\x1b]0;title\x07\n\xff"), []byte("\u009b2J\r\n"))
	f.Fuzz(func(t *testing.T, before, after []byte) {
		text := linesOf(Excerpt{Before: before, After: after})
		controls := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
		if strings.ContainsFunc(text, controls) || strings.Count(text, "\n") > linesBefore+linesAfter {
			t.Errorf("%q", text)
		}
	})
}
