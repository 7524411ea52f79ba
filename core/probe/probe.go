package probe

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/internal/chans"
)

// Word is an answer: OK, or the one reason why not.
type Word string

// The words. Dead alone fails /livez; every word but OK fails /readyz.
const (
	OK         Word = "ok"
	Dead       Word = "dead"        // the Raft core is dead; the process is on its way out
	NoLeader   Word = "no-leader"   // nobody can take a write
	Joining    Word = "joining"     // not a member of the cluster yet
	CatchingUp Word = "catching-up" // the state machine lags behind the commit index
	Restoring  Word = "restoring"   // a snapshot is being installed
	Stalled    Word = "stalled"     // a disk or a loop does not answer, or no entry commits
	Removed    Word = "removed"     // no longer a member of the cluster
	Stopping   Word = "stopping"    // asked to stop
	SplitBrain Word = "split-brain" // out of service: it formed a second cluster by accident

	Unreachable        Word = "unreachable"         // it cannot forward requests, or its own API cannot be reached
	InvalidCertificate Word = "invalid-certificate" // its own is expired, not yet valid, or revoked
)

// Words returns every word, OK first.
func Words() []Word {
	return []Word{
		OK, Dead, NoLeader, Joining, CatchingUp, Restoring, Stalled, Removed, Stopping, SplitBrain, Unreachable,
		InvalidCertificate,
	}
}

// Endpoint is one of the two questions.
type Endpoint string

// The endpoints, as they are named in logs and metrics; their paths are these with a
// slash before.
const (
	Livez  Endpoint = "livez"
	Readyz Endpoint = "readyz"
)

// Probe holds the checks and the answers that follow from them. Its methods may be
// called from any goroutine.
type Probe struct {
	changed func(endpoint Endpoint, from, to Word)
	news    chan struct{} // has one after a change that is not reported yet

	mu      sync.Mutex
	checks  []fact                 // guarded by mu
	answers atomic.Pointer[report] // replaced under mu, read by anybody
	source  atomic.Pointer[source] // see Check.Follow; nil: none
}

// Check is one named fact that readiness needs. Checks made first weigh most: of several
// that fail, the first gives the answer its word.
type Check struct {
	probe *Probe
	index int // in probe.checks
}

// source is a check whose word is read at every answer.
type source struct {
	index int // in the checks
	word  func() Word
}

// fact is a check's name and word.
type fact struct {
	Name string
	Word Word
}

// New makes a probe that is live and not ready: Joining, until it has checks and all of
// them are OK. changed is called once for each change of an endpoint's word, in order;
// it must not block nor call the probe. It may be nil.
func New(changed func(endpoint Endpoint, from, to Word)) *Probe {
	if changed == nil {
		changed = func(Endpoint, Word, Word) {}
	}
	p := &Probe{changed: changed, news: make(chan struct{}, 1)}
	p.answers.Store(answersFor(nil))
	return p
}

// Check adds a named check with its first word.
func (p *Probe) Check(name string, word Word) *Check {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checks = append(p.checks, fact{name, word})
	p.update()
	return &Check{probe: p, index: len(p.checks) - 1}
}

// Set changes the check's word. Dead is final: what is set after it is ignored.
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

// Follow makes every answer call word while the check is OK, so that an OK cannot outlast a goroutine that hangs
// before it has called Set. word must not block. One check of a probe can do this.
func (c *Check) Follow(word func() Word) { c.probe.source.Store(&source{index: c.index, word: word}) }

// Live returns the word of /livez: OK or Dead.
func (p *Probe) Live() Word { return p.current().live.word }

// Ready returns the word of /readyz.
func (p *Probe) Ready() Word { return p.current().ready.word }

// current returns the answers of this moment. It takes no lock.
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

// update publishes the answers that follow from the checks. The caller holds mu, so that
// changed hears of transitions in the order in which they happen.
func (p *Probe) update() {
	before, after := p.answers.Load(), answersFor(slices.Clone(p.checks))
	p.answers.Store(after)
	chans.Notify(p.news)
	if before.live.word != after.live.word {
		p.changed(Livez, before.live.word, after.live.word)
	}
	if before.ready.word != after.ready.word {
		p.changed(Readyz, before.ready.word, after.ready.word)
	}
}

// report is both answers, made from the checks of one moment.
type report struct {
	checks      []fact
	live, ready answer
}

// answer is what one endpoint says, ready to be written.
type answer struct {
	word    Word
	verbose string // a line for each check
}

func answersFor(checks []fact) *report {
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
	return &report{
		checks: checks,

		live:  answer{live, verbose(Livez, live, checks, func(w Word) bool { return w != Dead })},
		ready: answer{ready, verbose(Readyz, ready, checks, func(w Word) bool { return w == OK })},
	}
}

// verbose writes a line for each check in the form of the Kubernetes API server.
func verbose(endpoint Endpoint, word Word, checks []fact, passes func(Word) bool) string {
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
