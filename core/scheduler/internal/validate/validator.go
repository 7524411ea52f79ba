// Package validate is the sixth stage of a scheduling cycle. It checks a policy's plan against the input, and turns it into
// starts, preemptions, backfill reservations and pending reasons. Package commit proposes those.
//
// One invalid proposal discards the whole plan. A start that fails a condition that a policy need not know, such as a
// limit or generic resources, is only dropped.
package validate

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// Validator holds the result of the last Check. The zero value is ready to use.
type Validator struct {
	Starts   []core.Start
	Preempts []core.Preempt
	Expected []core.ExpectedStart // the backfill reservations
	Usage    eligible.Usage       // of limits, with the starts; reused by the next Check

	window  *window.Window
	built   *input.Builder
	input   *abi.Picture
	plan    *abi.Plan
	consent Consent
	nodes   nodeAccounts
	jobs    jobAccounts

	planned     map[core.JobID][]*eligible.Candidate // of each start
	unexplained map[core.JobID]bool                  // the last plan has started the job, which had no reason
	reclaimed   eligible.Reclaimed
	opened      map[uint32]core.SharedGPU // by device row: the idle GPUs that the plan has given shards
}

// jobAccounts is the effect of a plan on the window's jobs. Slices and uint32 keys are by job row.
type jobAccounts struct {
	started     []uint32
	reasons     []core.Reason              // the first that the policy gave
	texts       map[uint32]string          // for core.ReasonPolicy
	limited     map[uint32]cluster.Verdict // the limit that earlier starts used up
	flexible    map[choice]*eligible.Candidate
	understated map[choice]*eligible.Candidate // see completeMemoryShares
	deferred    map[core.JobID]bool            // see window.Window.Overtakers
}

// choice is a job in the partition of a core.Start.
type choice struct {
	job       core.JobID
	partition string
}

// note keeps the first reason that the policy gives for a job.
func (j *jobAccounts) note(row uint32, reason core.Reason) {
	if j.reasons[row] == core.ReasonNone {
		j.reasons[row] = reason
	}
}

// Check validates the proposals of a plan in their order. built must have been built from w.
func (v *Validator) Check(w *window.Window, built *input.Builder, plan *abi.Plan) error {
	*v = Validator{
		Usage: append(v.Usage[:0], w.Queue.Limits.Usage...), window: w, built: built, input: &built.Picture, plan: plan,
		nodes: v.nodes, unexplained: v.unexplained, opened: map[uint32]core.SharedGPU{},
		planned: map[core.JobID][]*eligible.Candidate{},
		jobs: jobAccounts{
			started: buffer.Zeroed(v.jobs.started, len(w.Jobs)), reasons: buffer.Zeroed(v.jobs.reasons, len(w.Jobs)),
			texts: map[uint32]string{}, limited: map[uint32]cluster.Verdict{}, flexible: map[choice]*eligible.Candidate{},
		},
	}
	v.nodes.reset(w.Queue)
	if err := WellFormed(v.input, plan); err != nil {
		return err
	}
	for i, proposal := range plan.Proposals {
		if err := v.checkProposal(i, proposal); err != nil {
			return err
		}
	}
	if err := plancheck.Components(v.input, plan); err != nil {
		return violationf(wrongNodes, "%v", err)
	}
	return nil
}

// WellFormed checks that a plan answers an input, and that its jobs and lists of nodes exist.
func WellFormed(input *abi.Picture, plan *abi.Plan) error {
	if plan == nil || plan.Cycle != input.Cycle {
		return violationf(malformed, "the plan is not for cycle %d", input.Cycle)
	}
	jobs := uint32(input.Jobs.Len())
	for i, proposal := range plan.Proposals {
		if proposal.Job >= jobs {
			return violationf(unknownJob, "proposal %d names job %d of %d", i, proposal.Job, jobs)
		}
		if end := uint64(proposal.FirstNode) + uint64(proposal.NodeCount); end > uint64(len(plan.Nodes)) {
			return violationf(malformed, "proposal %d names nodes outside its plan", i)
		}
	}
	if len(plan.Order) > 0 && slices.Max(plan.Order) >= jobs {
		return violationf(unknownJob, "the order names job %d of %d", slices.Max(plan.Order), jobs)
	}
	return nil
}

func (v *Validator) checkProposal(i int, proposal abi.Proposal) error {
	switch proposal.Kind {
	case abi.Start:
		return v.start(proposal)
	case abi.Skip:
		return v.skip(proposal, v.window.Jobs[proposal.Job])
	case abi.Preempt:
		return v.preempt(proposal)
	case abi.Reserve:
		v.reserve(proposal)
		return nil
	}
	return violationf(unknownKind, "proposal %d has the unknown kind %d", i, proposal.Kind)
}

