package simulation

import (
	"cmp"
	"container/heap"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// A heterogeneous job is one job of a trace and of a result. The simulation tracks it by the ID of its leader.

// components yields the job and its further components.
func (j *Job) components() iter.Seq[*Job] {
	return func(yield func(*Job) bool) {
		for part := j; part != nil && yield(part); part = part.Next {
		}
	}
}

// requests yields all components of all jobs.
func (t *Trace) requests() iter.Seq[*Job] {
	return func(yield func(*Job) bool) {
		for i := range t.Jobs {
			for part := range t.Jobs[i].components() {
				if !yield(part) {
					return
				}
			}
		}
	}
}

// SplitJobs turns a random fraction of the jobs that need several of the largest nodes into heterogeneous jobs. Each gets
// two components, which share its nodes and tasks.
func (t *Trace) SplitJobs(nodes []Nodes, fraction float64, seed uint64) {
	rng, widest := rand.New(rand.NewPCG(seed, 4)), widestOf(nodes)
	for i := range t.Jobs {
		job := &t.Jobs[i]
		spec := job.spec(widest)
		if spec.Nodes < 2 || job.Next != nil || spec.On().GresPerJob != "" || rng.Float64() >= fraction {
			continue
		}
		second, first := *job, 1+rng.Uint32N(spec.Nodes-1)
		job.Tasks = uint32(uint64(spec.Tasks) * uint64(first) / uint64(spec.Nodes))
		job.Next, second.Tasks = &second, spec.Tasks-job.Tasks
		if job.Nodes > 0 {
			job.Nodes, second.Nodes = first, spec.Nodes-first
		}
	}
}

// records returns the records of a job's components, or its only one.
func (s *simulation) records(leader core.JobID) []*core.Job {
	view := s.store.View()
	all := []*core.Job{view.Job(leader)}
	for id := range all[0].Components() {
		if id != leader {
			all = append(all, view.Job(id))
		}
	}
	return all
}

// leaders replaces components by their leaders, and lists each job once.
func (s *simulation) leaders(ids []core.JobID) (all []core.JobID) {
	for _, id := range ids {
		if job := s.store.View().Job(id); job != nil {
			id = cmp.Or(job.HetLeader(), id)
		}
		if !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all
}

// planComponentEnds makes an event of each component that ends before its leader, which runs so long and ends at a time.
func (s *simulation) planComponentEnds(j *job, run, at time.Duration) {
	for offset := 1; offset < len(j.arrival.request.Parts) && at != hanging; offset++ {
		id := j.id + core.JobID(offset)
		if own, _ := s.runTime(s.store.View().Job(id), j.arrival, &j.arrival.request.Runs[offset]); own < run {
			heap.Push(&s.componentEnds, end{at: max(at-(run-own), s.elapsed()), job: id})
		}
	}
}

// endComponents reports the components whose time has come. Their jobs run on.
func (s *simulation) endComponents(now time.Duration) error {
	for len(s.componentEnds) > 0 && s.componentEnds[0].at <= now {
		id := heap.Pop(&s.componentEnds).(end).job
		if _, err := s.apply(core.ReportJobs{Reports: []core.JobReport{s.report(id, core.JobCompleted)}}); err != nil {
			return err
		}
		if err := s.exit(s.jobs[s.store.View().Job(id).HetLeader()]); err != nil {
			return err
		}
	}
	return nil
}

// exit reports the components of a job that have been told to stop, or the job itself. Each can stop further ones.
func (s *simulation) exit(j *job) error {
	for {
		var report core.ReportJobs
		for _, job := range s.records(j.id) {
			if job.State == core.JobCompleting && !job.EndHeld() {
				report.Reports = append(report.Reports, s.report(job.ID, core.JobCancelled))
			}
			if job.State != core.JobRunning {
				s.componentEnds.remove(job.ID)
			}
		}
		if len(report.Reports) == 0 {
			s.account.recount(s, j)
			return nil
		}
		if _, err := s.apply(report); err != nil {
			return err
		}
	}
}
