package gpu

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

// groups links each run of size GPUs among themselves.
func groups(gpus, size int) Links {
	links := make(Links, gpus)
	for i := range links {
		links[i] = make([]int, gpus)
		for j := range gpus {
			if i != j && i/size == j/size {
				links[i][j] = 4
			}
		}
	}
	return links
}

func devices(perNUMA uint32, numbers ...uint32) (all []*wire.Device) {
	for _, n := range numbers {
		all = append(all, &wire.Device{Index: n, NumaNodes: []uint32{n / perNUMA}})
	}
	return all
}

func numbersOf(chosen []*wire.Device) (numbers []uint32) {
	for _, d := range chosen {
		numbers = append(numbers, d.Index)
	}
	slices.Sort(numbers)
	return numbers
}

func TestPickByLinks(t *testing.T) {
	var many []uint32
	for n := range uint32(63) {
		many = append(many, n+1)
	}
	for name, test := range map[string]struct {
		free   []*wire.Device
		links  Links
		spread bool
		want   []uint32
	}{
		"a linked pair":            {free: devices(4, 1, 2, 3), links: groups(4, 2), want: []uint32{2, 3}},
		"an unpaired GPU":          {free: devices(4, 0, 1, 3), links: groups(4, 2), want: []uint32{3}},
		"links before NUMA":        {free: devices(3, 1, 2, 3), links: groups(4, 2), want: []uint32{2, 3}},
		"a pair and an unpaired":   {free: devices(8, 0, 1, 2, 3, 5), links: groups(8, 2), want: []uint32{0, 1, 5}},
		"sockets on request":       {free: devices(2, 0, 1, 2, 3), links: groups(4, 2), spread: true, want: []uint32{0, 2}},
		"NUMA behind a switch":     {free: devices(4, 0, 1, 2, 3, 6, 7), links: groups(8, 8), want: []uint32{6, 7}},
		"a whole card of many":     {free: devices(32, many...), links: groups(64, 8), want: many[7:15]},
		"the used card of many":    {free: devices(32, many...), links: groups(64, 8), want: many[:2]},
		"sockets among very many":  {free: devices(32, many...), links: groups(64, 8), spread: true, want: []uint32{1, 2, 32, 33}},
		"a table that is too tiny": {free: devices(4, 0, 1, 2), links: groups(2, 2), want: []uint32{2}},
	} {
		if got := numbersOf(Pick(test.free, test.links, len(test.want), test.spread)); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// rank rates a set of the free devices by the manual's first four criteria. Lower is better.
func rank(free []*wire.Device, links Links, set uint, spread bool) []int {
	var uneven, within, cut int
	perNUMA := map[uint32]int{}
	for i, a := range free {
		perNUMA[a.NumaNodes[0]] += int(set >> i & 1)
		for j, b := range free[:i] {
			switch set>>i&1 + set>>j&1 {
			case 2:
				within += links[a.Index][b.Index]
			case 1:
				cut += links[a.Index][b.Index]
			}
		}
	}
	nodes := 0
	for _, count := range perNUMA {
		nodes += min(count, 1)
		if spread {
			uneven += count * (count - 1)
		}
	}
	return []int{uneven, -within, nodes, cut}
}

func TestPickEqualsBruteForce(t *testing.T) {
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		gpus, density, spread := 1+r.IntN(10), r.IntN(5), r.IntN(4) == 0
		links := groups(gpus, 1)
		var free []*wire.Device
		for i := range gpus {
			for j := range i {
				if r.IntN(4) < density {
					links[i][j] = 1 + r.IntN(2)
					links[j][i] = links[i][j]
				}
			}
			if i == 0 || r.IntN(4) > 0 {
				free = append(free, &wire.Device{Index: uint32(i), NumaNodes: []uint32{r.Uint32N(3)}})
			}
		}
		count := 1 + r.IntN(len(free))
		var chosen uint
		for _, d := range Pick(free, links, count, spread) {
			chosen |= 1 << slices.Index(free, d)
		}
		if bits.OnesCount(chosen) != count {
			t.Fatalf("seed %d: chose %b, want %d GPUs", seed, chosen, count)
		}
		got := rank(free, links, chosen, spread)
		for set := range uint(1) << len(free) {
			if bits.OnesCount(set) != count {
				continue
			}
			if other := rank(free, links, set, spread); slices.Compare(other, got) < 0 {
				t.Fatalf("seed %d: chose %b with %v, but %b has %v", seed, chosen, got, set, other)
			}
		}
	}
}

func BenchmarkPickHalfOfSixteen(b *testing.B) {
	free := devices(8, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)
	for b.Loop() {
		Pick(free, groups(16, 2), 8, false)
	}
}
