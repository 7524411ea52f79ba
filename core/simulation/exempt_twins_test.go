package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestTwinsHaveValidAndDistinctNames(t *testing.T) {
	long := strings.Repeat("p", 63)
	for isValidName(long + "p") {
		long += "p"
	}
	names := map[string]bool{}
	for _, tw := range []twin{{of: long}, {of: long[1:]}, {of: long, isWide: true}, {of: long, keepsOwn: true}} {
		expect(t, tw.name()+" is valid", isValidName(tw.name()), true)
		names[tw.name()] = true
	}
	expect(t, "the distinct names", len(names), 4)
}

func TestEachPartitionGetsATwin(t *testing.T) {
	spec := mainPartition(`max_time = "24h"`, "max_nodes = 1", `alternate = "other"`) +
		`partition "other" { max_time = "1h" }`
	main := core.Partition{Name: "main", Default: true, MaxTime: core.Duration(day), MaxNodes: 1, Alternate: "other"}
	other := core.Partition{Name: "other", MaxTime: core.Duration(hour)}
	copyOf := func(p core.Partition, name, alternate string) core.Partition {
		p.Name, p.Default, p.Alternate = name, false, alternate
		return p
	}
	allNodes := core.Partition{Name: allNodesPartition}
	allNodes.Jobs.DefaultMemory.PerCPU, allNodes.Jobs.MaxMemory.PerNode = 1, core.MaxMemoryMiB
	for name, c := range map[string]struct {
		exemption exemption
		want      []core.Partition
	}{
		"no limits": {exemption: fromConstraints, want: []core.Partition{main, other}},
		"some limits": {exemption: fromLimits, want: []core.Partition{
			main,
			{Name: "main-exempt", MaxNodes: 1, Alternate: "other-waived"},
			copyOf(main, "main-waived", "other-waived"),
			other,
			copyOf(other, "other-waived", ""),
		}},
		"all limits": {exemption: fromAllLimits, want: []core.Partition{
			main,
			{Name: "main-exempt-all", Alternate: "other-waived-all"},
			copyOf(main, "main-waived-all", "other-waived-all"),
			other,
			copyOf(other, "other-waived-all", ""),
		}},
		"nodes": {exemption: fromNodes, want: []core.Partition{allNodes, main, other}},
	} {
		w := workloadOf(testJob{})
		x := exemptionsOf(t, w, spec)
		x.lifted = boundsOf(specOf(t, mainPartition(`max_time = "24h"`)))
		x.grant(0, &w.Requests[0], c.exemption)
		got, _ := x.addTwins(*specOf(t, spec))
		expect(t, name, got.Partitions, c.want, equateEmpty)
	}
}

func TestTwinLosesEachLimitOfItsPartition(t *testing.T) {
	some := []string{"some"}
	access := core.Access{Accounts: some, Users: some, QOS: some, Groups: some}
	limited := core.Partition{
		Name: "main", Tier: 2, MaxTime: 2, TimeLimit: 1, MinNodes: 1, MaxNodes: 2, MaxCPUsPerNode: 3,
		QOS:                 "q",
		RequiresReservation: true, Allow: access, Deny: access, Jobs: core.JobRules{MaxMemory: core.MemoryRule{PerNode: 9}},
	}
	spec := core.ClusterSpec{Partitions: []core.Partition{limited}}
	got := (&specEditor{spec: spec}).withoutOwnLimits(limited, limited, boundsOf(&spec))
	expect(t, "the twin", got, core.Partition{Name: "main", Tier: 2, QOS: "q"})
}

func TestTwinLosesTheClustersMemoryLimitButKeepsItsDefault(t *testing.T) {
	most, unlimited := core.MemoryRule{PerNode: 1000}, core.MemoryRule{PerNode: core.MaxMemoryMiB}
	for name, c := range map[string]struct {
		cluster   core.JobRules
		partition core.Partition
		isKept    bool
		want      core.JobRules
	}{
		"no default": {
			cluster: core.JobRules{MaxMemory: most},
			want:    core.JobRules{MaxMemory: unlimited, DefaultMemory: most},
		},
		"all by default": {
			cluster: core.JobRules{MaxMemory: most, DefaultMemory: core.MemoryRule{All: true}},
			want:    core.JobRules{MaxMemory: unlimited, DefaultMemory: most},
		},
		"own default": {
			cluster:   core.JobRules{MaxMemory: most},
			partition: core.Partition{MemPerCPU: 10},
			want:      core.JobRules{MaxMemory: unlimited, DefaultMemory: core.MemoryRule{PerCPU: 10}},
		},
		"not lifted": {cluster: core.JobRules{MaxMemory: most}, isKept: true, want: core.JobRules{MaxMemory: most}},
	} {
		spec := core.ClusterSpec{Jobs: c.cluster, Partitions: []core.Partition{c.partition}}
		lifted := boundsOf(&spec)
		if c.isKept {
			lifted = nil
		}
		got := (&specEditor{spec: spec}).withoutOwnLimits(c.partition, withMaxMemory(&spec, &c.partition), lifted)
		expect(t, name, got, core.Partition{Jobs: c.want})
	}
}

