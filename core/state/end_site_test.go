package state

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// site is a replica with what surrounds it: a history, and an automation that adds up CPU seconds as "budget" does.
type site struct {
	*replica
	t       *testing.T
	history map[[2]uint64]*core.Job // by ID and attempt, as package history stores them
	seen    uint64
	boots   int
}

var siteNodes = []string{"n0", "n1", "n2"}

func newSite(t *testing.T, level uint32) *site {
	s := &site{replica: atLevel(level, newReplica(t)), t: t, history: map[[2]uint64]*core.Job{}}
	for _, name := range siteNodes {
		s.boot(name)
	}
	s.automate("bank")
	s.bill(func(spec *core.ClusterSpec) {
		spec.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptCancel}, {Name: "top", Tier: 1}}
		spec.Priority = core.PriorityRules{HalfLife: core.Duration(core.MaxTimeLimit)}
	})
	return s
}

// boot registers a node as a machine that has just started.
func (s *site) boot(name string) {
	s.boots++
	s.accepted(core.RegisterNode{Name: name, BootID: fmt.Sprint(s.boots), Capacity: core.Resources{CPUs: 8}})
	s.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: name}}})
}

// record stores what has ended since the last call.
func (s *site) record() {
	v := s.View()
	for _, job := range slices.Concat(slices.Collect(v.AttemptsEndedSince(s.seen)), slices.Collect(v.JobsModifiedSince(s.seen))) {
		attempt := job.Attempt
		if job.StartedAt.IsZero() && attempt > 0 {
			attempt++
		}
		if job.State.Terminal() {
			s.history[[2]uint64{uint64(job.ID), uint64(attempt)}] = job
		}
	}
	s.seen = v.Index()
}

// counted returns the CPU seconds of the bank's state and of the events that it has not consumed.
func (s *site) counted() (seconds uint64) {
	v := s.View()
	for entry := range v.StateEntries("bank") {
		seconds, _ = strconv.ParseUint(string(entry.Value), 10, 64)
	}
	next := v.EventCursor("bank").Next
	for batch := range v.EventsFrom(next) {
		for _, event := range batch.Events[max(next, batch.First)-batch.First:] {
			if event.Kind != core.EventEnded && event.Kind != core.EventRequeued {
				continue
			}
			job := v.RecordOf(batch.Index, &event)
			if job == nil {
				continue
			}
			if !event.Split {
				event.RunSeconds = uint64(job.Elapsed(s.now) / time.Second)
			}
			seconds += event.RunSeconds * cluster.Held(job.Spec, job.Placements).CPUs
		}
	}
	return seconds
}

// count has the bank consume its events.
func (s *site) count() {
	v := s.View()
	call := actions(v, "bank")
	call.To, call.State = v.NextEvent(), []core.StateChange{{
		Plugin: "bank", Base: v.PluginState("bank").Version,
		Entries: []core.StateEntry{{Key: "seconds", Value: strconv.AppendUint(nil, s.counted(), 10)}},
	}}
	s.accepted(call)
}

// forget lets the retention pass.
func (s *site) forget() {
	s.record()
	s.apply(core.Forget{EndedBefore: s.now.Add(time.Hour), HistoryIndex: min(s.seen, s.View().ConsumedIndex())})
}

func (s *site) records() []*core.Job {
	var all []*core.Job
	for _, key := range slices.SortedFunc(maps.Keys(s.history), func(a, b [2]uint64) int { return slices.Compare(a[:], b[:]) }) {
		all = append(all, s.history[key])
	}
	return all
}

// restore gives the state what a leader finds in the history.
func (s *site) restore(saved []byte) {
	s.t.Helper()
	s.record()
	view, err := ReadSnapshot(bytes.NewReader(saved))
	if err != nil {
		s.t.Fatal(err)
	}
	var later []*core.Job
	for job := range view.Unsettled() {
		later = append(later, slices.DeleteFunc(s.records(), func(j *core.Job) bool { return j.ID != job.ID || j.Attempt < job.Attempt })...)
	}
	if s.level < feature.Ends {
		later = nil
	}
	s.restoreWith(later, saved, false)
	s.record()
}

