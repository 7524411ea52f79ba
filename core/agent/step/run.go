package step

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/agent/internal/x11"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// partPatience is how long a step that has failed waits for its hosts to confirm that they end their tasks.
const partPatience = 2 * time.Second

// killTimeout is how long after their SIGKILL the tasks of a silent node are waited for.
const killTimeout = 5 * time.Second

// run is a call from the grant of its resources to the end of its tasks.
type run struct {
	call    *Call
	grant   *wire.StepGrant
	manager *managerLink // nil: none
	mirror  *mirror      // nil without a manager
	total   uint32       // tasks

	// Set by start, before any message is handled.
	members []*member
	byNode  map[string]*member
	hub     *hub
	outputs []*output // of each part
	inbox   *inbox

	done      chan error     // why the step is over; the first value counts
	news      chan struct{}  // a token when tend has something to do
	launching sync.WaitGroup // the tasks on this node

	interruptedAt time.Time // of the last SIGINT; only attend uses it

	mu sync.Mutex // guards ending, and the members' fields that say so
	ending
}

// member is the step's tasks on one node.
type member struct {
	index  uint32
	node   string
	job    uint64         // as in wire.StepNode
	output *output        // of its part
	link   *steplink.Link // nil: they run here
	crew   *crew          // nil: they run elsewhere
	reads  bool           // standard input
	room   chan struct{}  // a token for each piece of input that may be in flight
	over   chan struct{}  // closed when all have exited

	silent bool // and the user has been told; only tend uses it

	display  *x11.Tunnel // nil: none
	answered sync.Once   // with a display: whether its host knows X11 shows in its first message

	left  uint32        // tasks that run; guarded by the run's mu, like worst and usage
	worst *wire.TaskEnd // the one with the highest exit code
	usage *wire.StepUsage

	nodeFailed bool // likewise; its tasks end for its node's shutdown
}

func (m *member) send(body *wire.StepBody) {
	if m.crew != nil {
		m.crew.take(body)
	} else {
		m.link.Send(body)
	}
}

func (m *member) sendInput(in *wire.TaskInput) {
	m.send(&wire.StepBody{Kind: &wire.StepBody_Input{Input: in}})
}

func newRun(c *Call, grant *wire.StepGrant, manager *managerLink) *run {
	r := &run{
		call: c, grant: grant, manager: manager, byNode: map[string]*member{}, inbox: newInbox(),
		done: make(chan error, 1), news: make(chan struct{}, 1),
	}
	for _, node := range grant.GetNodes() {
		r.total += uint32(len(node.GetRanks()))
	}
	r.left = r.total
	if manager != nil {
		r.mirror = &mirror{link: manager.link, viewers: map[string]bool{}}
	}
	return r
}

// attend serves the tasks until all have exited. It never writes output, so that a blocked reader delays no signal.
func (r *run) attend(ctx context.Context) error {
	var orders <-chan *wire.StepOrder
	var inputs <-chan *wire.TaskInput
	var lost <-chan string
	if r.manager != nil {
		orders, inputs, lost = r.manager.orders, r.manager.inputs, r.manager.lost
		defer r.mirror.close()
	}
	for {
		select {
		case err := <-r.done:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		case signal := <-r.call.Signals:
			r.forward(signal, time.Now())
		case size := <-r.call.Resized:
			r.members[0].sendInput(&wire.TaskInput{Resized: size})
		case order := <-orders:
			switch {
			case order.GetLostNode() != "":
				r.giveUp(r.byNode[order.GetLostNode()], order.GetCause())
			case order.GetAttach()+order.GetDetach() != "":
				r.mirror.follow(order)
			case order.GetTerminate():
				r.terminate(order)
			default:
				r.signal(syscall.Signal(order.GetSignal()), order.GetJob())
			}
		case in := <-inputs:
			go r.passViewerInput(in)
		case why := <-lost:
			go r.awaitLastOutput(ctx, why)
		}
	}
}

// awaitLastOutput fails a step whose manager has ended with the job, once the other nodes have had the time to stop
// their tasks. Its keepalives end the wait earlier: they are refused when the job no longer holds its nodes.
func (r *run) awaitLastOutput(ctx context.Context, why string) {
	deadline := time.Now()
	if r.call.Here == "" { // otherwise this process is part of the job
		deadline = deadline.Add(r.killWait() + killTimeout)
	}
	for retry.Sleep(ctx, partPatience) && time.Now().Before(deadline) {
		for _, m := range r.members {
			if m.link != nil && !chans.Closed(m.over) {
				m.link.Send(nil)
			}
		}
	}
	chans.Offer(r.done, error(core.Errorf(core.Unavailable, "%s", why)))
}

// signal signals the tasks in a component. Component 0 stands for all.
func (r *run) signal(number syscall.Signal, component uint64) {
	for _, m := range r.members {
		if component == 0 || m.job == component {
			m.sendInput(&wire.TaskInput{Signal: int32(number)})
		}
	}
}

