package step

import (
	"context"
	"maps"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Host runs the tasks of a job on one node for callers elsewhere.
type Host struct {
	way     Way
	logger  hclog.Logger
	over    chan uint32         // the exit code of a job that only holds its nodes, once
	notices chan *wire.StepBody // for the caller that holds the job, which may not have come yet

	terminated atomic.Bool // Run's context is done
	nodeFails  atomic.Bool // see NoteNodeFailure

	mu     sync.Mutex
	guests map[string]*guest // guarded by mu; by caller. Finished ones stay for a while, so that a repeated start is ignored
}

// guest is a caller with its tasks here.
type guest struct {
	link      *steplink.Link
	node      string       // of its host
	nodeFails *atomic.Bool // likewise

	mu      sync.Mutex
	crew    *crew  // guarded by mu, like all below; nil: none yet, or it holds the job alone
	left    uint32 // tasks that run
	started bool
	holds   bool      // the job ends with it
	lostAt  time.Time // since when it seems to be away; zero: it is not
	doneAt  time.Time // when the caller had heard all; zero: not yet

	toldAt time.Time // when it was told of a shutdown; zero: it was not
}

// NewHost returns a host that answers over a way. Whoever reads that hands it what comes.
// The process may have been started with spawn.OneThread, which lasts until a step has several tasks here.
func NewHost(way Way, logger hclog.Logger) *Host {
	if environment := os.Environ(); len(environment) > 0 && environment[0] == spawn.OneThread {
		_ = os.Unsetenv("GOMAXPROCS") // fails only for an invalid name
	}
	return &Host{
		way: way, logger: logger, over: make(chan uint32, 1), guests: map[string]*guest{},
		notices: make(chan *wire.StepBody, steplink.Window),
	}
}

// Run serves the callers until the one that holds the job ends it or is lost, and returns the job's exit code. When ctx
// is done it terminates all tasks, and returns once their callers know how they ended.
func (h *Host) Run(ctx context.Context) uint32 {
	ticker := time.NewTicker(steplink.Rest)
	defer ticker.Stop()
	soon := retry.New(steplink.Beat/10, 5*steplink.Beat, retry.NoJitter) // on a busy node, the callers' answers take long
	for stopping := ctx.Done(); ; {
		select {
		case code := <-h.over:
			return code
		case <-stopping:
			stopping = nil
			h.terminated.Store(true)
		case <-ticker.C:
		}
		if busy := h.tend(time.Now(), stopping == nil); !busy && stopping == nil {
			return core.ExitOK
		}
		if stopping == nil {
			ticker.Reset(soon.Next())
		}
	}
}

// NoteNodeFailure must precede the end of Run's context if that is for a shutdown. The tasks that end from then on have
// failed, even if they save a checkpoint and exit with 0. Their callers learn that without the leader.
func (h *Host) NoteNodeFailure() { h.nodeFails.Store(true) }

// tend keeps the links alive and reports whether a caller has not heard the end of all its tasks.
func (h *Host) tend(now time.Time, stopping bool) (busy bool) {
	h.mu.Lock()
	guests := maps.Clone(h.guests)
	h.mu.Unlock()
	for name, g := range guests {
		g.link.Tend(now)
		g.mu.Lock()
		if stopping && (g.crew != nil || g.holds) {
			g.announceShutdown(now)
		}
		if stopping && g.crew != nil {
			g.crew.end()
		}
		staysAway := !g.lostAt.IsZero() && now.Sub(g.lostAt) >= partPatience
		if stopping && staysAway {
			g.link.Close() // tasks that save a checkpoint must not wait for it to read their output
		}
		done := g.started && !g.holds && g.left == 0 && (g.link.Flushed() || stopping && !g.lostAt.IsZero())
		if done && g.doneAt.IsZero() {
			g.doneAt = now
			g.link.Close()
		}
		isBeingTold := now.Sub(g.toldAt) < partPatience && !g.link.Flushed()
		isAwaited := !done && (!g.holds || isBeingTold)
		busy = busy || isAwaited
		forget := done && now.Sub(g.doneAt) > 2*steplink.CallerTimeout
		g.mu.Unlock()
		if forget {
			h.mu.Lock()
			delete(h.guests, name)
			h.mu.Unlock()
		}
	}
	return busy
}

// Take handles a message. It is called by one goroutine at a time.
func (h *Host) Take(m *wire.StepMessage) {
	h.mu.Lock()
	g := h.guests[m.GetCaller()]
	if g == nil && m.GetNumber() == 1 && m.GetBody().GetStart() != nil {
		g = &guest{link: steplink.New(h.way, steplink.Reply(m)), node: m.GetNode(), nodeFails: &h.nodeFails}
		h.guests[m.GetCaller()] = g
	}
	h.mu.Unlock()
	switch {
	case m.GetBody().GetNotice() != "":
		chans.Offer(h.notices, m.GetBody())
		h.passNotices()
	case m.GetBody().GetEndHold() != nil && h.terminated.Load(): // its sender then waits to learn why the job has ended
	case g == nil && m.GetUndelivered() == "":
		answer := steplink.Reply(m)
		answer.Undelivered = "the step host on node " + m.GetNode() + " was lost, along with its tasks"
		h.way.Post(answer)
	case g == nil && m.GetCaller() == "" && m.GetFinal():
		h.endUnlessHeld()
	case g == nil:
	case m.GetUndelivered() != "":
		h.miss(g, time.Now(), m.GetFinal())
	default:
		g.found()
		if body := g.link.Take(m); body != nil {
			h.obey(g, body)
		}
	}
}

func (h *Host) obey(g *guest, body *wire.StepBody) {
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_Start:
		g.start(kind.Start)
		h.passNotices()
	case *wire.StepBody_Input, *wire.StepBody_Exchange, *wire.StepBody_X11:
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.crew != nil {
			g.crew.take(body)
		}
	case *wire.StepBody_EndHold:
		h.end(kind.EndHold.GetExitCode())
	default:
		h.logger.Warn("message of unknown kind ignored")
	}
}

