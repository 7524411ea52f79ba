package scheduler_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/scheduler"
)

type avoiding func() *avoid.Summary

func (avoiding) Connected(*core.Node) bool { return true }

func (a avoiding) AvoidedNodes() *avoid.Summary { return a() }

func TestJobsAvoidNodesOnWhichTheyWouldNotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
		table := &avoid.Table{Lease: time.Minute}
		table.NoteHungSpool("n1")
		honest := newPolicy("honest@1.0.0", firstFit)
		config := scheduler.Config{Agents: avoiding(func() *avoid.Summary { return table.Summary(c.store.View()) })}
		s, stop := run(t, c, config, honest, honest)
		defer stop()
		expect := func(job core.JobID, after time.Duration, nodes ...string) {
			t.Helper()
			time.Sleep(after)
			if got := c.nodesOf(job); !slices.Equal(got, nodes) {
				t.Errorf("job %d is on %v, want %v", job, got, nodes)
			}
		}
		ofZoe := func(spec *core.JobSpec) { spec.User = "zoe" }

		table.NoteMissing(c.store.View(), "n2", "zoe")
		expect(c.submit(1, ofZoe), time.Second, "n3")
		table.NoteMissing(c.store.View(), "n3", "zoe")
		waiting := c.submit(1, ofZoe)
		expect(c.submit(1), time.Second, "n2")
		expect(waiting, time.Second)
		if e := s.Explain(c.job(waiting)); !strings.HasPrefix(e.Message, "node fault: ") {
			t.Errorf("explained as %s: %s", e.Reason, e.Message)
		}
		expect(waiting, 65*time.Second, "n1")
	})
}
