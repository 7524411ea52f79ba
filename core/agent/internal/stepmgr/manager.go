// Package stepmgr manages the steps of one job. It numbers them, gives them parts of the allocation, queues those
// that have to wait, enforces their time limits and passes signals to them. It runs in the shim of the job's first
// node, so it outlives the agent and needs no controller. srun starts the tasks. The manager of a
// heterogeneous job's leader serves all components.
package stepmgr

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// maxSteps bounds the running and waiting steps of a job, whose user must not exhaust the shim's memory.
const maxSteps = 40_000

// Config describes the job. The manager calls its functions under its own lock, so they must not call back or block.
type Config struct {
	Job            *core.Job
	ThreadsPerCore []uint32    // of each of the job's nodes; none: 1
	CPUsPerSocket  []uint32    // of each of the job's nodes; none: each share fits in one socket
	LocalSockets   []uint32    // the socket of each of the job's CPUs on this node, which is its first
	Later          []Component // of a heterogeneous job: the components after Job
	Slurm          *wire.SlurmSettings
	KillWait       time.Duration
	LimitMemory    bool // steps are killed when they exceed their memory

	Hosts  steplink.Transport     // to the hosts of a step whose caller is gone
	Kill   func(sessions []int32) // ends the tasks that such a caller had started on this node
	Record func(*wire.StepRecord) // gets each finished step once for each of its components

	// Failed gets the job's first failure whenever that changes, with the bytes that were written to the job's error
	// stream after that task's last words. A zero failure withdraws the last. It may be nil.
	Failed func(first core.TaskFailure, laterOutput uint64)

	// StepFailed is called after Failed, or in its place, when a step has its first failed task. It may be nil.
	StepFailed func()

	// NodeFailed gets a node that the job needs, and whose shutdown has ended tasks, by the word of their srun. It may be nil.
	NodeFailed func(node string)
}

// Component is a component of a heterogeneous job, or all of another job.
type Component struct {
	Job            *core.Job
	ThreadsPerCore []uint32
	CPUsPerSocket  []uint32
}

// Manager is the step manager of a job. Its methods may be called from any goroutine.
type Manager struct {
	config     Config
	components []Component

	mu          sync.Mutex           // guards all below
	pools       []*layout.Pool       // of each component; nil until the first request
	callers     map[string]*step     // by name; finished steps stay for a while, to confirm repeated messages
	viewers     map[string]*viewer   // by name
	waiting     []*step              // in order of arrival
	running     []*step              // in order of ID
	lost        map[string]string    // why the job has to do without a node, by node
	failures    []string             // those of the reasons that are node failures
	interrupted map[string]time.Time // when a step has lost its tasks, by node; see Interrupted
	failed      *step                // that has the job's first failure; nil: none has
	failedAt    time.Time
	hadShell    bool // the ID "interactive" is taken
	nextID      uint32
	timer       *time.Timer     // nil: there are no callers
	paused      time.Duration   // by earlier suspensions
	suspendedAt time.Time       // zero: the job runs
	ending      *core.JobReport // why the job ends; nil: it does not
}

// New returns the manager of a job. It costs nothing until the first request.
func New(config Config) *Manager {
	first := Component{Job: config.Job, ThreadsPerCore: config.ThreadsPerCore, CPUsPerSocket: config.CPUsPerSocket}
	return &Manager{config: config, components: append([]Component{first}, config.Later...)}
}

