package dispatch

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// router sends each agent the launches and terminations that the state requires. It is one goroutine, which sees the
// views in order and alone adds to the sessions' attempt trackers. So a decision from an older view never follows one
// from a newer. It visits only the sessions of changed jobs, and never waits for one.
type router struct {
	term      *leaderTerm
	index     uint64                  // of the last view that was processed
	restored  uint64                  // when the state in it was restored from a backup
	joined    map[string]*session     // by node; some may be closed
	sessionOf map[core.JobID]*session // the session that tracks the job; some may be closed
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
	view := r.term.view() // no session has joined yet, so there is nothing to send
	r.index, r.restored = view.Index(), view.Restored()
	for {
		watchdog.Busy(ctx)
		view := r.term.view()
		r.syncView(view)
		r.followControllers()
		watchdog.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case join := <-r.term.joins:
			watchdog.Busy(ctx)
			r.reconcileSession(join)
		case <-view.Changed():
		}
	}
}

// syncView processes the changes since the last view.
func (r *router) syncView(view *state.View) {
	if view.Index() < r.index || view.Restored() != r.restored { // the agents' jobs may no longer be those of the state
		r.term.endAll(core.Errorf(core.Unavailable, "the cluster's state was restored from a backup: reconnect"))
		clear(r.joined)
		clear(r.sessionOf)
		r.term.steps.jobs.clear()
	} else {
		network := topology.Of(view).Default()
		slurmChanged := r.rules == nil || r.rules.Spec().Slurm != view.Rules().Spec().Slurm
		if slurmChanged || !reflect.DeepEqual(r.topology, network.Topology) {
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

// reconcileSession compares the jobs of a newly connected agent with the state. The agent must terminate any job that
// the state does not show as running there, because it was presumed lost or is unknown. The report of such a job is
// acknowledged without effect.
func (r *router) reconcileSession(join joinRequest) {
	s := join.session
	defer close(s.reconciled)
	if r.term.session(s.node) != s {
		return // a newer connection of the node has replaced it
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
			s.push(withCause(job, stopOrder(view, job, run, "the controller has no record of this attempt running on this node")))
			continue
		}
		r.track(s, job, launched)
		if job.Paused().Suspended() || job.StartedAt.Before(view.Rebuild().SavedAt) {
			r.suspend(s, job) // the new session does not know what the last one sent, nor a backup what followed it
		}
	}
	for job := range view.JobsOn(s.node) {
		r.syncJob(view, job)
		if !r.term.launches.has(view, job) {
			r.startHost(s, view, job)
		}
		for id := range job.Components() { // see awaitsLeadersNode
			if component := view.Job(id); component != nil && id != job.ID && wasRestored(view, component) {
				r.syncJob(view, component)
			}
		}
	}
}

// syncJob compares one job with what its agent was sent, and sends what is missing.
func (r *router) syncJob(view *state.View, job *core.Job) {
	r.term.steps.jobs.observe(view, job)
	r.forgetEnded(view, job)
	r.term.steps.settle(view, job)
	r.term.endings.forget(job)
	r.term.watchEnd(view, job)
	r.tellOfComponentEnd(view, job)
	s := r.joined[job.BatchHost()]
	if s == nil || !job.State.Allocated() || job.EndHeld() {
		return
	}
	current := s.attempts.stateOf(job)
	r.sendTimeLimit(s, view, job)
	r.sendGrace(s, job)
	completing := job.State == core.JobCompleting
	suspended := job.State == core.JobSuspended
	switch {
	case current == notLaunched && completing:
		// The agent lists every attempt that it has received, so it never got this one, and will never report its end.
		r.reportNotLaunched(s, job, core.JobReport{
			State: core.JobCancelled, Message: "ended before its node was told to start it", EndedAt: job.StartedAt,
		})
	case current == notLaunched && wasRestored(view, job) && awaitsLeadersNode(view, job):
	case current == notLaunched && wasRestored(view, job):
		// It was launched before the state was saved, and the agent does not list it.
		r.reportNotLaunched(s, job, core.JobReport{
			State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "running in the restored snapshot, but unknown to its node",
			EndedAt: view.SavedAt(),
		})
	case current == notLaunched:
		if r.holdLaunch(view, job) {
			return
		}
		r.launch(s, view, job)
		if suspended {
			r.suspend(s, job)
		}
	case current == launched && completing:
		s.push(withCause(job, stopOrder(view, job, attempt{job.ID, job.Attempt}, terminationMessage(job))))
		r.track(s, job, terminating)
	case current == launched && suspended != s.attempts.entry(job.ID).suspended:
		r.suspend(s, job)
	}
}

// forgetEnded stops tracking an attempt that has finished or was requeued. If its agent did not report that end, as
// after NODE_FAIL, it still runs the attempt and must terminate it.
func (r *router) forgetEnded(view *state.View, job *core.Job) {
	holder := r.sessionOf[job.ID]
	if holder == nil {
		return
	}
	entry := holder.attempts.entry(job.ID)
	if job.State.Allocated() && job.Attempt == entry.attempt {
		return
	}
	if entry.state == launched {
		holder.push(withCause(job, stopOrder(view, job, attempt{job.ID, entry.attempt}, terminationMessage(job))))
	}
	holder.attempts.remove(job.ID)
	delete(r.sessionOf, job.ID)
}

// track records what an agent knows of a job.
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
	pause := job.Paused()
	order := &wire.SuspendJob{
		Job: uint64(job.ID), Attempt: job.Attempt, Suspended: job.State == core.JobSuspended, EarlierNanoseconds: int64(pause.Earlier),
	}
	if !pause.Since.IsZero() {
		order.SinceUnixNano = pause.Since.UnixNano()
	}
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Suspend{Suspend: order}}
}

