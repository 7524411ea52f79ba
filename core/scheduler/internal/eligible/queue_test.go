package eligible

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
)

func TestQueueSeparatesEligibleJobsAndExplainsTheOthers(t *testing.T) {
	now := time.Unix(1000, 0)
	source := synthetic.New(now)
	source.Queue[0].Spec.CPUsPerTask = 9
	source.Queue[2].Spec.Terms = &core.Terms{Begin: now.Add(time.Hour)}
	var q Queue
	check := func(at time.Time, next time.Time, wantIDs []core.JobID, wantReasons map[core.JobID]core.Reason) {
		t.Helper()
		q.Update(Scope{Source: source, Now: at})
		inWindow, ids, reasons := make([]uint32, len(q.Entries)), []core.JobID{}, map[core.JobID]core.Reason{}
		for _, e := range q.Entries {
			if e.Kind != 0 {
				inWindow[e.Record], ids = 1, append(ids, q.ID(&e))
			}
		}
		q.SetBacklogReasons(inWindow, q.Limits.Usage)
		for _, wait := range q.Waits {
			reasons[wait.Job] = wait.Reason
		}
		if diff := cmp.Diff([]any{wantIDs, wantReasons, next}, []any{ids, reasons, q.Next}); diff != "" {
			t.Errorf("eligible jobs, reasons and next cycle (-want +got):\n%s", diff)
		}
	}
	check(now, now.Add(time.Hour), []core.JobID{3, 5, 6, 7},
		map[core.JobID]core.Reason{2: core.ReasonBadConstraints, 4: core.ReasonBeginTime})

	drained := *source.NodeList[3]
	drained.Down, source.NodeList[3] = true, &drained
	check(now.Add(time.Hour), time.Time{}, []core.JobID{4, 5, 6, 7},
		map[core.JobID]core.Reason{2: core.ReasonBadConstraints, 3: core.ReasonNodesNotAvailable})
}
