// Package plans validates a policy's plan against the newest state, and applies the starts and preemptions that still
// fit.
package plans

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Backlog is the work that earlier commands have left.
type Backlog interface {
	// Affects reports whether it may change whether or how a pending job starts.
	Affects(job *core.Job) bool
}

// Applier is this part of the state machine for one log entry.
type Applier struct {
	*db.Tx
	Backlog Backlog
	Jobs    *lifecycle.Jobs
	Plugins *plugins.Registry
	Usage   *usage.Ledger

	// Caches for one plan; each is nil until it is needed.
	nodesInUse cluster.NodesInUse
	runSeconds cluster.RunSeconds
	holdings   cluster.Holdings

	imexChannels cluster.IMEXChannels
}

// Apply applies a plan together with its policy's state changes, or neither.
func (ap *Applier) Apply(plan core.Plan) (core.Planned, error) {
	if err := ap.Plugins.CheckStates(plan.State); err != nil {
		return core.Planned{}, err
	}
	ap.Plugins.WriteStates(plan.State)
	return ap.applyPlan(plan), nil
}

// applyPlan admits the starts that still fit, one after another, then preempts jobs, and notes
// why the rest waits. The plan was made from an older state, by a plugin nobody need trust.
func (ap *Applier) applyPlan(plan core.Plan) core.Planned {
	var planned core.Planned
	defer func() { ap.nodesInUse, ap.runSeconds, ap.holdings, ap.imexChannels = nil, nil, nil, nil }()
	refuse := func(err error) {
		if err != nil {
			planned.Refused = append(planned.Refused, err.Error())
		}
	}
	for starts := plan.Starts; len(starts) > 0; {
		if n := ap.leadingComponents(len(starts), func(i int) core.JobID { return starts[i].Job }); n > 0 {
			parts := make([]core.Preempt, n)
			for i := range parts {
				parts[i].Start = starts[i]
			}
			refuse(ap.startComponents(parts, &plan, &planned))
			starts = starts[n:]
			continue
		}
		undo, err := ap.adapt(starts[0])
		if err == nil {
			err = ap.startAll([]core.Preempt{{Start: starts[0]}}, &plan, &planned)
		}
		refuse(err)
		undo()
		starts = starts[1:]
	}
	for preempts := plan.Preempts; len(preempts) > 0; {
		if n := ap.leadingComponents(len(preempts), func(i int) core.JobID { return preempts[i].Job }); n > 0 {
			refuse(ap.startComponents(preempts[:n], &plan, &planned))
			preempts = preempts[n:]
			continue
		}
		undo, err := ap.adapt(preempts[0].Start)
		if err == nil {
			err = ap.preempt(preempts[:1], &plan, &planned)
		}
		refuse(err)
		undo()
		preempts = preempts[1:]
	}
	for _, id := range plan.Expired {
		ap.Jobs.Expire(id)
	}
	for _, accrual := range plan.Accruals {
		ap.accrue(accrual)
	}
	for _, wait := range plan.Waits {
		ap.setWaitReason(wait)
	}
	for i := range plan.Promises {
		ap.setBackfillReservation(&plan.Promises[i])
	}
	return planned
}

// accrue stops or starts the age of a record, if it is still pending.
func (ap *Applier) accrue(a core.Accrual) {
	if job := ap.Job(a.Job); job != nil && job.State == core.JobPending && job.Paused().NotAccruing != a.Stops {
		pause := job.Paused()
		pause.NotAccruing, pause.Accrues = a.Stops, ap.At
		ap.EditJob(a.Job).SetPause(pause)
	}
}

// setBackfillReservation notes when and where a record is to start at the latest, if it still waits.
func (ap *Applier) setBackfillReservation(p *core.Promise) {
	job := ap.Job(p.Job)
	if p.Nodes != "" && job != nil && job.State == core.JobPending {
		db.Promises.Put(ap.Txn, p)
		return
	}
	db.Promises.RemoveAll(ap.Txn, db.NumberKey(uint64(p.Job)))
}

// setWaitReason notes why a record still waits, unless it has started, ended or knows already.
func (ap *Applier) setWaitReason(wait core.Wait) {
	job := ap.Job(wait.Job)
	message, coded := ap.StoredMessage(cmp.Or(wait.Coded, core.Text(wait.Message)))
	reason := core.Reason(db.Shorten(string(wait.Reason), db.MaxReasonBytes))
	if job == nil || job.State != core.JobPending || job.Held != core.NotHeld {
		return
	}
	if job.Reason == reason && job.Coded == coded && (coded != core.Message{} || job.Message == message) {
		return
	}
	if _, known := job.Earliest(); !known {
		return // its dependencies say why
	}
	job = ap.EditJob(wait.Job)
	job.Reason, job.Message, job.Coded = reason, message, coded
	db.ShareReason(job, ap.Job(job.ID-1))
}
