package reach

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSuccessors(t *testing.T) {
	a, all := []string{"a"}, []string{"a", "b", "c"}
	for name, test := range map[string]struct {
		reports  map[string]Report
		stranded int
		want     []string
		cutOff   bool
	}{
		"no fault":                      {reports: map[string]Report{"a": {}, "b": {}, "c": {}}},
		"no reports":                    {reports: map[string]Report{"a": {}}},
		"API port":                      {map[string]Report{"a": {}, "b": {NoAPI: a}, "c": {NoAPI: a}}, 0, all[1:], true},
		"Raft port":                     {map[string]Report{"a": {}, "b": {NoRaft: a}, "c": {NoRaft: a}}, 0, all[1:], true},
		"outgoing Raft path":            {map[string]Report{"a": {NoRaft: all[1:]}, "b": {}, "c": {}}, 0, all[1:], true},
		"seen without the leader's":     {map[string]Report{"b": {NoRaft: a}, "c": {NoRaft: a}}, 0, all[1:], true},
		"one follower cannot forward":   {reports: map[string]Report{"a": {}, "b": {NoAPI: a}, "c": {}}},
		"and the other one is down":     {map[string]Report{"a": {NoRaft: all[2:]}, "b": {NoAPI: a, NoRaft: all[2:]}}, 0, all[1:2], false},
		"successor would lack a quorum": {reports: map[string]Report{"a": {NoRaft: all[2:]}, "b": {NoRaft: []string{"a", "c"}}}},
		"every API port":                {map[string]Report{"a": {NoAPI: all[1:]}, "b": {NoAPI: []string{"a", "c"}}, "c": {NoAPI: all[:2]}}, 0, nil, true},
		"low disk space comes last":     {map[string]Report{"a": {}, "b": {NoAPI: a, LowSpace: true}, "c": {NoAPI: a}}, 0, []string{"c", "b"}, true},
		"older version":                 {map[string]Report{"a": {}, "b": {Legacy: true}, "c": {}}, 1, all[2:], false},
		"agents":                        {map[string]Report{"a": {}, "b": {}, "c": {}}, 1, all[1:], false},
		"agents, all others tried":      {map[string]Report{"a": {}, "b": {Stranded: 2}, "c": {Stranded: 3}}, 2, nil, false},
		"agents outweigh controllers":   {map[string]Report{"a": {}, "b": {NoAPI: a, Stranded: 1}, "c": {NoAPI: a, Stranded: 1}}, 0, nil, true},
	} {
		m := Matrix{Voters: all, Reports: test.reports}
		if got := m.Successors("a", test.stranded); !slices.Equal(got, test.want) || m.CutOff("a") != test.cutOff {
			t.Errorf("%s: successors %v, cut off %v; want %v, %v", name, got, m.CutOff("a"), test.want, test.cutOff)
		}
	}
}

func TestAPIUnreachableNeedsEveryWitness(t *testing.T) {
	no := Report{NoAPI: []string{"a"}}
	for want, cases := range map[bool][]map[string]Report{
		true:  {{"a": {}, "b": no}, {"a": {}, "b": no, "c": no}},
		false: {{"a": {}}, {"a": {}, "b": no, "c": {}}, {"a": {}, "b": no, "c": {Legacy: true}}},
	} {
		for _, reports := range cases {
			if got := (Matrix{Reports: reports}).APIUnreachable("a"); got != want {
				t.Errorf("%v: %v", reports, got)
			}
		}
	}
}

// TestLeadershipComesToRest follows the rules on random broken networks.
func TestLeadershipComesToRest(t *testing.T) {
	for seed := range uint64(5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := Matrix{Voters: []string{"a", "b", "c", "d", "e"}[:3+2*random.IntN(2)], Reports: map[string]Report{}}
		stranded, broken := map[string]int{}, random.Float64()/2
		for _, from := range m.Voters {
			var r Report
			for _, to := range m.Voters {
				if from != to && random.Float64() < broken {
					r.NoAPI = append(r.NoAPI, to)
				}
				if from != to && random.Float64() < broken {
					r.NoRaft = append(r.NoRaft, to)
				}
			}
			m.Reports[from], stranded[from] = r, random.IntN(2)*random.IntN(100)
		}
		leader := "a"
		for transfers := 0; ; transfers++ {
			next := m.Successors(leader, stranded[leader])
			if len(next) == 0 {
				break
			}
			if transfers > 2*len(m.Voters) {
				t.Fatalf("seed %d: leadership keeps moving in %+v with %v", seed, m, stranded)
			}
			r := m.Reports[leader]
			r.Stranded = stranded[leader]
			m.Reports[leader], leader = r, next[0]
		}
		ideal := func(id string) bool { return m.CanServe(id) && stranded[id] == 0 }
		if slices.ContainsFunc(m.Voters, ideal) && !ideal(leader) {
			t.Fatalf("seed %d: %s stays the leader in %+v with %v", seed, leader, m, stranded)
		}
	}
}