func (h *Host) end(code uint32) {
	chans.Offer(h.over, code) // dropped if it ends already
}

// holder returns the caller that holds the job, or nil.
func (h *Host) holder() *guest {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, g := range h.guests {
		g.mu.Lock()
		holds := g.holds
		g.mu.Unlock()
		if holds {
			return g
		}
	}
	return nil
}

func (h *Host) passNotices() {
	if len(h.notices) == 0 {
		return
	}
	for g := h.holder(); g != nil && len(h.notices) > 0; {
		g.link.Offer(<-h.notices)
	}
}

// endUnlessHeld ends a job whose client has disconnected from the leader before it took hold of the job here.
func (h *Host) endUnlessHeld() {
	if h.holder() == nil {
		h.logger.Warn("allocation holder never connected, ending the job")
		h.end(core.ExitFailure)
	}
}

// miss notes that a transport found no caller. It is given up after a while, or at once if it has exited.
func (h *Host) miss(g *guest, now time.Time, exited bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.left == 0 && !g.holds && (exited || g.link.Flushed()): // otherwise it may return for the tasks' results
		g.link.Close()
	case !exited && g.lostAt.IsZero():
		g.lostAt = now
	case !exited && now.Sub(g.lostAt) < steplink.CallerTimeout:
	case g.holds:
		h.logger.Warn("allocation holder disconnected, ending the job")
		h.end(core.ExitFailure)
	default:
		h.logger.Warn("caller disconnected, ending its tasks", "tasks", g.left)
		g.link.Close()
		if g.crew != nil {
			g.crew.end()
		}
	}
}

// announceShutdown tells the caller once, so that the step's other tasks get SIGTERM together with these, and so that the
// job's holder does not cancel it. It requires mu.
func (g *guest) announceShutdown(now time.Time) {
	isDone := g.left == 0 && !g.holds
	if !g.nodeFails.Load() || isDone || !g.toldAt.IsZero() {
		return
	}
	g.toldAt = now
	g.link.Send(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: &wire.StepProgress{FailedNode: g.node}}})
}

func (g *guest) found() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lostAt = time.Time{}
}

func (g *guest) start(order *wire.StartTasks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.started {
		return
	}
	if g.started, g.holds = true, len(order.GetArgv()) == 0; g.holds {
		return
	}
	err := checkOrder(order)
	if err == nil {
		if n := order.GetStep().GetWindowBytes(); n > 0 {
			g.link.SetWindowBytes(int(n))
		}
		if order.GetCount() > 1 {
			runtime.SetDefaultGOMAXPROCS()
		}
		order.Environment = placedHere(order.GetEnvironment(), os.Environ())
		g.crew = newCrew(order, g.tell)
		g.left = order.GetCount()
		go g.launch(g.crew)
		return
	}
	g.link.Send(problemOf(order.GetFirst(), err))
}

// launch has a goroutine of its own, so that the host's other steps go on while it hangs.
func (g *guest) launch(c *crew) {
	if _, err := c.launch(); err != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.crew, g.left = nil, 0
		g.link.Send(problemOf(c.order.GetFirst(), err))
	}
}

// checkOrder refuses an order whose numbers do not agree.
func checkOrder(order *wire.StartTasks) error {
	counts, index := order.GetStep().GetTaskCounts(), int(order.GetNodeIndex())
	var total uint64
	for _, count := range counts {
		total += uint64(count)
	}
	if index >= len(order.GetNodes()) || order.GetCount() == 0 || order.GetCount() > order.GetTotal() ||
		order.GetTotal() > core.MaxTasksPerJob || order.GetStep() != nil &&
		(len(counts) != len(order.GetNodes()) || counts[index] != order.GetCount() || total != uint64(order.GetTotal())) {
		return core.Errorf(core.Invalid, "invalid step layout: %d of %d tasks on node %d of %d",
			order.GetCount(), order.GetTotal(), index, len(order.GetNodes()))
	}
	return nil
}

// tell passes on what tasks say.
func (g *guest) tell(body *wire.StepBody) {
	if end := body.GetEnd(); end != nil && g.nodeFails.Load() {
		end.NodeFailed, end.ExitCode = true, max(end.GetExitCode(), core.ExitFailure)
	}
	g.link.SendPaced(body)
	if body.GetEnd() != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.left -= min(g.left, 1); g.left == 0 {
			g.crew = nil // what it was started with is large
		}
	}
}
