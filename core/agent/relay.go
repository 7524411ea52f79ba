package agent

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/wire"
)

// bufferedSteps is how many messages wait for one process, or for the leader. More are lost, and
// said again by who sent them.
const bufferedSteps = 256

// Bounds on the processes that connect: every user of the node can.
const (
	maxStrangers = 256  // connections that have not said what they are
	maxEnds      = 1024 // of one user
)

// relay passes messages between the processes of jobs on this node that are callers or hosts of
// steps, and the leader.
type relay struct {
	up     chan *wire.StepTransit          // to the leader
	host   func(*core.Job) *core.JobReport // runs a host for a job to its end
	runs   func(spool.Attempt) bool        // whether an attempt runs here, or its host
	ended  func(spool.Attempt) bool        // whether the leader has yet to acknowledge the end of one
	logger hclog.Logger

	mu   sync.Mutex
	ends map[endName]*end // guarded by mu
}

// endName names a caller, or without one the host of a job.
type endName struct {
	attempt spool.Attempt
	caller  string
}

// end is a process on this node, or a host that is expected.
type end struct {
	uid      uint32
	down     chan *wire.StepMessage
	replaced chan struct{} // closes when its place is another's: places are bounded, and so connections are
}

func newEnd(uid uint32) *end {
	return &end{uid: uid, down: make(chan *wire.StepMessage, bufferedSteps), replaced: make(chan struct{})}
}

// serve takes in callers and hosts until ctx is done.
func (r *relay) serve(ctx context.Context, socket *net.UnixListener) {
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	listener := lobby.New(socket, maxStrangers)
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		conn, err := listener.Accept()
		if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, say
			r.logger.Warn("cannot take in processes of steps, retrying", "error", err)
			time.Sleep(100 * time.Millisecond)
			continue
		}
		connections.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			defer conn.Close()
			r.converse(conn.(*lobby.Guest))
		})
	}
}

// converse passes on what one process says and is told, until it is gone.
func (r *relay) converse(conn *lobby.Guest) {
	in := bufio.NewReader(conn)
	hello := &wire.StepMessage{}
	uid, err := step.UserOf(conn.Conn.(*net.UnixConn))
	if err != nil || protodelim.UnmarshalFrom(in, hello) != nil {
		return
	}
	name := endName{spool.Attempt{Job: core.JobID(hello.GetJob()), Number: hello.GetAttempt()}, hello.GetCaller()}
	this := r.enter(name, uid)
	if this == nil {
		return
	}
	defer r.leave(name, this)
	conn.LetIn(nil)
	gone := make(chan struct{})
	defer close(gone)
	go func() {
		for {
			select {
			case <-gone:
				return
			case <-this.replaced:
				_ = conn.Close()
				return
			case m := <-this.down:
				_, _ = protodelim.MarshalTo(conn, m) // that it is gone, who reads finds out
			}
		}
	}()
	for {
		m := &wire.StepMessage{}
		if err := protodelim.UnmarshalFrom(in, m); err != nil {
			return
		}
		m.Job, m.Attempt, m.ToCaller = hello.GetJob(), hello.GetAttempt(), name.caller == ""
		if name.caller != "" {
			m.Caller = name.caller
		}
		r.send(&wire.StepTransit{Message: m, Uid: uid})
	}
}

func (r *relay) send(transit *wire.StepTransit) {
	select {
	case r.up <- transit:
	default:
	}
}

// enter gives a process its place, nil if that is another user's or they have too many. A host
// finds there what came before it.
func (r *relay) enter(name endName, uid uint32) *end {
	r.mu.Lock()
	defer r.mu.Unlock()
	theirs := 0
	for _, other := range r.ends {
		if other.uid == uid {
			theirs++
		}
	}
	before := r.ends[name]
	if before != nil && before.uid != uid || theirs >= maxEnds {
		return nil
	}
	this := newEnd(uid)
	if before != nil {
		this.down = before.down
		close(before.replaced)
	}
	r.ends[name] = this
	return this
}

