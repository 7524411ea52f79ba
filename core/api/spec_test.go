package api

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

func TestSpecIsReplacedOnlyWhereItWasPlanned(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	spec.Licenses = "matlab:2"
	for _, dryRun := range []bool{true, false} {
		if replaced, err := client.ReplaceSpec(t.Context(), spec, seen, dryRun); err != nil || replaced.Unchanged {
			t.Fatalf("dry run %v: got %+v, %v", dryRun, replaced, err)
		}
		if got := r.store.View().Rules().Spec().Licenses; (got == "") != dryRun {
			t.Errorf("after dry run %v the cluster has licenses %q", dryRun, got)
		}
	}
	spec.Licenses = "matlab:3"
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); core.KindOf(err) != core.Conflict {
		t.Errorf("an older plan: %v", err)
	}
}

func TestSpecWithAPluginThatFailsIsRefused(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	if _, _, err := client.InstallPlugin(t.Context(), module("bad@1.0.0", 100), "", "", nil); err != nil {
		t.Fatal(err)
	}
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	spec.Partitions = append(spec.Partitions, core.Partition{Name: "next", Plugins: []core.PluginUse{{Name: "bad", Version: "1.0.0"}}})
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); err == nil || !strings.Contains(err.Error(), "failed its activation test") {
		t.Errorf("got %v", err)
	}
}

func TestLimitsSayWhatIsTaken(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	three := uint32(3)
	spec.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{Group: core.Bounds{CPUs: &three}, PerUser: core.Bounds{Submitted: &three}}}}
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); err != nil {
		t.Fatal(err)
	}
	mine := sleepJob(uint32(os.Getuid()))
	mine.Spec.QOS, mine.Spec.User = "debug", "somebody-else"
	if _, err := client.Submit(t.Context(), "key", []core.Submission{mine}); err != nil {
		t.Fatal(err)
	}
	got, err := client.Limits(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	want := []apiclient.LimitUsage{
		{Count: cluster.Count{Scope: cluster.OfQOS, Name: "debug", Measure: cluster.CPUs}, Used: 0, Most: 3},
		{Count: cluster.Count{Scope: cluster.OfQOS, Name: "debug", User: rpc.UserName(mine.Spec.UID), Measure: cluster.Submitted}, Used: 1, Most: 3},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("who submits is counted, whatever the job says:\n%s", diff)
	}
}

func TestSpecificationIsReadInTheRequestedParts(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) { *s = delegatedSpec() })
	valueOf(f.edit(asAdmin, func(s *core.ClusterSpec) { s.Accounts[1].Shares = 2 }))
	for q, want := range map[*wire.GetSpecRequest][3]int{ // users, accounts and edited blocks
		{}: {3, 3, 0}, {WithEdited: true}: {3, 3, 1}, {OnlySlurm: true}: {0, 0, 0},
		{OnlyUsers: true}: {1, 3, 0}, {OnlyUsers: true, OnlyAccounts: true}: {1, 2, 0},
	} {
		q.FeatureLevel = wire.FeatureLevel
		answer := valueOf(ask(asAlice, specService{f.server}.Get, q))
		spec := valueOf(wire.ToClusterSpec(answer.Spec))
		same(t, q.String(), [3]int{len(spec.Users), len(spec.Accounts), len(answer.Edited)}, want)
	}
}

func TestReplacementIsCheckedLikeItsDryRun(t *testing.T) {
	f := newFixture(t)
	replace := func(dryRun bool, change func(*core.ClusterSpec)) error {
		_, seen := f.view().Spec()
		q := &wire.ReplaceSpecRequest{
			Spec: valueOf(wire.FromClusterSpec(new(with(f.spec(), change)))), Seen: seen, DryRun: dryRun, FeatureLevel: wire.FeatureLevel,
		}
		return errOf(ask(asAdmin, specService{f.server}.Replace, q))
	}
	var prepared []core.ActivatePlugin
	f.config.Plugins = preparing{commands: &prepared}
	f.install(core.PluginPolicy, "fifo")
	f.install(core.PluginPolicy, "bad")
	use := func(name string) []core.PluginUse { return []core.PluginUse{{Name: name, Version: "1.0.0"}} }
	coded(t, "a new partition with a policy", replace(true, func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "new", Plugins: use("fifo")})
	}), "")
	same(t, "it is tried in the partition", prepared[0].Partition, "")
	ofKind(t, "a cluster's policy that fails", replace(true, func(s *core.ClusterSpec) { s.Plugins = use("bad") }), core.Conflict)
	coded(t, "too many node names", replace(true, func(s *core.ClusterSpec) {
		s.Nodes = slices.Repeat([]core.NodeSpec{{Nodes: "n[1-60000]"}}, 40)
	}), "specification_nodes_too_many")
	coded(t, "malformed text", errOf(ask(asAdmin, specService{f.server}.Replace, &wire.ReplaceSpecRequest{Spec: []byte("{")})),
		core.CodeOf(errOf(wire.ToClusterSpec([]byte("{")))))
	f.refuse = refusing[core.ReplaceSpec]
	coded(t, "a log that fails", replace(false, func(s *core.ClusterSpec) { s.Accounts[0].Shares = 2 }), injected)
}

func TestCoordinatorSeesTheLimitsOfTheUsersOfTheirAccount(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) {
		bounds := core.Bounds{Jobs: new(uint32(5))}
		s.Rights.OthersJobs, s.Accounts[0].Limits.PerUser = core.OthersHidden, bounds
		s.Users = []core.User{{Name: "alice", Accounts: []core.Membership{{Account: "physics", Limits: core.Limits{Group: bounds}}}}}
	})
	f.running()
	for caller, want := range map[identity]int{asCarol: 2, asBob: 0} {
		same(t, caller.User, len(valueOf(ask(caller, specService{f.server}.Limits, &wire.LimitsRequest{})).Limits), want)
	}
}
