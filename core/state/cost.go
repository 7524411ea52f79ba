package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Every controller applies every entry, and serves no write meanwhile. So the leader refuses a command that is short
// to write and long to apply, and splits one about many jobs. Apply itself enforces none of this: the log of an older
// leader may hold such commands.
const (
	maxExpansion = 1 << 21 // node names or array indices that one command generates

	maxSelected = 10_000 // job records of one command, unless a single array has more
	elementCost = 4      // records that a reference to one array element counts as: it also rewrites the array's record
)

// CheckCost returns an Exhausted error for a command that would take too long to apply.
func (v *View) CheckCost(command core.Command) error {
	switch c := command.(type) {
	case core.Keyed:
		return v.CheckCost(c.Command)
	case core.Audited:
		return v.CheckCost(c.Command)
	case core.EditSpec:
		return v.CheckCost(core.ReplaceSpec{Spec: v.state.Rules.Spec().Edited(&c.SpecEdit)})
	case core.ReplaceSpec:
		if cost := specExpansion(&c.Spec); cost > maxExpansion {
			return core.Refuse(core.Exhausted, "specification_nodes_too_many", cost, maxExpansion)
		}
	case core.SubmitJobs:
		var cost uint64
		for i := range c.Jobs {
			spec := &c.Jobs[i].Spec
			if cost += listExpansion(spec.On()) + counterparts(spec); cost > maxExpansion {
				return tooCostly(spec.On())
			}
		}
	case core.PutJobTable:
		return v.CheckCost(core.SubmitJobs{Jobs: c.Table.Submissions()})
	case core.UpdateJobs:
		var terms core.Terms
		queue.Set(&terms.NodeList, c.Changes.NodeList)
		queue.Set(&terms.Exclude, c.Changes.Exclude)
		if cost := listExpansion(&terms); cost > 0 && cost*uint64(v.countSelected(c.Refs)) > maxExpansion {
			return tooCostly(&terms)
		}
	}
	return nil
}

// tooCostly returns the error for a request that the terms of one job have taken over the limit.
func tooCostly(terms *core.Terms) error {
	if listExpansion(terms) <= 2*(core.MaxHosts+1) { // an invalid list counts as a huge one
		if err := terms.Validate(); err != nil {
			return err
		}
	}
	return core.Refuse(core.Exhausted, "request_too_large", maxExpansion)
}

// listExpansion returns the number of names that validating one job generates.
func listExpansion(terms *core.Terms) uint64 {
	n := core.CountHosts(terms.NodeList)
	if more := core.CountHosts(terms.Exclude); more > core.MaxHosts { // see core.CheckHosts
		n += more
	}
	return n
}

// counterparts returns the number of array elements that a job's aftercorr dependencies name.
func counterparts(spec *core.JobSpec) (n uint64) {
	for _, d := range spec.On().Dependencies {
		if d.Kind == core.AfterCorr && spec.Array != nil {
			n += uint64(spec.Array.Indices.Len())
		}
	}
	return n
}

// specExpansion returns the number of names that validating a specification and preparing its rules generate.
func specExpansion(spec *core.ClusterSpec) uint64 {
	n := core.CountHosts(spec.Rights.LoginNodes) + core.CountHosts(spec.Rights.AdminNodes)
	for _, node := range spec.Nodes {
		n += core.CountHosts(node.Nodes) * uint64(1+len(node.Features)/8)
	}
	shared := map[string]bool{} // equal lists share one set of names
	once := func(list string) {
		if count := core.CountHosts(list); !shared[list] || count > core.MaxHosts {
			shared[list], n = true, n+count
		}
	}
	for i := range spec.Partitions {
		once(spec.Partitions[i].Nodes)
	}
	for _, r := range spec.Reservations {
		for _, part := range r.Parts {
			n += core.CountHosts(part.Nodes)
		}
		if r.Maintenance {
			once(r.Nodes)
		} else { // it is compared with the others
			n += core.CountHosts(r.Nodes)
		}
	}
	return n
}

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

// SplitRefs divides references among commands that are each quick to apply. If one command is too little, it drops
// repeats. refs[i] is number places[i] of the concatenated parts.
func (v *View) SplitRefs(refs []core.JobRef) (parts [][]core.JobRef, places []int) {
	places = make([]int, len(refs))
	if v.countSelected(refs) <= maxSelected {
		for i := range places {
			places[i] = i
		}
		return [][]core.JobRef{refs}, places
	}
	seen, room := map[string]int{}, 0
	for i, ref := range refs {
		name := ref.String()
		place, repeated := seen[name]
		if !repeated {
			place, seen[name] = len(seen), len(seen)
			cost := v.refCost(ref)
			if cost > room {
				parts, room = append(parts, nil), maxSelected
			}
			parts[len(parts)-1], room = append(parts[len(parts)-1], ref), room-cost
		}
		places[i] = place
	}
	return parts, places
}

// RefsOfFilter returns references to the jobs and arrays that a selection without references matches, or nil if they
// are few enough for one command. The newest is first, so that ending them in parts starts as few of the rest as possible.
func (v *View) RefsOfFilter(s core.JobSelection, by string) []core.JobRef {
	if len(s.Refs) > 0 || s.Filter.Empty() || v.state.Counts.Total() <= maxSelected {
		return nil
	}
	refs, records := v.matching(&s, by)
	if records <= maxSelected {
		return nil
	}
	var last core.JobID
	for job := range v.ExternalRecords() { // the filter applies to them as well
		if job.WholeID() != last {
			last = job.WholeID()
			refs = append(refs, core.JobRef{ID: last})
		}
	}
	slices.SortFunc(refs, func(a, b core.JobRef) int { return cmp.Compare(b.ID, a.ID) })
	return refs
}

// FirstPartOfForget returns the command with an earlier time if it would drop too many jobs at once, and whether it is
// unchanged. Jobs that ended at the same time stay together.
func (v *View) FirstPartOfForget(c core.Forget) (part core.Forget, whole bool) {
	n, last := 0, time.Time{}
	for job := range db.Records(v.state.Tables.Jobs.Ended) {
		switch {
		case !job.EndedAt.Before(c.EndedBefore):
			return c, true
		case n >= maxSelected && job.EndedAt.After(last):
			c.EndedBefore = job.EndedAt
			return c, false
		case job.ModifyIndex <= c.HistoryIndex:
			n, last = n+1, job.EndedAt
		}
	}
	return c, true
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
