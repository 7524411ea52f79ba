package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/automations"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Every controller applies every entry, and serves no write meanwhile. Apply stops after a fixed number of records: see
// db.DefaultBudget. It cannot do a part of a validation, so the leader refuses a command that is short to write and
// long to validate. Apply does not enforce that, because the log of an older leader may hold such commands.
const maxExpansion = 1 << 21 // node names or array indices that one command generates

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
			if cost += queue.ListExpansion(spec.On()) + counterparts(spec); cost > maxExpansion {
				return tooCostly(spec.On())
			}
		}
	case core.PutJobTable:
		return v.CheckCost(core.SubmitJobs{Jobs: c.Table.Submissions()})
	case core.UpdateJobs:
		var terms core.Terms
		queue.Set(&terms.NodeList, c.Changes.NodeList)
		queue.Set(&terms.Exclude, c.Changes.Exclude)
		if cost := queue.ListExpansion(&terms); cost > 0 && cost*uint64(v.countSelected(c.Refs)) > maxExpansion {
			return tooCostly(&terms)
		}
	}
	return nil
}

// tooCostly returns the error for a request that the terms of one job have taken over the limit.
func tooCostly(terms *core.Terms) error {
	if queue.ListExpansion(terms) <= 2*(core.MaxHosts+1) { // an invalid list counts as a huge one
		if err := terms.Validate(); err != nil {
			return err
		}
	}
	return core.Refuse(core.Exhausted, "request_too_large", maxExpansion)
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

// Backlog returns the number of tasks for which entries had no room. The leader proposes core.ContinueBacklog until
// none is left.
func (v *View) Backlog() int { return v.state.Tables.Tasks.ByID.Items.Len() }

// HasForeignAnnotations reports whether jobs may still have hints that users wrote under an automation's name before it
// was installed.
func (v *View) HasForeignAnnotations(automation string) bool {
	task := automations.AnnotationsTask(automation)
	return v.state.Tables.Tasks.ByID.Get(task.ID()) != nil
}

// Weight returns how many small records cost as much to write as that of a job, so that a proposer can bound its entries.
func (v *View) Weight(id core.JobID) int {
	job := v.Job(id)
	if job == nil {
		return 1
	}
	return db.Weight(job) + db.Ranges(job)/db.CopiedRangesPerRecord
}

// FewRecords is more than a cancellation adds to the queue for one array.
const FewRecords = db.MinPart

// RecordsAdded returns how many records a command about array elements may add to the queue; 0 for any other command.
func (v *View) RecordsAdded(command core.Command) int {
	switch c := command.(type) {
	case core.Keyed:
		return v.RecordsAdded(c.Command)
	case core.Audited:
		return v.RecordsAdded(c.Command)
	case core.CancelJobs:
		return queue.RecordsAdded(&c.JobSelection, true, v.Job)
	case core.HoldJobs, core.ReleaseJobs, core.UpdateJobs:
		return queue.RecordsAdded(new(c.(interface{ Selection() core.JobSelection }).Selection()), false, v.Job)
	case core.RequeueJobs:
		return v.endedTogether(c.Refs)
	}
	return 0
}

// endedTogether returns how many of the elements that references name may share a finished record with others.
func (v *View) endedTogether(refs []core.JobRef) (n int) {
	for _, ref := range refs {
		sharing := 0
		if master := v.Job(ref.ID); master != nil && master.State.Terminal() {
			sharing = int(master.ArrayPending.Len())
		}
		for part := range v.state.Tables.Jobs.PartsOf(ref.ID) {
			sharing += int(part.ArrayPending.Len())
		}
		if ref.Index != nil {
			sharing = min(sharing, 1)
		}
		n += sharing
	}
	return n
}
