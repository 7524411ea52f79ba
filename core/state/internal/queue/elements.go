package queue

import (
	"cmp"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// visitElements does it to the selection's elements of an array, in their order, and returns the first refusal.
func (t *traversal) visitElements(array core.JobID) (refusal error) {
	t.Flush()
	rest := t.selection.Elements.Between(uint32(t.at.Key), math.MaxUint32)
	t.Spend(db.ReadCost * len(rest.Ranges()))
	master, unstarted := t.Job(array), core.IndexSet{}
	if master != nil && master.State == core.JobPending {
		unstarted = rest.Intersect(master.ArrayPending)
	}
	if !unstarted.Empty() {
		var isDone bool
		isDone, refusal = t.visitTogether(master, unstarted)
		if isDone {
			rest, unstarted = rest.Minus(unstarted), core.IndexSet{}
		}
	}
	var taken []uint32
	for index := range rest.All() {
		t.at = core.SelectionCursor{Key: uint64(index)}
		if t.stops() {
			break
		}
		if unstarted.Contains(index) {
			t.Spend(db.RecordCost * db.Weight(master))
			taken = append(taken, index)
			continue
		}
		t.at.Key = 0
		err := t.visitRef(core.JobRef{ID: array, Index: &index})
		refusal = cmp.Or(refusal, err)
	}
	if len(taken) > 0 {
		for _, element := range t.TakeElements(array, core.FoldIndices(taken)) {
			t.apply(element)
		}
	}
	return refusal
}

// visitTogether does it to some elements of an array's pending record, unless each needs a record of its own for that.
func (t *traversal) visitTogether(master *core.Job, indices core.IndexSet) (isDone bool, refusal error) {
	one := core.JobRef{ID: master.ID, Index: new(indices.First())}
	if err := t.beginRef(one, &records{first: master, count: 1, active: true}); err != nil {
		return true, err
	}
	if !t.passes(master) {
		return true, nil
	}
	if err := t.check(master); err != nil {
		return true, err
	}
	switch {
	case recordsFor(master, t.selection.Elements, t.ends) == 0:
		t.apply(master)
	case t.ends && indices.Len() >= db.MinPart:
		t.apply(t.TakePart(master.ID, indices))
	default:
		return false, nil
	}
	return true, nil
}

// visitEndedElements does it to those elements of a finished record that a reference names. Each gets a record of its own.
func (t *traversal) visitEndedElements(ref core.JobRef, shared *core.Job) error {
	indices := shared.ArrayPending
	if ref.Index != nil {
		indices = core.FoldIndices([]uint32{*ref.Index})
	}
	isFirst := true
	for index := range indices.All() {
		if !isFirst {
			t.at.Key = db.PlaceInArray(shared)
			if t.stops() {
				break
			}
		}
		isFirst = false
		if err := t.check(new(shared.Element(index))); err != nil {
			return err
		}
		t.Spend(db.RecordCost * db.Ranges(shared) / db.CopiedRangesPerRecord)
		t.at.Accepted = true
		t.apply(t.TakeElement(shared.ID, index))
	}
	return nil
}

// recordsFor returns how many records a command about some elements adds to those of an array's pending record.
func recordsFor(master *core.Job, elements core.IndexSet, ends bool) int {
	switch n := elements.Intersect(master.ArrayPending).Len(); {
	case n == master.ArrayPending.Len():
		return 0
	case ends && n >= db.MinPart:
		return 1
	default:
		return int(n)
	}
}

// RecordsAdded returns how many records a command may add to a queue. find returns a record by its ID.
func RecordsAdded(s *core.JobSelection, ends bool, find func(core.JobID) *core.Job) (n int) {
	for _, ref := range s.Refs {
		switch master := find(ref.ID); {
		case master == nil || master.State != core.JobPending:
		case !s.Elements.Empty():
			n += recordsFor(master, s.Elements, ends)
		case ref.Index != nil && master.ArrayPending.Contains(*ref.Index):
			n++
		}
	}
	return n
}
