package dispatch

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
)

const (
	maxUsers = 1 << 16

	// outageStarts of a job do not count as failed while the leader cannot find its user either. With the default delays
	// between requeues they take about an hour.
	outageStarts = 20

	// outageAftermath is how much later than the leader a node may notice that the name service is back. A node that is
	// really broken attracts jobs for that long.
	outageAftermath = 2 * time.Minute
	// outageMemory exceeds the longest delay between two requeues, by which the leader learns of an outage.
	outageMemory = 15 * time.Minute

	// maxDrains bounds the nodes that are drained for a user whom they may all have lost.
	maxDrains = 3
)

// users decides whose fault it is that a node cannot find a job's user. The node cannot tell: NSS
// answers "no such user" during most outages too.
type users struct {
	names interface{ Confirm(uid uint32) error }

	mu    sync.Mutex
	byUID map[uint32]*userFacts // guarded by mu, the values too

	lastMissed atomic.Pointer[missedUser] // the last one that neither a node nor the leader has found; nil: none
}

type missedUser struct {
	uid     uint32
	at      time.Time
	foundAt time.Time // when the leader first found it again; zero: not yet
}

type userFacts struct {
	ran bool // a job of the user's has run during this leadership

	drained    []string  // the nodes that were drained, unless a later job has run since
	drainedAt  time.Time // of the last one
	drainedFor time.Time // the start of its job, in cluster time
}

// facts returns the entry of a user; the caller holds mu.
func (u *users) facts(uid uint32) *userFacts {
	if u.byUID == nil || len(u.byUID) > maxUsers {
		u.byUID = map[uint32]*userFacts{}
	}
	return lazymap.Get(&u.byUID, uid, func() *userFacts { return &userFacts{} })
}

// classify learns from a node's report on a job, and turns an unknown user into a node fault where
// the user evidently exists. It blocks for at most two lookups.
func (u *users) classify(view *state.View, node string, job *core.Job, report core.JobReport) core.JobReport {
	if !report.UnknownUser {
		if report.Usage != (core.Usage{}) {
			u.noteRun(job)
		}
		return report
	}
	lookupFailed := report.Drain != "" // with a hang or another error, for which the node blames itself
	report.UnknownUser, report.FaultyNode, report.Drain = false, "", ""
	exists, beyondNode := u.lookUp(job.Spec)

	u.mu.Lock()
	defer u.mu.Unlock()
	facts := u.facts(job.Spec.UID)
	if exists || beyondNode || facts.ran || job.Spec.Requeue {
		report.State, report.Unstarted = core.JobBootFail, true
	}
	mayPass := beyondNode || lookupFailed || (exists && facts.ran)
	if mayPass && job.Restarts() < outageStarts {
		report.FaultyNode = node // so that the job is not held
	}

	isSuspect := !beyondNode && (exists || facts.ran || lookupFailed)
	limit := 1 // the account may exist only on the controller, or on some nodes
	if mayPass {
		limit = maxDrains
	}
	if isSuspect && facts.claimDrain(view, node, job, limit) {
		report.FaultyNode, report.Drain = node, report.Message
	}
	return report
}

func (u *users) noteRun(job *core.Job) {
	u.mu.Lock()
	defer u.mu.Unlock()
	facts := u.facts(job.Spec.UID)
	facts.ran = true
	if job.StartedAt.After(facts.drainedFor) {
		facts.drained = nil
	}
}

// lookUp reports whether the leader finds a user whom a node has missed, and whether the cause lies beyond that node: the
// user is deleted, or the name service is out here too, or has only just returned.
func (u *users) lookUp(job *core.JobSpec) (exists, beyondNode bool) {
	err := u.names.Confirm(job.UID)
	if err == nil {
		return true, u.outageHasJustEnded()
	}
	neverHadAccount := job.User == strconv.FormatUint(uint64(job.UID), 10)
	if neverHadAccount && nameservice.IsNotFound(err) {
		return false, false
	}
	u.lastMissed.Store(&missedUser{uid: job.UID, at: time.Now()})
	return false, true
}

func (u *users) outageHasJustEnded() bool {
	last := u.lastMissed.Load()
	switch {
	case last == nil:
		return false
	case !last.foundAt.IsZero():
		return time.Since(last.foundAt) < outageAftermath
	case time.Since(last.at) >= outageMemory, u.names.Confirm(last.uid) != nil:
		return false
	}
	u.lastMissed.CompareAndSwap(last, &missedUser{uid: last.uid, at: last.at, foundAt: time.Now()})
	return true
}

// claimDrain limits the nodes that are drained until a later job has run, and spares the last one of several, so that the
// queue of a user whom no node knows cannot drain the cluster.
func (f *userFacts) claimDrain(view *state.View, node string, job *core.Job, limit int) bool {
	mayBeProposed := time.Since(f.drainedAt) < proposeTimeout
	f.drained = slices.DeleteFunc(f.drained, func(name string) bool {
		other := view.Node(name)
		isBack := other == nil || (!other.Drain && !mayBeProposed)
		return isBack || name == node
	})
	drained := append(slices.Clip(f.drained), node)
	if len(drained) > limit || (len(drained) > 1 && !hasNodeBesides(view, drained)) {
		return false
	}
	f.drained = drained
	f.drainedAt = time.Now()
	f.drainedFor = job.StartedAt
	return true
}

// hasNodeBesides reports whether any other node takes jobs.
func hasNodeBesides(view *state.View, names []string) bool {
	for node := range view.Nodes() {
		if node.Schedulable() && !slices.Contains(names, node.Name) {
			return true
		}
	}
	return false
}
