package dispatch

import (
	"strconv"
	"sync"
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
)

// users decides whose fault it is that a node cannot find a job's user. The node cannot tell: NSS
// answers "no such user" during most outages too.
type users struct {
	names interface{ Confirm(uid uint32) error }

	mu    sync.Mutex
	byUID map[uint32]*userFacts // guarded by mu, the values too
}

type userFacts struct {
	ran bool // a job of the user's has run during this leadership

	drained   string // the one node that was drained on weak evidence
	drainedAt time.Time
}

// facts returns the entry of a user; the caller holds mu.
func (u *users) facts(uid uint32) *userFacts {
	if u.byUID == nil || len(u.byUID) > maxUsers {
		u.byUID = map[uint32]*userFacts{}
	}
	return lazymap.Get(&u.byUID, uid, func() *userFacts { return &userFacts{} })
}

// classify learns from a node's report on a job, and turns an unknown user into a node fault where
// the user evidently exists. It blocks for at most one lookup.
func (u *users) classify(view *state.View, node string, job *core.Job, report core.JobReport) core.JobReport {
	var lookupErr error
	if report.UnknownUser {
		lookupErr = u.names.Confirm(job.Spec.UID)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	facts := u.facts(job.Spec.UID)
	if !report.UnknownUser {
		facts.ran = facts.ran || report.Usage != core.Usage{}
		return report
	}
	report.UnknownUser = false
	hadAccount := job.Spec.User != strconv.FormatUint(uint64(job.Spec.UID), 10) // at its submission
	exists := lookupErr == nil
	// Then the user is deleted, or the outage reaches beyond the node.
	failsHereToo := !exists && (hadAccount || !nameservice.IsNotFound(lookupErr))
	if exists || failsHereToo || facts.ran || job.Spec.Requeue {
		report.State, report.Unstarted = core.JobBootFail, true
	}
	if failsHereToo && job.Restarts() < outageStarts {
		report.FaultyNode = node // so that the job is not held
	}
	if failsHereToo {
		report.Drain = ""
		return report
	}
	if exists && facts.ran || (exists || facts.ran) && facts.claimDrain(view, node) {
		report.FaultyNode, report.Drain = node, report.Message
	}
	return report
}

// claimDrain allows one drained node at a time, so that the queue of a user who exists only on the controller cannot
// drain the cluster.
func (f *userFacts) claimDrain(view *state.View, node string) bool {
	other := view.Node(f.drained)
	if other != nil && other.Name != node && (other.Drain || time.Since(f.drainedAt) < proposeTimeout) {
		return false
	}
	f.drained, f.drainedAt = node, time.Now()
	return true
}
