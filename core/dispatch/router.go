package dispatch

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// router tells sessions what the state wants of their agents. It is one goroutine: it
// sees views in order, and only it adds to the sessions' ledgers, so a decision made
// from an older view can never follow one made from a newer. It touches only the
// sessions of jobs that changed, and waits for none.
type router struct {
	tenure   *tenure
	index    uint64                  // of the last view looked at
	restored uint64                  // when the state in it was restored from a backup
	joined   map[string]*session     // by node; possibly over
	holders  map[core.JobID]*session // whose ledger has the job; possibly over
	waiting  map[core.JobID]bool     // jobs whose launch is held
	rules    *cluster.Rules          // of the last view
	topology *core.Topology          // the default, as the joined agents know it
	checks   checkNews
	losses   lossWatch

	controllers []string // API addresses, as of listedAt
	listedAt    time.Time
}

func newRouter(t *tenure) *router {
	return &router{
		tenure: t, joined: make(map[string]*session), holders: make(map[core.JobID]*session), waiting: make(map[core.JobID]bool),
	}
}

// run follows the state until ctx is done.
func (r *router) run(ctx context.Context) {
	view := r.tenure.view() // nobody has joined: there is nothing to say yet
	r.index, r.restored = view.Index(), view.Restored()
	for {
		view := r.tenure.view()
		r.follow(view)
		r.followControllers()
		select {
		case <-ctx.Done():
			return
		case join := <-r.tenure.joining:
			r.reconcile(join)
		case <-view.Changed():
		}
	}
}

// follow looks at what changed since the last view.
func (r *router) follow(view *state.View) {
	if view.Index() < r.index || view.Restored() != r.restored { // what agents know may be untrue
		r.tenure.endAll(core.Errorf(core.Unavailable, "the cluster's state was restored from a backup: reconnect"))
		clear(r.joined)
		clear(r.holders)
		r.tenure.steps.jobs.clear()
	} else {
		network := topology.Of(view).Default()
		if r.rules == nil || r.rules.Spec().Slurm != view.Rules().Spec().Slurm || !reflect.DeepEqual(r.topology, network.Topology) {
			r.topology = network.Topology
			for _, s := range r.joined {
				s.tellSlurmSettings(view)
			}
		}
		for job := range view.JobsModifiedSince(r.index) {
			r.observe(view, job)
		}
		r.followHeldLaunches(view)
		if r.rules != view.Rules() { // over_time_limit may have changed
			for job := range view.Allocated() {
				if s := r.joined[job.BatchHost()]; s != nil {
					r.tellTimeLimit(s, view, job)
				}
			}
		}
		r.followChecks(view)
		if r.losses.changed(view) {
			r.tenure.steps.jobs.followLosses(view)
		}
	}
	r.index, r.restored, r.rules = view.Index(), view.Restored(), view.Rules()
	r.tenure.routed.reach(r.index)
}

// reconcile brings together what a newly connected agent has and what the state wants
// of it. What the state does not hold as running there, agents must end: it was given
// up for lost, or is unknown. Its report is acknowledged when it comes, without effect.
func (r *router) reconcile(join joining) {
	s := join.session
	defer close(s.reconciled)
	if r.tenure.session(s.node) != s {
		return // a newer connection of the node has its place
	}
	view := r.tenure.view()
	r.joined[s.node] = s
	s.tellChecks(view) // they may have changed since the welcome
	s.tellSlurmSettings(view)
	s.tellControllers(r.controllers)
	r.tenure.steps.jobs.join(view, s, join.stepJobs)
	for _, run := range join.running {
		job := view.Job(run.job)
		if job != nil && r.tenure.steps.keep(s, job, run) {
			continue
		}
		if job == nil || !job.State.Allocated() || job.Attempt != run.number || job.BatchHost() != s.node {
			s.push(withCause(job, terminate(run, "the controller has no record of this attempt running on this node")))
			continue
		}
		r.note(s, job, launched)
		if job.Paused().Suspended() {
			r.suspend(s, job) // what it was told last, nobody remembers
		}
	}
	for job := range view.JobsOn(s.node) {
		r.observe(view, job)
		if !r.tenure.launches.has(view, job) {
			r.startHost(s, job)
		}
	}
}

// observe compares one job with what agents were told about it, and tells them the rest.
func (r *router) observe(view *state.View, job *core.Job) {
	r.tenure.steps.jobs.observe(view, job)
	r.settle(job)
	r.tenure.steps.settle(job)
	r.tenure.endings.forget(job)
	r.tenure.watchEnd(view, job)
	s := r.joined[job.BatchHost()]
	if s == nil || !job.State.Allocated() || job.EndHeld() {
		return
	}
	standing := s.ledger.of(job)
	r.tellTimeLimit(s, view, job)
	r.tellGrace(s, job)
	switch {
	case job.State != core.JobCompleting && standing == 0 && wasRestored(view, job):
		// It was launched before the state was saved, and the agent does not list it.
		r.giveUp(s, job, core.JobReport{
			State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "running in the restored snapshot, but unknown to its node",
			EndedAt: view.SavedAt(),
		})
	case job.State != core.JobCompleting && standing == 0 && r.holdLaunch(view, job):
	case job.State != core.JobCompleting && standing == 0:
		r.launch(s, view, job)
		if job.State == core.JobSuspended {
			r.suspend(s, job)
		}
	case standing == launched && (job.State == core.JobSuspended) != s.ledger.entry(job.ID).suspended && job.State != core.JobCompleting:
		r.suspend(s, job)
	case job.State == core.JobCompleting && standing == launched:
		s.push(withCause(job, terminate(attempt{job.ID, job.Attempt}, why(job))))
		r.note(s, job, terminating)
	case job.State == core.JobCompleting && standing == 0:
		// The agent lists all it ever received, so it never heard of this one and never
		// will: nobody else can say that it is over.
		r.giveUp(s, job, core.JobReport{State: core.JobCancelled, Message: "ended before its node was told to start it", EndedAt: job.StartedAt})
	}
}

