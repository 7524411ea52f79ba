package plugin

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testguest"
)

// site returns 5,000 nodes in racks of 32, a fifth with GPUs, and 10,000 pending jobs of 500 users in 20 accounts.
// A fifth of the jobs span 2 to 64 nodes, half of those with --switches or --segment. Two accounts run nothing.
func site(load float64) *abi.Picture {
	rng, id := rand.New(rand.NewPCG(1, 1)), uint64(0)
	job := func(users int) sdktest.Job {
		id++
		user, cpus := rng.IntN(users), uint32(1)<<rng.IntN(7)
		return sdktest.Job{
			ID: id, User: fmt.Sprint("u", user), Account: fmt.Sprint("a", user/25), Peers: 1, Priority: rng.Uint32N(1000),
			CPUs: cpus, Memory: cpus * (500 + 250*rng.Uint32N(8)), Limit: time.Duration(600+rng.IntN(86400)) * time.Second,
			Waited: time.Duration(rng.IntN(86400)) * time.Second, Elapsed: time.Duration(rng.IntN(20000)) * time.Second,
		}
	}
	c := sdktest.New().Nodes(5000, 64, 256_000)
	for n := range 5000 {
		c.Label("rack", fmt.Sprint(n/32), n).Label("row", fmt.Sprint(n/512), n)
		if n < 1000 {
			c.Offer("gpu:8", n)
		}
		for left := uint32(64 * load); left > 0; {
			j := job(450)
			j.CPUs = min(j.CPUs, left)
			j.Memory, left = 2000*j.CPUs, left-j.CPUs
			c.Run(j, n)
		}
	}
	for i := range 10_000 {
		j := job(500)
		if i%5 == 0 {
			j.Nodes = 2 << (rng.IntN(6) * rng.IntN(2))
			j.Hints = []map[string]string{nil, nil, {"switches": "2", "switches-wait": "86400"}, {"segment": "2"}}[rng.IntN(4)]
		}
		if rng.IntN(10) == 0 {
			j.Gres = fmt.Sprint("gpu:", 1<<rng.IntN(4))
		}
		c.Queue(j)
	}
	for range 4000 {
		c.Finish(job(500))
	}
	return c.Picture()
}

// BenchmarkShippedPolicies compares a cycle of each policy with one of the default policy.
func BenchmarkShippedPolicies(b *testing.B) {
	var quotas []string
	for i := range 20 {
		quotas = append(quotas, fmt.Sprintf(`"a%d": {"quota": {"cpus": 16000, "gpus": 400}}`, i))
	}
	standard := load(b, Embedded(), Limits{})
	pictures := []*abi.Picture{site(0), site(0.7), site(1)}
	for _, test := range []struct{ name, policy, config string }{
		{"tree", "topology", `{"labels": ["row", "rack"]}`},
		{"blocks", "topology", `{"labels": ["rack"], "mode": "block"}`},
		{"fair", "fair", `{"accounts": {` + strings.Join(quotas, ",") + `}}`},
		{"predict", "predict", `{}`},
		{"priority+pack-gpu", "priority", `{"pack-gpu": {}}`},
	} {
		b.Run(test.name, func(b *testing.B) {
			policy := load(b, testguest.Module(b, "plugins/policy/"+test.policy), Limits{})
			if err := policy.Configure(b.Context(), Settings{Config: []byte(test.config)}); err != nil {
				b.Fatal(err)
			}
			for i, name := range []string{"idle", "busy", "full"} {
				b.Run(name, func(b *testing.B) {
					p := pictures[i]
					compare(b, side{"default", cycleOf(b, standard, p)}, side{"policy", cycleOf(b, policy, p)})
					b.ReportMetric(float64(policy.Stats().LastFuel), "fuel")
				})
			}
		})
	}
}
