package simulation

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// arrivals has the times at which one simulation submits the requests.
type arrivals struct {
	all  []arrival // by position in the workload
	left []int     // the positions of those to come, by time
	uids map[string]uint32
}

// arrival is a request in one simulation.
type arrival struct {
	request  *Request
	position int // in the workload
	at       time.Duration
	shift    time.Duration // from Request.Submit
	first    int           // the number of its first job
	id       core.JobID    // 0: it is still to come, or was refused
	awaited  bool          // another request waits for its start

	exemption exemption
	heldBack  *line // of the backlog; nil: it is in none
	objection objection
}

// plan chooses the times, and sets the simulation's epoch.
func (a *arrivals) plan(s *simulation) {
	w, most := s.workload, s.config.Shift
	s.epoch = w.Start
	if len(w.Requests) > 0 && w.Requests[0].Submit.Before(w.Start) {
		s.epoch = w.Requests[0].Submit
	}
	s.epoch = s.epoch.In(w.Zone.Location())
	a.all, a.left, a.uids = make([]arrival, len(w.Requests)), make([]int, len(w.Requests)), map[string]uint32{}
	random, latest, jobs := rand.New(rand.NewPCG(s.config.ShiftSeed, 5)), map[string]time.Duration{}, 0
	for i := range w.Requests {
		r := &w.Requests[i]
		at := r.Submit.Sub(s.epoch)
		if user := r.Parts[0].Spec.User; most > 0 && !r.Submit.Before(w.Start) {
			shift := (time.Duration(random.Int64N(int64(2*most))) - most).Round(min(most/4, time.Second))
			at = max(at+shift, w.Start.Sub(s.epoch), latest[user])
			for _, p := range r.After {
				at = max(at, a.all[p.Request].at)
			}
			latest[user] = at
		}
		if !r.Submit.Before(w.Start) {
			at = max(s.nearestStep(at), w.Start.Sub(s.epoch))
		}
		a.all[i], a.left[i] = arrival{request: r, position: i, at: at, shift: at - r.Submit.Sub(s.epoch), first: jobs}, i
		if w.exemptions != nil {
			a.all[i].exemption = w.exemptions.granted[i]
		}
		jobs += len(r.Jobs())
		for _, p := range r.After {
			a.all[p.Request].awaited = a.all[p.Request].awaited || p.Kind == core.After
		}
	}
	slices.SortStableFunc(a.left, func(i, k int) int { return cmp.Compare(a.all[i].at, a.all[k].at) })
	s.account.lastStarts = slices.Repeat([]time.Duration{NeverStarted}, jobs)
	s.account.outcomes = make([]Outcome, jobs)
}

func (a *arrivals) next() time.Duration {
	if len(a.left) == 0 {
		return none
	}
	return a.all[a.left[0]].at
}

func (a *arrivals) pop() *arrival {
	next := &a.all[a.left[0]]
	a.left = a.left[1:]
	return next
}

// firstUID is the first that users without a recorded one get.
const firstUID = 1000

// uidOf returns a user's ID. An unknown one must not pass for root's.
func (a *arrivals) uidOf(job *core.JobSpec) uint32 {
	if job.UID != 0 || job.User == "root" {
		return job.UID
	}
	if a.uids[job.User] == 0 {
		a.uids[job.User] = firstUID + uint32(len(a.uids))
	}
	return a.uids[job.User]
}
