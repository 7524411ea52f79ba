package window

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// addComponents selects the eligible components of every heterogeneous job of which one is selected.
func (w *Window) addComponents() {
	q := w.Queue
	for _, e := range w.selected.chosen {
		for id := range q.Job(e.Record).Components() {
			if record, found := q.Find(id); found && q.Entries[record].Kind != 0 {
				w.selected.add(record)
			}
		}
	}
}

// separateComponents calls eligible.Queue.Separate for each heterogeneous job that the policy schedules, and reports
// whether a candidate has changed.
func (w *Window) separateComponents() (changed bool) {
	q, byLeader := w.Queue, map[core.JobID][]*eligible.Candidate{}
	for _, c := range w.Jobs {
		leader := c.Job.HetLeader()
		if leader == 0 || q.Schedules == nil || !q.Schedules(leader) {
			continue
		}
		byLeader[leader] = append(byLeader[leader], c)
		if all := byLeader[leader]; len(all) == int(c.Job.Spec.On().HetSize) && q.Separate(all) {
			changed = true
		}
	}
	return changed
}

// DropPartialJobs drops the components of heterogeneous jobs that the policy does not schedule, or that cannot start
// together. Those of the second kind get their pending reason.
func (w *Window) DropPartialJobs() {
	q := w.Queue
	if !q.HasComponents {
		return
	}
	present := map[core.JobID]*eligible.Candidate{}
	for _, c := range w.Jobs {
		if c.Job.HetLeader() != 0 {
			present[c.ID] = c
		}
	}
	reasons := map[core.JobID]cluster.Verdict{}
	w.Drop(func(c *eligible.Candidate) bool {
		leader := c.Job.HetLeader()
		if leader == 0 || q.Schedules == nil || !q.Schedules(leader) {
			return leader != 0
		}
		reason, known := reasons[leader]
		if !known {
			reason = q.CheckComponents(c.Job, present)
			reasons[leader] = reason
		}
		if reason != (cluster.Verdict{}) {
			q.SetReason(c.Job, reason)
		}
		return reason != cluster.Verdict{}
	})
}
