package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// launchWait bounds how long one request waits for a launch that is held.
const launchWait = 3 * time.Second

// heldLaunches knows the attempts whose launch waits for an automation; see abi.GrantHoldStart. That follows from the
// events and runs in a view, so a new leader holds the same ones.
type heldLaunches struct {
	mu   sync.Mutex
	view *state.View      // guarded by mu
	held map[attempt]bool // of that view; guarded by mu
}

// has reports whether the launch of a job is held. The components of a heterogeneous job wait for each other.
func (h *heldLaunches) has(view *state.View, job *core.Job) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.view != view {
		h.view, h.held = view, heldAttempts(view)
	}
	return len(h.held) > 0 && slices.ContainsFunc(wholeJob(view, job), func(component *core.Job) bool {
		return h.held[attempt{component.ID, component.Attempt}]
	})
}

func heldAttempts(view *state.View) map[attempt]bool {
	var held map[attempt]bool
	for _, slot := range view.ActiveSlots(core.PluginAutomation) {
		if !slices.Contains(slot.Active.Grants, abi.GrantHoldStart) {
			continue
		}
		if held == nil {
			held = map[attempt]bool{}
		}
		addHeldAttempts(held, view, slot.Name)
	}
	return held
}

// addHeldAttempts adds the attempts that an automation's unfinished runs and unconsumed events are about.
func addHeldAttempts(held map[attempt]bool, view *state.View, slot string) {
	addTagged := func(tag string) {
		if job, number, ok := abi.ParseStartTag(tag); ok {
			held[attempt{core.JobID(job), number}] = true
		}
	}
	for call := range view.CommandCalls() {
		if call.Slot == slot {
			addTagged(call.Tag)
		}
	}
	next := view.EventCursor(slot).Next
	for batch := range view.EventsFrom(next) {
		for n := max(next, batch.First); n < batch.End(); n++ {
			switch event := &batch.Events[n-batch.First]; {
			case event.Kind == core.EventStarted:
				held[attempt{event.Job, event.Attempt}] = true
			case event.Slot == slot:
				addTagged(event.Tag)
			}
		}
	}
}

// holdLaunch reports whether a launch must wait. If so, followHeldLaunches looks at the job again.
func (r *router) holdLaunch(view *state.View, job *core.Job) bool {
	if !r.term.launches.has(view, job) {
		return false
	}
	r.waiting[job.ID] = true
	return true
}

// followHeldLaunches launches the jobs that no longer wait. Their records do not change at that moment.
func (r *router) followHeldLaunches(view *state.View) {
	for id := range r.waiting {
		job := view.Job(id)
		if job != nil && r.term.launches.has(view, job) {
			continue
		}
		delete(r.waiting, id)
		if job != nil {
			r.syncJob(view, job)
		}
	}
}

// awaitLaunch waits briefly while the launch of a job is held, and returns a Conflict error if it still is.
func (t *leaderTerm) awaitLaunch(ctx context.Context, id core.JobID) error {
	var late <-chan time.Time
	for {
		view := t.view()
		job := view.Job(id)
		if job == nil || job.State != core.JobRunning || !t.launches.has(view, job) {
			return nil
		}
		if late == nil {
			late = time.After(launchWait)
		}
		select {
		case <-view.Changed():
		case <-late:
			return core.Refuse(core.Conflict, "job_launch_held", job.DisplayID())
		case <-t.done:
			return errNotLeading()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
