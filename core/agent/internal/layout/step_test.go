package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func admitIn(p *Pool, requests ...*request) (Step, error) {
	return Admit(slices.Repeat([]*Pool{p}, len(requests)), requests)
}

func TestPartsGetDifferentNodes(t *testing.T) {
	tasks := func(n uint32) *request { return &request{Asked: &shape{Tasks: n}} }
	for _, test := range []struct {
		requests []*request
		want     string
	}{
		{[]*request{{}, {}}, "0:n0[0] 1:n1[1]"},
		{[]*request{tasks(5), tasks(2)}, "0:n0[0 1 2] 0:n1[3 4] 1:n2[5 6]"},
		{[]*request{{}, {Nodes: []string{"n1"}}, {Nodes: []string{"n0"}}}, "0:n2[0] 1:n1[1] 2:n0[2]"},
		{[]*request{{}, {Exclude: []string{"n1", "n2"}}}, "0:n1[0] 1:n0[1]"},
		{[]*request{tasks(5), tasks(5)}, errNodesTaken.Error()},
	} {
		s, err := admitIn(job(3, ""), test.requests...)
		got := []string{fmt.Sprint(err)}
		if err == nil {
			got = nil
			for _, part := range s.Place() {
				got = append(got, fmt.Sprintf("%d:%s%v", part.Demand, part.Node, part.Ranks))
			}
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%v: %v, want %s", test.requests, got, test.want)
		}
	}
}

// TestAdmittedPartsStartInAnIdleJob admits random steps beside others, and places them once those have ended.
func TestAdmittedPartsStartInAnIdleJob(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := job(2+random.IntN(4), "gpu:2")
		node := func() []string { return []string{fmt.Sprint("n", random.IntN(len(p.nodes)))}[:random.IntN(2)] }
		_, other := place(p, &request{Exact: true, Asked: &shape{Tasks: 1 + random.Uint32N(3)}, Nodes: node()})
		var requests []*request
		for range 2 + random.IntN(2) {
			requests = append(requests, &request{Exact: true, Asked: &shape{Tasks: random.Uint32N(6)}, Nodes: node(), Exclude: node()})
		}
		s, err := admitIn(p, requests...)
		if Release(other); err != nil {
			continue
		}
		parts, used := s.Place(), map[string]bool{}
		var ranks []uint32
		for _, part := range parts {
			used[part.Node], ranks = true, append(ranks, part.Ranks...)
		}
		if parts == nil || len(used) != len(parts) || !slices.IsSorted(ranks) || int(ranks[len(ranks)-1]) != len(ranks)-1 {
			t.Fatalf("seed %d: %v are placed as %v", seed, requests, parts)
		}
	}
}
