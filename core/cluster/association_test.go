package cluster

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestParentSharesRankAsTheParent(t *testing.T) {
	spec := core.ClusterSpec{
		Accounts: []core.Account{{Name: "lab"}, {Name: "sub", Parent: "lab", ParentShares: true}},
		Users: []core.User{
			{Name: "heavy", Accounts: []core.Membership{{Account: "sub"}}},
			{Name: "light", Accounts: []core.Membership{{Account: "sub"}}},
			{Name: "medium", Accounts: []core.Membership{{Account: "lab"}}},
			{Name: "parent", Accounts: []core.Membership{{Account: "lab", ParentShares: true}}},
		},
	}
	spec.Normalize()
	order := []Payer{{"lab", "parent"}, {"sub", "light"}, {"lab", "medium"}, {"sub", "heavy"}}
	tree := New(&spec).newFairTree(maps.All(map[Payer]uint64{order[0]: 900, order[1]: 1, order[2]: 10, order[3]: 100}))
	for i, payer := range order {
		if got := tree.find(payer).rank; int(got) != len(order)-i {
			t.Errorf("%s has rank %d", payer.User, got)
		}
	}
}

func TestOverlapOfRecurringReservations(t *testing.T) {
	random, epoch := rand.New(rand.NewPCG(1, 2)), time.Unix(1<<30, 0)
	draw := func() core.Reservation {
		start, period := epoch.Add(time.Duration(random.IntN(400))*time.Hour), []time.Duration{0, 24, 168}[random.IntN(3)]
		return core.Reservation{Start: start, End: start.Add(time.Duration(1+random.IntN(24)) * time.Hour), Repeat: core.Duration(period * time.Hour)}
	}
	active := func(r core.Reservation, at time.Time) bool {
		return !at.Before(r.At(at).Start) && at.Before(r.At(at).End)
	}
	for range 1000 {
		a, b, want := draw(), draw(), false
		for hour := range time.Duration(800) {
			want = want || active(a, epoch.Add(hour*time.Hour)) && active(b, epoch.Add(hour*time.Hour))
		}
		if a.Overlaps(&b) != want {
			t.Fatalf("%+v and %+v: want %v", a, b, want)
		}
	}
}
