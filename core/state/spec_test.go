package state

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestClusterWithoutSpecificationHasOnePartition(t *testing.T) {
	spec, index := New().View().Spec()
	want(t, "partitions", spec.Partitions, []core.Partition{{Name: core.DefaultPartition, Default: true}})
	want(t, "index", index, 0)
}

func twoPartitions(s *core.ClusterSpec) {
	s.Partitions = []core.Partition{
		{Name: "gpu", Nodes: "g[1-9]", MaxTime: core.Duration(2 * time.Hour), TimeLimit: core.Duration(time.Hour), MemPerCPU: 100},
		{Name: "cpu", Default: true, Nodes: "n[1-9]"},
	}
}

func TestReplaceSpecRefusesWhatWasPlannedOnAnOlderOne(t *testing.T) {
	r := newReplica(t)
	r.specify(twoPartitions)
	mine, seen := r.View().Spec()
	r.specify(func(s *core.ClusterSpec) { s.Licenses = "matlab:2" })
	mine.Licenses = "matlab:3"
	r.refused(core.Conflict, core.ReplaceSpec{Spec: mine, Seen: seen, By: "ann"})

	theirs, index := r.View().Spec()
	same := one[core.SpecReplaced](r, core.ReplaceSpec{Spec: theirs, Seen: seen, By: "ann"})
	want(t, "what is so already", same, core.SpecReplaced{Index: index, Unchanged: true})
}

func TestReplaceSpecRefusesWhatIsWrongAsAWhole(t *testing.T) {
	r := newReplica(t)
	spec, index := r.View().Spec()
	twoPartitions(&spec)
	spec.Partitions[0].QOS = "none"
	spec.Priority.MaxAge = -1
	err := r.refused(core.Invalid, core.ReplaceSpec{Spec: spec, Seen: index, By: "ann"})
	for _, says := range []string{"partition.gpu.qos: ", "priority.max_age: "} {
		if !strings.Contains(err.Error(), says) {
			t.Errorf("%v does not say %q", err, says)
		}
	}
}

func TestReplaceSpecKeepsWhatJobsNeed(t *testing.T) {
	r := newReplica(t)
	r.specify(twoPartitions)
	r.submit(job(func(s *core.JobSpec) { s.Partition = "gpu" }))
	spec, index := r.View().Spec()
	spec.Partitions = nil
	err := r.refused(core.Conflict, core.ReplaceSpec{Spec: spec, Seen: index, By: "ann"})
	if !strings.Contains(err.Error(), "cannot remove partition gpu: unfinished jobs use it (1)") {
		t.Error(err)
	}
	r.cancel(whole(1))
	r.specify(func(s *core.ClusterSpec) { s.Partitions = nil })
}

func TestReplaceSpecPutsItsPluginsToWorkAndNoOthers(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "first")
	r.install(strict("1.1.0"), "second")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), By: "ann"})
	spec, _ := r.View().Spec()
	want(t, "what is active is in it", spec.Plugins, []core.PluginUse{{Name: "strict", Version: "1.0.0"}})

	r.specify(func(s *core.ClusterSpec) {
		twoPartitions(s)
		s.Plugins = nil
		s.Partitions[0].Plugins = []core.PluginUse{{Name: "strict", Version: "1.1.0", Config: json.RawMessage(`{"depth":1}`)}}
	})
	v := r.View()
	if slot := v.PluginSlot(core.PluginPolicy, ""); slot.Active != nil {
		t.Errorf("%v is still active in the cluster", slot.Active)
	}
	want(t, "active in the partition", v.PluginSlot(core.PluginPolicy, "gpu").Active.Config, `{"depth":1}`)

	index := v.Index()
	r.specify(func(*core.ClusterSpec) {})
	want(t, "activation", r.View().PluginSlot(core.PluginPolicy, "gpu").Active.Index, index)
}

func TestSourceAndPinStayWithTheirVersion(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "first")
	r.install(strict("1.1.0"), "second")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), By: "ann"})
	active := func() *core.Activation { return r.View().PluginSlot(core.PluginPolicy, "").Active }
	exported := func() []core.PluginUse {
		spec, _ := r.View().Spec()
		return spec.Plugins
	}
	before := active()
	use := core.PluginUse{Name: "strict", Version: "1.0.0", Source: "plugins/strict.wasm", SHA256: before.SHA256}
	r.specify(func(s *core.ClusterSpec) { s.Plugins = []core.PluginUse{use} })
	want(t, "export", exported(), []core.PluginUse{use})
	want(t, "activation after a change of the source alone", active().Index, before.Index)

	use.Config = json.RawMessage(`{"depth":1}`)
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: string(use.Config), By: "ann"})
	want(t, "export with other settings", exported(), []core.PluginUse{use})
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.1.0"), By: "ann"})
	want(t, "export of another version", exported(), []core.PluginUse{{Name: "strict", Version: "1.1.0"}})
	r.apply(core.RollbackPlugin{Name: "strict", By: "ann"})
	want(t, "export after a rollback", exported(), []core.PluginUse{use})

	spec, seen := r.View().Spec()
	spec.Plugins[0].SHA256 = strings.Repeat("0", 64)
	want(t, "refusal", core.CodeOf(r.refused(core.Conflict, core.ReplaceSpec{Spec: spec, Seen: seen, By: "ann"})), "plugin_pin_mismatch")
}

