package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// The workload has job 1, the array 2 with the elements 4 and 5, and the heterogeneous job 6.
func TestRebuildResolvesRecordedDependencies(t *testing.T) {
	on := func(id core.JobID, index *uint32) core.Dependency {
		return core.Dependency{Kind: core.After, On: core.JobRef{ID: id, Index: index}, Delay: hour}
	}
	type dependencies = []core.Dependency
	four, five, singleton := new(uint32(4)), new(uint32(5)), core.Dependency{Kind: core.Singleton}
	for name, c := range map[string]struct {
		order  Order
		want   []Prerequisite
		begins bool // when it became eligible
	}{
		"job":       {order: Order{Dependencies: dependencies{on(1, nil)}}, want: []Prerequisite{{Dependency: on(1, nil)}}},
		"singleton": {order: Order{Dependencies: dependencies{singleton}}, want: []Prerequisite{{Dependency: singleton}}},
		"whole array": {
			order: Order{Dependencies: dependencies{on(2, nil)}},
			want:  []Prerequisite{{Dependency: on(2, nil), Request: 1}},
		},
		"element by its index": {
			order: Order{Dependencies: dependencies{on(2, five)}},
			want:  []Prerequisite{{Dependency: on(2, five), Request: 1}},
		},
		"element by its own ID": {
			order: Order{Dependencies: dependencies{on(3, nil)}},
			want:  []Prerequisite{{Dependency: on(0, four), Request: 1}},
		},
		"component": {
			order: Order{Dependencies: dependencies{on(7, nil)}},
			want:  []Prerequisite{{Dependency: on(0, nil), Request: 2, Component: 1}},
		},
		"unknown element": {order: Order{Dependencies: dependencies{on(2, new(uint32(9)))}}, begins: true},
		"index of a job":  {order: Order{Dependencies: dependencies{on(1, new(uint32(0)))}}, begins: true},
		"all, of which one is unknown": {
			order:  Order{Dependencies: dependencies{on(99, nil), on(1, nil)}},
			want:   []Prerequisite{{Dependency: on(1, nil)}},
			begins: true,
		},
		"any, of which one is unknown": {
			order:  Order{Dependencies: dependencies{on(1, nil), on(99, nil)}, AnyOf: true},
			begins: true,
		},
		"any": {
			order: Order{Dependencies: dependencies{on(1, nil), on(6, nil)}, AnyOf: true},
			want:  []Prerequisite{{Dependency: on(1, nil)}, {Dependency: on(6, nil), Request: 2}},
		},
		"with a hold": {
			order:  Order{Dependencies: dependencies{on(1, nil)}, Delayed: true},
			want:   []Prerequisite{{Dependency: on(1, nil)}},
			begins: true,
		},
	} {
		got := historyOf(
			Record{ID: 1, OwnID: 1},
			Record{ID: 2, OwnID: 3, Kind: OfElement, Index: 4},
			Record{ID: 2, OwnID: 2, Kind: OfElement, Index: 5},
			Record{ID: 6, Kind: OfComponent},
			Record{ID: 6, OwnID: 7, Kind: OfComponent, Index: 1},
			Record{ID: 8, Order: &c.order, Eligible: onDay(14)},
		).Rebuild(nil).Requests[3]
		expect(t, name, got.After, c.want)
		expect(t, name+": any of them", got.AnyOf, c.order.AnyOf)
		expect(t, name+": begins later", got.Begin.Equal(onDay(14)), c.begins)
	}
}

func TestRebuildInfersHoldsAndArrayLimits(t *testing.T) {
	const (
		unrecorded = "they waited for a hold or a dependency that is not recorded, so they begin when they became eligible"
		inferred   = "the limits of their arrays are inferred from how many elements ran at once"
	)
	type order struct {
		Begin     time.Time
		Held      bool
		MaxAtOnce uint32
	}
	ran := func(eligible, start, end float64) Record {
		return Record{Eligible: onDay(eligible), Started: onDay(start), Ended: onDay(end)}
	}
	inTurns := []Record{ran(0, 0, 14), ran(0, 0, 7), ran(7, 7, 21), ran(21, 21, 28)}
	for name, c := range map[string]struct {
		elements []Record
		order    *Order
		complete bool
		want     order
		gap      string
	}{
		"eligible at once": {elements: []Record{{Eligible: epoch.Add(clockSlack)}}},
		"eligible later": {
			elements: []Record{{Eligible: onDay(14)}, {Eligible: onDay(7)}, {}, {Eligible: onDay(21)}},
			want:     order{Begin: onDay(7)},
			gap:      unrecorded,
		},
		"recorded begin time": {
			elements: []Record{{Eligible: onDay(7)}},
			order:    &Order{Delayed: true},
			want:     order{Begin: onDay(7)},
		},
		"all held": {elements: []Record{{Held: true}, {Held: true}}, want: order{Held: true}},
		"one held": {elements: []Record{{Held: true}, {}}},
		"in turns": {elements: inTurns, want: order{MaxAtOnce: 2}, gap: inferred},
		"one at a time": {
			elements: []Record{ran(0, 0, 0), ran(7, 7, 7), ran(0, 8, 8)},
			want:     order{MaxAtOnce: 1},
			gap:      inferred,
		},
		"recorded limit":        {elements: inTurns, order: &Order{MaxAtOnce: 3}, want: order{MaxAtOnce: 3}},
		"seen whole":            {elements: inTurns, complete: true},
		"with a dependency":     {elements: inTurns, order: &Order{Dependencies: []core.Dependency{{Kind: core.Singleton}}}},
		"eligible together":     {elements: []Record{ran(0, 0, 7), {Eligible: epoch.Add(clockSlack), Started: onDay(7)}}},
		"after a cancelled one": {elements: []Record{{}, ran(0, 1, 2), ran(0, 2, 3)}},
		"beside unknown times": {
			elements: []Record{ran(0, 0, 7), ran(7, 7, 14), {Started: onDay(1), Ended: onDay(2)}},
			want:     order{MaxAtOnce: 1},
			gap:      inferred,
		},
	} {
		h := historyOf(c.elements...)
		for i, r := range h.Records {
			r.ID, r.Kind, r.Index, r.Order, r.Complete = 1, OfElement, uint32(i), c.order, c.complete
			r.Ran, r.State = true, core.JobCompleted
		}
		w := h.Rebuild(nil)
		got := w.Requests[0]
		expect(t, name, order{Begin: got.Begin, Held: got.Held, MaxAtOnce: got.MaxAtOnce}, c.want)
		expectGap(t, name, w, c.gap, len(c.elements))
	}
}
