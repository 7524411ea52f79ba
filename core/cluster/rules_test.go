package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

var noon = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// rulesOf returns the rules of a specification, which must be valid.
func rulesOf(t *testing.T, spec core.ClusterSpec) *Rules {
	t.Helper()
	spec.Normalize()
	if err := spec.Validate(); err != nil {
		t.Fatal(err)
	}
	return New(&spec)
}

func most[N any](n N) *N { return &n }

func hours(n int) core.Duration { return core.Duration(time.Duration(n) * time.Hour) }

// site has one of everything that can stand in a job's way.
func site(t *testing.T) *Rules {
	t.Helper()
	return rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{
			{Name: "cpu", Default: true, MaxTime: hours(48), MaxNodes: 4},
			{Name: "gpu", Select: "gpu", MinNodes: 2, Allow: core.Access{Accounts: []string{"science"}}, Deny: core.Access{Users: []string{"bob"}}},
			{Name: "old", State: core.PartitionDown},
			{Name: "gone", State: core.PartitionInactive},
			{Name: "fast", QOS: "debug", Allow: core.Access{QOS: []string{"normal"}}},
		},
		QOS: []core.QOS{
			{Name: "normal", Limits: core.Limits{PerJob: core.Bounds{CPUs: most(uint32(64)), Wall: hours(24), MemoryMiB: most(uint64(1000))}}},
			{Name: "debug", Limits: core.Limits{
				Group: core.Bounds{GPUs: most(uint32(4))}, PerUser: core.Bounds{Jobs: most(uint32(2)), Submitted: most(uint32(10))},
			}},
		},
		Accounts: []core.Account{
			{Name: "science", Limits: core.Limits{Group: core.Bounds{CPUs: most(uint32(100))}}},
			{Name: "physics", Parent: "science", QOS: []string{"normal", "debug"}, DefaultQOS: "normal"},
			{Name: "guests", QOS: []string{"normal"}, Coordinators: []string{"eve"}},
		},
		Users: []core.User{
			{Name: "ann", Accounts: []core.Membership{
				{Account: "physics", Limits: core.Limits{Group: core.Bounds{Nodes: most(uint32(3)), Gres: "gpu:a100:1,nic:2"}}}, {Account: "guests"},
			}},
			{Name: "bob", Accounts: []core.Membership{{Account: "physics"}}},
		},
		Licenses: "matlab:2",
		Nodes:    []core.NodeSpec{{Nodes: "n[1-2]", Features: []string{"gpu"}, Weight: 5}, {Nodes: "n2", Features: []string{"big"}}},
	})
}

// ask returns a job of ann's on one node for an hour.
func ask(changes ...func(*core.JobSpec)) *core.JobSpec {
	job := &core.JobSpec{User: "ann", Partition: "cpu", Account: "physics", QOS: "normal", Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: time.Hour}
	for _, change := range changes {
		change(job)
	}
	return job
}

