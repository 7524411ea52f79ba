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

type avoiding struct{ table *avoid.Table }

func (avoiding) Connected(*core.Node) bool { return true }

func (a avoiding) AvoidedNodes() *avoid.Table { return a.table }

// connecting has its first node report a fault at the moment when the scheduler sees it connected.
type connecting struct{ avoiding }

func (c connecting) Connected(*core.Node) bool {
	c.table.Note("n1", avoid.Report{SpoolHangs: true})
	return true
}

func TestNodeThatReportsAFaultDuringACycleGetsNoJobFromIt(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	honest := newPolicy("honest@1.0.0", firstFit)
	s := c.scheduler(scheduler.Config{Agents: connecting{avoiding{table: &avoid.Table{Lease: time.Hour}}}}, honest, honest)
	id := c.submit(1)
	c.cycles(s, 2)
	c.onNodes(id, "n2")
}

func TestJobsAvoidNodesOnWhichTheyWouldNotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
		table := &avoid.Table{Lease: time.Minute}
		table.Ask = func(node string, user avoid.User) bool {
			time.AfterFunc(10*time.Millisecond, func() { table.Note(node, avoid.Report{Found: []avoid.User{user}}) })
			return true
		}
		table.Note("n1", avoid.Report{SpoolHangs: true})
		honest := newPolicy("honest@1.0.0", firstFit)
		config := scheduler.Config{Agents: avoiding{table: table}}
		s, stop := run(t, c, config, honest, honest)
		defer stop()
		expect := func(job core.JobID, after time.Duration, nodes ...string) {
			t.Helper()
			time.Sleep(after)
			if got := c.nodesOf(job); !slices.Equal(got, nodes) {
				t.Errorf("job %d is on %v, want %v", job, got, nodes)
			}
		}
		ofZoe := func(spec *core.JobSpec) { spec.User, spec.UID = "zoe", 77 }
		missesZoe := avoid.Report{Missing: []avoid.User{{Name: "zoe", UID: 77}}}

		table.Note("n2", missesZoe)
		expect(c.submit(1, ofZoe), time.Second, "n3")
		table.Note("n3", missesZoe)
		waiting := c.submit(1, ofZoe)
		expect(c.submit(1), time.Second, "n2")
		expect(waiting, time.Second)
		if e := s.Explain(c.job(waiting)); !strings.HasPrefix(e.Message, "node fault: ") {
			t.Errorf("explained as %s: %s", e.Reason, e.Message)
		}
		expect(waiting, 65*time.Second, "n1")
	})
}
