package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func within(name string) func(*core.JobSpec) {
	return func(j *core.JobSpec) { j.Terms = &core.Terms{Reservation: name} }
}

func booked(name, nodes string, changes ...func(*core.Reservation)) core.Reservation {
	r := core.Reservation{Name: name, Start: noon, End: noon.Add(4 * time.Hour), Nodes: nodes, Users: []string{"ann"}}
	for _, change := range changes {
		change(&r)
	}
	return r
}

func TestWhomAReservationAdmits(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{Accounts: []core.Account{{Name: "science"}, {Name: "physics", Parent: "science"}, {Name: "arts"}}})
	ann, bob, science, arts := []string{"ann"}, []string{"bob"}, []string{"science"}, []string{"arts"}
	for name, c := range map[string]struct {
		r    core.Reservation
		want bool
	}{
		"nobody is named":                  {core.Reservation{}, false},
		"its user":                         {core.Reservation{Users: ann}, true},
		"another user":                     {core.Reservation{Users: bob}, false},
		"its group":                        {core.Reservation{Groups: []string{"lab"}}, true},
		"another group":                    {core.Reservation{Groups: []string{"staff"}}, false},
		"an account above its own":         {core.Reservation{Accounts: science}, true},
		"another account":                  {core.Reservation{Accounts: arts}, false},
		"either list will do":              {core.Reservation{Users: bob, Accounts: science}, true},
		"both are required, and match":     {core.Reservation{Users: ann, Accounts: science, RequireBoth: true}, true},
		"both are required, not the user":  {core.Reservation{Users: bob, Accounts: science, RequireBoth: true}, false},
		"both are required, not the other": {core.Reservation{Users: ann, Accounts: arts, RequireBoth: true}, false},
		"its user is denied":               {core.Reservation{Accounts: science, DenyUsers: ann}, false},
		"only another user is denied":      {core.Reservation{DenyUsers: bob}, true},
		"its account is denied":            {core.Reservation{Users: ann, DenyAccounts: science}, false},
		"only another account is denied":   {core.Reservation{DenyAccounts: arts}, true},
	} {
		job := ask(func(j *core.JobSpec) { j.Terms = &core.Terms{Groups: "lab"} })
		if got := rules.Admits(&c.r, job); got != c.want {
			t.Errorf("%s: admitted is %v", name, got)
		}
		if job.SetOmitted(core.OmittedReservationAccess); !rules.Admits(&c.r, job) {
			t.Errorf("%s: root is not admitted", name)
		}
	}
}

func TestWhichOfTwoReservationsHasTheirNode(t *testing.T) {
	plain := func(*core.Reservation) {}
	overlap := func(r *core.Reservation) { r.Overlap = true }
	maintenance := func(r *core.Reservation) { r.Maintenance = true }
	for name, c := range map[string]struct {
		own, other func(*core.Reservation)
		open       bool
	}{
		"overlap over a plain one":      {overlap, plain, true},
		"a plain one under overlap":     {plain, overlap, false},
		"overlap under a maintenance":   {overlap, maintenance, false},
		"a maintenance over overlap":    {maintenance, overlap, true},
		"a flexible one overrides none": {func(r *core.Reservation) { r.Overlap, r.Flex = true, true }, plain, false},
	} {
		spec := core.ClusterSpec{Reservations: []core.Reservation{booked("own", "n1", c.own), booked("other", "n1", c.other)}}
		spec.Normalize()
		rules := New(&spec)
		if ground, v := rules.Ground(ask(within("own")), noon); v != (Verdict{}) || rules.Open(ground, "n1") != c.open {
			t.Errorf("%s: open is %v, %+v", name, !c.open, v)
		}
	}
}

func TestJobNamesSeveralReservations(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "cpu", Default: true}, {Name: "gpu"}},
		Reservations: []core.Reservation{
			booked("a", "n1", func(r *core.Reservation) { r.Partition = "gpu" }), booked("b", "n2"),
			booked("later", "n3", func(r *core.Reservation) { r.Start = noon.Add(time.Hour) }),
			booked("bobs", "n4", func(r *core.Reservation) { r.Users = []string{"bob"} }),
		},
	})
	for list, c := range map[string]struct {
		refusal   core.Code
		now       []string
		partition string
	}{
		"a,b":      {"", []string{"a", "b"}, "gpu"},
		"b,a":      {"", []string{"b", "a"}, ""},
		"later,b":  {"", []string{"b"}, ""},
		"a,nosuch": {"reservation_not_found", []string{"a"}, "gpu"},
		"a,bobs":   {"reservation_denied", []string{"a"}, "gpu"},
		"a":        {"", nil, "gpu"},
	} {
		job := ask(within(list))
		var now []string
		for inside := range rules.Attracted(job, noon) {
			now = append(now, inside.On().Reservation)
		}
		if got := rules.Reserved(job, noon).Coded.Code(); got != c.refusal || !slices.Equal(now, c.now) || rules.ReservedPartition(job) != c.partition {
			t.Errorf("%s: refusal %q, can start in %v, partition %q", list, got, now, rules.ReservedPartition(job))
		}
		if _, v := rules.Ground(job, noon); (v == Verdict{}) != (list == "a") || rules.Attracts(job) == (list == "a") {
			t.Errorf("%s: as it is queued, its verdict is %+v", list, v)
		}
	}
}

func TestWhichJobsCountAgainstCoresThatAreReservedLater(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{Reservations: []core.Reservation{
		booked("cores", "n1", func(r *core.Reservation) { r.Parts = []core.ReservedPart{{Nodes: "n1", CPUs: 4}} }),
	}})
	node, now := &core.Node{Name: "n1", Capacity: core.Resources{CPUs: 8}}, noon.Add(-time.Minute)
	ground, _ := rules.Ground(ask(), now)
	for name, c := range map[string]struct {
		end    time.Time // of a job with 4 CPUs
		leaves bool
	}{
		"it ends as they begin": {noon, true},
		"it ends later":         {noon.Add(time.Second), false},
		"it has no time limit":  {time.Time{}, false},
	} {
		held := []Holding{{Resources: core.Resources{CPUs: 4}, End: c.end}}
		if got := rules.Leaves(ground, node, core.Resources{CPUs: 1}, held, now); got != c.leaves {
			t.Errorf("%s: another job may start is %v", name, got)
		}
	}
}
