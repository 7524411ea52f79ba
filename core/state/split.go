package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// A command is written again for each entry that does a part of it, so the leader keeps it short.
const (
	maxSelected = 2000 // job records of one command, unless a single array has more
	elementCost = 4    // records that a reference to one array element counts as: it also rewrites the array's record
)

// NoPlace is the place of a reference whose outcome is reported with an earlier one.
const NoPlace = -1

// Split divides a selection among commands of bounded size. If it needs several, it drops repeated references.
// The outcome of s.Refs[i] is that of number places[i] of the parts' concatenated references, or it has NoPlace.
func (v *View) Split(s core.JobSelection) (parts []core.JobSelection, places []int) {
	places = make([]int, len(s.Refs))
	sets := v.elementSets(s.Refs)
	if len(sets) == 0 && v.countSelected(s.Refs) <= maxSelected {
		for i := range places {
			places[i] = i
		}
		return []core.JobSelection{s}, places
	}
	refs, seen, room := s.Refs, map[string]int{}, 0
	for i, ref := range refs {
		s.Refs, s.Elements = nil, core.IndexSet{}
		name, cost := ref.String(), 0
		if ref.Index != nil && sets[ref.ID].Contains(*ref.Index) {
			name, cost = ref.ID.String()+"_", maxSelected+1
			s.Elements, ref.Index = sets[ref.ID], nil
		}
		place, repeated := seen[name]
		switch {
		case repeated && !s.Elements.Empty():
			place = NoPlace
		case !repeated:
			place, seen[name] = len(seen), len(seen)
			if cost == 0 {
				cost = v.refCost(ref)
			}
			if cost > room {
				parts, room = append(parts, s), maxSelected
			}
			last := &parts[len(parts)-1]
			last.Refs, room = append(last.Refs, ref), room-cost
		}
		places[i] = place
	}
	return parts, places
}

// MaySelect returns a test for the records that a user's command may change, also those of later views. A reference to
// an element or a component stands for its whole job. Any goroutine may call the test.
func (v *View) MaySelect(s core.JobSelection, by string) func(*core.Job) bool {
	named := map[core.JobID]bool{}
	for _, ref := range s.Refs {
		named[ref.ID] = true
	}
	rules, level, passes := v.state.Rules, v.state.Level, queue.Matcher(&s.Filter)
	return func(job *core.Job) bool {
		isNamed := len(s.Refs) == 0 || named[job.ID] || named[job.WholeID()]
		return isNamed && passes(job) && queue.Owns(rules, level, &s, by, job)
	}
}

// elementSets returns the elements that references name in each array's pending record, if they are many.
func (v *View) elementSets(refs []core.JobRef) map[core.JobID]core.IndexSet {
	if v.Level() < feature.Backlog {
		return nil
	}
	named := map[core.JobID][]uint32{}
	for _, ref := range refs {
		if ref.Index == nil || ref.Offset != nil {
			continue
		}
		if master := v.Job(ref.ID); master != nil && master.State == core.JobPending && master.ArrayPending.Contains(*ref.Index) {
			named[ref.ID] = append(named[ref.ID], *ref.Index)
		}
	}
	sets := map[core.JobID]core.IndexSet{}
	for _, id := range slices.Sorted(maps.Keys(named)) {
		if indices := named[id]; len(indices) >= db.MinPart {
			sets[id] = core.FoldIndices(indices)
		}
	}
	return sets
}

// Candidates returns a selection without references as one with a reference to each job and array that its filter
// matches, if the queue is long. Apply then need not read the queue. The newest is first, so that ending them in parts
// starts as few of the rest as possible.
func (v *View) Candidates(s core.JobSelection, by string) (_ core.JobSelection, narrowed bool) {
	if len(s.Refs) > 0 || s.Filter.Empty() || v.state.Tables.Jobs.ByID.Items.Len() <= maxUnnarrowed {
		return s, false
	}
	refs, records := v.matching(&s, by)
	if v.Level() < feature.Backlog && records <= maxFiltered {
		return s, false
	}
	var last core.JobID
	for job := range v.ExternalRecords() { // the filter applies to them as well
		if job.WholeID() != last {
			last = job.WholeID()
			refs = append(refs, core.JobRef{ID: last})
		}
	}
	slices.SortFunc(refs, func(a, b core.JobRef) int { return cmp.Compare(b.ID, a.ID) })
	s.Refs, s.Candidates = refs, true
	return s, true
}

// maxFiltered is how many records a filter may match in one command, if the cluster has no core.JobSelection.Candidates.
const maxFiltered = 10_000

// maxUnnarrowed is the number of records that one entry usually has room for.
const maxUnnarrowed = db.DefaultBudget / (db.RecordCost + db.CheckCost + db.ReadCost)

// refCost returns the number of records that a reference counts as.
func (v *View) refCost(ref core.JobRef) int {
	if ref.Index != nil {
		return elementCost
	}
	n := 0
	if job := v.Job(ref.ID); job != nil {
		n = int(job.Spec.On().HetSize)
	}
	for range v.state.Tables.Jobs.OfArray(ref.ID) {
		n++
	}
	return max(n, 1)
}

// countSelected returns the cost of references, or any larger number if that exceeds maxSelected.
func (v *View) countSelected(refs []core.JobRef) (n int) {
	for _, ref := range refs {
		if n += v.refCost(ref); n > maxSelected {
			break
		}
	}
	return n
}

// matching returns a reference for each job or array with an unfinished record that the selection's filter matches and
// the user may change, and the number of those records.
func (v *View) matching(s *core.JobSelection, by string) (refs []core.JobRef, records int) {
	seen, passes := map[core.JobID]bool{}, queue.Matcher(&s.Filter)
	for _, phase := range []db.Phase{db.PhasePending, db.PhaseAllocated} {
		for job := range v.state.Tables.Jobs.In(phase) {
			if !passes(job) || !queue.Owns(v.state.Rules, v.state.Level, s, by, job) {
				continue
			}
			if records++; !seen[job.WholeID()] {
				seen[job.WholeID()], refs = true, append(refs, core.JobRef{ID: job.WholeID()})
			}
		}
	}
	return refs, records
}
