package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// expected is a dependency with the elements that it is about, which the model never
// forgets.
type expected struct {
	kind string
	on   []*modelElement
}

// dependenciesOf returns what a job waits for, and false if it names what is not there.
func (m *model) dependenciesOf(spec *core.JobSpec) (list []expected, ok bool) {
	for _, d := range spec.On().Dependencies {
		e := expected{kind: d.Kind}
		for _, name := range m.find(func(name elementName, other *modelElement) bool {
			if d.On.Index != nil {
				return name == elementName{d.On.ID, *d.On.Index} && other.spec.Array != nil
			}
			return name.id == d.On.ID || other.record == d.On.ID
		}) {
			e.on = append(e.on, m.elements[name])
			if m.elements[name].carries && d.On.Index == nil && name.id == d.On.ID {
				e.on = append(e.on, &modelElement{state: core.JobFailed})
			}
		}
		if len(e.on) == 0 && d.Kind != core.Singleton {
			return nil, false
		}
		list = append(list, e)
	}
	return list, true
}

func (e *modelElement) showsFailure() bool {
	return e.carries || e.state.Terminal() && e.state != core.JobCompleted
}

// keepOutcomes returns the old elements that can be forgotten while every array still shows its failure.
func (m *model) keepOutcomes(old []elementName) []elementName {
	slices.SortStableFunc(old, func(a, b elementName) int {
		x, y := m.elements[a], m.elements[b]
		return cmp.Or(x.endedAt.Compare(y.endedAt), cmp.Compare(x.record, y.record))
	})
	seen, kept := map[core.JobID]bool{}, map[core.JobID]bool{}
	for _, name := range slices.Backward(old) { // of several failures, the last stays
		if seen[name.id] || !m.elements[name].showsFailure() {
			continue
		}
		seen[name.id] = true
		staying := func(own bool) []elementName {
			return m.find(func(n elementName, e *modelElement) bool {
				return n.id == name.id && e.own == own && !slices.Contains(old, n)
			})
		}
		others := append(staying(false), staying(true)...)
		if slices.ContainsFunc(others, func(n elementName) bool { return m.elements[n].showsFailure() }) {
			continue
		}
		at := slices.IndexFunc(others, func(n elementName) bool { return !m.elements[n].state.Terminal() })
		if at < 0 {
			kept[m.elements[name].record] = len(others) > 0
			continue
		}
		for _, n := range others {
			m.elements[n].carries = m.elements[n].carries || m.elements[n].record == m.elements[others[at]].record
		}
	}
	return slices.DeleteFunc(old, func(name elementName) bool { return kept[m.elements[name].record] })
}

// settle does at the end of an entry what follows from it for those who depend on others.
func (m *model) settle() {
	for again := true; again; {
		again = false
		for _, name := range m.order {
			e := m.elements[name]
			if e.state != core.JobPending || len(e.awaits) == 0 || e.never {
				continue
			}
			if m.decide(name, e); e.never && e.spec.On().EndIfInvalid {
				m.end(e, core.JobCancelled)
				again = true
			}
		}
	}
}

func (m *model) decide(name elementName, e *modelElement) {
	anyOf, done := e.spec.On().AnyOf, false
	var left, lost []expected
	for _, d := range e.awaits {
		switch m.outcome(name, e, d) {
		case open:
			left = append(left, d)
		case met:
			done = true
		case never:
			lost = append(lost, d)
		}
	}
	switch {
	case anyOf && done:
		e.awaits = nil
	case len(lost) > 0 && (!anyOf || len(left) == 0):
		e.never = true
	default:
		e.awaits = left
	}
}

func (m *model) outcome(name elementName, e *modelElement, d expected) outcome {
	if d.kind == core.Singleton {
		earlier := m.find(func(other elementName, o *modelElement) bool {
			return other.id < name.id && !o.state.Terminal() && o.spec.UID == e.spec.UID && o.spec.Name == e.spec.Name
		})
		if len(earlier) > 0 {
			return open
		}
		return met
	}
	begun, over, failed := true, true, false
	for _, on := range d.on {
		begun = begun && (on.starts > 0 || on.state.Terminal())
		over = over && on.state.Terminal()
		failed = failed || on.state.Terminal() && on.state != core.JobCompleted
	}
	switch {
	case d.kind == core.After && begun, d.kind == core.AfterAny && over, d.kind == core.AfterNotOK && over && failed:
		return met
	case d.kind == core.AfterOK && failed, d.kind == core.AfterNotOK && over:
		return never
	case d.kind == core.AfterOK && over:
		return met
	}
	return open
}

// reopen gives the unstarted jobs that depend on the results of corrected ones all their dependencies back.
func (m *model) reopen(corrected []*modelElement) {
	affected := func(d expected) bool {
		isCorrected := func(on *modelElement) bool { return slices.Contains(corrected, on) }
		return (d.kind == core.AfterOK || d.kind == core.AfterNotOK) && slices.ContainsFunc(d.on, isCorrected)
	}
	for _, e := range m.elements {
		if e.state == core.JobPending && e.starts == 0 && slices.ContainsFunc(e.original, affected) {
			e.awaits, e.never = e.original, false
		}
	}
}

// outcome is what the model makes of a dependency.
type outcome int

const (
	open outcome = iota
	met
	never
)