func (v *Validator) start(proposal abi.Proposal) error {
	row, c := proposal.Job, v.window.Jobs[proposal.Job]
	if v.jobs.started[row] == c.Count {
		return violationf(duplicateStart, "job %s is started more than %s", c.Job.DisplayID(), match.Plural(c.Count, "time"))
	}
	a, err := v.allocationOf(proposal)
	if err == nil {
		err = v.nodes.checkAllowed(c, a.rows)
	}
	if err == nil {
		err = v.nodes.checkCapacity(&a)
	}
	if err == nil {
		a.gpus, err = v.gpusOf(proposal)
	}
	if err != nil {
		return err
	}
	for i, node := range a.rows {
		if !v.nodes.fits(c, a.need(i), int(node)) || !v.nodes.fitsGPU(&a, i) {
			v.jobs.note(row, core.ReasonResources)
			return nil
		}
	}
	takes, allowed := v.withinLimits(row, &a)
	if !allowed {
		return nil
	}
	v.nodes.allocate(&a)
	for i, device := range v.plan.GPUsOf(proposal) {
		v.opened[device] = a.gpus[i]
	}
	if c.Missing != nil {
		v.addPreemption(row, &a, takes, nil)
		return nil
	}
	v.addStart(row, &a, takes)
	return nil
}

func (v *Validator) addStart(row uint32, a *allocation, takes []cluster.Take) {
	v.Usage.Add(takes)
	v.jobs.started[row]++
	for _, other := range v.window.AlternativesOf(a.Candidate) {
		if other != row {
			v.jobs.started[other] = min(v.jobs.started[other]+1, v.window.Jobs[other].Count)
		}
	}
	v.Starts = append(v.Starts, v.startOf(a))
	v.planned[a.ID] = append(v.planned[a.ID], a.Candidate)
	if a.Spec.On().MinTime > 0 {
		v.jobs.flexible[choice{a.ID, a.OtherPartition()}] = a.Candidate
	}
	if v.window.Queue.UnderstatesMemoryShare(a.Request) {
		lazymap.Set(&v.jobs.understated, choice{a.ID, a.OtherPartition()}, a.Candidate)
	}
}

// withinLimits returns what an allocation takes of its limits, or notes the one that forbids it.
func (v *Validator) withinLimits(row uint32, a *allocation) (takes []cluster.Take, allowed bool) {
	takes = a.Takes
	if a.needs != nil {
		var exceeded cluster.Verdict
		takes, exceeded = v.window.Queue.Limits.TakesFor(a.Request, a.needs)
		if exceeded != (cluster.Verdict{}) {
			v.jobs.limited[row] = exceeded
			return nil, false
		}
	}
	return takes, !v.atLimit(row, takes)
}

// atLimit reports whether earlier starts of the plan have used up one of a job's limits, and notes which.
func (v *Validator) atLimit(row uint32, takes []cluster.Take) bool {
	_, limit := v.Usage.Room(takes)
	if limit != nil {
		v.jobs.limited[row] = limit.Verdict()
	}
	return limit != nil
}

func (v *Validator) skip(proposal abi.Proposal, c *eligible.Candidate) error {
	switch row := proposal.Job; proposal.Reason {
	case abi.BecausePolicy:
		v.jobs.reasons[row], v.jobs.texts[row] = core.ReasonPolicy, cmp.Or(v.jobs.texts[row], v.plan.ReasonOf(proposal))
	case abi.BecauseResources:
		v.jobs.note(row, core.ReasonResources)
	case abi.BecausePriority:
		v.jobs.note(row, core.ReasonPriority)
	case abi.BecauseLimit:
		if !v.atLimit(row, c.Takes) {
			v.jobs.note(row, core.ReasonPriority)
		}
	default:
		return violationf(unknownReason, "job %s is skipped for the unknown reason %d", c.Job.DisplayID(), proposal.Reason)
	}
	return nil
}

