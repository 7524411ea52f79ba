package reach

import (
	"slices"
	"sync"
	"time"
)

const (
	// A report has the newest redirects only. With thousands of stranded agents, they are a sample.
	maxRedirects   = 128
	redirectLife   = 5 * time.Second
	maxAgentLength = 128

	// An agent is stranded once it has come back to a follower, and has had time to connect.
	secondAttempt = 1500 * time.Millisecond
	strandedAfter = 4 * time.Second
	// A leader that still gains agents is busy, not unreachable.
	arrivalPause = 2 * time.Second
	// Longer than an agent's pause between two requests to followers.
	forgetAfter = 30 * time.Second
)

// Agents finds the agents that reach a follower but not the leader. An agent that cannot connect to the leader asks the
// followers again, so the evidence needs no support from the agent. The zero value is ready, and safe for concurrent use.
type Agents struct {
	mu        sync.Mutex
	redirects []redirect        // guarded by mu; the oldest first
	agents    map[string]*agent // guarded by mu; those with a recent stream or redirect
	streams   int               // guarded by mu
	peak      int               // guarded by mu; of streams, since no agent was missing
	grown     time.Time         // guarded by mu; when peak last rose
}

// redirect is what a follower notes.
type redirect struct {
	agent, leader string
	at            time.Time
}

// agent is what the leader knows of the agents with one name or address.
type agent struct {
	streams     int
	connected   time.Time       // when the last stream began
	ended       time.Time       // when the last stream ended
	first, last time.Time       // of the redirects since connected
	followers   map[string]bool // that sent them, by ID
}

// Redirected notes that this follower has sent an agent to the leader.
func (a *Agents) Redirected(name, leader string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.redirects) == maxRedirects {
		a.redirects = slices.Delete(a.redirects, 0, 1)
	}
	a.redirects = append(a.redirects, redirect{shorten(name), leader, time.Now()})
}

func shorten(name string) string { return name[:min(len(name), maxAgentLength)] }

// Redirects returns this follower's recent redirects to a leader.
func (a *Agents) Redirects(leader string) (recent []Redirect) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.redirects {
		if age := time.Since(r.at); r.leader == leader && age < redirectLife {
			recent = append(recent, Redirect{r.agent, age})
		}
	}
	return recent
}

// Connected notes that this leader has received an agent's first message. The caller calls ended when the stream ends.
func (a *Agents) Connected(name string) (ended func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	known := a.find(shorten(name))
	*known = agent{streams: known.streams + 1, connected: time.Now()}
	if a.streams++; a.streams > a.peak {
		a.peak, a.grown = a.streams, time.Now()
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		known.streams, known.ended = known.streams-1, time.Now()
		a.streams--
	}
}

// find requires mu.
func (a *Agents) find(name string) *agent {
	if a.agents == nil {
		a.agents = make(map[string]*agent)
	}
	if a.agents[name] == nil {
		a.agents[name] = new(agent)
	}
	return a.agents[name]
}

// Merge adds a follower's redirects to this leader. Repeating one is harmless.
func (a *Agents) Merge(follower string, redirects []Redirect) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range redirects[:min(len(redirects), maxRedirects)] {
		known, at := a.find(r.Agent), time.Now().Add(-r.Age)
		// The time in transit makes a redirect seem later than the connection that followed it.
		if known.streams > 0 || at.Before(known.connected.Add(secondAttempt)) {
			continue
		}
		if known.followers == nil {
			known.first, known.followers = at, make(map[string]bool)
		}
		if at.After(known.last) {
			known.last = at
		}
		known.followers[follower] = true
	}
}

// Census counts the agents that have no stream to this leader although a follower has heard from them.
type Census struct {
	Missing  int             // including those that may still be connecting
	Stranded int             // those that have tried and failed
	Example  string          // a stranded agent
	Reached  map[string]bool // IDs of the followers that stranded agents have reached
}

// Census counts, and forgets old evidence. On a controller that does not lead, it forgets all.
func (a *Agents) Census(leading bool) Census {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := Census{Reached: make(map[string]bool)}
	for name, known := range a.agents {
		if !leading || time.Since(known.last) > forgetAfter {
			known.followers = nil
		}
		if known.followers == nil {
			if known.streams == 0 && time.Since(known.ended) > forgetAfter {
				delete(a.agents, name)
			}
			continue
		}
		c.Missing++
		if known.last.Sub(known.first) >= secondAttempt && time.Since(known.first) >= strandedAfter && time.Since(a.grown) >= arrivalPause {
			c.Stranded, c.Example = c.Stranded+1, max(c.Example, name)
			for follower := range known.followers {
				c.Reached[follower] = true
			}
		}
	}
	if c.Missing == 0 {
		a.peak = a.streams
	}
	return c
}
