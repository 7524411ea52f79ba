// Package sitetest provides a real state with a clock, for the tests of the scheduler's stages.
package sitetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Epoch is the time at which a Site begins.
var Epoch = time.Unix(1_000_020, 0).UTC()

// Site is a cluster to which a test applies commands.
type Site struct {
	T   *testing.T
	Now time.Time // of the next command

	store *state.Store
}

// New returns the nodes n1, n2 and so on, with 4 CPUs and 400 MiB each.
func New(t *testing.T, nodes int) *Site {
	s := &Site{T: t, Now: Epoch, store: state.New()}
	for i := range nodes {
		s.Register(fmt.Sprint("n", i+1), core.Resources{CPUs: 4, MemoryMiB: 400})
	}
	return s
}

// View returns the newest state.
func (s *Site) View() *state.View { return s.store.View() }

// Equal reports a difference. An empty slice or map equals nil.
func Equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// Apply ends the test if the state refuses a command.
func (s *Site) Apply(command core.Command) core.Result {
	s.T.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		s.T.Fatal(err)
	}
	results, err := s.store.Apply(s.View().Index()+1, s.Now, [][]byte{data})
	if _, refused := results[0].(error); err != nil || refused {
		s.T.Fatal(results, err)
	}
	return results[0]
}

// Register adds a node.
func (s *Site) Register(name string, capacity core.Resources) {
	s.Apply(core.RegisterNode{Name: name, Agent: name, Capacity: capacity})
}

// Specify changes the specification.
func (s *Site) Specify(change func(*core.ClusterSpec)) {
	s.T.Helper()
	spec, index := s.View().Spec()
	change(&spec)
	s.Apply(core.ReplaceSpec{Spec: spec, Seen: index, By: "root", Bills: true})
}

// Partitions replaces them. The first is the default.
func (s *Site) Partitions(all ...core.Partition) {
	s.T.Helper()
	all[0].Default = true
	s.Specify(func(spec *core.ClusterSpec) { spec.Partitions = all })
}

// Edit changes a request.
type Edit = func(*core.JobSpec)

// By sets the owner.
func By(user string) Edit { return func(s *core.JobSpec) { s.User = user } }

// CPUs sets the CPUs of each task.
func CPUs(n uint32) Edit { return func(s *core.JobSpec) { s.CPUsPerTask = n } }

// Wide asks for one task on each of so many nodes.
func Wide(nodes uint32) Edit { return func(s *core.JobSpec) { s.Nodes, s.Tasks = nodes, nodes } }

// Lasts sets the time limit.
func Lasts(d time.Duration) Edit { return func(s *core.JobSpec) { s.TimeLimit = d } }

// In names one partition, or a list.
func In(partitions string) Edit {
	return func(s *core.JobSpec) {
		s.Partition, _, _ = strings.Cut(partitions, ",")
		if s.Partition != partitions {
			s.Terms = &core.Terms{Partitions: partitions}
		}
	}
}

// Array makes an array of some indices.
func Array(text string) Edit {
	return func(s *core.JobSpec) { s.Array, _ = core.ParseArray(text) }
}

// Submission asks for one CPU for an hour, for ann.
func Submission(edits ...Edit) core.Submission {
	spec := core.JobSpec{Name: "job", User: "ann", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: time.Hour}
	for _, change := range edits {
		change(&spec)
	}
	return core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
}

// SubmitAll returns the ID of the first job.
func (s *Site) SubmitAll(jobs []core.Submission) core.JobID {
	s.T.Helper()
	return s.Apply(core.SubmitJobs{RequestKey: fmt.Sprint(s.View().Index()), Jobs: jobs}).(core.Submitted).Jobs[0]
}

// Submit submits one job.
func (s *Site) Submit(edits ...Edit) core.JobID {
	s.T.Helper()
	return s.SubmitAll([]core.Submission{Submission(edits...)})
}

// SubmitMany submits equal jobs.
func (s *Site) SubmitMany(n int, edits ...Edit) {
	s.T.Helper()
	s.SubmitAll(slices.Repeat([]core.Submission{Submission(edits...)}, n))
}

// SubmitHet submits a heterogeneous job, and returns its leader.
func (s *Site) SubmitHet(components ...core.Submission) core.JobID {
	s.T.Helper()
	core.JoinComponents(components)
	return s.SubmitAll(components)
}

// StartOn returns a start in the job's own partition.
func StartOn(id core.JobID, nodes ...string) core.Start { return core.Start{Job: id, Nodes: nodes} }

// Start starts a pending job.
func (s *Site) Start(id core.JobID, nodes ...string) {
	s.T.Helper()
	s.Apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{StartOn(id, nodes...)}}})
	if job := s.Job(id); job.State != core.JobRunning {
		s.T.Fatalf("job %d is %s", id, job.State)
	}
}

// Run submits a job and starts it on a node.
func (s *Site) Run(node string, edits ...Edit) core.JobID {
	s.T.Helper()
	id := s.Submit(edits...)
	s.Start(id, node)
	return id
}

// Finish completes a running job.
func (s *Site) Finish(id core.JobID) {
	s.Apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: s.Job(id).Attempt, State: core.JobCompleted}}})
}

// Selecting selects one job.
func Selecting(id core.JobID) core.JobSelection {
	return core.JobSelection{Refs: []core.JobRef{{ID: id}}}
}

// Cancel cancels a job. A running one goes on exiting until Finish.
func (s *Site) Cancel(id core.JobID) {
	s.Apply(core.CancelJobs{JobSelection: Selecting(id), By: "root"})
}

// Requeue makes a running job pending again.
func (s *Site) Requeue(id core.JobID) {
	s.Apply(core.RequeueJobs{JobSelection: Selecting(id), By: "root"})
	s.Apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: s.Job(id).Attempt, State: core.JobCancelled}}})
}

// Job returns the record of a job, or nil.
func (s *Site) Job(id core.JobID) *core.Job { return s.View().Job(id) }
