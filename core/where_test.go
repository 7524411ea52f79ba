package core

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// sites makes nodes of "n1:a b, n2:c": names with their features.
func sites(text string) []Site {
	var list []Site
	for _, node := range strings.Split(text, ", ") {
		name, features, _ := strings.Cut(node, ":")
		list = append(list, Site{name, strings.Fields(features)})
	}
	return list
}

func TestTermsSayWhichNodesWillDoTogether(t *testing.T) {
	for _, test := range []struct {
		terms Terms
		nodes string
		why   string // empty: they will do
	}{
		{Terms{Exclude: "n[2-3]"}, "n1, n4", ""},
		{Terms{Exclude: "n[2-3]"}, "n1, n3", "node n3 is excluded"},
		{Terms{NodeList: "n1"}, "n1, n4", ""},
		{Terms{NodeList: "n[1-2]"}, "n1, n4", "required node n2 is missing"},
		{Terms{Constraint: "a|b"}, "n1:a, n2:b", ""},
		{Terms{Constraint: "a|b"}, "n1:a, n2:c", "the nodes do not satisfy the job's constraint"},
		{Terms{Constraint: "[a|b]"}, "n1:a b, n2:b", ""},
		{Terms{Constraint: "[a|b]"}, "n1:a, n2:b", "the nodes do not satisfy the job's constraint"},
		{Terms{Constraint: "a*1&b*2"}, "n1:a b, n2:b, n3:b", ""},
		{Terms{Constraint: "a*1&b*2"}, "n1:a b, n2:a b, n3", "the nodes do not satisfy the job's constraint"},
		{Terms{Constraint: "a*1&b*1"}, "n1:a, n2:b, n3", ""},
	} {
		err := test.terms.Where().Refuses(sites(test.nodes))
		if got := fmt.Sprint(err); err == nil && test.why != "" || err != nil && got != test.why {
			t.Errorf("%+v on %s: %v, want %q", test.terms, test.nodes, err, test.why)
		}
	}
}

func TestTermsThatNoNodesCouldMeetAreInvalid(t *testing.T) {
	for _, terms := range []Terms{
		{Constraint: "a*2&b*1"}, {NodeList: "n1", Exclude: "n[1-9]"},
	} {
		spec := JobSpec{Name: "x", Partition: "main", Nodes: 2, Tasks: 2, CPUsPerTask: 1, Terms: &terms}
		if err := spec.Validate(); KindOf(err) != Invalid {
			t.Errorf("%+v: %v", terms, err)
		}
	}
}

// TestChoiceTakesTheBestThatThereIs compares with trying every set of nodes.
func TestChoiceTakesTheBestThatThereIs(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		counts := make([]FeatureCount, r.IntN(4))
		least := uint32(0)
		for i := range counts {
			counts[i].Nodes = uint32(1 + r.IntN(2))
			least += counts[i].Nodes
		}
		nodes := max(1, least+uint32(r.IntN(2)))
		kinds := make([]uint, 8) // of the offered nodes, the best first
		for i := range kinds {
			kinds[i] = uint(r.IntN(1 << len(counts)))
		}
		choice, taken := NewChoice(nodes, counts), uint(0)
		for i := range kinds {
			if !choice.Complete() && choice.Take(kinds[i]) {
				taken |= 1 << i
			}
		}
		best := bestSet(kinds, nodes, counts)
		if !choice.Complete() {
			taken = 0
		}
		if taken != best {
			t.Errorf("seed %d: %v of kinds %b for %v gives %08b, best is %08b", seed, nodes, kinds, counts, taken, best)
		}
	}
}

// bestSet returns the set of nodes whose worst is best, and so on; 0 if none will do.
func bestSet(kinds []uint, nodes uint32, counts []FeatureCount) uint {
	best, bestRank := uint(0), ^uint(0)
	for set := range uint(1) << len(kinds) {
		var members []uint
		rank := uint(0)
		for i, kind := range kinds {
			if set&(1<<i) != 0 {
				members = append(members, kind)
				rank |= 1 << i // the last, which is the worst, counts most
			}
		}
		if len(members) == int(nodes) && rank < bestRank && serves(members, counts) {
			best, bestRank = set, rank
		}
	}
	return best
}

// serves tries every way to give the counts their nodes.
func serves(kinds []uint, counts []FeatureCount) bool {
	for i, c := range counts {
		if c.Nodes == 0 {
			continue
		}
		for n, kind := range kinds {
			if kind&(1<<i) == 0 {
				continue
			}
			left := append(append([]uint(nil), kinds[:n]...), kinds[n+1:]...)
			fewer := append([]FeatureCount(nil), counts...)
			fewer[i].Nodes--
			if serves(left, fewer) {
				return true
			}
		}
		return false
	}
	return true
}

func TestLongerNodeListOffersAChoiceFromItsLevel(t *testing.T) {
	spec := JobSpec{Name: "x", Partition: "main", Nodes: 2, Tasks: 2, CPUsPerTask: 1, Terms: &Terms{NodeList: "n[1-3]"}}
	if err := spec.ValidateAt(feature.NodeChoice - 1); CodeOf(err) != "node_list_exceeds_count" {
		t.Errorf("before that level: %v", err)
	}
	if err := spec.ValidateAt(feature.NodeChoice); err != nil {
		t.Fatal(err)
	}
	for nodes, allowed := range map[string]bool{"n1, n3": true, "n2, n3": true, "n1, n4": false} {
		if err := spec.Where().Refuses(sites(nodes)); (err == nil) != allowed {
			t.Errorf("on %s: %v", nodes, err)
		}
	}
}
