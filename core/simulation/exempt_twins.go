package simulation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A job cannot carry an exemption. So an exempt job is submitted to a twin of its partition, which has the same nodes,
// priority and preemption, fewer limits, and a cluster.Waiver for those of QOS and accounts. Each side makes its twins
// from its own specification.

// twin describes a copy of a partition.
type twin struct {
	of       string
	isWide   bool // for fromAllLimits
	keepsOwn bool // it has all limits of the partition itself, because its jobs did not run there
}

// allNodesPartition takes the jobs that are exempt from their nodes.
const allNodesPartition = "all-nodes-exempt"

func (t twin) name() string {
	suffix := "-exempt"
	if t.keepsOwn {
		suffix = "-waived"
	}
	if t.isWide {
		suffix += "-all"
	}
	if name := t.of + suffix; isValidName(name) {
		return name
	}
	return fmt.Sprintf("p%.6x%s", sha256.Sum256([]byte(t.of)), suffix)
}

// twinKey is a submitted key, with the part of an exemption that selects its twins.
type twinKey struct {
	cluster.Key
	exemption exemption
}

const needsTwins = fromLimits | fromAllLimits | fromNodes

func (x *exemptions) requireTwins(r *Request, e exemption) {
	if e&needsTwins == 0 {
		return
	}
	for offset := range r.Parts {
		x.twins[twinKey{Key: r.recordedKey(offset), exemption: e & needsTwins}] = true
	}
}

// twins are those of one side.
type twins struct {
	all       map[string]twin // by name
	originals originals

	waived *cluster.Rules // the rules that have their waivers
}

// of returns the name of a twin, or that of the partition if this side has removed it.
func (t *twins) of(wanted twin) string {
	if _, found := t.all[wanted.name()]; found {
		return wanted.name()
	}
	return wanted.of
}

