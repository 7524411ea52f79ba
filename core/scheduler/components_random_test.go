package scheduler_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/test/testenv"
)

// anyRequest returns a request for one of four nodes that have 4 CPUs and 2 GPUs of 4 shards.
func anyRequest(random *rand.Rand) func(*core.JobSpec) {
	return func(s *core.JobSpec) {
		s.CPUsPerTask, s.TimeLimit = 1+random.Uint32N(4), time.Duration(10+random.IntN(50))*time.Minute
		s.UID, s.Terms = 1000, &core.Terms{}
		s.Gres = []core.Gres{"", "", "gpu:1", "gpu:2", "shard:1", "shard:3"}[random.IntN(6)]
		switch random.IntN(10) {
		case 0:
			s.Exclusive = true
		case 1:
			s.Terms.ExclusiveUser = true
		case 2:
			s.Terms.MinTime = 5 * time.Minute
		case 3:
			s.Terms.Licenses = "lic:1"
		case 4:
			s.Terms.Prefer = "ib"
		case 5:
			s.Partition, s.Terms.Partitions = "", "first,main"
		case 6:
			s.Terms.Oversubscribe = true
		}
	}
}

// At most 12 jobs of an hour are ahead of the heterogeneous one, and an advance reservation delays it by up to two more.
func TestComponentsOfAnyKindStart(t *testing.T) {
	testenv.Slow(t)
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		for seed := range uint64(16) {
			random := rand.New(rand.NewPCG(seed, 2))
			c := newHetCluster(t, 4, func(s *core.ClusterSpec) {
				s.Partitions = append(s.Partitions, core.Partition{Name: "first", Nodes: "n1"})
				s.Partitions[0].Jobs.Oversubscribe = core.Oversubscribe{Jobs: 2}
				s.Licenses, s.Nodes = "lic:4", []core.NodeSpec{{Nodes: "n2", Features: []string{"ib"}}}
				s.Reservations = []core.Reservation{{Name: "r", Nodes: "n3", Users: []string{"bob"}, Start: start.Add(2 * time.Hour), End: start.Add(3 * time.Hour)}}
			})
			for _, name := range []string{"n1", "n2", "n3", "n4"} {
				c.register(name, core.Resources{CPUs: 4, MemoryMiB: 1000, Gres: "gpu:2,shard:8"}.Divided())
			}
			s, ends, leader := begin(c, scheduler.Config{}), map[core.JobID]time.Time{}, core.JobID(0)
			for step := 0; leader == 0 || c.job(leader).State == core.JobPending; step++ {
				for c.store.View().Counts().Of(core.JobPending) < 12 {
					c.submit(1, anyRequest(random), func(s *core.JobSpec) { s.UID += random.Uint32N(2) })
				}
				if step == 5 {
					leader = c.submitHet(anyRequest(random), anyRequest(random), anyRequest(random), anyRequest(random))
				}
				c.runCycles(s)
				before := c.now
				if c.endNext(random, ends, leader); c.now.Equal(before) {
					c.now = c.now.Add(time.Minute)
				}
				if leader != 0 && c.now.Sub(c.job(leader).SubmittedAt) > 15*time.Hour {
					t.Errorf("seed %d: it still waits: %s", seed, c.job(leader).Message)
					break
				}
			}
			if stats := s.Stats(); stats.Fallbacks > 0 {
				t.Errorf("seed %d: %d plans were invalid", seed, stats.Fallbacks)
			}
		}
	})
}
