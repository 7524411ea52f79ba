package agent

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/test/testenv"
)

// The controller releases a job before the agent does, and may reuse its GPU's number meanwhile.
func TestSharedGPUsKeepTheirDevices(t *testing.T) {
	t.Parallel()
	capacity := core.Resources{Gres: "gpu:a:2,gpu:b:1,shard:12"}.Divided()
	s, free := sharesOf(t, testenv.NewTree(t, 1, 2, 1), Config{Capacity: capacity}), capacity
	random, granted := rand.New(rand.NewPCG(1, 2)), map[spool.Attempt]core.Resources{}
	var running, ending []spool.Attempt
	for id := range core.JobID(2000) {
		request := core.Resources{Gres: []core.Gres{"gpu:1", "shard:1", "shard:3", "shard:b:2"}[random.IntN(4)]}
		for !request.FitsIn(free) {
			i := random.IntN(len(running))
			free, ending = free.Plus(granted[running[i]]), append(ending, running[i])
			running = slices.Delete(running, i, i+1)
		}
		attempt, d := spool.Attempt{Job: id}, demand{Resources: request.From(free)}
		for ; !s.fits(d, nil); ending = ending[1:] {
			if len(ending) == 0 {
				t.Fatalf("job %d: no GPU for %+v", id, d)
			}
			s.release(ending[0])
		}
		own, _ := s.take(attempt, d)
		free, granted[attempt], running = free.Minus(d.Resources), d.Resources, append(running, attempt)
		restarted, shards := newShares(s.machine), uint32(0)
		for other, share := range s.held {
			restarted.keep(other, share)
			if share.Devices[0].Index != own.Devices[0].Index {
				continue
			}
			if shards += share.Shards; shards > 4 || other != attempt && (own.Shards == 0 || share.SharedGpu != own.SharedGpu) {
				t.Fatalf("job %d has %v beside %v", id, own, share)
			}
		}
		s = restarted
	}
}
