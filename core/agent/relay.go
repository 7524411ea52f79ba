package agent

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// relay routes step messages between this node's callers, hosts and step managers, the direct links to other nodes,
// and the leader. The leader gets a message only if no direct link can carry it.
type relay struct {
	node   string
	local  localJobs
	up     *frame.Queue  // to the leader
	links  *linkEndpoint // nil: direct links are off; set before the relay is used
	traces chan struct{} // one for each that is being answered
	logger hclog.Logger

	mu          sync.Mutex
	ends        map[endName]*end             // guarded by mu, like all below
	jobs        map[spool.Attempt]*linkedJob // with their content
	jobsChanged chan struct{}                // closed and replaced when the leader has sent news of a job
	unreachable map[string]bool              // nodes whose fallback to the leader has been logged
}

// localJobs is the relay's access to the jobs of this node.
type localJobs struct {
	// running returns a channel that closes when the attempt, or its host, is finished here; nil: it does not run.
	running func(spool.Attempt) <-chan struct{}
	// ended reports whether the leader has yet to acknowledge the end of the attempt or of its host.
	ended     func(spool.Attempt) bool
	admitHost func(*hostedJob) (run func() *core.JobReport)
	// startHost starts a host beside the script of a running attempt, unless it has one.
	startHost func(spool.Attempt)
	// postStep gives a message to the step manager of a running attempt, and returns false if it has none.
	postStep func(spool.Attempt, *wire.StepMessage) bool
	// opened reports whether the processes of a user's attempt opened a connection.
	opened func(attempt spool.Attempt, uid uint32, connection string) bool
}

func newRelay(node string, local localJobs, logger hclog.Logger) *relay {
	return &relay{
		node: node, local: local, up: frame.NewQueue(), logger: logger, ends: map[endName]*end{},
		jobs: map[spool.Attempt]*linkedJob{}, jobsChanged: make(chan struct{}), unreachable: map[string]bool{},
		traces: make(chan struct{}, maxTraces),
	}
}

func attemptOf(m *wire.StepMessage) spool.Attempt {
	return spool.Attempt{Job: core.JobID(m.GetJob()), Number: m.GetAttempt()}
}

// send routes a message from a process of the given user on this node. It takes ownership of the message.
func (r *relay) send(transit *wire.StepTransit) {
	p := frame.Of(transit.GetMessage())
	p.UID = transit.GetUid()
	r.sendPacket(p)
}

func (r *relay) sendPacket(p *frame.Packet) {
	m := p.Header
	m.Path, m.Lookup = nil, nil // only agents set them
	if m.GetToCaller() {
		m.Node = r.node
	} else {
		m.CallerNode = r.node
	}
	r.route(p, true)
}

// route passes on a packet whose sender is filled in. With wait it may block for back pressure.
func (r *relay) route(p *frame.Packet, wait bool) {
	r.mu.Lock()
	next := r.nextHop(p)
	r.mu.Unlock()
	switch {
	case next.refusal != "":
		if slices.Contains(p.Header.GetPath().GetVia(), r.node) { // its sender is elsewhere
			r.refuse(p, next.refusal)
		} else if answer := refusalOf(p, next.refusal); answer != nil {
			r.deliver(answer, nil, false)
		}
	case next.detour:
		r.detour(p)
	case next.local:
		r.deliver(p, nil, wait)
	case next.route != nil:
		next.route.Send(p)
	case next.queue != nil:
		enqueue(next.queue, p, wait)
	default:
		p.Release()
	}
}

// hop is where a packet goes next. The zero value drops it.
type hop struct {
	refusal string // return it to its sender for this reason
	local   bool
	detour  bool // there is no link to the next node
	route   *direct.Route
	queue   *frame.Queue
}

// nextHop requires mu.
func (r *relay) nextHop(p *frame.Packet) hop {
	m, j := p.Header, r.jobs[attemptOf(p.Header)]
	if j == nil || j.job.Spec.UID != p.UID {
		return hop{detour: m.GetPath() != nil, queue: r.up} // the leader also refuses what has to be refused
	}
	to := j.destination(m)
	switch {
	case m.GetPath() != nil && to != r.node:
		return r.hopOnPath(j, m)
	case j.finished() && m.GetUndelivered() == "":
		return hop{refusal: j.refusal(p)}
	case to == r.node:
		return hop{local: true}
	case !r.choosePath(j, m, to):
		return hop{queue: r.up}
	case m.GetPath() != nil:
		return r.hopOnPath(j, m)
	case to == "" && m.GetToCaller():
		return j.hopToCaller(m.GetCaller(), r.up)
	case j.peer(to) == nil:
		return hop{refusal: fmt.Sprintf("node %.80s is not allocated to job %s", to, j.job.DisplayID())}
	case j.peer(to).GetAddress() == "":
		return hop{queue: r.up}
	}
	return hop{route: r.routeTo(j, to)}
}

func enqueue(queue *frame.Queue, p *frame.Packet, wait bool) {
	if wait {
		queue.Put(p)
	} else {
		queue.Offer(p)
	}
}

// take delivers a message from the leader. It does not block.
func (r *relay) take(order *wire.StepTransit) {
	m := order.GetMessage()
	if m == nil {
		return
	}
	m.Path = nil
	if !m.GetToCaller() && m.GetUndelivered() == "" {
		r.mu.Lock()
		if j := r.jobs[attemptOf(m)]; j != nil { // answers go the same way
			j.breakReturnPath(m.GetCaller())
			if m.GetCallerNode() == "" {
				delete(j.callers, m.GetCaller())
			}
		}
		r.mu.Unlock()
	}
	var job *hostedJob
	if order.GetJob() != nil {
		info, err := wire.ToJob(order.GetJob())
		if err != nil {
			r.logger.Error("step host not started", "job", m.GetJob(), "error", err)
			return
		}
		job = &hostedJob{Job: info, account: order.GetAccount()}
	}
	p := frame.Of(m)
	p.UID = order.GetUid()
	r.deliver(p, job, false)
}

