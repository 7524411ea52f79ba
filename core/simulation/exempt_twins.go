package simulation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// The state machine knows no exemptions. So an exempt job is submitted to a twin of its partition, QOS or account, which has
// the same nodes, priority and preemption, and fewer limits. Each side makes its twins from its own specification.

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

// twinEditor adds the twins to a specification.
type twinEditor struct {
	*specEditor
	x         *exemptions
	originals originals
}

// addTwins returns a specification with the twins, the key under which each exempt job is submitted, and the twins' names.
func (x *exemptions) addTwins(spec core.ClusterSpec) (core.ClusterSpec, map[twinKey]cluster.Key, originals) {
	e := &twinEditor{specEditor: newSpecEditor(spec), x: x, originals: originals{}}
	submitAs := map[twinKey]cluster.Key{}
	for _, twin := range slices.SortedFunc(maps.Keys(x.twins), compareTwinKeys) {
		recorded := assigned(e.before, twin.Key)
		key := recorded
		if twin.exemption&fromNodes != 0 {
			key.Partition = e.addAllNodesPartition()
		} else if twin.exemption&fromPartition != 0 {
			key.Partition = e.addPartitionTwin(key.Partition)
		}
		if twin.exemption&fromQOS != 0 && len(e.spec.QOS) > 0 {
			key.QOS = e.addQOSTwin(key.QOS)
		}
		if twin.exemption&fromAccount != 0 && len(e.spec.Accounts) > 0 {
			key.Account = e.addAccountTwin(key.Account)
			e.addMembershipTwin(recorded, key)
		}
		if twin.exemption&fromQOS != 0 {
			e.allowQOS(key)
		}
		submitAs[twin] = key
	}
	e.extendAccessLists()
	e.spec.Normalize()
	return e.spec, submitAs, e.originals
}

// nameTwin returns the name of an original's twin, and notes it.
func (e *twinEditor) nameTwin(of string) string {
	name := twinName(of)
	if _, known := e.originals[name]; !known {
		e.originals[name] = of
	}
	return name
}

func (e *twinEditor) addAllNodesPartition() string {
	if partitionOf(&e.spec, allNodesPartition) == nil {
		twin := core.Partition{Name: allNodesPartition}
		twin.Jobs.DefaultMemory = core.MemoryRule{PerCPU: 1}
		twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
		e.spec.Partitions = append(e.spec.Partitions, twin)
	}
	return allNodesPartition
}

func (e *twinEditor) addPartitionTwin(of string) string {
	name := e.nameTwin(of)
	if partitionOf(&e.spec, name) != nil {
		return name
	}
	twin := withMaxMemory(&e.spec, partitionOf(&e.spec, of))
	twin.Jobs.DefaultMemory = e.spec.JobRulesOf(&twin).DefaultMemory
	twin.Name, twin.Default = name, false
	twin.State, twin.Alternate = "", ""
	twin.TimeLimit, twin.MemPerCPU = 0, 0
	baseline := e.x.baseline.Spec()
	lift(&twin, withMaxMemory(baseline, partitionOf(baseline, of)), partitionBounds, fromPartition, e.x.lifted)
	if twin.Jobs.MaxMemory == (core.MemoryRule{}) { // it would inherit the cluster's
		twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
		twin.Jobs.DefaultMemory = cmp.Or(twin.Jobs.DefaultMemory, core.MemoryRule{PerCPU: 1}) // otherwise the maximum is the default
	}
	e.spec.Partitions = append(e.spec.Partitions, twin)
	return name
}

func (e *twinEditor) addQOSTwin(of string) string {
	name := e.nameTwin(of)
	if qosOf(&e.spec, name) != nil {
		return name
	}
	twin := *cmp.Or(qosOf(&e.spec, of), &core.QOS{})
	baseline := cmp.Or(qosOf(e.x.baseline.Spec(), of), &core.QOS{})
	twin.Name = name
	twin.RequiresReservation = twin.RequiresReservation && !baseline.RequiresReservation
	lift(&twin.Limits, baseline.Limits, limitBounds, fromQOS, e.x.lifted)
	e.spec.QOS = append(e.spec.QOS, twin)
	for i := range e.spec.QOS {
		if q := &e.spec.QOS[i]; slices.Contains(q.Preempts, of) {
			q.Preempts = append(slices.Clip(q.Preempts), name)
		}
	}
	return name
}

// addAccountTwin also adds twins of the parents, whose limits would bind it.
func (e *twinEditor) addAccountTwin(of string) string {
	twin := core.Account{Name: e.nameTwin(of)}
	original := e.before.Account(of)
	if original != nil && !e.hasAccount(twin.Name) {
		twin.Shares, twin.Limits = original.Shares, original.Limits
		if baseline := e.x.baseline.Account(of); baseline != nil {
			lift(&twin.Limits, baseline.Limits, limitBounds, fromAccount, e.x.lifted)
		}
		if original.Parent != "" && twinName(original.Parent) != twin.Name {
			twin.Parent = e.addAccountTwin(original.Parent)
		}
	}
	e.addAccount(twin)
	return twin.Name
}

// addMembershipTwin makes a user a member of an account's twin, with the limits of the recorded membership.
func (e *twinEditor) addMembershipTwin(recorded, key cluster.Key) {
	if e.membership(key) != nil {
		return
	}
	e.addMembership(key)
	twin, original := e.membership(key), e.before.Membership(recorded)
	if twin == nil || original == nil {
		return
	}
	twin.Limits = original.Limits
	if baseline := e.x.baseline.Membership(recorded); baseline != nil {
		lift(&twin.Limits, baseline.Limits, limitBounds, fromAccount, e.x.lifted)
	}
}

// extendAccessLists has the partitions allow and deny the twins of the accounts and QOS that they name.
func (e *twinEditor) extendAccessLists() {
	withTwins := func(names []string, exists func(string) bool) []string {
		for _, name := range names {
			if twin := name + twinSuffix; e.originals[twin] == name && exists(twin) {
				names = append(slices.Clip(names), twin)
			}
		}
		return names
	}
	hasQOS := func(name string) bool { return qosOf(&e.spec, name) != nil }
	for i := range e.spec.Partitions {
		for _, list := range []*core.Access{&e.spec.Partitions[i].Allow, &e.spec.Partitions[i].Deny} {
			list.Accounts = withTwins(list.Accounts, e.hasAccount)
			list.QOS = withTwins(list.QOS, hasQOS)
		}
	}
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
