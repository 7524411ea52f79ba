package dispatch

import (
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// outageStarts of a job do not count as failed if a node cannot find its user. With the default delays between requeues
// they take at least an hour.
const outageStarts = 20

// users decides what becomes of a job whose node cannot find its user. NSS answers "no such user" during most outages
// too, so that is final only for a UID that no machine has known.
type users struct {
	names interface{ Confirm(uid uint32) error }

	// ranUnnamed has the users without an account on the controllers whose jobs have run during this leadership.
	ranUnnamed sync.Map
}

func (u *users) noteRun(job *core.JobSpec) {
	if avoid.UserOf(job).IsUnnamed() {
		u.ranUnnamed.Store(job.UID, true)
	}
}

// wasKnown reports whether any machine has had an account for a user.
func (u *users) wasKnown(user avoid.User) bool {
	_, hasRun := u.ranUnnamed.Load(user.UID)
	return hasRun || !user.IsUnnamed()
}

// classify rewrites a node's report of an unknown user, and returns whether another node or a later start may succeed.
// It blocks for at most one lookup.
func (u *users) classify(node string, job *core.Job, report core.JobReport) (_ core.JobReport, mayPass bool) {
	lookupFailed := report.Drain != "" // with a hang or another error, for which the node blames itself
	report.UnknownUser = false
	report.FaultyNode = ""
	report.Drain = ""

	spec := job.Spec
	mayPass = lookupFailed || u.wasKnown(avoid.UserOf(spec)) || !nameservice.IsNotFound(u.names.Confirm(spec.UID))
	if mayPass || spec.Requeue {
		report.State = core.JobBootFail
		report.Unstarted = true
	}
	if mayPass && job.Restarts() < outageStarts {
		report.FaultyNode = node // so that the job is not held
	}
	return report, mayPass
}
