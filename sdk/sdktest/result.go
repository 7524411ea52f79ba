package sdktest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Result is a policy's plan for a cluster. Its assertion methods return it, so that calls chain. Jobs are
// identified by ID, and nodes by row.
type Result struct {
	Picture *abi.Picture
	Plan    *abi.Plan

	t testing.TB
}

// Schedule runs the function once on the cluster. It fails the test immediately if the plan fails Check or
// has a start that the controller would drop.
func Schedule(t testing.TB, c *Cluster, schedule sdk.Schedule) *Result {
	t.Helper()
	return Propose(t, c, sdk.Policy{Schedule: schedule, Inputs: []string{abi.InputComponents, abi.InputAlternatives}}, "")
}

// Propose configures a policy, with "" for no configuration, and runs one cycle as Schedule does. The input
// and the plan are encoded and decoded as in a real cluster.
func Propose(t testing.TB, c *Cluster, policy sdk.Policy, config string) *Result {
	t.Helper()
	return propose(t, c.Picture(), policy, config)
}

func propose(t testing.TB, p *abi.Picture, policy sdk.Policy, config string) *Result {
	t.Helper()
	request := make([]byte, p.Size())
	p.Encode(request)
	encoded, changes := answer(t, policy, config, request, p.Data)
	plan, err := abi.DecodePlan(encoded, p)
	if err != nil {
		t.Fatalf("the controller would reject this plan: %v", err)
	}
	if err := Check(p, plan); err != nil {
		t.Fatalf("the controller would reject this plan: %v", err)
	}
	account := cycle.New(p)
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start && !account.StartOnGPUs(proposal.Job, plan.NodesOf(proposal), plan.SharesOf(proposal), plan.GPUsOf(proposal)) {
			t.Fatalf("the controller would drop the start of job %d: it lacks generic resources, room on its GPU or exclusive nodes, or exceeds a limit", p.Jobs.ID[proposal.Job])
		}
	}
	plan.State = changes
	p.Data.Commit(changes)
	return &Result{Picture: p, Plan: plan, t: t}
}

// Started returns the IDs of the started jobs in plan order. An array appears once per start.
func (r *Result) Started() []uint64 {
	ids := []uint64{}
	for _, proposal := range r.proposals(abi.Start) {
		ids = append(ids, r.Picture.Jobs.ID[proposal.Job])
	}
	return ids
}

// Starts asserts that the job starts on these nodes, in any order; without nodes,
// anywhere.
func (r *Result) Starts(id uint64, nodes ...uint32) *Result {
	r.t.Helper()
	starts := r.of(abi.Start, id)
	if len(starts) == 0 {
		r.t.Errorf("job %d does not start", id)
		return r
	}
	if got := r.Plan.NodesOf(starts[0]); len(nodes) > 0 && !slices.Equal(sorted(got), sorted(nodes)) {
		r.t.Errorf("job %d starts on nodes %d, not on %d", id, got, nodes)
	}
	return r
}

// StartsOnGPUs asserts that the policy chooses these GPUs for the job's shards: an index among the GPUs of each node.
func (r *Result) StartsOnGPUs(id uint64, gpus ...int) *Result {
	r.t.Helper()
	var got []int
	for _, start := range r.of(abi.Start, id) {
		for i, row := range r.Plan.GPUsOf(start) {
			if row != abi.AnyGPU {
				got = append(got, int(row)-slices.Index(r.Picture.Devices.Node, r.Plan.NodesOf(start)[i]))
			}
		}
	}
	if !slices.Equal(got, gpus) {
		r.t.Errorf("job %d starts on the GPUs %d, not on %d", id, got, gpus)
	}
	return r
}

// OrdersLicenseVictims asserts the order in which the job preempts running jobs for licenses.
func (r *Result) OrdersLicenseVictims(id uint64, holders ...uint64) *Result {
	r.t.Helper()
	var got []uint64
	for _, order := range r.Plan.VictimOrders {
		for _, row := range order.Holders {
			if r.Picture.Jobs.ID[order.Job] == id {
				got = append(got, r.Picture.Running.Job[row])
			}
		}
	}
	if !slices.Equal(got, holders) {
		r.t.Errorf("job %d preempts for licenses in the order %d, not %d", id, got, holders)
	}
	return r
}

// Waits asserts that the job, or the rest of an array, waits for this reason.
func (r *Result) Waits(id uint64, reason abi.SkipReason) *Result {
	r.t.Helper()
	reasons := append(r.of(abi.Skip, id), r.of(abi.Reserve, id)...)
	if len(reasons) != 1 || reasons[0].Reason != reason {
		r.t.Errorf("job %d should have one pending reason, %d; its proposals are %+v", id, reason, reasons)
	}
	return r
}

// Defers asserts that the policy defers the job with a reason that contains the text.
func (r *Result) Defers(id uint64, text string) *Result {
	r.t.Helper()
	for _, skip := range r.of(abi.Skip, id) {
		if skip.Reason == abi.BecausePolicy && strings.Contains(r.Plan.ReasonOf(skip), text) {
			return r
		}
	}
	r.t.Errorf("job %d is not deferred with %q; the plan's reasons are %q", id, text, r.Plan.Reasons)
	return r
}

// Reserves asserts that the job has a backfill reservation on these nodes, starting after this duration.
func (r *Result) Reserves(id uint64, after time.Duration, nodes ...uint32) *Result {
	r.t.Helper()
	found := r.of(abi.Reserve, id)
	if len(found) != 1 {
		r.t.Errorf("job %d has %d reservations, not one", id, len(found))
		return r
	}
	at, on := found[0].At, r.Plan.NodesOf(found[0])
	if at != r.Picture.Now+after.Milliseconds() || !slices.Equal(sorted(on), sorted(nodes)) {
		r.t.Errorf("job %d is reserved nodes %d after %v, not %d after %v",
			id, on, time.Duration(at-r.Picture.Now)*time.Millisecond, nodes, after)
	}
	return r
}

// Preempts asserts that the job preempts these running jobs, in any order, to start on these nodes.
func (r *Result) Preempts(id uint64, victims []uint64, nodes ...uint32) *Result {
	r.t.Helper()
	found := r.of(abi.Preempt, id)
	if len(found) != 1 {
		r.t.Errorf("job %d has %d preemption proposals, expected one", id, len(found))
		return r
	}
	var got []uint64
	for _, row := range r.Plan.VictimsOf(found[0]) {
		got = append(got, r.Picture.Running.Job[row])
	}
	slices.Sort(got)
	if on := r.Plan.NodesOf(found[0]); !slices.Equal(got, victims) || !slices.Equal(sorted(on), sorted(nodes)) {
		r.t.Errorf("jobs %d are preempted for job %d on nodes %d, expected jobs %d on nodes %d", got, id, on, victims, nodes)
	}
	return r
}

func (r *Result) of(kind abi.ProposalKind, id uint64) []abi.Proposal {
	return slices.DeleteFunc(r.proposals(kind), func(p abi.Proposal) bool { return r.Picture.Jobs.ID[p.Job] != id })
}

func (r *Result) proposals(kind abi.ProposalKind) []abi.Proposal {
	return slices.DeleteFunc(slices.Clone(r.Plan.Proposals), func(p abi.Proposal) bool { return p.Kind != kind })
}

func sorted(nodes []uint32) []uint32 { return slices.Sorted(slices.Values(nodes)) }
