package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestReservationKeepsNodesForItsOwn(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Reservations: []core.Reservation{
			{Name: "course", Start: noon, End: noon.Add(2 * time.Hour), Nodes: "n1", Users: []string{"ann"}},
			{Name: "power", Start: noon.Add(5 * time.Hour), End: noon.Add(6 * time.Hour), Nodes: core.AllNodes, Maintenance: true},
		},
	})
	in := func(name string) func(*core.JobSpec) {
		return func(j *core.JobSpec) { j.Terms = &core.Terms{Reservation: name} }
	}
	lasts := func(d time.Duration) func(*core.JobSpec) { return func(j *core.JobSpec) { j.TimeLimit = d } }
	for _, c := range []struct {
		name   string
		job    *core.JobSpec
		at     time.Duration // after noon
		nodes  []string      // of n1 and n2
		reason core.Reason
	}{
		{"is over when it begins", ask(), -time.Hour, []string{"n1", "n2"}, ""},
		{"would reach into it", ask(), -time.Minute, []string{"n2"}, ""},
		{"meanwhile", ask(), time.Hour, []string{"n2"}, ""},
		{"after it", ask(), 2 * time.Hour, []string{"n1", "n2"}, ""},
		{"without end", ask(lasts(core.Unlimited)), 2 * time.Hour, nil, ""},
		{"before the maintenance", ask(lasts(2 * time.Hour)), 3 * time.Hour, []string{"n1", "n2"}, ""},
		{"amid the maintenance", ask(), 5 * time.Hour, nil, ""},
		{"its own", ask(in("course")), time.Hour, []string{"n1"}, ""},
		{"its own, too early", ask(in("course")), -time.Hour, nil, core.ReasonReservation},
		{"its own, too late to end in time", ask(in("course")), 90 * time.Minute, nil, core.ReasonReservation},
		{"its own, over", ask(in("course")), 2 * time.Hour, nil, core.ReasonReservationDeleted},
		{"somebody else's", ask(in("course"), func(j *core.JobSpec) { j.User = "bob" }), time.Hour, nil, core.ReasonReservation},
		{"none", ask(in("x")), time.Hour, nil, core.ReasonReservationDeleted},
	} {
		t.Run(c.name, func(t *testing.T) {
			ground, v := rules.Ground(c.job, noon.Add(c.at))
			if v.Reason != c.reason {
				t.Fatalf("got %+v, want %q", v, c.reason)
			}
			var nodes []string
			for _, node := range []string{"n1", "n2"} {
				if v == (Verdict{}) && rules.Open(ground, node) {
					nodes = append(nodes, node)
				}
			}
			if !slices.Equal(nodes, c.nodes) {
				t.Errorf("may run on %v, want %v", nodes, c.nodes)
			}
		})
	}
}

func TestMaintenanceAdmitsOnlyItsOwnUsers(t *testing.T) {
	spec := core.ClusterSpec{Reservations: []core.Reservation{
		{Name: "course", Start: noon, End: noon.Add(2 * time.Hour), Nodes: "n1", Users: []string{"bob"}},
		{Name: "power", Start: noon, End: noon.Add(2 * time.Hour), Nodes: core.AllNodes, Maintenance: true, Users: []string{"ann"}},
	}}
	rules := rulesOf(t, spec)
	for request, want := range map[[2]string]bool{{"ann", "power"}: true, {"bob", "power"}: false, {"bob", "course"}: false} {
		job := ask(func(j *core.JobSpec) { j.User, j.Terms = request[0], &core.Terms{Reservation: request[1]} })
		if ground, v := rules.Ground(job, noon); (v == Verdict{} && rules.Open(ground, "n1")) != want {
			t.Errorf("%v: may run: %v, want %v (%s)", request, !want, want, v.Message)
		}
	}
	if rules.Spec().ValidateAt(4) == nil {
		t.Error("feature level 4 accepts a specification that its other controllers refuse")
	}
}
