package dispatch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// steps passes messages between callers and hosts of steps. It keeps none of them: both ends
// repeat what was lost. What it knows of hosts is for ending them with their job.
type steps struct {
	term  *leaderTerm
	nodes stepNodes
	jobs  stepJobs

	mu      sync.Mutex
	callers map[string]*caller                         // guarded by mu; those that follow this controller, by name
	hosts   map[core.JobID]map[*session]trackedAttempt // guarded by mu; where there may be one, beside the first node's
}

// caller follows a controller, not an agent.
type caller struct {
	uid      uint32
	messages chan *wire.StepMessage
	bytes    atomic.Int64 // in messages
}

func newSteps(t *leaderTerm) *steps {
	s := &steps{term: t, callers: make(map[string]*caller), hosts: make(map[core.JobID]map[*session]trackedAttempt)}
	s.jobs.steps, s.jobs.jobs = s, make(map[core.JobID]*stepJob)
	return s
}

// RelayedSteps returns how many step messages this controller has relayed as the leader, and their size in bytes.
func (d *Dispatch) RelayedSteps() (messages, bytes uint64) {
	return d.relayed.messages.Load(), d.relayed.bytes.Load()
}

// PostStep passes a message of a caller that follows this controller to the host that it names.
// uid is whose the caller is. The message may be lost on the way.
func (d *Dispatch) PostStep(ctx context.Context, m *wire.StepMessage, uid uint32) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	if job := t.view().Job(core.JobID(m.GetJob())); job != nil {
		if err := t.awaitRouted(ctx, job.BatchHost()); err != nil {
			return err
		}
	}
	m.ToCaller = false
	t.steps.pass(m, uid, "")
	return nil
}

// RefuseStep replaces PostStep for a caller who has the job's UID, but is not its owner.
func (d *Dispatch) RefuseStep(m *wire.StepMessage, uid uint32, job *core.Job) {
	if t := d.current(); t != nil {
		m.ToCaller, m.CallerNode = false, ""
		t.steps.refuse(m, uid, "", whyNotOwner(job))
	}
}

// FollowSteps calls each with an empty message, then with every one to a caller, until ctx is done or each fails. It
// returns a NotLeader error when this controller does not lead (any more).
func (d *Dispatch) FollowSteps(ctx context.Context, name string, uid uint32, each func(*wire.StepMessage) error) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	this := &caller{uid: uid, messages: make(chan *wire.StepMessage, maxOffered)}
	t.steps.enter(name, this)
	defer t.steps.leave(name, this)
	if err := each(&wire.StepMessage{}); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.done:
			return errNotLeading()
		case m := <-this.messages:
			this.bytes.Add(-int64(proto.Size(m)))
			if err := each(m); err != nil {
				return err
			}
		}
	}
}

func (s *steps) enter(name string, this *caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callers[name] = this
}

func (s *steps) leave(name string, this *caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.callers[name] == this {
		delete(s.callers, name)
	}
}

// pass forwards a message, or tells its sender why it has no recipient. node is the sending agent's, and empty for a
// caller that follows this controller.
func (s *steps) pass(m *wire.StepMessage, uid uint32, node string) {
	s.term.relayed.messages.Add(1)
	s.term.relayed.bytes.Add(uint64(proto.Size(m)))
	if m == nil {
		return
	}
	if m.GetToCaller() {
		m.Node = node
	} else {
		m.CallerNode = node
	}
	if why := s.deliver(m, uid, node); why != "" {
		s.refuse(m, uid, node, why)
	}
}

// refuse tells the sender of a message why it has no recipient, unless it is such an answer itself.
func (s *steps) refuse(m *wire.StepMessage, uid uint32, node, why string) {
	if m.GetUndelivered() != "" {
		return
	}
	answer := &wire.StepMessage{
		Job: m.GetJob(), Attempt: m.GetAttempt(), Node: m.GetNode(), Caller: m.GetCaller(), CallerNode: m.GetCallerNode(),
		ToCaller: !m.GetToCaller(), Manager: m.GetManager(), Undelivered: why,
		Final: m.GetToCaller() && whyLost(s.term.view(), m.GetCallerNode()) != "",
	}
	if node == "" {
		s.tell(answer, uid)
	} else {
		s.offer(node, transit(answer, uid, nil))
	}
}

