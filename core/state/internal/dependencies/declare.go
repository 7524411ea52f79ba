// Package dependencies evaluates the dependencies of pending jobs, also those on jobs of another batch system.
package dependencies

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Resolver is this part of the state machine for one log entry.
type Resolver struct {
	*db.Tx
	Jobs Canceller

	failures   map[core.JobID]bool      // by array: see anyFailed
	lastStarts map[core.JobID]time.Time // by array: see lastBegunAt
}

// Canceller ends a staged job whose dependencies can never be met.
type Canceller interface {
	CancelUnsatisfiable(job *core.Job, reason core.Reason, why core.Message)
}

// Dependencies are looked at when an entry is over: by jobs that are new, and by those that
// wait for something that started or ended in it. What is met a record awaits no longer, so
// that it may be forgotten.

// Validate returns why a job cannot depend on what it names, or nil.
func (r *Resolver) Validate(spec *core.JobSpec) error {
	for _, d := range spec.On().Dependencies {
		if d.Kind == core.Singleton {
			continue
		}
		on, err := r.firstReferred(d.On)
		if err == nil && d.Kind == core.AfterCorr && spec.Array != nil && on.ArrayID != 0 && !r.Has(feature.ElementDependencies) {
			err = r.checkCounterparts(spec.Array.Indices, on.ArrayID)
		}
		if err != nil {
			return core.Refuse(core.KindOf(err), "dependency_invalid", d, err)
		}
	}
	return nil
}

// firstReferred returns the first record of referred, without listing the others.
func (r *Resolver) firstReferred(ref core.JobRef) (*core.Job, error) {
	if job := r.Job(ref.ID); db.NamesOnly(ref, job) {
		return job, nil
	}
	r.Flush()
	return r.firstOrExternal(ref)
}

// Initial returns what a job has to wait for before anything is known of it, nil if it
// depends on nothing.
func (r *Resolver) Initial(spec *core.JobSpec) *core.Awaits {
	var list []core.Awaited
	for _, d := range spec.On().Dependencies {
		if d.On.Offset != nil {
			d.On = core.JobRef{ID: d.On.ID + core.JobID(*d.On.Offset)}
		}
		// The number of an element's record, which squeue does not show but agents do, means
		// the element.
		if on := r.Job(d.On.ID); on != nil && on.ArrayID != 0 && on.ArrayID != on.ID {
			index := on.ArrayIndex
			d.On = core.JobRef{ID: on.ArrayID, Index: &index}
		}
		if d.Kind == core.AfterCorr && spec.Array != nil && r.Has(feature.ElementReview) {
			d.On.Index = nil // as in Slurm, each element has its own counterpart
		}
		list = append(list, core.Awaited{Dependency: d})
	}
	if list == nil {
		return nil
	}
	return &core.Awaits{List: list}
}