// settle closes the account of an attempt that the state no longer holds as running: it
// is over, or the job was queued again. If the agent did not say so itself it still runs
// it, as after NODE_FAIL, and must end it.
func (r *router) settle(job *core.Job) {
	holder := r.holders[job.ID]
	if holder == nil {
		return
	}
	entry := holder.ledger.entry(job.ID)
	if job.State.Allocated() && job.Attempt == entry.attempt {
		return
	}
	if entry.standing == launched {
		holder.push(withCause(job, terminate(attempt{job.ID, entry.attempt}, why(job))))
	}
	holder.ledger.remove(job.ID)
	delete(r.holders, job.ID)
}

// note writes down what an agent now knows of a job.
func (r *router) note(s *session, job *core.Job, standing standing) {
	s.ledger.set(job.ID, told{attempt: job.Attempt, standing: standing})
	r.holders[job.ID] = s
}

// suspend tells an agent to stop a job's processes, or to let them run on.
func (r *router) suspend(s *session, job *core.Job) {
	if s.ledger.of(job) != launched {
		return // a job that could not be launched
	}
	entry := s.ledger.entry(job.ID)
	entry.suspended = job.State == core.JobSuspended
	s.ledger.set(job.ID, entry)
	s.push(suspension(job))
}

func suspension(job *core.Job) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Suspend{Suspend: &wire.SuspendJob{
		Job: uint64(job.ID), Attempt: job.Attempt, Suspended: job.State == core.JobSuspended,
	}}}
}

// launch tells an agent to run a job. One that has run this attempt before, and whose
// memory of it is longer than ours, answers with its report instead.
func (r *router) launch(s *session, view *state.View, job *core.Job) {
	payload := view.Payload(job.ID)
	if payload == nil {
		r.giveUp(s, job, core.JobReport{State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Message: "the job's script or command is missing from the state"})
		return
	}
	r.note(s, job, launched)
	s.ledger.setLimit(job, 0)
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Launch{Launch: &wire.Launch{
		Job: launchedJob(job), Payload: wire.FromPayload(payload), Addresses: addresses(view, job),
		ManagedSteps:   r.tenure.steps.nodes.managed(view, job),
		ThreadsPerCore: threadsPerCore(view, job),
		Slurm:          slurmSettingsOf(view, s.node),
		Components:     componentsOf(view, job),
	}}})
	r.tellTimeLimit(s, view, job)
	r.tenure.steps.jobs.launched(job)
	for _, on := range job.Placements[1:] {
		r.startHost(r.joined[on.Node], job)
	}
}

// addresses returns where the nodes of a job can be reached by its processes.
func addresses(view *state.View, job *core.Job) (all []string) {
	for _, placement := range job.Placements {
		if node := view.Node(placement.Node); node != nil {
			all = append(all, node.Address)
		}
	}
	return all
}

// giveUp reports the end of an attempt in the place of an agent that never had it.
func (r *router) giveUp(s *session, job *core.Job, report core.JobReport) {
	report.Job, report.Attempt = job.ID, job.Attempt
	r.note(s, job, reported)
	if !r.tenure.reports.add(filed{report: report}) {
		s.end(errTooManyReports()) // the next session comes to the same point
	}
}

// wasRestored reports whether a job that holds nodes was running when the state was saved
// that was restored or recovered last: any later start has a higher index.
func wasRestored(view *state.View, job *core.Job) bool {
	return view.Restored() > 0 && job.ModifyIndex <= view.Restored()
}

// why says in words why a job must end.
func why(job *core.Job) string {
	if job.CancelledBy != "" {
		return "cancelled by " + job.CancelledBy
	}
	if other := job.Paused().PreemptedBy; other != 0 {
		return fmt.Sprintf("preempted by job %d", other)
	}
	if job.RequeuedBy != "" && job.Reason != core.ReasonJobLaunchFailure && !state.StoppedByNodeFailure(job) {
		return "requeued by " + job.RequeuedBy
	}
	if job.Message != "" {
		return job.Message
	}
	return "the job is " + job.State.String()
}

// killCause returns why the processes of a job, which may be nil, must end.
func killCause(job *core.Job) wire.KillCause {
	switch {
	case job == nil || job.CancelledBy != "" || job.Spec.On().HetOffset > 0 && job.Result != 0:
		return wire.KillCause_KILL_CAUSE_UNSPECIFIED
	case job.State != core.JobCompleting: // the attempt ended without a report from its first node
		return wire.KillCause_KILL_CAUSE_NODE_FAILURE
	case job.Paused().PreemptedBy != 0:
		return wire.KillCause_KILL_CAUSE_PREEMPTION
	case job.RequeuedBy == "" || job.Reason == core.ReasonJobLaunchFailure || state.StoppedByNodeFailure(job):
		return wire.KillCause_KILL_CAUSE_NODE_FAILURE
	}
	return wire.KillCause_KILL_CAUSE_REQUEUE
}

// withCause completes a Terminate message for a job's first node, which writes the kill notice.
func withCause(job *core.Job, m *wire.ControllerMessage) *wire.ControllerMessage {
	m.GetTerminate().Cause = killCause(job)
	return m
}

func terminate(a attempt, why string) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: &wire.Terminate{
		Job: uint64(a.job), Attempt: a.number, Why: why,
	}}}
}
