package mail

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// changeSomething submits a job, or starts, ends, requeues or cancels one.
func (c *cluster) changeSomething(random *rand.Rand) {
	var pending, running []*core.Job
	for job := range c.View().JobsModifiedSince(0) {
		if job.State == core.JobPending {
			pending = append(pending, job)
		} else if job.State == core.JobRunning {
			running = append(running, job)
		}
	}
	selectionOf := func(job *core.Job) core.JobSelection { return core.JobSelection{Refs: []core.JobRef{{ID: job.ID}}} }
	switch choice := random.IntN(8); {
	case choice < 3 && len(pending) > 0:
		if job := pending[random.IntN(len(pending))]; job.Awaits == nil && job.Attempt == 0 {
			c.start(job.ID)
		}
	case choice < 6 && len(running) > 0:
		job := running[random.IntN(len(running))]
		exit := core.JobReport{Job: job.ID, Attempt: job.Attempt, State: core.JobCompleted}
		if random.IntN(2) == 0 {
			exit.State, exit.ExitCode = core.JobFailed, 1
		}
		c.apply(core.ReportJobs{Reports: []core.JobReport{exit}})
		if job.ArrayID == 0 && random.IntN(3) == 0 {
			c.apply(core.RequeueJobs{JobSelection: selectionOf(job), By: "ann", Finished: true})
		}
	case choice == 6 && len(pending) > 0 && pending[0].ArrayID == 0:
		c.apply(core.CancelJobs{JobSelection: selectionOf(pending[0]), By: "ann"})
	default:
		types := []string{"BEGIN,END,FAIL", "BEGIN", "END", "FAIL", "BEGIN,END,ARRAY_TASKS", ""}
		c.submit(types[random.IntN(len(types))], func(s *core.JobSpec) {
			if random.IntN(3) == 0 {
				indices, _ := core.NewIndexSet([]core.IndexRange{{First: 1, Last: 2, Step: 1}})
				s.Array = &core.ArraySpec{Indices: indices}
			}
		})
	}
}

func describe(all []news) (lines []string) {
	for _, n := range all {
		lines = append(lines, fmt.Sprint(n.id(), " ", n.event))
	}
	slices.Sort(lines)
	return lines
}

func TestRestartFindsWhatAControllerThatKeptRunningHasSeen(t *testing.T) {
	for seed := range uint64(300) {
		random, c := rand.New(rand.NewPCG(seed, 1)), newCluster(t)
		for range 15 {
			c.changeSomething(random)
		}
		c.apply(core.RecordMail{Index: c.View().Index(), Until: c.now})
		var seen []news
		c.applied = func(before *state.View) { seen = append(seen, between(before, c.View())...) }
		for range 20 {
			c.changeSomething(random)
		}
		if got, want := describe(unsentAtStart(c.View())), describe(seen); !slices.Equal(got, want) {
			t.Fatalf("seed %d: it finds %q, want %q", seed, got, want)
		}
	}
}

func TestRestartFindsNoStaleNewsAndNoneWithoutProgress(t *testing.T) {
	c := newCluster(t)
	c.startWithMail()
	if found := unsentAtStart(c.View()); len(found) > 0 {
		t.Errorf("without any progress, it finds %q", describe(found))
	}
	c.apply(core.RecordMail{Index: c.View().Index(), Until: c.now})
	c.startWithMail()
	c.now = c.now.Add(staleAfter)
	c.submit("", func(*core.JobSpec) {})
	if found := unsentAtStart(c.View()); len(found) > 0 {
		t.Errorf("an hour later, it finds %q", describe(found))
	}
}

func TestRestartFindsAnInvalidDependency(t *testing.T) {
	c := newCluster(t)
	first := c.submit("", func(*core.JobSpec) {})
	c.submit("INVALID_DEPEND", func(s *core.JobSpec) {
		s.Terms.Dependencies = []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: first}}}
	})
	c.apply(core.RecordMail{Index: c.View().Index(), Until: c.now})
	c.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: first}}}, By: "ann"})
	if got := describe(unsentAtStart(c.View())); !slices.Equal(got, []string{"2 INVALID_DEPEND"}) {
		t.Errorf("it finds %q", got)
	}
}

// A job's end can be dated before the entry that ends it, as after an epilog or a late report.
func TestEndIsUnsentByItsIndexWhateverItsDate(t *testing.T) {
	g := gap{sent: core.RecordMail{Index: 5, Until: noon}, now: noon.Add(time.Minute)}
	for index, want := range map[uint64]bool{5: false, 6: true} {
		job := &core.Job{State: core.JobCompleted, EndedAt: noon.Add(-time.Minute), ModifyIndex: index}
		if got := g.hasEnd(job); got != want {
			t.Errorf("at index %d: got %v", index, got)
		}
	}
}
