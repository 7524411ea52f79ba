package synthetic

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Random returns a busy cluster for benchmarks, the same for equal arguments. Its nodes have 64 CPUs and one
// of three memory sizes. Running jobs of mixed sizes and time limits use the fraction load, from 0 to 1. One
// pending job in twenty needs several nodes.
func Random(seed uint64, nodes, jobs int, load float64) *abi.Picture {
	rng := rand.New(rand.NewPCG(seed, 0))
	c := New()
	for range nodes {
		c.Nodes(1, 64, []uint32{128_000, 256_000, 512_000}[rng.IntN(3)])
	}
	id := uint64(1)
	for n := range nodes {
		c.Label("rack", "r"+strconv.Itoa(n/32), n).Load(n, 64*load)
		for free := int(64*load + rng.Float64()); free > 0; id++ {
			j := randomJob(rng, id)
			j.CPUs = min(j.CPUs, uint32(free))
			j.Memory = min(j.Memory, 1500*j.CPUs)
			c.Run(j, n)
			free -= int(j.CPUs)
		}
	}
	for range jobs {
		j := randomJob(rng, id)
		if rng.IntN(20) == 0 {
			j.Nodes = 2 + rng.Uint32N(7)
		}
		c.Queue(j)
		id++
	}
	for range min(jobs, 256) {
		c.Finish(randomJob(rng, id))
		id++
	}
	return c.Picture()
}

func randomJob(rng *rand.Rand, id uint64) Job {
	cpus := []uint32{1, 1, 2, 4, 8, 16, 32}[rng.IntN(7)]
	j := Job{
		ID: id, Priority: rng.Uint32N(1000), CPUs: cpus, Memory: cpus * (500 + 250*rng.Uint32N(8)),
		Limit: time.Duration(1+rng.IntN(48)) * 30 * time.Minute, User: string(rune('a' + rng.IntN(26))),
	}
	j.Account, j.Partition, j.Name = "account"+strconv.Itoa(int(j.User[0]%5)), "main", "job"+strconv.Itoa(int(id%50))
	j.Elapsed = j.Limit / time.Duration(1+id%7)
	return j
}