func TestTwinKeepsALimitThatItsBaselineLacks(t *testing.T) {
	changed := core.Partition{Name: "main", MaxTime: 1}
	spec := core.ClusterSpec{Partitions: []core.Partition{changed}}
	expect(t, "the twin", (&specEditor{spec: spec}).withoutOwnLimits(changed, core.Partition{}, boundsOf(&spec)), changed)
}

func TestWaiverLacksEachLimitThatTheBaselineHas(t *testing.T) {
	one := core.Bounds{CPUs: new(uint32(1))}
	all := core.Limits{Group: one, PerUser: one, PerJob: one, Max: one, PerAccount: one, MinPerJob: one, Budget: "cpu=1"}
	specWith := func(name string, l core.Limits) core.ClusterSpec {
		return core.ClusterSpec{
			Partitions: []core.Partition{{Name: "main", Default: true}},
			QOS:        []core.QOS{{Name: name, Limits: l}},
			Accounts:   []core.Account{{Name: name, Limits: l}},
			Users:      []core.User{{Name: "ann", Accounts: []core.Membership{{Account: name, Limits: l}}}},
		}
	}
	baseline := specWith("old", all)
	rules, lifted := cluster.New(&baseline), boundsOf(&baseline)
	expect(t, "the same holders", *withoutLimits(baseline, rules, lifted, nil), specWith("old", core.Limits{}))
	expect(t, "other holders", *withoutLimits(specWith("new", all), rules, lifted, nil), specWith("new", all))
	expect(t, "the baseline", baseline, specWith("old", all))
}

func TestExemptionRemovesOnlyItsTerms(t *testing.T) {
	recorded := core.Terms{
		Partitions: "one,two", End: onDay(7), Constraint: "a", Prefer: "b", NodeList: "n1", Exclude: "n2", TmpMiB: 1,
		Licenses: "sim:1", Reservation: "course", CPUsPerNode: 2, Layout: core.CPULayout{Sockets: 2}, WCKey: "kept",
	}
	for name, c := range map[string]struct {
		exemption exemption
		partition string
		change    func(*core.Terms)
	}{
		"list":     {exemption: fromList, partition: "two", change: func(t *core.Terms) { t.Partitions = "" }},
		"rules":    {exemption: fromRules, partition: "one", change: func(t *core.Terms) { t.End = time.Time{} }},
		"licenses": {exemption: fromLicenses, partition: "one", change: func(t *core.Terms) { t.Licenses = "" }},
		"limits": {
			exemption: fromLimits,
			partition: "one-waived",
			change:    func(t *core.Terms) { t.Partitions = "one-waived,two-exempt" },
		},
		"all limits": {
			exemption: fromAllLimits | fromList,
			partition: "two-exempt-all",
			change:    func(t *core.Terms) { t.Partitions = "" },
		},
		"nodes": {
			exemption: fromNodes,
			partition: allNodesPartition,
			change:    func(t *core.Terms) { *t = core.Terms{WCKey: "kept"} },
		},
		"constraints": {exemption: fromConstraints, partition: "one", change: func(t *core.Terms) {
			t.Constraint, t.Prefer, t.NodeList, t.Exclude, t.TmpMiB = "", "", "", "", 0
		}},
	} {
		w := workloadOf(testJob{partition: "one,two"})
		s := exemptSimulation(t, w, twoPartitions, c.exemption)
		spec, got, want := w.Requests[0].Parts[0].Spec, recorded, recorded
		s.applyExemption(&s.arrivals.all[0], 0, &spec, &got)
		c.change(&want)
		expect(t, name, got, want)
		expect(t, name+": the partition", spec.Partition, c.partition)
	}
}

// exemptSimulation returns a simulation in which the first request has an exemption.
func exemptSimulation(t *testing.T, w *Workload, spec string, e exemption) *simulation {
	t.Helper()
	w.exemptions = exemptionsOf(t, w, spec)
	w.exemptions.grant(0, &w.Requests[0], e)
	return begun(t, w, siteOf(t, spec))
}