// reserve records a backfill reservation. No allocation depends on it, so an unknown node is left out.
func (v *Validator) reserve(proposal abi.Proposal) {
	c := v.window.Jobs[proposal.Job]
	a, _ := v.allocationOf(proposal) // without valid shares, it reserves only the nodes
	expected, all := core.ExpectedStart{Job: c.ID, Partition: c.OtherPartition()}, v.window.Queue.Nodes.List
	if proposal.At < abi.Never {
		expected.At = time.UnixMilli(proposal.At).UTC()
	}
	for _, row := range a.rows {
		if uint64(row) < uint64(len(all)) {
			expected.Nodes = append(expected.Nodes, all[row].Name)
		} else {
			a.shares = nil
		}
	}
	expected.Nodes, expected.Shares = inRankOrder(v.window.Queue, a.Candidate, expected.Nodes, a.shares)
	v.jobs.note(proposal.Job, core.ReasonResources)
	v.Expected = append(v.Expected, expected)
}

// preempt checks that the input allows the victims. Apply checks that they free enough.
func (v *Validator) preempt(proposal abi.Proposal) error {
	a, err := v.allocationOf(proposal)
	if err == nil {
		err = v.nodes.checkAllowed(a.Candidate, a.rows)
	}
	if err != nil {
		return err
	}
	name, running := a.Job.DisplayID(), &v.input.Running
	end := uint64(proposal.FirstVictim) + uint64(proposal.VictimCount)
	if end > uint64(len(v.plan.Victims)) || proposal.VictimCount == 0 && a.Job.HetLeader() == 0 {
		return violationf(malformed, "the jobs to preempt for job %s are outside the plan", name)
	}
	var victims []core.JobID
	for _, row := range v.plan.VictimsOf(proposal) {
		if uint64(row) >= uint64(running.Len()) {
			return violationf(wrongVictims, "placement %d of %d is out of range in a preemption for job %s", row, running.Len(), name)
		}
		id := core.JobID(running.Job[row])
		if !v.mayPreempt(proposal.Job, row) || slices.Contains(victims, id) {
			return violationf(wrongVictims, "job %d cannot be preempted by job %s, is ending or is listed twice", id, name)
		}
		victims = append(victims, id)
	}
	if takes, allowed := v.withinLimits(proposal.Job, &a); allowed {
		v.addPreemption(proposal.Job, &a, takes, v.withYielders(proposal, v.withSharers(proposal, victims)))
	}
	return nil
}

// addPreemption also preempts the holders of the licenses that the job lacks.
func (v *Validator) addPreemption(row uint32, a *allocation, takes []cluster.Take, victims []core.JobID) {
	if a.Missing != nil {
		var enough bool
		v.jobs.limited[row] = a.Missing[0].Verdict()
		victims, enough = v.reclaimed.Victims(&v.window.Queue.Limits, a.Request, victims, v.preferredVictims(row))
		if !enough {
			return
		}
	}
	v.Usage.Add(takes) // so that no later start takes what it needs
	v.jobs.note(row, core.ReasonResources)
	if len(victims) > 0 || a.Job.HetLeader() != 0 { // else they are already ending
		v.Preempts = append(v.Preempts, core.Preempt{Start: v.startOf(a), Victims: victims})
	}
}

// preferredVictims returns a positive number for each job of a row's victim order, the highest for the first. The other
// jobs have their costs as negative numbers.
func (v *Validator) preferredVictims(row uint32) map[core.JobID]int {
	preference, running := map[core.JobID]int{}, v.input.Running.Job
	for holder, cost := range v.input.Running.Cost {
		preference[core.JobID(running[holder])] = -int(cost)
	}
	if at := slices.IndexFunc(v.plan.VictimOrders, func(o abi.VictimOrder) bool { return o.Job == row }); at >= 0 {
		holders := v.plan.VictimOrders[at].Holders
		for i, holder := range slices.Backward(holders) {
			if uint64(holder) < uint64(len(running)) {
				preference[core.JobID(running[holder])] = len(holders) - i
			}
		}
	}
	return preference
}

// mayPreempt reports whether the input lets a job preempt that of a placement.
func (v *Validator) mayPreempt(job, placement uint32) bool {
	running := &v.input.Running
	return running.Ending[placement] == 0 &&
		(v.input.Levels.May(v.input.Jobs.Level[job], running.Level[placement]) || v.input.MayPreemptPeer(job, placement))
}

// withSharers adds to the victims the jobs that share CPUs on the proposal's nodes unseen by the policy.
func (v *Validator) withSharers(proposal abi.Proposal, victims []core.JobID) []core.JobID {
	running, nodes := &v.input.Running, v.plan.NodesOf(proposal)
	for row, node := range running.Node {
		id := core.JobID(running.Job[row])
		if v.window.Queue.Nodes.HidesCPUs(id, node) && slices.Contains(nodes, node) && !slices.Contains(victims, id) &&
			v.mayPreempt(proposal.Job, uint32(row)) {
			victims = append(victims, id)
		}
	}
	return victims
}
