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
	term      *leaderTerm
	index     uint64                  // of the last view looked at
	restored  uint64                  // when the state in it was restored from a backup
	joined    map[string]*session     // by node; possibly over
	sessionOf map[core.JobID]*session // whose ledger has the job; possibly over
	waiting   map[core.JobID]bool     // jobs whose launch is held
	rules     *cluster.Rules          // of the last view
	topology  *core.Topology          // the default, as the joined agents know it
	checks    checkUpdates
	losses    lossWatch

	controllers []string // API addresses, as of listedAt
	listedAt    time.Time
}

func newRouter(t *leaderTerm) *router {
	return &router{
		term: t, joined: make(map[string]*session), sessionOf: make(map[core.JobID]*session), waiting: make(map[core.JobID]bool),
	}
}

// run follows the state until ctx is done.
func (r *router) run(ctx context.Context) {
	view := r.term.view() // nobody has joined: there is nothing to say yet
	r.index, r.restored = view.Index(), view.Restored()
	for {
		view := r.term.view()
		r.syncView(view)
		r.followControllers()
		select {
		case <-ctx.Done():
			return
		case join := <-r.term.joins:
			r.reconcileSession(join)
		case <-view.Changed():
		}
	}
}

// syncView looks at what changed since the last view.
func (r *router) syncView(view *state.View) {
	if view.Index() < r.index || view.Restored() != r.restored { // what agents know may be untrue
		r.term.endAll(core.Errorf(core.Unavailable, "the cluster's state was restored from a backup: reconnect"))
		clear(r.joined)
		clear(r.sessionOf)
		r.term.steps.jobs.clear()
	} else {
		network := topology.Of(view).Default()
		if r.rules == nil || r.rules.Spec().Slurm != view.Rules().Spec().Slurm || !reflect.DeepEqual(r.topology, network.Topology) {
			r.topology = network.Topology
			for _, s := range r.joined {
				s.sendSlurmSettings(view)
			}
		}
		for job := range view.JobsModifiedSince(r.index) {
			r.syncJob(view, job)
		}
		r.followHeldLaunches(view)
		if r.rules != view.Rules() { // over_time_limit may have changed
			for job := range view.Allocated() {
				if s := r.joined[job.BatchHost()]; s != nil {
					r.sendTimeLimit(s, view, job)
				}
			}
		}
		r.followChecks(view)
		if r.losses.changed(view) {
			r.term.steps.jobs.followLosses(view)
		}
	}
	r.index, r.restored, r.rules = view.Index(), view.Restored(), view.Rules()
	r.term.progress.advance(r.index)
}

// reconcileSession brings together what a newly connected agent has and what the state wants
// of it. What the state does not hold as running there, agents must end: it was given
// up for lost, or is unknown. Its report is acknowledged when it comes, without effect.
func (r *router) reconcileSession(join joinRequest) {
	s := join.session
	defer close(s.reconciled)
	if r.term.session(s.node) != s {
		return // a newer connection of the node has its place
	}
	view := r.term.view()
	r.joined[s.node] = s
	s.sendChecks(view) // they may have changed since the welcome
	s.sendSlurmSettings(view)
	s.sendControllers(r.controllers)
	r.term.steps.jobs.join(view, s, join.stepJobs)
	for _, run := range join.running {
		job := view.Job(run.job)
		if job != nil && r.term.steps.keep(s, job, run) {
			continue
		}
		if job == nil || !job.State.Allocated() || job.Attempt != run.number || job.BatchHost() != s.node {
			s.push(withCause(job, terminate(run, "the controller has no record of this attempt running on this node")))
			continue
		}
		r.track(s, job, launched)
		if job.Paused().Suspended() {
			r.suspend(s, job) // what it was told last, nobody remembers
		}
	}
	for job := range view.JobsOn(s.node) {
		r.syncJob(view, job)
		if !r.term.launches.has(view, job) {
			r.startHost(s, job)
		}
	}
}

