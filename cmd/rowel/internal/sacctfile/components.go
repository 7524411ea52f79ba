package sacctfile

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// componentSpread is how far the submission times of one attempt's components may be apart.
const componentSpread = time.Minute

// attempt is the components of one run of a heterogeneous job, by offset. Rows may come in any order, and some may be missing.
type attempt struct {
	index      int // in the trace
	components map[uint32]simulation.Job
}

// addComponent adds a row such as 93+1 to its job.
func (r *reader) addComponent(leader uint64, offset uint32, job simulation.Job) {
	at := slices.IndexFunc(r.attempts[leader], func(a attempt) bool {
		_, taken := a.components[offset]
		return !taken && (r.trace.Jobs[a.index].Submit-job.Submit).Abs() <= componentSpread
	})
	if at < 0 {
		at = len(r.attempts[leader])
		r.attempts[leader] = append(r.attempts[leader], attempt{len(r.trace.Jobs), map[uint32]simulation.Job{}})
		r.trace.Jobs = append(r.trace.Jobs, job)
	}
	r.attempts[leader][at].components[offset] = job
}

// joinComponents links the components of each job in order.
func (r *reader) joinComponents() {
	for _, attempts := range r.attempts {
		for _, a := range attempts {
			var next *simulation.Job
			for offset := core.MaxComponents - 1; offset >= 0; offset-- {
				if job, found := a.components[uint32(offset)]; found {
					job.Next, next = next, &job
				}
			}
			r.trace.Jobs[a.index] = *next
		}
	}
}