// components returns the members in each component of a step that runs in several, or else nil.
func (r *run) components() (groups [][]*member) {
	if len(r.members) == 0 || r.members[0].job == r.members[len(r.members)-1].job {
		return nil
	}
	for i, m := range r.members {
		if i == 0 || m.job != r.members[i-1].job {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], m)
	}
	return groups
}

// take handles a message from a host. A managed step confirms it only once it is processed, which slows down tasks
// whose output is not read.
func (r *run) take(m *wire.StepMessage) {
	from := r.byNode[m.GetNode()]
	switch {
	case from == nil || from.link == nil:
	case m.GetUndelivered() != "":
		r.giveUp(from, m.GetUndelivered())
	case r.manager == nil: // an older controller refuses the field for late confirmations
		r.hear(from, from.link.Take(m))
	default:
		if body, fresh := from.link.Receive(m); fresh {
			r.inbox.addConfirmed(from.link, m.GetNumber(), func() { r.hear(from, body) })
		}
	}
}

// giveUp stops waiting for a node, which may be nil. The step fails unless the node's tasks have all exited.
func (r *run) giveUp(m *member, why string) {
	if m == nil || m.link == nil {
		return
	}
	m.link.Close()
	r.inbox.add(func() { r.loseTasks(m, why) })
}

// hear handles what tasks say. It blocks while their output cannot be written.
func (r *run) hear(from *member, body *wire.StepBody) {
	if from.display != nil {
		from.answered.Do(func() { r.checkX11(from, body) })
	}
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_X11:
		from.display.Take(kind.X11)
	case *wire.StepBody_Output:
		if r.mirror != nil {
			r.mirror.write(kind.Output)
		}
		if err := from.output.write(kind.Output); err != nil {
			r.outputFailed(err)
		}
	case *wire.StepBody_Taken:
		chans.Notify(from.room)
	case *wire.StepBody_End:
		r.taskEnded(from, kind.End)
	case *wire.StepBody_Progress:
		r.progress(from, kind.Progress)
	case *wire.StepBody_Exchange:
		if message, aborted := r.hub.take(from.index, kind.Exchange); aborted {
			r.abort(int(kind.Exchange.GetCode()), message)
		}
	}
}

// keepTending calls tend until ctx is done. Each wake-up disturbs the tasks, so it does that rarely unless there is news.
func (r *run) keepTending(ctx context.Context) {
	for busy := false; ; busy = r.tend(time.Now()) {
		if !busy {
			select {
			case <-r.news:
				busy = true // the tasks of a node often fail together, and share a line
			case <-time.After(steplink.Rest):
			case <-ctx.Done():
				return
			}
		}
		if busy && !retry.Sleep(ctx, steplink.Beat) {
			return
		}
	}
}

// tend keeps the links alive, reports usage and failed tasks, and says once when a node stops answering.
// A cancelled step does not wait for such a node. It reports whether it has to be called again soon.
func (r *run) tend(now time.Time) (busy bool) {
	timeout := killTimeout
	if len(r.members) >= direct.FanOut { // the silent node may be one that forwards
		timeout += direct.FailoverTime
	}
	r.mu.Lock()
	killed := !r.killAt.IsZero() && now.Sub(r.killAt) >= timeout
	r.mu.Unlock()
	for _, m := range r.members {
		if m.link == nil || chans.Closed(m.over) && m.link.Flushed() {
			continue
		}
		m.link.Tend(now)
		if killed && !m.link.Flushed() && m.link.SilentSince(now.Add(-timeout)) {
			r.giveUp(m, "step "+r.name()+" was cancelled, and node "+m.node+" does not respond")
		}
		was := m.silent
		if m.silent = m.link.Silent(now); m.silent && !was {
			r.print("rowel: no response from the tasks on node %s for %v: still waiting", m.node, steplink.Silence)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reportFailures()
	if r.sampled && r.manager != nil && r.manager.link.Flushed() {
		r.sampled = false
		components := r.components()
		for _, members := range components {
			r.manager.progress(&wire.StepProgress{Usage: usageOf(members), Job: members[0].job})
		}
		if components == nil {
			r.manager.progress(&wire.StepProgress{Usage: usageOf(r.members)})
		}
	}
	return !r.killAt.IsZero() || (r.sampled && r.manager != nil)
}

// print writes a line to standard error, after the output that has arrived. It does not block.
func (r *run) print(format string, values ...any) {
	r.inbox.add(func() { r.outputs[0].print(format, values...) })
}

// part waits a moment for the hosts of a failed step to confirm what they were told. No answer can arrive once
// ctx is done, since the way ends with it.
func (r *run) part(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, partPatience)
	defer cancel()
	for _, m := range r.members {
		if m.link != nil && !chans.Closed(m.over) { // otherwise its host may have exited
			m.link.AwaitFlushed(ctx)
		}
	}
}