// deliver gives a packet to its process on this node. A packet that starts tasks also starts their host. starts is the
// job if the leader has permitted that; otherwise the job's phase decides.
func (r *relay) deliver(p *frame.Packet, starts *hostedJob, wait bool) {
	m := p.Header
	if r.takeTrace(p) {
		return
	}
	if m.GetManager() && !m.GetToCaller() {
		r.deliverToManager(p)
		return
	}
	r.mu.Lock() // also excludes a change of phase, so that the order to end a job finds every host
	var next hop
	if j := r.jobs[attemptOf(m)]; j == nil || starts != nil || m.GetToCaller() || !p.Starts() {
		next = r.localHop(p, starts)
	} else if j.phase == wire.StepJobPhase_STEP_JOB_PHASE_RUNNING {
		next = r.localHop(p, j.hosted())
	} else {
		next.refusal = j.refusal(p) // none while it is suspended: the caller repeats the message
	}
	r.mu.Unlock()
	switch {
	case next.queue != nil:
		enqueue(next.queue, p, wait)
	case next.refusal != "":
		r.refuse(p, next.refusal)
	default:
		p.Release()
	}
}

// localHop finds the process for a packet. If starts is not nil, it starts a host if there is none. It requires mu.
func (r *relay) localHop(p *frame.Packet, starts *hostedJob) hop {
	m := p.Header
	name := endName{attempt: attemptOf(m)}
	if m.GetToCaller() {
		name.caller = m.GetCaller()
	}
	to := r.ends[name]
	switch {
	case to != nil && to.uid == p.UID: // otherwise another user has taken the name
		if to.expected && starts != nil { // the last attempt may have found a host that was about to exit
			go r.local.startHost(name.attempt)
		}
		return hop{queue: to.down}
	case m.GetToCaller():
	case r.local.ended(name.attempt):
		return hop{} // the acknowledgement removes the host's record, which must not be the next host's by then
	case starts != nil:
		return hop{queue: r.expectHost(name, starts)}
	case r.local.running(name.attempt) != nil: // the host will reconnect
		return hop{}
	}
	return hop{refusal: "node " + m.GetNode() + ": no step host is running"}
}

// expectHost starts a host and returns the queue in which packets wait for it, or nil if it cannot start now. It
// requires mu.
func (r *relay) expectHost(name endName, job *hostedJob) *frame.Queue {
	var run func() *core.JobReport
	if done := r.local.running(name.attempt); done != nil {
		run = func() *core.JobReport {
			r.local.startHost(name.attempt)
			<-done
			return nil
		}
	} else if len(job.Placements) > 0 && job.Placements[0].Node != r.node { // the first node gets a launch instead
		run = r.local.admitHost(job)
	}
	if run == nil {
		return nil
	}
	if squatter := r.ends[name]; squatter != nil {
		close(squatter.replaced)
	}
	expected := newEnd(job.Spec.UID)
	expected.expected, r.ends[name] = true, expected
	go func() { r.abandon(name, expected, run()) }()
	return expected.down
}

// abandon stops waiting for a host that has ended. If it never connected, the report tells its callers why.
func (r *relay) abandon(name endName, expected *end, report *core.JobReport) {
	if !r.leave(name, expected) || report == nil {
		return
	}
	why := cmp.Or(report.Message, fmt.Sprintf("the step host exited with code %d", report.ExitCode))
	for _, p := range expected.down.Close() {
		r.refuse(p, "node "+r.node+": cannot run tasks: "+why)
	}
}

func (r *relay) deliverToManager(p *frame.Packet) {
	m, err := p.Decode()
	switch attempt := attemptOf(p.Header); {
	case err != nil:
	case r.local.running(attempt) != nil:
		if !r.local.postStep(attempt, m) {
			r.refuse(p, "no step manager")
		}
	case r.local.ended(attempt):
		r.refuse(p, "job "+attempt.Job.String()+" is no longer running")
	}
}

// refuse answers a packet in the place of its recipient on this node.
func (r *relay) refuse(p *frame.Packet, why string) {
	if answer := refusalOf(p, why); answer != nil {
		r.route(answer, false)
	}
}

// refusalOf releases a packet and returns the answer that it was not delivered, or nil if it is such an answer itself.
func refusalOf(p *frame.Packet, why string) *frame.Packet {
	p.Release()
	path := p.Header.GetPath()
	if p.Header.GetUndelivered() != "" || path.GetProbe() || path.GetBroken() {
		return nil
	}
	answer := answerTo(p, path)
	answer.Header.Undelivered = wire.ValidText(why)
	return answer
}

// answerTo returns an empty packet for the sender of another. The path may be nil.
func answerTo(p *frame.Packet, path *wire.StepPath) *frame.Packet {
	m := p.Header
	answer := frame.Of(&wire.StepMessage{
		Job: m.GetJob(), Attempt: m.GetAttempt(), Node: m.GetNode(), Caller: m.GetCaller(), CallerNode: m.GetCallerNode(),
		ToCaller: !m.GetToCaller(), Manager: m.GetManager(), Path: path,
	})
	answer.UID = p.UID
	return answer
}
