package probe

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/internal/chans"
)

// Word is the body of a probe's response: OK, or the reason for a failure.
type Word string

// Only Dead fails /livez. Every word except OK fails /readyz.
const (
	OK         Word = "ok"
	Dead       Word = "dead"        // the Raft core is dead; the process is exiting
	NoLeader   Word = "no-leader"   // no controller can accept a write
	Joining    Word = "joining"     // not a member of the cluster yet
	CatchingUp Word = "catching-up" // the state machine lags behind the commit index
	Restoring  Word = "restoring"   // a snapshot is being installed
	Stalled    Word = "stalled"     // a disk or a loop hangs, or no entry commits
	Removed    Word = "removed"     // no longer a member of the cluster
	Stopping   Word = "stopping"    // shutting down
	Upgrading  Word = "upgrading"   // its cluster is at a feature level that it does not serve
	SplitBrain Word = "split-brain" // out of service: it formed a second cluster by accident

	Unreachable        Word = "unreachable"         // cannot forward requests, or its own API is unreachable
	InvalidCertificate Word = "invalid-certificate" // its certificate is expired, not yet valid, or revoked
)

// Words returns every word, OK first.
func Words() []Word {
	return []Word{
		OK, Dead, NoLeader, Joining, CatchingUp, Restoring, Stalled, Removed, Stopping, SplitBrain, Unreachable, Upgrading,
		InvalidCertificate,
	}
}

// Endpoint is the liveness or the readiness probe.
type Endpoint string

// The endpoints' names in logs and metrics. Their paths add a leading slash.
const (
	Livez  Endpoint = "livez"
	Readyz Endpoint = "readyz"
)

// Probe holds the checks and the responses computed from them. It is safe for concurrent use.
type Probe struct {
	changed func(endpoint Endpoint, from, to Word)
	changes chan struct{} // signals a change that Report has not sent yet

	mu      sync.Mutex
	checks  []checkState           // guarded by mu
	answers atomic.Pointer[report] // replaced under mu, read without it
	source  atomic.Pointer[source] // see Check.Follow; nil: none
}

// Check is one named condition of readiness. If several fail, the one that was added first decides the response.
type Check struct {
	probe *Probe
	index int // in probe.checks
}

// source is a check whose word is read for every request.
type source struct {
	index int // in the checks
	word  func() Word
}

// checkState is a check's name and current word.
type checkState struct {
	Name string
	Word Word
}

// New returns a probe that is live but not ready: it reports Joining until it has a check. changed is called once for
// each change of an endpoint's word, in order. It must not block or call the probe, and may be nil.
func New(changed func(endpoint Endpoint, from, to Word)) *Probe {
	if changed == nil {
		changed = func(Endpoint, Word, Word) {}
	}
	p := &Probe{changed: changed, changes: make(chan struct{}, 1)}
	p.answers.Store(answersFor(nil))
	return p
}

// Check adds a named check with its initial word.
func (p *Probe) Check(name string, word Word) *Check {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checks = append(p.checks, checkState{Name: name, Word: word})
	p.update()
	return &Check{probe: p, index: len(p.checks) - 1}
}

// Set changes the check's word. Dead is final: later calls are ignored.
func (c *Check) Set(word Word) {
	c.probe.mu.Lock()
	defer c.probe.mu.Unlock()
	current := &c.probe.checks[c.index].Word
	if *current == word || *current == Dead {
		return
	}
	*current = word
	c.probe.update()
}

// Follow makes every request call word while the check is OK, so that the check also fails if its goroutine hangs
// before calling Set. word must not block. At most one check of a probe can use Follow.
func (c *Check) Follow(word func() Word) { c.probe.source.Store(&source{index: c.index, word: word}) }

// Live returns the word of /livez: OK or Dead.
func (p *Probe) Live() Word { return p.current().live.word }

// Ready returns the word of /readyz.
func (p *Probe) Ready() Word { return p.current().ready.word }

// current returns the current responses. It takes no lock.
func (p *Probe) current() *report {
	source := p.source.Load()
	stored := p.answers.Load()
	if source == nil || stored.checks[source.index].Word != OK {
		return stored
	}
	word := source.word()
	if word == OK {
		return stored
	}
	checks := slices.Clone(stored.checks)
	checks[source.index].Word = word
	return answersFor(checks)
}

// update recomputes and publishes the responses. The caller holds mu, so that changed sees the transitions in order.
func (p *Probe) update() {
	before := p.answers.Load()
	after := answersFor(slices.Clone(p.checks))
	p.answers.Store(after)
	chans.Notify(p.changes)
	if before.live.word != after.live.word {
		p.changed(Livez, before.live.word, after.live.word)
	}
	if before.ready.word != after.ready.word {
		p.changed(Readyz, before.ready.word, after.ready.word)
	}
}

// report holds both endpoints' responses, computed from the same checks. It is immutable.
type report struct {
	checks      []checkState
	live, ready answer
}

// answer is one endpoint's response.
type answer struct {
	word    Word
	verbose string // a line for each check
}

// answersFor computes both responses. The report keeps checks, so the caller must not change them.
func answersFor(checks []checkState) *report {
	live, ready := OK, OK
	if len(checks) == 0 {
		ready = Joining
	}
	for _, c := range checks {
		if c.Word == Dead {
			live, ready = Dead, Dead
			break
		}
		if ready == OK {
			ready = c.Word
		}
	}
	isLive := func(w Word) bool { return w != Dead }
	isReady := func(w Word) bool { return w == OK }
	return &report{
		checks: checks,
		live:   answer{word: live, verbose: verbose(Livez, live, checks, isLive)},
		ready:  answer{word: ready, verbose: verbose(Readyz, ready, checks, isReady)},
	}
}

// verbose returns a line for each check, in the format of the Kubernetes API server.
func verbose(endpoint Endpoint, word Word, checks []checkState, passes func(Word) bool) string {
	var b strings.Builder
	for _, c := range checks {
		if passes(c.Word) {
			fmt.Fprintf(&b, "[+]%s ok\n", c.Name)
		} else {
			fmt.Fprintf(&b, "[-]%s failed: %s\n", c.Name, c.Word)
		}
	}
	if word == OK {
		fmt.Fprintf(&b, "%s check passed\n", endpoint)
	} else {
		fmt.Fprintf(&b, "%s check failed: %s\n", endpoint, word)
	}
	return b.String()
}
