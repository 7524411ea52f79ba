package simulation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/abi"
)

// The state machine knows no exemptions. So an exempt job is submitted to a twin of its partition, QOS or account, which has
// the same nodes, priority and preemption, and no limits. Each side makes its twins from its own specification.

// twinKey is a submitted key, and which of its names are replaced.
type twinKey struct {
	cluster.Key
	exemption exemption
}

const (
	twinSuffix = "-exempt"

	// allNodesPartition takes the jobs that are exempt from their nodes.
	allNodesPartition = "all-nodes" + twinSuffix
)

func twinKeyOf(r *Request, offset int, e exemption) twinKey {
	return twinKey{Key: r.recordedKey(offset), exemption: e & (fromLimits | fromNodes)}
}

func (x *exemptions) requireTwins(r *Request, e exemption) {
	for offset := range r.Parts {
		if key := twinKeyOf(r, offset, e); key.exemption != 0 {
			x.twins[key] = true
		}
	}
}

// twinName returns the name of a partition's, a QOS's or an account's twin.
func twinName(name string) string {
	if name == "" || !isValidName(name+twinSuffix) {
		return "other" + twinSuffix
	}
	return name + twinSuffix
}

func compareTwinKeys(a, b twinKey) int {
	return cmp.Or(
		cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.QOS, b.QOS), cmp.Compare(a.Account, b.Account),
		cmp.Compare(a.User, b.User), cmp.Compare(a.exemption, b.exemption),
	)
}

// addTwins returns a specification with the twins, and the key under which each exempt job is submitted.
func (x *exemptions) addTwins(spec core.ClusterSpec) (core.ClusterSpec, map[twinKey]cluster.Key) {
	e, submitAs := newSpecEditor(spec), map[twinKey]cluster.Key{}
	for _, twin := range slices.SortedFunc(maps.Keys(x.twins), compareTwinKeys) {
		key := assigned(e.before, twin.Key)
		if twin.exemption&fromNodes != 0 {
			key.Partition = e.addPartitionTwin("", allNodesPartition)
		} else if twin.exemption&fromPartition != 0 {
			key.Partition = e.addPartitionTwin(key.Partition, twinName(key.Partition))
		}
		if twin.exemption&fromQOS != 0 && len(e.spec.QOS) > 0 {
			key.QOS = e.addQOSTwin(key.QOS)
		}
		if twin.exemption&fromAccount != 0 && len(e.spec.Accounts) > 0 {
			key.Account = e.addAccountTwin(key.Account)
			e.addMembership(key)
		}
		if twin.exemption&fromQOS != 0 {
			e.allowQOS(key)
		}
		submitAs[twin] = key
	}
	e.spec.Normalize()
	return e.spec, submitAs
}

func (e *specEditor) addPartitionTwin(of, name string) string {
	if partitionOf(&e.spec, name) != nil {
		return name
	}
	original := cmp.Or(partitionOf(&e.spec, of), &core.Partition{})
	twin := core.Partition{
		Name: name, Nodes: original.Nodes, Select: original.Select, Topology: original.Topology,
		Tier: original.Tier, Priority: original.Priority, Preempt: original.Preempt, PreemptPeers: original.PreemptPeers,
		Jobs: original.Jobs, Billing: original.Billing,
	}
	twin.Jobs.DefaultMemory = e.spec.JobRulesOf(original).DefaultMemory
	if twin.Jobs.DefaultMemory == (core.MemoryRule{}) || name == allNodesPartition {
		twin.Jobs.DefaultMemory = core.MemoryRule{PerCPU: 1} // otherwise the maximum is also the default
	}
	twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
	e.spec.Partitions = append(e.spec.Partitions, twin)
	return name
}

func (e *specEditor) addQOSTwin(of string) string {
	name := twinName(of)
	if qosOf(&e.spec, name) != nil {
		return name
	}
	twin := *cmp.Or(qosOf(&e.spec, of), &core.QOS{})
	twin.Name, twin.Limits, twin.RequiresReservation = name, core.Limits{}, false
	e.spec.QOS = append(e.spec.QOS, twin)
	for i := range e.spec.QOS {
		if q := &e.spec.QOS[i]; slices.Contains(q.Preempts, of) {
			q.Preempts = append(slices.Clip(q.Preempts), name)
		}
	}
	return name
}

// addAccountTwin adds one below the root, because the limits of all parents would bind it.
func (e *specEditor) addAccountTwin(of string) string {
	twin := core.Account{Name: twinName(of)}
	if original := e.before.Account(of); original != nil {
		twin.Shares = original.Shares
	}
	e.addAccount(twin)
	return twin.Name
}

// applyExemption changes a copy of a request's part, and its terms, as the request's exemption says.
func (s *simulation) applyExemption(a *arrival, offset int, spec *core.JobSpec, terms *core.Terms) {
	if key, replaced := s.submitAs[twinKeyOf(a.request, offset, a.exemption)]; replaced {
		spec.Partition, spec.QOS, spec.Account = key.Partition, key.QOS, key.Account
		terms.Partitions = ""
	}
	if a.exemption&(fromRules|fromNodes) != 0 {
		terms.End = time.Time{}
	}
	if a.exemption&fromNodes != 0 {
		terms.Constraint, terms.Prefer = "", ""
		terms.NodeList, terms.Exclude = "", ""
		terms.Reservation, terms.Licenses = "", ""
		terms.TmpMiB, terms.CPUsPerNode = 0, 0
		terms.Layout = core.CPULayout{}
	}
}

// twinsBills returns the earlier usage of the accounts that have twins, as that of the twins.
func (s *simulation) twinsBills() (bills []core.ImportedBill) {
	for _, bill := range s.workload.Usage.Bills {
		bill.Account += twinSuffix
		if len(s.submitAs) > 0 && s.store.View().Rules().Account(bill.Account) != nil {
			bills = append(bills, bill)
		}
	}
	return bills
}

// releaseExempt removes from the answer of one of the baseline's rules the jobs that are exempt from it.
func (s *simulation) releaseExempt(rule string, answer *abi.GateAnswer) {
	if x := s.workload.exemptions; x == nil || !slices.Contains(x.rules, rule) {
		return
	}
	isExempt := func(id uint64) bool {
		a := s.arrivalOf(core.JobID(id))
		return a != nil && a.exemption&fromRules != 0
	}
	for i := range answer.Deferred {
		answer.Deferred[i].Jobs = slices.DeleteFunc(answer.Deferred[i].Jobs, isExempt)
	}
	for i := range answer.Excluded {
		answer.Excluded[i].Jobs = slices.DeleteFunc(answer.Excluded[i].Jobs, isExempt)
	}
}
