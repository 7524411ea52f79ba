package cluster

import (
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Replicas of different releases must agree on every bit of a bill.
func TestSeriesIsTheSameAsInALoop(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		y, want := random.Uint64N(ln2)>>random.IntN(64), uint64(one)
		for n := uint64(20); n > 0; n-- {
			term, _ := bits.Mul64(y, want)
			want = one - term/n
		}
		if got := expOfMinus(y); got != want {
			t.Fatalf("e^-%d is %d, want %d", y, got, want)
		}
	}
}

func randomTree(random *rand.Rand) *Rules {
	spec := &core.ClusterSpec{
		Partitions: []core.Partition{{Name: "main", Priority: 1}}, QOS: []core.QOS{{Name: "q", Priority: 1}},
		Priority: core.PriorityRules{FairShare: uint32(random.IntN(3) * 1000), Partition: 7, QOS: uint32(random.IntN(50))},
	}
	for a := range 4 {
		spec.Accounts = append(spec.Accounts, core.Account{Name: fmt.Sprint("a", a), Shares: random.Uint32N(4)})
	}
	for u := range 30 {
		if random.IntN(4) > 0 {
			spec.Users = append(spec.Users, core.User{Name: fmt.Sprint("u", u), Accounts: []core.Membership{{Account: fmt.Sprint("a", u%4)}}})
		}
	}
	spec.Normalize()
	return New(spec)
}

func TestKeptClassWeightEqualsASearchInAnyOrderOfBills(t *testing.T) {
	random, now := rand.New(rand.NewPCG(3, 4)), time.Unix(1e9, 0)
	weights, rules := map[*core.JobSpec]*ClassWeight{}, randomTree(random)
	for u := range 32 {
		job := &core.JobSpec{Partition: "main", QOS: "q", User: fmt.Sprint("u", u), Account: fmt.Sprint("a", u%5)}
		weights[job] = new(rules.Priorities(now, nil, maps.All(map[Payer]Bill{})).WeighClass(job))
	}
	for range 200 {
		if random.IntN(4) == 0 {
			rules = randomTree(random)
		}
		bills := map[Payer]Bill{}
		for range random.IntN(60) {
			u := random.IntN(32)
			bills[Payer{Account: fmt.Sprint("a", u%4), User: fmt.Sprint("u", u)}] = Bill{Cost: 1 + random.Uint64N(1e12), At: now}
		}
		sorted := rules.Priorities(now, nil, func(yield func(Payer, Bill) bool) {
			for _, payer := range slices.SortedFunc(maps.Keys(bills), Payer.Compare) {
				yield(payer, bills[payer])
			}
		})
		shuffled := rules.Priorities(now, nil, maps.All(bills))
		for job, weight := range weights {
			if got, want := sorted.ClassAt(weight), shuffled.OfClass(job); got != want {
				t.Fatalf("%s in %s has %d, want %d", job.User, job.Account, got, want)
			}
		}
	}
}