func (r *relay) leave(name endName, this *end) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ends[name] == this {
		delete(r.ends, name)
	}
}

// take passes on what the leader sends. What begins a step starts a host if there is none.
func (r *relay) take(order *wire.StepTransit) {
	m := order.GetMessage()
	name := endName{attempt: spool.Attempt{Job: core.JobID(m.GetJob()), Number: m.GetAttempt()}}
	if m.GetToCaller() {
		name.caller = m.GetCaller()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	to := r.ends[name]
	switch {
	case to != nil && to.uid == order.GetUid(): // else somebody has taken a name that is not theirs
	case !m.GetToCaller() && r.ended(name.attempt):
		return // the acknowledgement removes the record of a host, which must not be the next one's by then; it is said again
	case order.GetJob() != nil:
		if to != nil {
			close(to.replaced)
		}
		to = newEnd(order.GetUid())
		r.ends[name] = to
		if !r.runs(name.attempt) {
			go r.startHost(name, to, order.GetJob())
		}
	case !m.GetToCaller() && r.runs(name.attempt): // it will connect again
		return
	default:
		r.refuse(m, order.GetUid(), "nobody is there")
		return
	}
	select {
	case to.down <- m:
	default:
	}
}

// startHost runs a host, and tells who waits for it if it ends without having come.
func (r *relay) startHost(name endName, expected *end, message *wire.Job) {
	job, err := wire.ToJob(message)
	if err != nil {
		r.logger.Error("host of a job not started", "job", name.attempt.Job, "error", err)
		return
	}
	report := r.host(job)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ends[name] != expected || report == nil {
		return
	}
	delete(r.ends, name)
	why := cmp.Or(report.Message, fmt.Sprintf("what starts them ended with exit code %d", report.ExitCode))
	for len(expected.down) > 0 {
		r.refuse(<-expected.down, expected.uid, "it cannot run tasks: "+why)
	}
}

// refuse answers a message in the place of who should have it.
func (r *relay) refuse(m *wire.StepMessage, uid uint32, why string) {
	r.send(&wire.StepTransit{Message: &wire.StepMessage{
		Job: m.GetJob(), Attempt: m.GetAttempt(), Node: m.GetNode(), Caller: m.GetCaller(), CallerNode: m.GetCallerNode(),
		ToCaller: !m.GetToCaller(), Undelivered: "node " + m.GetNode() + ": " + why,
	}, Uid: uid})
}

// hostOf runs a host for a job whose script, if it has one, runs on another node. It has what the
// job has of this node. It returns how that ended, nil if an earlier one still runs.
func (a *Agent) hostOf(info *core.Job) *core.JobReport {
	j := newJob(spool.Attempt{Job: info.ID, Number: info.Attempt})
	if !a.registry.admitHost(j) {
		return nil
	}
	defer a.registry.over(j)
	spec := *info.Spec // its files and signals are for the script
	spec.Output, spec.Error, spec.TimeLimit, spec.Terms = "", "", core.Unlimited, nil
	host := *info
	host.Spec = &spec
	order := a.orderOf(&wire.Launch{Job: wire.FromJob(&host), Payload: wire.FromPayload(&core.Payload{Argv: a.cfg.Host})}, j.attempt, demandOf(info, a.cfg.NodeName))
	order.Host = true
	report, over := a.run(j, order)
	if !over {
		return nil
	}
	a.finish(j.attempt, report)
	if report.FaultyNode != "" || report.UnknownUser {
		// The leader must hear of the fault first, or the step fails and the job ends as FAILED.
		for late := time.Now().Add(a.pace.resend); a.outbox.holds(j.attempt) && !j.isLeft() && time.Now().Before(late); {
			time.Sleep(a.pace.outputPoll)
		}
	}
	return &report
}

// holds reports whether a job runs nothing but a host on its first node.
func holds(launch *wire.Launch) bool {
	return slices.Equal(launch.GetPayload().GetArgv(), []string{core.HoldCommand}) && len(launch.GetPayload().GetScript()) == 0
}
