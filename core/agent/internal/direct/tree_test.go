package direct

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/internal/widejob"
)

// probedTree returns a tree of nodes "0", "1" and so on. A probe is answered unless lost says otherwise.
func probedTree(t *testing.T, nodes int, lost func(path []string) bool) (tree *Tree) {
	tree = NewTree(func(node string, via []string) {
		if !lost(append(slices.Clone(via), node)) {
			tree.Report(node, via, false)
		}
	})
	t.Cleanup(tree.Close)
	for i := range nodes {
		tree.Via(fmt.Sprint(i), 1)
	}
	return tree
}

// links counts the nodes that each node, or with "" the caller, sends to.
func links(tree *Tree, nodes int) map[string]int {
	counts := map[string]int{}
	for i := range nodes {
		via := append([]string{""}, tree.Via(fmt.Sprint(i), 0)...)
		counts[via[len(via)-1]]++
	}
	return counts
}

func elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestNarrowTreeIsAStarWithoutProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree := probedTree(t, FanOut, func([]string) bool { t.Error("probed"); return true })
		elapse(time.Minute)
		if counts := links(tree, FanOut); counts[""] != FanOut {
			t.Errorf("links: %v", counts)
		}
	})
}

func TestTreeBypassesOnlyTheSilentNode(t *testing.T) {
	const nodes = 4096
	for silent, wantDirect := range map[string]int{"none": FanOut, "0": 2 * FanOut, "16": 2*FanOut + 1, "4000": FanOut + 1} {
		synctest.Test(t, func(t *testing.T) {
			tree := probedTree(t, nodes, func(path []string) bool { return slices.Contains(path, silent) })
			if silent == "4000" {
				tree.Via(silent, 1) // it forwards nothing, so only a repeated message has it probed at once
			}
			for _, wait := range []time.Duration{FailoverTime, 3 * FailoverTime} {
				elapse(wait)
				counts := links(tree, nodes)
				if counts[""] != wantDirect || counts[silent] != 0 {
					t.Errorf("%s is silent: the caller has %d links, want %d; it has %d", silent, counts[""], wantDirect, counts[silent])
				}
				for node, count := range counts {
					if node != "" && count > FanOut {
						t.Errorf("node %s forwards to %d nodes", node, count)
					}
				}
			}
		})
	}
}

func TestTreeWaitsLongerWhenManyNodesAreSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 256
		tree := probedTree(t, nodes, func(path []string) bool { return len(path) > 1 })
		broken := func() { tree.Report("100", tree.Via("100", 0), true) }
		broken()
		broken()
		for _, want := range []int{FanOut, FanOut + 1} {
			elapse(FailoverTime)
			if got := links(tree, nodes)[""]; got != want {
				t.Errorf("the caller has %d links, want %d", got, want)
			}
			broken()
		}
		elapse((quietRounds + missedWhenCongested) * treeProbeInterval)
		if got := links(tree, nodes)[""]; got != nodes {
			t.Errorf("in the end the caller has %d links, want %d", got, nodes)
		}
	})
}

func TestQuietLeavesAreProbedRarelyButRegularly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes, forwarders = 256, 15
		probes := make(chan string, nodes*quietRounds)
		tree := probedTree(t, nodes, func(path []string) bool { probes <- path[len(path)-1]; return false })
		tree.Via("200", 2)
		elapse(quietRounds * treeProbeInterval)
		counts := map[string]int{}
		for len(probes) > 0 {
			counts[<-probes]++
		}
		for i := range nodes {
			want := 1
			if i < forwarders {
				want = quietRounds
			}
			if got := counts[fmt.Sprint(i)]; got != want {
				t.Errorf("node %d was probed %d times, want %d", i, got, want)
			}
		}
	})
}

func TestTreeAllowsOnlyANodesAncestors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree := probedTree(t, 300, func([]string) bool { return false })
		for _, tc := range []struct {
			node string
			via  []string
			want bool
		}{
			{"272", []string{"0", "16"}, true},
			{"272", []string{"16"}, true},
			{"272", []string{"1", "16"}, false},
			{"272", []string{"0"}, false},
			{"3", []string{"0"}, false},
			{"300", []string{"0", "17"}, false},
		} {
			if got := tree.Allows(tc.node, tc.via); got != tc.want {
				t.Errorf("%s via %v: allowed is %v", tc.node, tc.via, got)
			}
		}
	})
}

func TestStepOnAllNodesLinksOnlyNeighbors(t *testing.T) {
	const nodes = 5000
	for first := range 2 { // a caller on the first node does not address it
		tree := NewTree(func(string, []string) {})
		defer tree.Close()
		for node := first; node < nodes; node++ {
			if via := tree.Via(strconv.Itoa(node), 1); len(via) > 0 {
				above, _ := strconv.Atoi(via[len(via)-1])
				if !slices.Contains(widejob.Neighbors(node, nodes), above) || !slices.Contains(widejob.Neighbors(above, nodes), node) {
					t.Fatalf("nodes %d and %d are not told of each other", above, node)
				}
			}
		}
	}
}
