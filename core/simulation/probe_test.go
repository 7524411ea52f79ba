package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func positionsOf(refusals map[int]string) []int { return slices.Sorted(maps.Keys(refusals)) }

func TestAcceptanceIsCheckedOnAnIdleClusterWithoutExemptions(t *testing.T) {
	site := siteOf(t, twoSubmitted)
	one := func(cpus uint32) testJob { return testJob{qos: "q", cpus: cpus} }
	for name, c := range map[string]struct {
		jobs []testJob
		want []int
	}{
		"beyond a count limit together": {jobs: []testJob{one(1), one(2), one(3), one(4)}},
		"by partition": {
			jobs: []testJob{{}, {partition: "gone"}, {}, {partition: "gone"}},
			want: []int{1, 3},
		},
		"by terms": {jobs: []testJob{{}, {terms: core.Terms{Licenses: "gone:1"}}, {}}, want: []int{1}},
		"by component": {
			jobs: []testJob{{components: []testJob{{}}}, {components: []testJob{{partition: "gone"}}}},
			want: []int{1},
		},
		"by elements": {
			jobs: []testJob{{qos: "q", indices: []uint32{1, 2}}, {qos: "q", indices: []uint32{1, 2, 3}}},
			want: []int{1},
		},
		"by time": {
			jobs: []testJob{{terms: core.Terms{End: onDay(7)}}, {submit: 2 * week, terms: core.Terms{End: onDay(7)}}},
			want: []int{1},
		},
	} {
		got, err := Refusals(t.Context(), exempted(t, workloadOf(c.jobs...), site), site)
		must(t, err)
		expect(t, name, positionsOf(got), c.want)
	}
}

func TestProbeReusesTheVerdictOnAnEqualRequest(t *testing.T) {
	recorded := testJob{terms: core.Terms{WCKey: "a"}}
	for name, c := range map[string]struct {
		change  func(*core.Submission)
		queries int
	}{
		"name":    {change: func(s *core.Submission) { s.Spec.Name, s.Spec.Origin = "other", &core.Origin{} }, queries: 1},
		"terms":   {change: func(s *core.Submission) { s.Spec.Terms.WCKey = "b" }, queries: 2},
		"options": {change: func(s *core.Submission) { s.Options = []string{"nodes"} }, queries: 2},
		"payload": {change: func(s *core.Submission) { s.Payload = core.Payload{Argv: []string{"true"}} }, queries: 2},

		"reservation": {change: func(s *core.Submission) { s.Spec.Terms.Reservation = "course" }, queries: 3},
	} {
		w := workloadOf(recorded, recorded, recorded)
		c.change(w.Requests[1].Parts[0])
		c.change(w.Requests[2].Parts[0])
		p, err := newProbe(w, siteOf(t, ""), nil)
		must(t, err)
		for position := range w.Requests {
			_, err := p.verdictOnRecord(t.Context(), position, 0)
			must(t, err)
		}
		expect(t, name, p.queries, c.queries)
	}
}

func TestProbeBoundsWhatItKeeps(t *testing.T) {
	w := workloadOf()
	for i := range maxProbedTerms + 1 {
		distinct := testJob{submit: time.Duration(i) * day, terms: core.Terms{WCKey: fmt.Sprint(i)}}
		w.Requests = append(w.Requests, *distinct.request())
	}
	p, err := newProbe(w, siteOf(t, ""), nil)
	must(t, err)
	p.queries = forgetEvery - len(w.Requests)
	for position := range w.Requests {
		_, err := p.verdictOnRecord(t.Context(), position, 0)
		must(t, err)
	}
	for _, verdicts := range p.known {
		expect(t, "the verdicts", len(verdicts), maxProbedTerms)
	}
	expect(t, "the state's records", len(slices.Collect(p.store.View().JobsModifiedSince(0))), 1)
}

func TestJobNeedsOnlyOnePartitionOfItsList(t *testing.T) {
	site := siteOf(t, `partition "off" { state = "down" }`)
	for _, list := range []string{"off,main", "main,off"} {
		w := workloadOf(testJob{partition: list})
		w.Requests[0].Runs[0].Partition = "main"
		expect(t, "the exemptions of "+list, exempted(t, w, site).Exempted(), nil)
	}
}

func TestAcceptanceIgnoresWhatOnlyAReplayAdds(t *testing.T) {
	site := siteWith(t, "jobs { refuse_infeasible = true }", Operations{Boot: -1})
	w := workloadOf(testJob{nodes: "n1"}, testJob{nodes: "old", started: day, terms: core.Terms{NodeList: "old"}})
	w.RestoreNodes(site.Nodes, site.Identities)
	got, err := Refusals(t.Context(), w, site)
	must(t, err)
	expect(t, "the refused requests", positionsOf(got), []int{1})
}

func TestErrorsWithoutACodeKeepTheirMessages(t *testing.T) {
	messages := firstMessages{}
	expect(t, "the first", messages.of(errors.New("first")), "first")
	expect(t, "the second", messages.of(errors.New("second")), "second")
}