// deliver forwards a message if its sender is the job's user, on one of the job's nodes or outside any node. It returns
// why the message has no recipient. A recipient that is only disconnected is no error.
func (s *steps) deliver(m *wire.StepMessage, uid uint32, from string) (why string) {
	view := s.term.view()
	job := view.Job(core.JobID(m.GetJob()))
	if from == "" && job != nil && !runs(job, m.GetAttempt()) {
		// Such a caller knows only the leader's ID, and the tasks of a later component may still be saving a checkpoint.
		job = componentOn(view, job, recipient(view, job, m))
	}
	switch {
	case !runs(job, m.GetAttempt()):
		return "job " + core.JobID(m.GetJob()).String() + " is no longer running"
	case job.Spec.UID != uid:
		return whyNotOwner(job)
	case from != "" && !holdsNode(job, from):
		return "node " + from + " is not allocated to job " + job.DisplayID()
	}
	if job.State != core.JobCompleting && s.term.launches.has(view, job) {
		return "" // it is said again until the job is launched
	}
	to := recipient(view, job, m)
	if job = componentOn(view, job, to); !runs(job, m.GetAttempt()) {
		return "job " + job.DisplayID() + " is no longer running"
	}
	if blocked, why := blockLost(view, job, from, to); blocked {
		return why
	}
	forward := func(record *wire.Job) string {
		m.Job = uint64(job.ID)
		message := transit(m, uid, record)
		if record != nil {
			message.GetStep().Account = s.jobs.accountOf(view, job)
		}
		s.offer(to, message)
		return ""
	}
	switch {
	case m.GetToCaller() && m.GetCallerNode() == "":
		return s.tell(m, uid)
	case m.GetToCaller():
		return forward(nil)
	case m.GetManager() && !s.nodes.supportsManaged(to):
		return "no step manager"
	case m.GetManager():
		return forward(nil)
	case !holdsNode(job, m.GetNode()):
		return "node " + m.GetNode() + " is not allocated to job " + job.DisplayID()
	case m.GetBody().GetStart() == nil:
		return forward(nil)
	case job.State == core.JobCompleting:
		return "job " + job.DisplayID() + " is ending"
	case job.State == core.JobSuspended:
		return "" // it is said again until the job runs on
	}
	if from == "" && s.nodes.firstFallback(m.GetNode()) {
		s.term.logger.Warn("a client reaches the node through the relay instead of a direct link",
			"node", m.GetNode(), "job", job.ID)
	}
	if m.GetNode() == job.BatchHost() {
		payload := view.Payload(job.ID)
		holds := payload != nil && slices.Equal(payload.Argv, []string{core.HoldCommand})
		if !holds && !s.nodes.supportsManaged(m.GetNode()) {
			return "job " + job.DisplayID() + " runs its script on node " + m.GetNode() + ": only the script can start tasks there"
		}
	} else if host := s.term.session(m.GetNode()); host != nil {
		s.note(host, job)
	}
	latest := s.term.view()
	if now := latest.Job(job.ID); now != job { // it may have ended before the note: look again
		if now != nil {
			s.settle(latest, now)
		}
		return s.deliver(m, uid, from)
	}
	return forward(recordForNodes(job))
}

func whyNotOwner(job *core.Job) string {
	return "permission denied: job " + job.DisplayID() + " belongs to another user; only its owner can start tasks in it"
}

func holdsNode(job *core.Job, node string) bool {
	return slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return p.Node == node })
}

func transit(m *wire.StepMessage, uid uint32, job *wire.Job) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Step{Step: &wire.StepTransit{Message: m, Uid: uid, Job: job}}}
}

func (s *steps) offer(node string, message *wire.ControllerMessage) {
	if to := s.term.session(node); to != nil && to.welcomed.Load() {
		to.pushIfRoom(message)
	}
}

// tell gives a caller that follows this controller a message.
func (s *steps) tell(m *wire.StepMessage, uid uint32) (why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	to := s.callers[m.GetCaller()]
	if to == nil || to.uid != uid {
		return "the caller has disconnected"
	}
	if len(to.messages) < cap(to.messages) && to.bytes.Load() < maxOfferedBytes { // mu excludes other senders
		to.bytes.Add(int64(proto.Size(m)))
		to.messages <- m
	}
	return ""
}

// note remembers that a node may have a host of a job.
func (s *steps) note(host *session, job *core.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hosts[job.ID] == nil {
		s.hosts[job.ID] = make(map[*session]trackedAttempt)
	}
	if s.hosts[job.ID][host].attempt != job.Attempt {
		s.hosts[job.ID][host] = trackedAttempt{attempt: job.Attempt, state: launched}
	}
}

// keep reports whether what an agent says it runs is the host of a job that runs, and notes it.
func (s *steps) keep(host *session, job *core.Job, run attempt) bool {
	if !job.State.Allocated() || job.Attempt != run.number || job.BatchHost() == host.node || !holdsNode(job, host.node) {
		return false
	}
	s.note(host, job)
	if job.Paused().Suspended() {
		host.push(suspension(job)) // the new session does not know what the last one sent
	}
	return true
}

// settle terminates the hosts of an attempt that has finished or is completing, and suspends those of a suspended job.
func (s *steps) settle(view *state.View, job *core.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for host, known := range s.hosts[job.ID] {
		suspended := job.State == core.JobSuspended
		switch {
		case job.Attempt != known.attempt || !job.State.Allocated() || job.State == core.JobCompleting:
			order := withInterruption(job, stopOrder(view, job, attempt{job.ID, known.attempt}, terminationMessage(job)))
			host.push(s.term.endings.withExit(order))
			delete(s.hosts[job.ID], host)
		case suspended != known.suspended:
			known.suspended = suspended
			s.hosts[job.ID][host] = known
			host.push(suspension(job))
		}
	}
	if len(s.hosts[job.ID]) == 0 {
		delete(s.hosts, job.ID)
	}
}