func TestReplaceSpecRefusesPluginThatIsNotInstalled(t *testing.T) {
	r := newReplica(t)
	spec, index := r.View().Spec()
	spec.Plugins = []core.PluginUse{{Name: "strict", Version: "9.9.9"}}
	r.refused(core.NotFound, core.ReplaceSpec{Spec: spec, Seen: index, By: "ann"})
}

func TestSpecificationLeavesWhatIsOnlyTriedAlone(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "first")
	spec, seen := r.View().Spec()
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Partition: core.ShadowSlot, By: "bob"})
	spec.Licenses = "matlab:1"
	r.apply(core.ReplaceSpec{Spec: spec, Seen: seen, By: "ann"})
	if slot := r.View().PluginSlot(core.PluginPolicy, core.ShadowSlot); slot.Active == nil || slot.Title() != "shadow" {
		t.Errorf("the slot is %+v", slot)
	}
}

func TestActivatedPluginIsNotTakenBackByAnOlderPlan(t *testing.T) {
	r := newReplica(t)
	spec, seen := r.View().Spec()
	spec.Licenses = "matlab:1"
	r.install(strict("1.0.0"), "first")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), By: "bob"})
	r.refused(core.Conflict, core.ReplaceSpec{Spec: spec, Seen: seen, By: "ann"})
}

func TestSubmissionGetsWhatItLeavesToTheCluster(t *testing.T) {
	r := newReplica(t)
	r.specify(func(s *core.ClusterSpec) {
		twoPartitions(s)
		s.QOS = []core.QOS{{Name: "normal"}}
		s.Accounts = []core.Account{{Name: "science", DefaultQOS: "normal"}, {Name: "physics", Parent: "science"}}
		s.Users = []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "physics"}}}}
	})
	ids := r.submit(
		job(func(s *core.JobSpec) { s.Partition = "" }),
		job(func(s *core.JobSpec) { s.Partition, s.TimeLimit = "gpu", core.Unlimited }),
	)
	first, second := r.View().Job(ids[0]).Spec, r.View().Job(ids[1]).Spec
	want(t, "partition", first.Partition, "cpu")
	want(t, "account", first.Account, "physics")
	want(t, "QOS", first.QOS, "normal")
	want(t, "time limit", second.TimeLimit, time.Hour)
	want(t, "memory", second.MemPerCPU, 100)
}

func TestQueueGetsAccountsWhenTheClusterDoes(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	id := r.submit(job(array(t, "0-7"), func(s *core.JobSpec) { s.Account = "whatever" }))[0]
	running := r.mustStart(id, "n1")
	r.specify(func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "physics", Limits: core.Limits{Group: core.Bounds{Jobs: most(1), Submitted: most(8)}}}}
		s.Users = []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "physics"}}}}
	})
	want(t, "account of what waits", r.View().Job(id).Spec.Account, "physics")
	want(t, "account of what runs", r.View().Job(running).Spec.Account, "whatever")
	r.mustStart(id, "n1")
	r.report(running, core.JobCompleted)
}

func TestSpecificationIsRestored(t *testing.T) {
	r := busyWithTerms(t)
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	before, index := r.View().Spec()
	after, same := copied.View().Spec()
	want(t, "specification", after, before)
	want(t, "index", same, index)
}

func TestCoordinatorsChangeJobsOfTheirAccount(t *testing.T) {
	r := newReplica(t)
	r.specify(func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "physics", Coordinators: []string{"eve"}}}
	})
	id := r.submit(job(func(s *core.JobSpec) { s.Account, s.UID = "physics", 1 }))[0]
	stranger := uint32(2)
	for by, kind := range map[string]core.Kind{"bob": core.Denied, "eve": core.Internal} {
		jobs := core.JobSelection{Refs: []core.JobRef{whole(id)}, Owner: &stranger}
		err := one[core.Controlled](r, core.HoldJobs{JobSelection: jobs, Hold: core.HeldByUser, By: by}).Errors[0]
		if (err == nil) != (by == "eve") || core.KindOf(err) != kind {
			t.Errorf("%s: %v", by, err)
		}
	}
}
