package balance

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestJobsCountInTheirAccountsMembershipAndQOS(t *testing.T) {
	spec := &core.ClusterSpec{
		QOS: []core.QOS{{Name: "double", UsageFactor: 200}}, Accounts: []core.Account{{Name: "science"}, {Name: "lab", Parent: "science"}},
		Users: []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "lab"}}}},
	}
	spec.Normalize()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	asked := &core.JobSpec{User: "ann", Account: "lab", QOS: "double", Partition: core.DefaultPartition, TimeLimit: time.Hour}
	running := &core.Job{
		Spec: asked, State: core.JobRunning, StartedAt: now.Add(-45 * time.Minute),
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 4}}},
	}
	pending, stopped := &core.Job{Spec: asked, State: core.JobPending}, &core.Job{Spec: asked, State: core.JobPending}
	stopped.SetPause(core.Pause{NotAccruing: true})
	s := &Sheet{resources: []string{"cpu", "node"}}
	s.CountJobs(cluster.New(spec), []*core.Job{running, running, pending, stopped}, now)
	for name, b := range map[string]Balance{
		"root": s.OfPayer(cluster.Payer{}), "parent": s.Of(core.HolderOf("science", "", "")), "QOS": s.Of(core.QOSHolder + "double"),
		"user": s.OfPayer(cluster.Payer{Account: "lab", User: "ann"}),
	} {
		const want = "cpu=240,node=60 cpu=600(240),node=N(60) cpu=N(8),node=2(1),license/x=0(0)"
		if got := b.RunMinutes() + " " + b.RunMinutesOf("cpu=600") + " " + b.HeldOf("license/x=0,node=2"); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		if b.Running != 2 || b.Submitted != 4 || b.Accruing != 1 {
			t.Errorf("%s: got %+v, want 2 running, 4 submitted and 1 accruing", name, b.Load)
		}
	}
}
