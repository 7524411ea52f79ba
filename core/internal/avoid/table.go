// Package avoid is the leader's record of the nodes on which jobs would not start: those that cannot find a user, and
// those whose spool hangs or that shut down. Dispatch writes it from the agents' messages, and the scheduler keeps jobs off these nodes.
//
// One missing user does not tell a deleted account from a broken name service. So such a node is asked about each other
// user before it gets their jobs, and nothing is inferred.
//
// Nothing here is in the log. Each fault is a lease that the node's heartbeats renew, so it ends with its cause, and a
// new leader learns it from the agents.
package avoid

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

const (
	// MaxUsers bounds the missing users that one node reports.
	MaxUsers = 256

	maxFound = 1 << 14 // users that are remembered for one node

	expiryInterval = time.Second
	answerTime     = time.Second // within which a healthy node answers
)

// User is the owner of a job.
type User struct {
	Name string
	UID  uint32
}

// UserOf returns a job's owner.
func UserOf(job *core.JobSpec) User { return User{Name: job.User, UID: job.UID} }

// IsUnnamed reports whether the user is only a UID, because it had no account at the submission.
func (u User) IsUnnamed() bool { return u.Name == strconv.FormatUint(uint64(u.UID), 10) }

// Table is safe for concurrent use. The zero value stays empty.
type Table struct {
	Lease time.Duration // for which a fault outlives its last renewal

	// Ask has a node look a user up, and returns false if its agent is too old for that. It must not block, or use the table.
	Ask func(node string, user User) bool

	mu        sync.Mutex
	nodes     map[string]*faults // guarded by mu, the values too
	edition   uint64             // guarded by mu
	expiredAt time.Time          // guarded by mu
	askedAt   time.Time          // guarded by mu
}

// faults is what is known about a node that has any.
type faults struct {
	spool   time.Time          // the end of its lease; zero: the spool works
	leaving time.Time          // likewise; zero: it does not shut down
	memory  time.Time          // likewise; zero: it may run jobs with the limits on memory that it has
	missing map[User]time.Time // the end of each lease
	asked   map[User]time.Time // when; these have no answer yet
	found   map[User]bool      // since the last failed launch
}

// Report is what one message of an agent says.
type Report struct {
	Missing, Found []User
	SpoolHangs     bool
	ShutsDown      bool
	LaunchFailed   bool // for a missing user, so the node's earlier answers are outdated

	MemoryUnlimited bool
}

// Note records or renews what a node reports.
func (t *Table) Note(node string, r Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := lazymap.Get(&t.nodes, node, func() *faults { return &faults{} })
	end := time.Now().Add(t.Lease)
	changed := r.LaunchFailed || len(r.Found) > 0
	if r.SpoolHangs {
		changed = changed || f.spool.IsZero()
		f.spool = end
	}
	if r.ShutsDown {
		changed = changed || f.leaving.IsZero()
		f.leaving = end
	}
	if r.MemoryUnlimited {
		changed = changed || f.memory.IsZero()
		f.memory = end
	}
	if r.LaunchFailed || len(f.found) > maxFound {
		f.found = nil
		f.asked = nil
	}
	for _, user := range r.Found {
		if _, wasAsked := f.asked[user]; wasAsked {
			lazymap.Set(&f.found, user, true)
			delete(f.asked, user)
		}
	}
	for _, user := range r.Missing {
		changed = changed || f.missing[user].IsZero()
		lazymap.Set(&f.missing, user, end)
	}
	if changed {
		t.edition++
	}
}

// Edition returns a number that changes with the results of For, or 0 if no node has a fault.
func (t *Table) Edition() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	if len(t.nodes) == 0 {
		return 0
	}
	return t.edition
}

// expire requires mu.
func (t *Table) expire() {
	now := time.Now()
	if now.Sub(t.expiredAt) < expiryInterval {
		return
	}
	t.expiredAt = now
	for node, f := range t.nodes {
		before := len(f.missing)
		maps.DeleteFunc(f.missing, func(_ User, end time.Time) bool { return !now.Before(end) })
		changed := len(f.missing) < before
		for _, end := range []*time.Time{&f.spool, &f.leaving, &f.memory} {
			if !end.IsZero() && !now.Before(*end) {
				*end = time.Time{}
				changed = true
			}
		}
		if changed {
			t.edition++
		}
		if len(f.missing) == 0 && f.spool.IsZero() && f.leaving.IsZero() && f.memory.IsZero() {
			delete(t.nodes, node)
		}
	}
}

// ShuttingDown returns the first of some nodes that shuts down, or "".
func (t *Table) ShuttingDown(nodes []string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range nodes {
		if f := t.nodes[node]; f != nil && time.Now().Before(f.leaving) {
			return node
		}
	}
	return ""
}

// Nodes is some nodes that jobs avoid for one reason.
type Nodes struct {
	Names  []string // sorted
	Reason string
}

const (
	spoolHangs      = "the agent's spool directory hangs"
	memoryUnlimited = "the agent has no cgroup to limit the memory of jobs"
)

// For returns the nodes that a user's jobs avoid. It asks those whose answer is still needed.
func (t *Table) For(user User) []Nodes {
	t.mu.Lock()
	defer t.mu.Unlock()
	var leaving, hung, unlimited, missing, unanswered []string
	for node, f := range t.nodes {
		switch {
		case !f.leaving.IsZero():
			leaving = append(leaving, node)
		case !f.spool.IsZero():
			hung = append(hung, node)
		case !f.memory.IsZero():
			unlimited = append(unlimited, node)
		case !f.missing[user].IsZero():
			missing = append(missing, node)
		case t.awaitsAnswer(node, f, user):
			unanswered = append(unanswered, node)
		}
	}
	return slices.Concat(
		describe(leaving, "a shutdown is in progress"),
		describe(hung, spoolHangs),
		describe(unlimited, memoryUnlimited),
		describe(missing, "the name service cannot find user "+user.Name),
		describe(unanswered, "user "+user.Name+" is being looked up"),
	)
}

// awaitsAnswer asks a node if that is due. The job of an unnamed user fails instead of waiting. The caller holds mu.
func (t *Table) awaitsAnswer(node string, f *faults, user User) bool {
	if len(f.missing) == 0 || f.found[user] || user.IsUnnamed() {
		return false
	}
	if time.Since(f.asked[user]) < t.Lease {
		return true
	}
	if !t.Ask(node, user) {
		return false
	}
	t.askedAt = time.Now()
	lazymap.Set(&f.asked, user, t.askedAt)
	return true
}

// HasJustAsked reports whether an answer is likely to arrive in a moment.
func (t *Table) HasJustAsked() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.askedAt) < answerTime
}

// describe returns nothing without nodes.
func describe(nodes []string, cause string) []Nodes {
	if len(nodes) == 0 {
		return nil
	}
	slices.Sort(nodes)
	return []Nodes{{Names: nodes, Reason: fmt.Sprintf("%s on %.100s", cause, core.FoldHosts(nodes))}}
}