// addTwins returns a specification with the twins. Every partition gets one, since a list, a rule or an alternate may
// take an exempt job there.
func (x *exemptions) addTwins(spec core.ClusterSpec) (core.ClusterSpec, twins) {
	e := newSpecEditor(spec)
	added := twins{all: map[string]twin{}, originals: originals{}}
	users := map[string]bool{}
	for key := range x.twins {
		users[key.User] = true
		if key.exemption&fromNodes != 0 {
			added.all[allNodesPartition] = twin{isWide: true}
			continue
		}
		recorded := assigned(e.before, key.Key).Partition
		for _, p := range e.before.Spec().Partitions {
			t := twin{of: p.Name, isWide: key.exemption&fromAllLimits != 0, keepsOwn: true}
			added.all[t.name()] = t
			if p.Name == recorded {
				t.keepsOwn = false
				added.all[t.name()] = t
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(added.all)) {
		if name == allNodesPartition {
			e.addAllNodesPartition()
			continue
		}
		t := added.all[name]
		added.originals[name] = t.of
		e.addPartitionTwin(t, x)
		e.copyMemberships(users, t)
	}
	e.spec.Normalize()
	return e.spec, added
}

// liftedIn returns the kinds of limits that a twin lacks.
func (x *exemptions) liftedIn(isWide bool) map[bound]bool {
	if isWide {
		return x.bounds
	}
	return x.lifted
}

func (e *specEditor) addAllNodesPartition() {
	all := core.Partition{Name: allNodesPartition}
	all.Jobs.DefaultMemory = core.MemoryRule{PerCPU: 1}
	all.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
	e.spec.Partitions = append(e.spec.Partitions, all)
}

func (e *specEditor) addPartitionTwin(t twin, x *exemptions) {
	copied := *partitionOf(&e.spec, t.of)
	copied.Name, copied.Default = t.name(), false
	if copied.Alternate != "" {
		copied.Alternate = twin{of: copied.Alternate, isWide: t.isWide, keepsOwn: true}.name()
	}
	if !t.keepsOwn {
		copied = e.withoutOwnLimits(copied, withMaxMemory(x.baseline.Spec(), partitionOf(x.baseline.Spec(), t.of)), x.liftedIn(t.isWide))
	}
	e.spec.Partitions = append(e.spec.Partitions, copied)
}

// withoutOwnLimits returns a partition without the lifted bounds, and without its default time limit.
func (e *specEditor) withoutOwnLimits(p, baseline core.Partition, lifted map[bound]bool) core.Partition {
	twin := withMaxMemory(&e.spec, &p)
	twin.Jobs.DefaultMemory = e.spec.JobRulesOf(&twin).DefaultMemory
	twin.TimeLimit, twin.MemPerCPU = 0, 0
	lift(&twin, baseline, partitionBounds, ofPartition, lifted)
	var none core.MemoryRule
	if inherited := e.spec.Jobs.MaxMemory; twin.Jobs.MaxMemory == none && inherited != none {
		twin.Jobs.MaxMemory = core.MemoryRule{PerNode: core.MaxMemoryMiB}
		if twin.Jobs.DefaultMemory == none || twin.Jobs.DefaultMemory.All { // the maximum would be the default
			twin.Jobs.DefaultMemory = inherited
		}
	}
	return twin
}

// copyMemberships gives a twin the memberships of some users that apply only in its original.
func (e *specEditor) copyMemberships(users map[string]bool, t twin) {
	for name := range users {
		at, found := e.users[name]
		if !found {
			continue
		}
		user := &e.spec.Users[at]
		for _, membership := range user.Accounts {
			if membership.Partition == t.of {
				membership.Partition = t.name()
				user.Accounts = append(slices.Clip(user.Accounts), membership)
			}
		}
	}
}

// waiveLimits gives the state's rules the waivers of the twins, unless they have them.
func (s *simulation) waiveLimits() {
	rules := s.store.View().Rules()
	if len(s.twins.all) == 0 || rules == s.twins.waived {
		return
	}
	x, waivers := s.workload.exemptions, map[string]cluster.Waiver{}
	narrow := cluster.New(withoutLimits(*rules.Spec(), x.baseline, x.lifted, s.twins.originals))
	wide := cluster.New(withoutLimits(*rules.Spec(), x.baseline, x.bounds, s.twins.originals))
	for name, t := range s.twins.all {
		waiver := cluster.Waiver{Original: t.of, Limits: narrow}
		if t.isWide {
			waiver.Limits, waiver.Allowances = wide, true
		}
		waivers[name] = waiver
	}
	rules.Waive(waivers)
	s.twins.waived = rules
}

// partitionFor returns the partition that a part of a request uses in place of a given one.
func (s *simulation) partitionFor(a *arrival, offset int, partition string) string {
	switch {
	case a.exemption&needsTwins == 0:
		return partition
	case a.exemption&fromNodes != 0:
		return allNodesPartition
	}
	recorded := assigned(s.store.View().Rules(), a.request.recordedKey(offset)).Partition
	wanted := twin{of: cmp.Or(partition, recorded), isWide: a.exemption&fromAllLimits != 0}
	wanted.keepsOwn = wanted.of != recorded
	return s.twins.of(wanted)
}

// replacePartitions changes each partition of a job. terms are its own.
func replacePartitions(spec *core.JobSpec, terms *core.Terms, replace func(string) string) {
	spec.Partition = replace(spec.Partition)
	if terms.Partitions == "" {
		return
	}
	names := strings.Split(terms.Partitions, ",")
	for i := range names {
		names[i] = replace(names[i])
	}
	terms.Partitions = strings.Join(names, ",")
}

// applyExemption changes a copy of a request's part, and its terms, as the request's exemption says.
func (s *simulation) applyExemption(a *arrival, offset int, spec *core.JobSpec, terms *core.Terms) {
	if a.exemption&(fromList|fromNodes) != 0 {
		spec.Partition, terms.Partitions = a.request.recordedKey(offset).Partition, ""
	}
	if a.exemption&needsTwins != 0 {
		recorded := assigned(s.store.View().Rules(), a.request.recordedKey(offset))
		spec.QOS, spec.Account = recorded.QOS, recorded.Account
		replacePartitions(spec, terms, func(name string) string { return s.partitionFor(a, offset, name) })
	}
	if a.exemption&(fromRules|fromNodes) != 0 {
		terms.End = time.Time{}
	}
	if a.exemption&(fromConstraints|fromNodes) != 0 {
		terms.Constraint, terms.Prefer = "", ""
		terms.NodeList, terms.Exclude = "", ""
		terms.TmpMiB = 0
	}
	if a.exemption&(fromLicenses|fromNodes) != 0 {
		terms.Licenses = ""
	}
	if a.exemption&fromNodes != 0 {
		terms.Reservation, terms.CPUsPerNode = "", 0
		terms.Layout = core.CPULayout{}
	}
}