// launch tells an agent to run a job. An agent that has already run this attempt answers with its report instead.
func (r *router) launch(s *session, view *state.View, job *core.Job) {
	payload := view.Payload(job.ID)
	if payload == nil {
		r.reportNotLaunched(s, job, core.JobReport{State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Message: "the job's script or command is missing from the state"})
		return
	}
	r.track(s, job, launched)
	s.attempts.setLimit(job, 0)
	account := r.term.accountOf(view, job, payload)
	payload.Groups = nil
	launch := &wire.Launch{
		Job: launchedJob(job), Payload: wire.FromPayload(payload), Addresses: addresses(view, job),
		ManagedSteps:   r.term.steps.nodes.managed(view, job),
		ThreadsPerCore: threadsPerCore(view, job),
		CpusPerSocket:  cpusPerSocket(view, job),
		Slurm:          slurmSettingsOf(view, s.node),
		Components:     componentsOf(view, job),
		Account:        account,
		EarlierOutput:  earlierOutput(view, job, payload),
	}
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Launch{Launch: launch}})
	r.sendTimeLimit(s, view, job)
	r.term.steps.jobs.launched(job)
	for _, on := range job.Placements[1:] {
		r.startHost(r.joined[on.Node], view, job)
	}
	r.tellSecondNode(view, job)
}

// tellSecondNode lets another node show a rebuilt cluster that a job has started, if that must not happen twice.
func (r *router) tellSecondNode(view *state.View, job *core.Job) {
	if !job.Spec.NoRequeue || len(job.Placements) < 2 {
		return
	}
	if s := r.joined[job.Placements[1].Node]; s != nil {
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Launched{Launched: launchedJob(job)}})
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

// reportNotLaunched reports the end of an attempt on behalf of an agent that never received it.
func (r *router) reportNotLaunched(s *session, job *core.Job, report core.JobReport) {
	report.Job, report.Attempt = job.ID, job.Attempt
	r.track(s, job, reported)
	if !r.term.reports.add(queuedReport{report: report}) {
		s.end(errTooManyReports()) // the next session repeats this
	}
}

// wasRestored reports whether an allocated job was already running in the last restored or recovered state: any later
// start has a higher index.
func wasRestored(view *state.View, job *core.Job) bool {
	return view.Restored() > 0 && job.ModifyIndex <= view.Restored()
}

// awaitsLeadersNode reports whether a job is a further component whose result a node has yet to recall after a rebuild.
func awaitsLeadersNode(view *state.View, job *core.Job) bool {
	leader := view.Job(job.HetLeader())
	return job.Spec.On().HetOffset > 0 && leader != nil && leader.State.Allocated() && view.Rebuild().Unheard(view.Node(leader.BatchHost()))
}

// terminationMessage says why a job must end.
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
	case job == nil || job.CancelledBy != "" || (job.Spec.On().HetOffset > 0 && job.Result != 0):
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

// withCause completes a Terminate message for a job's first node, which writes the kill notice, and keeps the
// order for a rebuild.
func withCause(job *core.Job, m *wire.ControllerMessage) *wire.ControllerMessage {
	order := m.GetTerminate()
	order.Cause = killCause(job)
	if job != nil && job.Attempt == order.GetAttempt() && job.RequeuedBy == "" {
		order.CancelledBy = job.CancelledBy
	}
	if job != nil && job.Attempt == order.GetAttempt() && job.Failed().Node != "" {
		order.Failure = &wire.Failure{Node: job.Failed().Node, Cause: job.Failed().Cause}
	}
	if job != nil && job.Spec.On().HetOffset > 0 {
		return withInterruption(job, m)
	}
	return m
}

func terminate(a attempt, why string) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: &wire.Terminate{
		Job: uint64(a.job), Attempt: a.number, Why: why,
	}}}
}