// Take handles a message from a caller. Answers go to reply, which must not block.
func (m *Manager) Take(message *wire.StepMessage, reply steplink.Transport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.callers[message.GetCaller()]
	switch {
	case s == nil && (m.viewers[message.GetCaller()] != nil || message.GetBody().GetAttach() != nil):
		m.takeFromViewer(message, reply)
		return
	case message.GetUndelivered() != "":
		if s != nil {
			m.miss(s, message.GetFinal())
		}
		return
	case s == nil && (message.GetNumber() != 1 || message.GetBody().GetRequest() == nil && message.GetBody().GetOrder() == nil):
		answer := steplink.Reply(message)
		answer.Undelivered = "the step manager has ended the step"
		reply.Post(answer)
		return
	case s == nil && len(m.callers) >= 2*maxSteps:
		return // it is repeated
	case s == nil:
		s = m.welcome(message, reply)
	}
	s.lostAt = time.Time{}
	body, fresh := s.link.Receive(message)
	if !fresh {
		return
	}
	defer s.link.Confirm(message.GetNumber()) // last, so that a finished srun implies a recorded step
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_Request:
		if message.GetNumber() == 1 {
			m.admit(s, kind.Request)
		}
	case *wire.StepBody_Order: // from the shim of a later component, which has nothing more to say
		if message.GetNumber() == 1 {
			m.signal(core.JobID(kind.Order.GetJob()), kind.Order.GetSignal())
			s.finishedAt = time.Now()
		}
	case *wire.StepBody_Progress:
		s.progress(kind.Progress)
		if kind.Progress.GetFailure() != nil {
			m.noteFailure(s, kind.Progress)
		}
		m.noteFailedNode(s, kind.Progress.GetFailedNode())
	case *wire.StepBody_Result:
		m.finish(s, kind.Result)
	case *wire.StepBody_Output:
		m.passToViewer(s, kind.Output.GetViewer(), body)
	case *wire.StepBody_Taken:
		m.passToViewer(s, kind.Taken.GetViewer(), body)
	}
}

func (m *Manager) welcome(message *wire.StepMessage, reply steplink.Transport) *step {
	if m.pools == nil {
		m.callers = map[string]*step{}
		for _, component := range m.components {
			m.pools = append(m.pools, m.newPool(component))
		}
	}
	s := &step{
		caller: message.GetCaller(), callerNode: message.GetCallerNode(), link: steplink.New(reply, steplink.Reply(message)),
	}
	m.callers[s.caller] = s
	if m.timer == nil {
		m.timer = time.AfterFunc(steplink.Rest, m.tend)
	}
	return s
}

func (m *Manager) newPool(c Component) *layout.Pool {
	nodes := make([]layout.Node, len(c.Job.Placements))
	requests := exclusiveRequests(c.Job)
	for i, placement := range c.Job.Placements {
		nodes[i] = layout.Node{Name: placement.Node, Resources: placement.Resources, Layout: c.Job.Spec.On().Layout}
		if requests != nil {
			nodes[i].Requested = requests[i].Gres
		}
		nodes[i].ShardsOfGPUs = layout.ShardsOfGPUs(c.Job.Spec, placement.Resources)
		nodes[i].Sockets = m.socketsOf(c, i)
		if i < len(c.ThreadsPerCore) {
			nodes[i].ThreadsPerCore = c.ThreadsPerCore[i]
		}
	}
	pool := layout.NewPool(nodes)
	pool.SetLost(m.lost)
	return pool
}

// exclusiveRequests returns what an exclusive job has asked for on each node, or nil if its shares cannot be even.
func exclusiveRequests(job *core.Job) []core.Resources {
	if !job.Spec.Exclusive {
		return nil
	}
	requests := job.Spec.Needs(uint32(len(job.Placements)), nil)
	for i, placement := range job.Placements {
		if _, fits := requests[i].Gres.From(placement.Gres); !fits {
			return nil
		}
	}
	return requests
}

// admit starts, queues or refuses a step.
func (m *Manager) admit(s *step, request *wire.StepRequest) {
	var err error
	switch {
	case m.ending != nil:
		err = errJobEnding
	case len(m.waiting)+len(m.running) >= maxSteps:
		err = fmt.Errorf("step limit reached: a job can have %d running and waiting steps", maxSteps)
	default:
		err = m.read(s, append([]*wire.StepRequest{request}, request.GetOthers()...))
	}
	if err != nil {
		s.refuse(err)
		return
	}
	if !m.start(s) {
		m.waiting = append(m.waiting, s)
		s.grant(&wire.StepGrant{Waiting: true})
	}
}

// read takes over the requests for the parts of a step. The shortest of their time limits applies.
func (m *Manager) read(s *step, requests []*wire.StepRequest) (err error) {
	if len(requests) > core.MaxComponents {
		return fmt.Errorf("too many parts: a heterogeneous step can have %d", core.MaxComponents)
	}
	var pools []*layout.Pool
	for _, request := range requests {
		offset := int(request.GetComponent())
		if offset >= len(m.components) {
			return fmt.Errorf("the job has no component %d: the last is %d", offset, len(m.components)-1)
		}
		pools = append(pools, m.pools[offset])
		s.asked = append(s.asked, asked{m.components[offset].Job.ID, clip(request.GetName())})
		if limit := time.Duration(request.GetTimeLimitSeconds()) * time.Second; limit > 0 {
			s.limit = min(limit, cmp.Or(s.limit, limit))
		}
	}
	s.interactive = requests[0].GetInteractive()
	s.demand, err = layout.Admit(pools, requests)
	return err
}