func TestStandingSaysWhatIsInAJobsWay(t *testing.T) {
	rules := site(t)
	for _, c := range []struct {
		reason core.Reason
		says   string
		change func(*core.JobSpec)
	}{
		{core.ReasonNone, "", func(*core.JobSpec) {}},
		{core.ReasonPartitionConfig, `partition "x" does not exist; this cluster has: cpu, fast, gone, gpu, old`, func(j *core.JobSpec) { j.Partition = "x" }},
		{core.ReasonPartitionDown, "partition old is down", func(j *core.JobSpec) { j.Partition = "old" }},
		{core.ReasonPartitionInactive, "partition gone is inactive", func(j *core.JobSpec) { j.Partition = "gone" }},
		{core.ReasonPartitionTimeLimit, "maximum time limit of 48h", func(j *core.JobSpec) { j.TimeLimit, j.QOS = 49*time.Hour, "" }},
		{core.ReasonPartitionNodeLimit, "at most 4 nodes per job, not 5", func(j *core.JobSpec) { j.Nodes, j.Tasks = 5, 5 }},
		{core.ReasonPartitionNodeLimit, "at least 2 nodes per job, not 1", func(j *core.JobSpec) { j.Partition = "gpu" }},
		{core.ReasonAccountNotAllowed, "does not allow account guests; allowed: science", func(j *core.JobSpec) { j.Partition, j.Account = "gpu", "guests" }},
		{core.ReasonPartitionConfig, "does not allow user bob", func(j *core.JobSpec) { j.Partition, j.User = "gpu", "bob" }},
		{core.ReasonQOSNotAllowed, "does not allow QOS debug; allowed: normal", func(j *core.JobSpec) { j.Partition, j.QOS = "fast", "debug" }},
		{core.ReasonInvalidAccount, "user eve has no account", func(j *core.JobSpec) { j.User = "eve" }},
		{core.ReasonInvalidAccount, `user bob is not a member of account "guests"; the user's accounts: physics`, func(j *core.JobSpec) { j.User, j.Account = "bob", "guests" }},
		{core.ReasonInvalidQOS, `QOS "x" does not exist; this cluster has: debug, normal`, func(j *core.JobSpec) { j.QOS = "x" }},
		{core.ReasonInvalidQOS, "account guests is not allowed to use QOS debug; allowed: normal", func(j *core.JobSpec) { j.Account, j.QOS = "guests", "debug" }},
		{"QOSMaxCpuPerJobLimit", "QOS normal allows at most 64 CPUs per job, not 65", func(j *core.JobSpec) { j.CPUsPerTask = 65 }},
		{"QOSMaxMemoryPerJob", "at most 1000 MiB of memory per job, not 1001", func(j *core.JobSpec) { j.MemoryMiB = 1001 }},
		{"QOSMaxWallDurationPerJobLimit", "QOS normal has a maximum time limit of 24h", func(j *core.JobSpec) { j.TimeLimit = 25 * time.Hour }},
		{"AssocGrpCpuLimit", "account science allows at most 100 CPUs per job, not 101", func(j *core.JobSpec) { j.CPUsPerTask, j.QOS = 101, "" }},
		{"AssocGrpNodeLimit", "at most 3 nodes per job, not 4", func(j *core.JobSpec) { j.Nodes, j.Tasks = 4, 4 }},
		{"AssocGrpGRES", "at most 2 nic per job, not 3", func(j *core.JobSpec) { j.Gres = "nic:3" }},
		{core.ReasonLicenses, `license "ansys" does not exist`, func(j *core.JobSpec) { j.Terms = &core.Terms{Licenses: "ansys:1"} }},
		{core.ReasonLicenses, "2 of license matlab, not 3", func(j *core.JobSpec) { j.Terms = &core.Terms{Licenses: "matlab:3"} }},
	} {
		t.Run(string(c.reason)+" "+c.says, func(t *testing.T) {
			job := ask(c.change)
			got := rules.Class(KeyOf(job)).Standing(job, job.Nodes)
			if got.Reason != c.reason || !strings.Contains(got.Message, c.says) {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestTakesAreWhatAStartCostsOfEachLimit(t *testing.T) {
	rules := site(t)
	job := ask(func(j *core.JobSpec) {
		j.Partition, j.QOS, j.Nodes, j.Tasks, j.CPUsPerTask, j.Gres = "fast", "normal", 2, 2, 3, "gpu:a100:1"
		j.Terms = &core.Terms{Licenses: "matlab:1"}
	})
	demand := Asked(job, 2)
	got := map[string]uint64{}
	for _, take := range rules.Class(KeyOf(job)).Takes(nil, &demand) {
		got[take.Count.String()+" "+string(take.Reason)] = take.Amount
	}
	want := map[string]uint64{
		"running jobs of user ann in QOS debug QOSMaxJobsPerUserLimit": 1, // of the partition
		"GPUs of QOS debug QOSGrpGRES":                                 2,
		"CPUs of account science AssocGrpCpuLimit":                     6, // and of those below it
		"nodes of user ann in account physics AssocGrpNodeLimit":       2,
		"gpu:a100 of user ann in account physics AssocGrpGRES":         2,
		"licenses matlab Licenses":                                     1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestCompletedJobGetsDefaultsWithinTheLimits(t *testing.T) {
	rules := site(t)
	job := ask(func(j *core.JobSpec) {
		j.Partition, j.Account, j.QOS, j.TimeLimit, j.MaxNodes = "", "", "", core.Unlimited, 9
	})
	rules.Assign(job)
	if err := rules.Class(KeyOf(job)).Admit(job); err != nil {
		t.Fatal(err)
	}
	want := ask(func(j *core.JobSpec) { j.TimeLimit, j.MaxNodes = 24*time.Hour, 4 })
	if diff := cmp.Diff(want, job); diff != "" {
		t.Error(diff)
	}
}

func TestPartitionHasNodesByNameAndByFeature(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "p", Nodes: "n1,n9", Select: "gpu&rack=r1"}},
		Nodes:      []core.NodeSpec{{Nodes: "n[1-3]", Features: []string{"gpu"}, Weight: 5}},
	})
	p, err := rules.Partition("p")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, node := range []*core.Node{
		{Name: "n1"},
		{Name: "n2", Labels: map[string]string{"rack": "r1"}},
		{Name: "n3", Labels: map[string]string{"rack": "r2"}},
		{Name: "n4", Labels: map[string]string{"rack": "r1", "gpu": ""}},
		{Name: "n5", Labels: map[string]string{"gpu": ""}},
	} {
		if rules.Has(p, node) {
			got = append(got, node.Name)
		}
	}
	if !slices.Equal(got, []string{"n1", "n2", "n4"}) || rules.Weight("n1") != 5 || rules.Weight("n4") != 1 {
		t.Errorf("got %v", got)
	}
}

func TestCoordinatorsMayChangeJobsOfAccountsBelow(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{Accounts: []core.Account{{Name: "top", Coordinators: []string{"ann"}}, {Name: "low", Parent: "top"}}})
	if !rules.Coordinates("ann", "low") || rules.Coordinates("bob", "low") || rules.Coordinates("ann", "") {
		t.Error("the wrong ones coordinate")
	}
}

func TestPartitionCoversOneWithTheSameDefinitionOrHasAllNodes(t *testing.T) {
	r := rulesOf(t, core.ClusterSpec{Partitions: []core.Partition{
		{Name: "all", Default: true},
		{Name: "a", Nodes: "n1"},
		{Name: "same", Nodes: "n1"},
		{Name: "b", Nodes: "n2"},
		{Name: "gpu", Select: "gpu"},
		{Name: "both", Nodes: "n1", Select: "gpu"},
	}})
	for pair, covers := range map[[2]string]bool{
		{"all", "a"}: true, {"a", "same"}: true, {"gpu", "gpu"}: true,
		{"a", "all"}: false, {"a", "b"}: false, {"gpu", "a"}: false, {"a", "both"}: false, {"none", "a"}: false, {"all", "none"}: false,
	} {
		expect(t, pair[0]+" covers "+pair[1], r.Covers(pair[0], pair[1]), covers)
	}
}

func TestOptionalAssociationsLetAccessListsNameAnyUser(t *testing.T) {
	for _, optional := range []bool{false, true} {
		spec := &core.ClusterSpec{
			Partitions: []core.Partition{{Name: "p", Default: true, Allow: core.Access{Users: []string{"slurm"}}}},
			Accounts:   []core.Account{{Name: "a"}},
			Users:      []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "a"}}}},
		}
		spec.Slurm.OptionalAssociations = optional
		spec.Normalize()
		if err := spec.Validate(); (err == nil) != optional {
			t.Errorf("optional_associations = %v: got %v", optional, err)
		}
	}
}

func TestOptionalAssociationsLetEveryUserSubmit(t *testing.T) {
	spec := *site(t).Spec()
	for _, optional := range []bool{false, true} {
		spec.Slurm.OptionalAssociations = optional
		rules := rulesOf(t, spec)
		for _, key := range [][3]string{{"cy", "", ""}, {"cy", "physics", ""}, {"bob", "guests", "debug"}, {"bob", "unknown", "normal"}} {
			job := ask(func(j *core.JobSpec) { j.User, j.Account, j.QOS = key[0], key[1], key[2] })
			rules.Assign(job)
			if err := rules.Class(KeyOf(job)).Admit(job); (err == nil) != optional {
				t.Errorf("optional %t: %v: %v", optional, key, err)
			}
		}
	}
}
