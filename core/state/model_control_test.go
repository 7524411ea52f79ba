package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// controlled is what is compared of a Controlled.
type controlled struct {
	Refused []bool // by reference
	Changed int
}

// verb is what a command does to one element: whether it may, and whether it did.
type verb struct {
	may func(*modelElement) bool
	do  func(*modelElement) bool
}

func (m *model) control(command core.Command) any {
	s, by, v := m.verb(command)
	if by == "" || len(s.Refs) == 0 && s.Filter.Empty() {
		return core.Invalid
	}
	var c controlled
	for _, ref := range s.Refs {
		refused, changed := m.controlRef(s, by, ref, v)
		c.Refused = append(c.Refused, refused)
		c.Changed += changed
	}
	if len(s.Refs) == 0 {
		for _, e := range m.elements {
			if !e.state.Terminal() && allowed(s, by, e) && filtered(s, e) && v.may(e) && v.do(e) {
				c.Changed++
			}
		}
	}
	return c
}

func (m *model) controlRef(s core.JobSelection, by string, ref core.JobRef, v verb) (refused bool, changed int) {
	named := m.find(func(name elementName, e *modelElement) bool {
		if ref.Index != nil {
			return name == elementName{ref.ID, *ref.Index} && e.spec.Array != nil
		}
		return name.id == ref.ID || e.record == ref.ID
	})
	if len(named) == 0 || !allowed(s, by, m.elements[named[0]]) {
		return true, 0
	}
	done := false
	for _, name := range named {
		e := m.elements[name]
		if !filtered(s, e) {
			continue
		}
		e.namedAlone = ref.Index != nil || e.spec.Array == nil || name.id != ref.ID
		may := v.may(e)
		e.namedAlone = false
		if !may {
			refused = true
			continue
		}
		if ref.Index != nil && e.state == core.JobPending {
			m.leave(name)
		}
		done = true
		if v.do(e) {
			changed++
		}
	}
	return refused && !done, changed
}

func allowed(s core.JobSelection, by string, e *modelElement) bool {
	return s.Owner == nil || (*s.Owner == e.spec.UID && (e.spec.UID == 0 || by == e.spec.User))
}

func filtered(s core.JobSelection, e *modelElement) bool {
	f := s.Filter
	return (len(f.Users) == 0 || slices.Contains(f.Users, e.spec.User)) && (len(f.States) == 0 || slices.Contains(f.States, e.state))
}

func (m *model) verb(command core.Command) (core.JobSelection, string, verb) {
	pending := func(e *modelElement) bool { return e.state == core.JobPending }
	changeable := func(e *modelElement) bool { return pending(e) || e.state == core.JobCompleting && e.again }
	holdable := func(e *modelElement) bool {
		return changeable(e) || e.namedAlone && (e.state == core.JobRunning || e.state == core.JobSuspended)
	}
	switch c := command.(type) {
	case core.CancelJobs:
		return c.JobSelection, c.By, verb{func(*modelElement) bool { return true }, m.cancel}
	case core.HoldJobs:
		return c.JobSelection, c.By, verb{holdable, func(e *modelElement) bool {
			if !pending(e) {
				e.nextHeld = max(e.nextHeld, c.Hold)
				return true
			}
			before := e.held
			e.held = max(e.held, c.Hold)
			return e.held != before
		}}
	case core.ReleaseJobs:
		may := func(e *modelElement) bool {
			return holdable(e) && (c.Owner == nil || max(e.held, e.nextHeld) != core.HeldByOperator)
		}
		return c.JobSelection, c.By, verb{may, func(e *modelElement) bool {
			before := e.nextHeld
			if e.nextHeld = core.NotHeld; changeable(e) {
				before, e.held = max(before, e.held), core.NotHeld
			}
			return before != core.NotHeld
		}}
	case core.RequeueJobs:
		may := func(e *modelElement) bool { return e.state.Allocated() && !e.byAsking && !e.spec.NoRequeue }
		return c.JobSelection, c.By, verb{may, func(e *modelElement) bool {
			e.state, e.again, e.held, e.makesWay = core.JobCompleting, true, max(e.held, c.Hold), false
			e.onRequest = true
			return true
		}}
	case core.SuspendJobs:
		may := func(e *modelElement) bool {
			return (e.state == core.JobRunning || e.state == core.JobSuspended) && c.Owner == nil
		}
		return c.JobSelection, c.By, verb{may, func(e *modelElement) bool {
			before := e.held
			e.state, e.held, e.stopped = core.JobSuspended, core.HeldByOperator, true
			return before == core.NotHeld
		}}
	case core.ResumeJobs:
		may := func(e *modelElement) bool { return e.state == core.JobSuspended && c.Owner == nil }
		return c.JobSelection, c.By, verb{may, func(e *modelElement) bool {
			before := e.held
			e.held = core.NotHeld
			return before != core.NotHeld
		}}
	case core.UpdateJobs:
		return c.JobSelection, c.By, verb{changeable, func(*modelElement) bool { return true }}
	}
	panic("no command about jobs")
}

func (m *model) cancel(e *modelElement) bool {
	switch {
	case e.state == core.JobPending:
		m.end(e, core.JobCancelled)
	case e.state.Allocated() && !e.byAsking, e.again:
		e.state, e.byAsking, e.again = core.JobCompleting, true, false
	default:
		return false
	}
	return true
}