// syncJob compares one job with what agents were told about it, and tells them the rest.
func (r *router) syncJob(view *state.View, job *core.Job) {
	r.term.steps.jobs.observe(view, job)
	r.forgetEnded(job)
	r.term.steps.settle(job)
	r.term.endings.forget(job)
	r.term.watchEnd(view, job)
	s := r.joined[job.BatchHost()]
	if s == nil || !job.State.Allocated() || job.EndHeld() {
		return
	}
	current := s.attempts.stateOf(job)
	r.sendTimeLimit(s, view, job)
	r.sendGrace(s, job)
	switch {
	case job.State != core.JobCompleting && current == 0 && wasRestored(view, job):
		// It was launched before the state was saved, and the agent does not list it.
		r.reportNotLaunched(s, job, core.JobReport{
			State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "running in the restored snapshot, but unknown to its node",
			EndedAt: view.SavedAt(),
		})
	case job.State != core.JobCompleting && current == 0 && r.holdLaunch(view, job):
	case job.State != core.JobCompleting && current == 0:
		r.launch(s, view, job)
		if job.State == core.JobSuspended {
			r.suspend(s, job)
		}
	case current == launched && (job.State == core.JobSuspended) != s.attempts.entry(job.ID).suspended && job.State != core.JobCompleting:
		r.suspend(s, job)
	case job.State == core.JobCompleting && current == launched:
		s.push(withCause(job, terminate(attempt{job.ID, job.Attempt}, terminationMessage(job))))
		r.track(s, job, terminating)
	case job.State == core.JobCompleting && current == 0:
		// The agent lists all it ever received, so it never heard of this one and never
		// will: nobody else can say that it is over.
		r.reportNotLaunched(s, job, core.JobReport{State: core.JobCancelled, Message: "ended before its node was told to start it", EndedAt: job.StartedAt})
	}
}

// forgetEnded closes the account of an attempt that the state no longer holds as running: it
// is over, or the job was queued again. If the agent did not say so itself it still runs
// it, as after NODE_FAIL, and must end it.
func (r *router) forgetEnded(job *core.Job) {
	holder := r.sessionOf[job.ID]
	if holder == nil {
		return
	}
	entry := holder.attempts.entry(job.ID)
	if job.State.Allocated() && job.Attempt == entry.attempt {
		return
	}
	if entry.state == launched {
		holder.push(withCause(job, terminate(attempt{job.ID, entry.attempt}, terminationMessage(job))))
	}
	holder.attempts.remove(job.ID)
	delete(r.sessionOf, job.ID)
}

// track writes down what an agent now knows of a job.
func (r *router) track(s *session, job *core.Job, current launchState) {
	s.attempts.set(job.ID, trackedAttempt{attempt: job.Attempt, state: current})
	r.sessionOf[job.ID] = s
}

// suspend tells an agent to stop a job's processes, or to let them run on.
func (r *router) suspend(s *session, job *core.Job) {
	if s.attempts.stateOf(job) != launched {
		return // a job that could not be launched
	}
	entry := s.attempts.entry(job.ID)
	entry.suspended = job.State == core.JobSuspended
	s.attempts.set(job.ID, entry)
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
		r.reportNotLaunched(s, job, core.JobReport{State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Message: "the job's script or command is missing from the state"})
		return
	}
	r.track(s, job, launched)
	s.attempts.setLimit(job, 0)
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Launch{Launch: &wire.Launch{
		Job: launchedJob(job), Payload: wire.FromPayload(payload), Addresses: addresses(view, job),
		ManagedSteps:   r.term.steps.nodes.managed(view, job),
		ThreadsPerCore: threadsPerCore(view, job),
		Slurm:          slurmSettingsOf(view, s.node),
		Components:     componentsOf(view, job),
	}}})
	r.sendTimeLimit(s, view, job)
	r.term.steps.jobs.launched(job)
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

// reportNotLaunched reports the end of an attempt in the place of an agent that never had it.
func (r *router) reportNotLaunched(s *session, job *core.Job, report core.JobReport) {
	report.Job, report.Attempt = job.ID, job.Attempt
	r.track(s, job, reported)
	if !r.term.reports.add(queuedReport{report: report}) {
		s.end(errTooManyReports()) // the next session comes to the same point
	}
}

// wasRestored reports whether a job that holds nodes was running when the state was saved
// that was restored or recovered last: any later start has a higher index.
func wasRestored(view *state.View, job *core.Job) bool {
	return view.Restored() > 0 && job.ModifyIndex <= view.Restored()
}

// terminationMessage says in words why a job must end.
func terminationMessage(job *core.Job) string {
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
