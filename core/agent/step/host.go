package step

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/wire"
)

// callerPatience is how long a caller may be away, by the word of an agent or a controller that
// can be reached, before its tasks are ended. It may be on its way from one to another.
const callerPatience = time.Minute

// Host runs the tasks of a job on one node for callers elsewhere.
type Host struct {
	way    Way
	logger hclog.Logger
	over   chan uint32 // the exit code of a job that only holds its nodes, once

	mu     sync.Mutex
	guests map[string]*guest // guarded by mu; by caller, also those that are done: what they repeat must not start anew
}

// guest is a caller with its tasks here.
type guest struct {
	link *link

	mu     sync.Mutex
	crew   *crew     // guarded by mu, like all below; nil: none yet, or it holds the job alone
	left   uint32    // tasks that run
	holds  bool      // the job ends with it
	lostAt time.Time // since when it seems to be away; zero: it is not
}

// NewHost returns a host that answers over a way. Whoever reads that hands it what comes.
func NewHost(way Way, logger hclog.Logger) *Host {
	return &Host{way: way, logger: logger, over: make(chan uint32, 1), guests: map[string]*guest{}}
}

// Run tends the host's callers until ctx is done and no task is left, or until the caller that holds the
// job ends it or is lost. It returns the exit code of the job.
func (h *Host) Run(ctx context.Context) uint32 {
	ticker := time.NewTicker(beat)
	defer ticker.Stop()
	for {
		select {
		case code := <-h.over:
			return code
		case now := <-ticker.C:
			if busy := h.tend(now); !busy && ctx.Err() != nil {
				return core.ExitOK
			}
		}
	}
}

// tend keeps the links alive and reports whether a caller has not heard all of its tasks yet.
func (h *Host) tend(now time.Time) (busy bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, g := range h.guests {
		g.link.tend(now)
		g.mu.Lock()
		busy = busy || g.left > 0 || !g.holds && !g.link.flushed()
		g.mu.Unlock()
	}
	return busy
}

// Take handles a message. It is called by one goroutine at a time.
func (h *Host) Take(m *wire.StepMessage) {
	h.mu.Lock()
	g := h.guests[m.GetCaller()]
	if g == nil && m.GetNumber() == 1 && m.GetBody().GetStart() != nil {
		g = &guest{link: newLink(h.way, addressOf(m, true))}
		h.guests[m.GetCaller()] = g
	}
	h.mu.Unlock()
	switch {
	case g == nil && m.GetUndelivered() == "":
		answer := addressOf(m, true)
		answer.Undelivered = "the process that kept the tasks on node " + m.GetNode() + " was lost, and they with it"
		h.way.Post(answer)
	case g == nil:
	case m.GetUndelivered() != "":
		h.miss(g, time.Now())
	default:
		g.found()
		if body := g.link.take(m); body != nil {
			h.obey(g, body)
		}
	}
}

// addressOf returns an empty message between the same two ends.
func addressOf(m *wire.StepMessage, toCaller bool) *wire.StepMessage {
	return &wire.StepMessage{
		Job: m.GetJob(), Attempt: m.GetAttempt(), Node: m.GetNode(), Caller: m.GetCaller(), CallerNode: m.GetCallerNode(), ToCaller: toCaller,
	}
}

func (h *Host) obey(g *guest, body *wire.StepBody) {
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_Start:
		g.start(kind.Start)
	case *wire.StepBody_Input:
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.crew != nil {
			g.crew.take(kind.Input)
		}
	case *wire.StepBody_EndHold:
		h.end(kind.EndHold.GetExitCode())
	default:
		h.logger.Warn("message of unknown kind ignored")
	}
}

func (h *Host) end(code uint32) {
	select {
	case h.over <- code:
	default: // it ends already
	}
}

// miss notes that somebody on the way finds no caller, and gives it up after a while.
func (h *Host) miss(g *guest, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.left == 0 && !g.holds: // it has all it wants
		g.link.close()
	case g.lostAt.IsZero():
		g.lostAt = now
	case now.Sub(g.lostAt) < callerPatience:
	case g.holds:
		h.logger.Warn("whoever holds the job is gone: it ends")
		h.end(core.ExitFailure)
	default:
		h.logger.Warn("caller is gone: its tasks end", "tasks", g.left)
		g.link.close()
		g.crew.end()
	}
}

func (g *guest) found() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lostAt = time.Time{}
}

func (g *guest) start(order *wire.StartTasks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.crew != nil || g.holds {
		return
	}
	if len(order.GetArgv()) == 0 {
		g.holds = true
		return
	}
	order.Environment = placedHere(order.GetEnvironment(), os.Environ())
	var err error
	if g.crew, err = startCrew(order, g.tell); err != nil {
		go g.tell(&wire.StepBody{Kind: &wire.StepBody_End{End: &wire.TaskEnd{Rank: order.GetFirst(), Problem: wire.ValidText(err.Error())}}})
		return
	}
	g.left = order.GetCount()
}

// tell passes on what tasks say.
func (g *guest) tell(body *wire.StepBody) {
	g.link.say(body)
	if body.GetEnd() != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.left -= min(g.left, 1); g.left == 0 {
			g.crew = nil // what it was started with is large
		}
	}
}

// personal variables are the caller's wherever its tasks run. TMPDIR is, unless it is the temporary
// directory that the job has on the caller's node.
var personal = []string{"HOME", "USER", "LOGNAME", "SHELL", "PATH", "TMPDIR"}

// placedHere returns a caller's environment with what is different on this node: its name, the
// job's share of it, its temporary directory there.
func placedHere(callers, ours []string) []string {
	theirs := map[string]string{}
	for _, variable := range callers {
		name, value, _ := strings.Cut(variable, "=")
		theirs[name] = value
	}
	var here []string
	known := map[string]bool{}
	for _, variable := range ours {
		name, _, _ := strings.Cut(variable, "=")
		_, given := theirs[name]
		if given && slices.Contains(personal, name) && (name != "TMPDIR" || theirs[name] != theirs["SLURM_TMPDIR"]) {
			continue
		}
		here, known[name] = append(here, variable), true
	}
	for _, variable := range callers {
		if name, _, _ := strings.Cut(variable, "="); !known[name] && !hook.OfNode(variable) {
			here = append(here, variable)
		}
	}
	return here
}
