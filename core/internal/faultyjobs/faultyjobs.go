// Package faultyjobs finds the jobs that wait because a policy or a scheduling rule fails for them. It reads their
// pending reasons, which the scheduler writes and every controller has. core/api turns them into warnings.
package faultyjobs

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

const marker = " fails for this job: "

// reason matches from the start, because a plugin's own reasons may quote a job's name.
var reason = regexp.MustCompile(`(?s)^([^ :]+): (the policy|the rule|[a-z_]+)` + marker + `(.*)`)

// Fault is a job's reason.
type Fault struct {
	Job      *core.Job
	IsPolicy bool   // otherwise a scheduling rule fails
	Plugin   string // a policy's name has its version
	Cause    string
}

// Of returns why a job waits, if a plugin's fault is the reason.
func Of(job *core.Job) (_ Fault, isFaulty bool) {
	if job.State != core.JobPending || job.Reason != core.ReasonPolicy || !strings.Contains(job.Message, marker) {
		return Fault{}, false
	}
	match := reason.FindStringSubmatch(job.Message)
	if match == nil {
		return Fault{}, false
	}
	return Fault{Job: job, IsPolicy: match[2] == "the policy", Plugin: match[1], Cause: match[3]}, true
}

// Index follows the views of one store. Its zero value is ready, and any goroutine may use it.
type Index struct {
	mu              sync.Mutex
	index, restored uint64               // guarded by mu; of the last view
	faults          map[core.JobID]Fault // guarded by mu; nil before the first view
}

// Faults returns those of the newest view, by job ID. The first call reads all pending jobs, and later ones only the
// jobs that have changed since.
func (x *Index) Faults(newest func() *state.View) (faults []Fault) {
	x.mu.Lock()
	defer x.mu.Unlock()
	view := newest() // under the lock, so that an older view never follows a newer one
	changed := view.JobsModifiedSince(x.index)
	if x.faults == nil || view.Restored() != x.restored || view.Index() < x.index {
		x.faults, changed = map[core.JobID]Fault{}, view.Pending()
	}
	x.index, x.restored = view.Index(), view.Restored()
	for job := range changed {
		if fault, isFaulty := Of(job); isFaulty {
			x.faults[job.ID] = fault
		} else {
			delete(x.faults, job.ID)
		}
	}
	maps.DeleteFunc(x.faults, func(id core.JobID, _ Fault) bool { return view.Job(id) == nil }) // ended and forgotten
	for _, id := range slices.Sorted(maps.Keys(x.faults)) {
		faults = append(faults, x.faults[id])
	}
	return faults
}