var errJobEnding = errors.New("the job is already completing")

// start gives a step its resources and its ID, unless it has to wait.
func (m *Manager) start(s *step) bool {
	if s.parts = s.demand.Place(); s.parts == nil {
		return false
	}
	job := m.config.Job
	s.begin(job.Attempt, m.newID(s))
	s.ran = m.startClock()
	if s.limit > 0 {
		m.tendSoon()
	}
	m.running = append(m.running, s)
	nodes := layout.Nodes(s.parts, m.config.LimitMemory)
	if len(m.components) > 1 || len(s.asked) > 1 {
		for _, node := range nodes {
			node.Job = uint64(s.asked[node.GetPart()].job)
		}
	}
	var warnings []string
	for _, demand := range s.demand {
		warnings = append(warnings, demand.Warnings...)
	}
	s.grant(&wire.StepGrant{
		Nodes: nodes, Warnings: warnings,
		Context: &wire.StepContext{
			Job: uint64(job.ID), Attempt: job.Attempt,
			Step: new(s.id), MpiDefault: m.config.Slurm.GetMpiDefault(),
			KillWaitMilliseconds: uint32(m.config.KillWait.Milliseconds()),
			JobName:              job.Spec.Name, User: job.Spec.User, ArrayJob: uint64(job.ArrayID), ArrayIndex: job.ArrayIndex,
			Defaults: m.config.Slurm.GetStepDefaults(),

			Strict: m.config.Slurm.GetStrict(), ReportInterrupt: true, KillAfterTerm: true, // for the programs of 0.7.0
		},
	})
	s.demand = nil
	return true
}

func (m *Manager) newID(s *step) uint32 {
	if s.interactive && !m.hadShell {
		m.hadShell = true
		return uint32(core.InteractiveStep)
	}
	m.nextID++
	return m.nextID - 1
}

// finish records a step and gives its resources to waiting ones. It also takes a waiting step out of the queue.
func (m *Manager) finish(s *step, result *wire.StepResult) {
	if !s.finishedAt.IsZero() {
		return
	}
	s.finishedAt = time.Now()
	is := func(other *step) bool { return other == s }
	if s.parts == nil {
		m.waiting = slices.DeleteFunc(m.waiting, is)
		return
	}
	m.running = slices.DeleteFunc(m.running, is)
	layout.Release(s.parts)
	m.noteNodeFailure(result)
	m.noteInterruption(s, result)
	for _, record := range s.end(result) {
		m.noteSuccess(record)
		m.config.Record(record)
	}
	m.endViewers(s, s.checked(result))
	m.waiting = slices.DeleteFunc(m.waiting, m.start)
}

// miss notes that a transport found no caller. One that has exited, or stays away, loses its step.
func (m *Manager) miss(s *step, exited bool) {
	switch {
	case !s.finishedAt.IsZero(): // a caller that returns may still need its refusal
		if exited {
			delete(m.callers, s.caller)
		}
	case exited || !s.lostAt.IsZero() && time.Since(s.lostAt) >= steplink.CallerTimeout:
		m.abandon(s, "srun was killed or lost")
	case s.lostAt.IsZero():
		s.lostAt = time.Now()
	}
}

// abandon ends a step without the help of its caller.
func (m *Manager) abandon(s *step, why string) {
	job := m.config.Job
	for _, part := range s.parts {
		m.config.Hosts.Post(&wire.StepMessage{
			Job: uint64(job.ID), Attempt: job.Attempt, Node: part.Node, Caller: s.caller, Undelivered: why, Final: true,
		})
	}
	if len(s.sessions) > 0 {
		m.config.Kill(s.sessions)
	}
	m.finish(s, killed(why))
	s.link.Close()
	delete(m.callers, s.caller) // a caller that returns is told so
}
