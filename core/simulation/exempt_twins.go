package simulation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A job cannot carry an exemption. So an exempt job is submitted to a twin of its partition, which has the same nodes,
// priority and preemption, fewer limits, and a cluster.Waiver for those of QOS and accounts. Each side makes its twins
// from its own specification.

// twinKey is a submitted key, with the part of an exemption that selects its twin.
type twinKey struct {
	cluster.Key
	exemption exemption
}

const (
	twinSuffix     = "-exempt"
	wideTwinSuffix = "-exempt-all" // with fromAllLimits

	// allNodesPartition takes the jobs that are exempt from their nodes.
	allNodesPartition = "all-nodes" + twinSuffix
)

func twinKeyOf(r *Request, offset int, e exemption) twinKey {
	return twinKey{Key: r.recordedKey(offset), exemption: e & (fromLimits | fromAllLimits | fromNodes)}
}

func (x *exemptions) requireTwins(r *Request, e exemption) {
	for offset := range r.Parts {
		if key := twinKeyOf(r, offset, e); key.exemption != 0 {
			x.twins[key] = true
		}
	}
}

func compareTwinKeys(a, b twinKey) int {
	return cmp.Or(
		cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.QOS, b.QOS), cmp.Compare(a.Account, b.Account),
		cmp.Compare(a.User, b.User), cmp.Compare(a.exemption, b.exemption),
	)
}

// twins are those of one side.
type twins struct {
	submitAs  map[twinKey]cluster.Key
	originals originals
	isWide    map[string]bool // by the name of each twin

	waived *cluster.Rules // the rules that have their waivers
}

// addTwins returns a specification with the twins.
func (x *exemptions) addTwins(spec core.ClusterSpec) (core.ClusterSpec, twins) {
	e := newSpecEditor(spec)
	added := twins{submitAs: map[twinKey]cluster.Key{}, originals: originals{}, isWide: map[string]bool{}}
	for _, twin := range slices.SortedFunc(maps.Keys(x.twins), compareTwinKeys) {
		recorded := assigned(e.before, twin.Key)
		key, isWide := recorded, twin.exemption&(fromAllLimits|fromNodes) != 0
		if p := partitionOf(&e.spec, recorded.Partition); p == nil && partitionOf(x.baseline.Spec(), recorded.Partition) != nil {
			continue // this side has removed the partition, and refuses its jobs
		}
		if twin.exemption&fromNodes != 0 {
			key.Partition = e.addAllNodesPartition()
		} else {
			key.Partition = twinName(recorded.Partition, isWide)
			added.originals[key.Partition] = recorded.Partition
			e.addPartitionTwin(recorded.Partition, key.Partition, x.baseline.Spec(), x.liftedIn(isWide))
		}
		e.copyMembership(recorded, key)
		added.submitAs[twin], added.isWide[key.Partition] = key, isWide
	}
	e.spec.Normalize()
	return e.spec, added
}

func twinName(partition string, isWide bool) string {
	suffix := twinSuffix
	if isWide {
		suffix = wideTwinSuffix
	}
	if !isValidName(partition + suffix) {
		return "other" + suffix
	}
	return partition + suffix
}

// liftedIn returns the kinds of limits that a twin lacks.
func (x *exemptions) liftedIn(isWide bool) map[bound]bool {
	if isWide {
		return x.bounds
	}
	return x.lifted
}

func (e *specEditor) addAllNodesPartition() string {
	if partitionOf(&e.spec, allNodesPartition) == nil {
		twin := core.Partition{Name: allNodesPartition}
		twin.Jobs.DefaultMemory = core.MemoryRule{PerCPU: 1}
		twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
		e.spec.Partitions = append(e.spec.Partitions, twin)
	}
	return allNodesPartition
}

func (e *specEditor) addPartitionTwin(of, name string, baseline *core.ClusterSpec, lifted map[bound]bool) {
	if partitionOf(&e.spec, name) != nil {
		return
	}
	twin := withMaxMemory(&e.spec, partitionOf(&e.spec, of))
	twin.Jobs.DefaultMemory = e.spec.JobRulesOf(&twin).DefaultMemory
	twin.Name, twin.Default = name, false
	twin.TimeLimit, twin.MemPerCPU = 0, 0
	lift(&twin, withMaxMemory(baseline, partitionOf(baseline, of)), partitionBounds, ofPartition, lifted)
	var none core.MemoryRule
	if inherited := e.spec.Jobs.MaxMemory; twin.Jobs.MaxMemory == none && inherited != none {
		twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
		if twin.Jobs.DefaultMemory == none || twin.Jobs.DefaultMemory.All { // the maximum would be the default
			twin.Jobs.DefaultMemory = inherited
		}
	}
	e.spec.Partitions = append(e.spec.Partitions, twin)
}

// copyMembership gives a twin the membership that applies only in the recorded partition.
func (e *specEditor) copyMembership(recorded, twin cluster.Key) {
	original, present := e.before.Membership(recorded), e.membership(twin)
	if original == nil || original.Partition == "" || (present != nil && present.Partition != "") {
		return
	}
	copied, user := *original, &e.spec.Users[e.users[recorded.User]]
	copied.Partition = twin.Partition
	user.Accounts = append(user.Accounts, copied)
}

// waiveLimits gives the state's rules the waivers of the twins, unless they have them.
func (s *simulation) waiveLimits() {
	rules := s.store.View().Rules()
	if len(s.twins.isWide) == 0 || rules == s.twins.waived {
		return
	}
	x, waivers := s.workload.exemptions, map[string]cluster.Waiver{}
	byWidth := map[bool]*cluster.Rules{}
	for name, isWide := range s.twins.isWide {
		if byWidth[isWide] == nil {
			byWidth[isWide] = cluster.New(withoutLimits(*rules.Spec(), x.baseline, x.liftedIn(isWide), s.twins.originals))
		}
		waivers[name] = cluster.Waiver{Original: s.twins.originals[name], Limits: byWidth[isWide], Allowances: isWide}
	}
	rules.Waive(waivers)
	s.twins.waived = rules
}

// applyExemption changes a copy of a request's part, and its terms, as the request's exemption says.
func (s *simulation) applyExemption(a *arrival, offset int, spec *core.JobSpec, terms *core.Terms) {
	if key, replaced := s.twins.submitAs[twinKeyOf(a.request, offset, a.exemption)]; replaced {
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