// start starts a pending record, each component or part on the next node. It returns the record that runs, or 0.
func (s *site) start(id core.JobID) core.JobID {
	job := s.View().Job(id)
	starts := []core.Start{{Job: id, Nodes: siteNodes[:job.Spec.Nodes]}}
	if job.HetLeader() != 0 {
		starts = s.hetStarts(job.HetLeader())
	}
	if started := s.plan(starts...).Started; len(started) > 0 {
		return started[0]
	}
	return 0
}

// stop has the nodes that are up report the jobs that they were told to stop. Their scripts exit 0 on the signal.
func (s *site) stop() {
	for again := true; again; {
		again = false
		for job := range s.View().Allocated() {
			if job.State == core.JobCompleting && !s.View().Node(job.Placements[0].Node).Down {
				s.report(job.ID, core.JobCancelled)
				again = true
			}
		}
	}
}

// drain lets every job that can still run succeed.
func (s *site) drain() {
	for _, name := range siteNodes {
		if node := s.View().Node(name); node == nil || node.Down {
			s.boot(name)
		}
	}
	for again := true; again; {
		s.stop()
		s.now, again = s.now.Add(time.Minute), false
		for job := range s.View().Jobs() {
			switch job = s.View().Job(job.ID); {
			case job.Spec.On().HetOffset > 0:
			case job.State == core.JobPending && job.Awaits == nil && job.Held == core.NotHeld:
				again = s.start(job.ID) != 0 || again
			case job.State == core.JobRunning || job.State == core.JobSuspended:
				s.report(job.ID, core.JobCompleted)
				again = true
			}
		}
	}
	s.record()
}

// recorded returns the CPU seconds in the history.
func (s *site) recorded() (seconds uint64) {
	for _, job := range s.history {
		seconds += uint64(job.BilledTime(s.now)/time.Second) * cluster.Held(job.Spec, job.Placements).CPUs
	}
	return seconds
}

// checkBooks checks the rules that hold once nothing runs.
func (s *site) checkBooks() {
	s.t.Helper()
	checkInvariants(s.t, s.View())
	seconds := s.recorded()
	for _, job := range s.records() {
		unstarted := job.StartedAt.IsZero() && job.CancelledBy != ""
		if zero := job.ExitCode == 0 && job.Signal == 0; zero != (job.State == core.JobCompleted || unstarted) {
			s.t.Errorf("attempt %d of job %d is %s with the exit code %d:%d", job.Attempt, job.ID, job.State, job.ExitCode, job.Signal)
		}
	}
	want(s.t, "fair-share usage, against the history", s.costs()[cluster.Payer{User: "ann"}], seconds)
	want(s.t, "budget usage, against the history", s.counted(), seconds)
	for job := range s.View().Pending() {
		if job.Held == core.NotHeld && job.HetLeader() == 0 && (job.Awaits == nil || !job.Awaits.Never) {
			s.t.Errorf("job %d still waits for %v", job.ID, job.Awaits)
		}
	}
	for node := range s.View().Nodes() {
		want(s.t, "jobs on "+node.Name, node.Jobs, 0)
	}
}

// last returns the newest record of a job in the history.
func (s *site) last(id core.JobID) (last *core.Job) {
	for _, job := range s.records() {
		if job.ID == id {
			last = job
		}
	}
	return cmp.Or(last, &core.Job{})
}

// dependOn submits a held job with one dependency.
func (s *site) dependOn(d core.Dependency) core.JobID {
	return s.submit(job(func(spec *core.JobSpec) {
		spec.Hold, spec.Terms = true, &core.Terms{Dependencies: []core.Dependency{d}}
	}))[0]
}

func (s *site) isPending(id core.JobID) bool {
	job := s.View().Job(id)
	return job != nil && job.State == core.JobPending
}
