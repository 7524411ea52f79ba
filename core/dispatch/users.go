package dispatch

import (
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

	// outageAftermath is how much later than the leader a node may notice that the name service is back. It also covers the
	// longest delay between two requeues, by which the leader learns of the outage.
	outageAftermath = 15 * time.Minute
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
	uid uint32
	at  time.Time
}

type userFacts struct {
	ran bool // a job of the user's has run during this leadership

	drained    string // the last node that was drained, unless a later job has run since
	drainedAt  time.Time
	drainedFor time.Time // the start of that job, in cluster time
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
	if isSuspect && facts.claimDrain(view, node, job) {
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
		facts.drained = ""
	}
}

// lookUp reports whether the leader finds a user whom a node has missed, and whether the cause lies beyond that node: the
// user is deleted, or the name service is out here too, or has only just returned.
func (u *users) lookUp(job *core.JobSpec) (exists, beyondNode bool) {
	err := u.names.Confirm(job.UID)
	if err == nil {
		last := u.lastMissed.Load()
		return true, last != nil && time.Since(last.at) < outageAftermath && u.names.Confirm(last.uid) == nil
	}
	neverHadAccount := job.User == strconv.FormatUint(uint64(job.UID), 10)
	if neverHadAccount && nameservice.IsNotFound(err) {
		return false, false
	}
	u.lastMissed.Store(&missedUser{uid: job.UID, at: time.Now()})
	return false, true
}

// claimDrain allows a further drained node only once a later job has run, so that the queue of a user whom no node knows
// cannot drain the cluster.
func (f *userFacts) claimDrain(view *state.View, node string, job *core.Job) bool {
	other := view.Node(f.drained)
	if other != nil && other.Name != node && (other.Drain || time.Since(f.drainedAt) < proposeTimeout) {
		return false
	}
	f.drained = node
	f.drainedAt = time.Now()
	f.drainedFor = job.StartedAt
	return true
}
