package activation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// partitionsLife is how long partition summaries are cached: counting nodes takes longer than calling the rules.
const partitionsLife = time.Second

// candidate is a job on its way through the admission rules.
type candidate struct {
	user   string
	job    *core.Submission
	given  []string    // see abi.Submission.Given
	update *abi.Update // nil for a new job

	readsHints bool  // a rule's answer depended on the job's hints
	fault      error // of the last rule that was called
}

// admissionRequest builds the parts of a request that all calls of one review share.
func (r *Registry) admissionRequest(view *state.View, c *candidate, inputs []string) *abi.AdmissionRequest {
	request := plugin.AdmissionContext(&c.job.Spec, inputs, r.clock())
	request.User, request.Update, request.Partitions = c.user, c.update, r.partitions(view)
	byUser := core.JobSpec{User: c.job.Spec.User}
	byAccount := core.JobSpec{User: byUser.User, Account: c.job.Spec.Account, Partition: c.job.Spec.Partition}
	view.Rules().Assign(&byUser)
	view.Rules().Assign(&byAccount)
	request.DefaultAccount, request.DefaultQOS = byUser.Account, byAccount.QOS
	if rules := view.Rules(); slices.Contains(inputs, abi.InputSubmitted) {
		request.Options = plugin.WrittenOptions(c.job)
		request.AllowedQOS = rules.Inherit(byAccount.Account, rules.Membership(cluster.KeyOf(&byAccount))).QOS
	}
	if slices.Contains(inputs, abi.InputAccess) {
		addAccess(request, view.Rules().Spec(), r.clock())
	}
	return request
}

func addAccess(request *abi.AdmissionRequest, spec *core.ClusterSpec, now time.Time) {
	request.Partitions = slices.Clone(request.Partitions)
	for i, p := range spec.Partitions {
		request.Partitions[i].Allow, request.Partitions[i].Deny = new(abi.Access(p.Allow)), new(abi.Access(p.Deny))
	}
	for _, reserved := range spec.Reservations {
		reserved = reserved.At(now)
		request.Reservations = append(request.Reservations, abi.Reservation{
			Name: reserved.Name, Start: reserved.Start.UnixMilli(), End: reserved.End.UnixMilli(), NodeList: reserved.Nodes,
			Users: reserved.Users, Accounts: reserved.Accounts, Maintenance: reserved.Maintenance,
		})
	}
}

// partitions returns a summary of each partition, in the specification's order. The result is shared.
func (r *Registry) partitions(view *state.View) []abi.Partition {
	spec := view.Rules().Spec()
	r.mu.Lock()
	if r.countedFor == spec && r.clock().Sub(r.countedAt) < partitionsLife {
		defer r.mu.Unlock()
		return r.counted
	}
	r.mu.Unlock()
	counted := make([]abi.Partition, len(spec.Partitions))
	for i := range counted {
		counted[i] = summarizePartition(view, &spec.Partitions[i])
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counted, r.countedFor, r.countedAt = counted, spec, r.clock()
	return counted
}

func summarizePartition(view *state.View, p *core.Partition) abi.Partition {
	rules := view.Rules().Spec().JobRulesOf(p)
	to := abi.Partition{
		Name: p.Name, Default: p.Name == view.Rules().Default().Name, State: cmp.Or(p.State, core.PartitionUp),
		MaxTimeSeconds:     uint64(time.Duration(p.MaxTime) / time.Second),
		DefaultTimeSeconds: uint64(time.Duration(p.TimeLimit) / time.Second),
		MinNodes:           p.MinNodes, MaxNodes: p.MaxNodes,
		DefaultMemPerCPU: rules.DefaultMemory.PerCPU, DefaultMemPerNode: rules.DefaultMemory.PerNode,
		MaxMemPerCPU: rules.MaxMemory.PerCPU, MaxMemPerNode: rules.MaxMemory.PerNode,
		JobsPerCPU: rules.Oversubscribe.Jobs, ForceOversubscribe: rules.Oversubscribe.Force,
		Tier: p.Tier, Priority: p.Priority, QOS: p.QOS, NodeList: p.Nodes, MaxCPUsPerNode: p.MaxCPUsPerNode,
	}
	partition, err := view.Rules().Partition(p.Name)
	if err != nil {
		return to
	}
	for node := range view.Nodes() {
		if !view.Rules().Has(partition, node) {
			continue
		}
		to.Nodes++
		if node.Schedulable() {
			to.InService++
		}
		to.TotalCPUs += uint64(node.Capacity.CPUs)
		to.CPUs = max(to.CPUs, node.Capacity.CPUs)
		to.Memory = max(to.Memory, node.Capacity.MemoryMiB)
		to.Gres = string(maxGres(core.Gres(to.Gres), node.Capacity.Gres))
	}
	return to
}

// maxGres returns the larger count of each resource.
func maxGres(a, b core.Gres) core.Gres {
	if a == b {
		return a
	}
	return a.Plus(b.Minus(a))
}
