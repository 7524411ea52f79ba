package console

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC) // a Friday

func inHours(n float64) time.Time { return noon.Add(time.Duration(n * float64(time.Hour))) }

func nodeWith(name string, used float64) *node {
	return &node{Node: &core.Node{Name: name}, totals: totals{CPUs: amount{used, 8}}}
}

func TestForecastNeverExceedsANode(t *testing.T) {
	running := func(name string, cpus uint32, end time.Time) span {
		on := []core.Placement{{Node: name, Resources: core.Resources{CPUs: cpus}}}
		return span{Job: &core.Job{Placements: on}, End: end, Nodes: []string{name}}
	}
	planned := span{
		Job:     &core.Job{Spec: &core.JobSpec{Nodes: 1, Tasks: 1, CPUsPerTask: 5}},
		Planned: true, Start: inHours(1), End: inHours(2), Nodes: []string{"a"},
	}
	drained := nodeWith("c", 1)
	drained.Unavailable = 1
	f := &forecast{
		measure: measures[""], hidesJobs: true, nodes: []*node{nodeWith("a", 6), nodeWith("b", 3), drained},
		spans: []span{
			running("a", 6, inHours(1)), running("b", 2, time.Time{}), running("c", 1, inHours(-1)), // after its limit
			running("elsewhere", 8, inHours(9)), planned, planned,
		},
	}
	for _, v := range []core.Reservation{
		{Nodes: "b", Parts: []core.ReservedPart{{Nodes: "b", CPUs: 4}}, Start: inHours(0.5), End: inHours(1.5)},
		{Nodes: core.AllNodes, Maintenance: true, Start: inHours(-21), End: inHours(-20), Repeat: core.Duration(24 * time.Hour)},
	} {
		f.reservations = append(f.reservations, newReservation(&v, noon))
	}
	g := grid{from: noon, step: time.Hour, count: 5}
	want := [][uses]float64{
		{useRunning: 9, usePrivate: 1, useUnavailable: 7},
		{useRunning: 2, usePrivate: 1, usePlanned: 8, useReserved: 4, useUnavailable: 8},
		{useRunning: 2, usePrivate: 1, useUnavailable: 8},
		{useRunning: 2, usePrivate: 1, useMaintenance: 21},
		{useRunning: 2, usePrivate: 1, useUnavailable: 8},
	}
	if got := f.profile(g, f.loads(g), 0, 3); got.capacity != 24 || !slices.Equal(got.at, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	areas := []area{{"maintenance", "M0 100H0V25H1V0H2V100H3V0H4V100H5V100z"}, {"planned", "M0 100H0V25H1V0H2V100H5V100z"}}
	if got := f.profile(g, f.loads(g), 0, 1).areas(); len(got) != 3 || !slices.Equal(got[:2], areas) {
		t.Errorf("got the areas %v", got)
	}
}

func TestShortOccurrencesAreDrawnButNotCounted(t *testing.T) {
	v := newReservation(&core.Reservation{
		Start: inHours(1), End: inHours(2), Repeat: core.Duration(24 * time.Hour), Days: core.Weekdays,
	}, noon)
	exact := grid{from: noon, step: 24 * time.Hour, count: 5}
	wide := exact
	wide.width = exact.step - 1
	if got := fmt.Sprint(exact.covered(v), wide.covered(v)); got != "[] [[0 1] [3 5]]" {
		t.Errorf("got %s", got)
	}
}

func TestRowsAreBoundedAndHaveEveryNode(t *testing.T) {
	for _, prefixes := range []int{1, 3, 5000} {
		var nodes []*node
		for i := range 10_000 {
			nodes = append(nodes, nodeWith(fmt.Sprint("r", i*prefixes/10_000, "n", i), 0))
		}
		ends := rowEnds(nodes)
		if len(ends) > 2*maxNodeRows || ends[len(ends)-1] != len(nodes) || prefixes == 3 && !slices.Contains(ends, 3334) {
			t.Errorf("%d prefixes: the rows end at %v", prefixes, ends)
		}
	}
}

func TestAccessOfReservations(t *testing.T) {
	ann, lab := []string{"ann", "bob"}, []string{"lab"}
	for want, v := range map[string]core.Reservation{
		"no jobs":                         {},
		"users ann, bob or accounts lab":  {Users: ann, Accounts: lab},
		"users ann, bob and accounts lab": {Users: ann, Accounts: lab, RequireBoth: true},
		"all users; not accounts lab":     {DenyAccounts: lab},
	} {
		if got := newReservation(&v, noon).Access(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
